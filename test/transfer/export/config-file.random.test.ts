import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  type ConfigFormat,
  configFormats,
  fromText,
  readImportFile,
  writeConfigFile,
} from '../../../src/transfer/index.js'
import { propertyName } from '../../../src/transfer/keys/index.js'
import { cases } from '../../support/effort.js'
import { awkwardText, exported, keysWith, typedValue } from '../config-arbitraries.js'

async function imported(format: ConfigFormat, text: string, isTyped = false) {
  const options = { format: format.replace('nested-', '') as never, typed: isTyped }
  const { entries } = await readImportFile(Buffer.from(text), options)
  return new Map(entries.map(({ key, value }) => [key, value]))
}

const modes = configFormats.flatMap((format) => [[format, false] as const, [format, true] as const])

test.each(modes)('%s is imported as the same keys (typed: %s)', async (format, isTyped) => {
  const isFlat = format === 'env' || format === 'properties'
  const typed = isFlat ? awkwardText.map((text) => JSON.stringify(text)) : typedValue(format)
  const roundTrip = fc.property(keysWith(isTyped ? typed : awkwardText), async (drawn) => {
    const pairs = drawn.map(([key, value], at) => {
      return [format === 'env' ? `V${at}` : isFlat ? `${key}.${at}` : key, value]
    })
    const { text } = await exported(format, pairs, isTyped)
    const nameOf = (key = '') => fromText(isFlat ? propertyName(key) : key)
    const wanted = new Map(pairs.map(([key, value = '']) => [nameOf(key), fromText(value)]))
    expect(await imported(format, text, isTyped)).toEqual(wanted)
  })
  await fc.assert(roundTrip, { numRuns: cases(100) })
})

test.each([
  ['env', "DB_HOST='café 1'\nDB_PORT=80\nON='[1.10]'\n"],
  ['properties', 'db.host=caf\\u00e9 1\ndb.port=80\non=[1.10]\n'],
  ['nested-yaml', 'db:\n  host: "café 1"\n  port: 80\n"on":\n  - 1.10\n'],
  ['toml', 'on = [1.10]\n\n[db]\nhost = "café 1"\nport = 80\n'],
] as const)('%s looks as people write it', async (format, text) => {
  const pairs = Object.entries({ 'db/host': 'café 1', 'db/port': '80', on: '[1.10]' })
  expect(await exported(format, pairs, true)).toEqual({ text, warnings: [] })
})

test.each([
  ['nested-json', { a: '', 'a/b': '', 'c/': 'x' }, /"p\/a", "p\/a\/b": .*; "p\/c\/": .*empty/],
  ['nested-json', { a: '{"b":1,"b":2}' }, /"p\/a": .*duplicate/],
  ['nested-yaml', { a: '["\\ud800"]' }, /"p\/a": .*surrogate/],
  ['nested-yaml', { a: `${'['.repeat(64)}${']'.repeat(64)}` }, /"p\/a": nesting/],
  ['toml', { a: 'null', b: '[{"c":null}]' }, /"p\/a", "p\/b": TOML has no null/],
  ['properties', { '': 'x', a: '\0' }, /"p\/a": binary.*; "p\/": .*empty/],
  ['properties', { 'a.b': '', 'a/b': '' }, /"p\/a.b", "p\/a\/b": .*collide as a\.b/],
  ['env', { 'a-b': '', 'a/b': '', c: '"\\u0000"' }, /"p\/a-b", "p\/a\/b": .*A_B; "p\/c": .*NUL/],
  ['env', { '2fa': '', 'a;b': '' }, /"p\/2fa", "p\/a;b": a shell cannot set/],
  ['env', { optind: 'a[$(date)]', seconds: '5' }, /env: "p\/optind": .*as code$/],
] as const)('%s rejects %j', async (format, values, message) => {
  await expect(exported(format, Object.entries(values), true)).rejects.toThrow(message)
})

test('invalid UTF-8 is rejected', async () => {
  const options = { format: 'toml', prefix: '', isTyped: false } as const
  await expect(writeConfigFile([{ key: 'a', value: '\xff' }], options)).rejects.toThrow('"a": bin')
})

test.each(['nested-json', 'nested-yaml', 'toml'] as const)(
  '%s holds the deepest and longest keys',
  async (format) => {
    const pairs: [string, string][] = [
      [`${'a/'.repeat(63)}a`, '1'],
      [`${'b/'.repeat(62)}b`, '[1]'],
      [`${'c'.repeat(2000)}/${'d'.repeat(2000)}`, '2'],
    ]
    const { text } = await exported(format, pairs, true)
    expect(await imported(format, text)).toEqual(new Map(pairs))
  },
)

test('a CR inside .env quotes is data, unless the assignment also ends with one', async () => {
  const values = await imported('env', "A='1\r\n2'\r\nB='1\r\n2\r'\n")
  expect([...values.values()]).toEqual(['1\n2', '1\r\n2\r'])
})

test('a typed round trip keeps names that contain "/" or are empty', async () => {
  const tree = { ingress: { annotations: { 'kubernetes.io/class': 'a' }, paths: { '': 1 } } }
  const keys = await imported('nested-json', JSON.stringify(tree), true)
  expect([...keys.keys()]).toEqual(['ingress/annotations', 'ingress/paths'])
  const { text, warnings } = await exported('nested-json', [...keys], true)
  expect(warnings).toEqual([])
  expect(JSON.parse(text)).toEqual(tree)
})

test.each(['env', 'properties', 'toml'] as const)(
  '%s leaves out folder markers',
  async (format) => {
    const withMarkers = Object.entries({ '': '', 'db/': '', 'db/host': '' })
    expect(await exported(format, withMarkers)).toEqual(await exported(format, [['db/host', '']]))
  },
)
