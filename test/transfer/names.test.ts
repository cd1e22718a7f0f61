// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references have this syntax

import { expect, test } from 'vitest'
import { readImportFile } from '../../src/transfer/index.js'

async function read(name: string, content: string, options = {}) {
  const file = await readImportFile(Buffer.from(content), { name, prefix: 'p/', ...options })
  return { ...file, values: Object.fromEntries(file.entries.map(({ key, value }) => [key, value])) }
}

test.each(['a.env', '-'])('the last value of a variable in %s wins', async (name) => {
  expect(await read(name, 'B=${A}\nA=x\nA=y\nC=${A}\nA=y')).toMatchObject({
    values: { 'p/A': 'y' },
    warnings: [expect.stringMatching(/^line 3: "A" is set again.*file: 2/)],
  })
})

test.each(['A=x\nA=${A}:y', 'A=${A}:y\nA=${A}:y', 'A=x\nB=$A\nA=y'])(
  '%j is rejected, as a replaced value is in use',
  async (content) => {
    await expect(read('a.env', content)).rejects.toThrow('line 2 refers to its earlier value')
  },
)

test.each([
  ['a.json', '{"text/csv": "gzip"}', 'move it into an object'],
  ['a.yaml', 'text/csv: {level: {of: gzip}}', 'move it into an object'],
  ['a.properties', 'text/csv=gzip', 'put it in brackets'],
])('a top-level name with a slash in %s is not split unasked', async (name, content, remedy) => {
  await expect(read(name, content)).rejects.toThrow(new RegExp(`"text/csv".*${remedy}`))
  expect((await read(name, content, { typed: true })).warnings).toEqual([
    expect.stringContaining('"text/csv"'),
  ])
  for (const options of [{ typed: false }, { prefix: undefined }]) {
    expect((await read(name, content, options)).warnings).toEqual([])
  }
})

test.each([
  ['a.json', '{"types": {"text/csv": "gzip"}}', { 'p/types': '{"text/csv":"gzip"}' }, 0],
  ['a.properties', 'types[text/csv]=gzip', { 'p/types[text/csv]': 'gzip' }, 1],
  ['a.env', 'db/host=a', { 'p/db/host': 'a' }, 0],
])('%s can hold %j', async (name, content, values, warnings) => {
  expect(await read(name, content)).toMatchObject({ values, warnings: { length: warnings } })
})
