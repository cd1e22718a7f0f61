import { expect, test } from 'vitest'
import { writeConfigFile } from '../../../src/transfer/index.js'

const write = (format, names, values) =>
  writeConfigFile(
    Object.entries(values).map(([key, value]) => ({ key: `p/${key}`, value })),
    { format, names, prefix: 'p/', isTyped: true, suggestsNames: true },
  )

test('a list in .properties is split for Spring, and otherwise stays JSON', async () => {
  const values = { 'a/b': '["x,y",{"max-size":1.0,"/c":2}]' }
  expect(await write('properties', 'spring', values)).toEqual({
    text: 'a.b[0]=x,y\na.b[1].max-size=1.0\na.b[1][/c]=2\n',
    warnings: [],
  })
  const text = `a.b=${values['a/b']}\n`
  expect(await write('properties', 'keep', values)).toEqual({ text, warnings: [] })
  const warnings = [expect.stringMatching(/p\/a\/b.*--names spring/)]
  expect(await write('properties', undefined, values)).toEqual({ text, warnings })
})

test('a .env file keeps a deliberate case, and holds only names that a shell can set', async () => {
  const values = { TF_VAR_region: '1', 'db/maxSize': '2' }
  expect(await write('env', undefined, { ...values, NO_PROXY: 'a', no_proxy: 'b' })).toEqual({
    text: 'TF_VAR_REGION=1\nTF_VAR_region=1\nDB_MAXSIZE=2\nNO_PROXY=a\nno_proxy=b\n',
    warnings: [],
  })
  expect((await write('env', undefined, { 'Log/Level': '1' })).warnings).toEqual([
    expect.stringMatching(/^"p\/Log\/Level": .*--names keep/),
  ])
  expect((await write('env', 'keep', values)).text).toBe('TF_VAR_region=1\ndb_maxSize=2\n')
  await expect(write('env', 'dotnet', { 'A/B.C': '1' })).rejects.toThrow('a shell cannot set')
})

test('.properties keeps a slash only inside brackets', async () => {
  const { text } = await write('properties', undefined, { 'a/b[/c/**]/d': '1', 'e[/f': '2' })
  expect(text).toBe('a.b[/c/**].d=1\ne[.f=2\n')
})
