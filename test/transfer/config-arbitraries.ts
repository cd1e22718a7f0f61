// Values and trees that file formats get wrong, for the tests of exported configuration files.

import * as fc from 'fast-check'
import { type ConfigFormat, fromText, writeConfigFile } from '../../src/transfer/index.js'

const pieces = [
  ...'\'"`\\$#=:!~*&|;<>(){}[],.%@?-_ \t\n\r\f\x01\x1a\x1b\x7f\x85\xa0\u2028\ufeff\ufffd\uffffé😀',
  ...'anrtuxD019',
  '\r\n',
  '\\n',
  '\\\n',
  '\\u0041',
  ' #',
  '$HOME',
  '$(touch ran)',
  '`touch ran`',
  '\nV0=x',
]
const words = [
  'no',
  'On',
  'y',
  'NULL',
  'True',
  '1:30',
  '2024-01-02',
  '007',
  '0x1F',
  '0o7',
  '1_000',
  '1e3',
  'e3',
  '.inf',
  '.5',
  '+1',
  '12345',
  '<<',
  '---',
  '__proto__',
  'export',
  'constructor',
]

export const awkwardText = fc.oneof(
  { weight: 4, arbitrary: fc.string({ unit: fc.constantFrom(...pieces), maxLength: 7 }) },
  fc.constantFrom(...words),
  fc.string({ unit: 'binary' }).filter((text) => !text.includes('\0')),
)

const name = awkwardText.filter((text) => text !== '' && !text.includes('/'))
const numbers = ['0', '-7', '1.10', '1e3', '1.5E-7', '2.5e3', '9007199254740993', '9'.repeat(30)]

/** Compact JSON, as `import --typed` stores it in one key. */
export function typedValue(format: ConfigFormat): fc.Arbitrary<string> {
  const scalar = fc.oneof(
    awkwardText.map((text) => JSON.stringify(text)),
    fc.constantFrom(...numbers, 'true', 'false', '{}', format === 'toml' ? '[]' : 'null'),
  )
  const list = (item: fc.Arbitrary<string>) =>
    fc.array(item, { maxLength: 3 }).map((items) => `[${items}]`)
  const object = fc
    .uniqueArray(fc.tuple(awkwardText, fc.oneof(scalar, list(scalar))), {
      maxLength: 3,
      selector: ([key]) => key,
    })
    .map((fields) => `{${fields.map(([key, value]) => `${JSON.stringify(key)}:${value}`)}}`)
  return fc.oneof(scalar, list(fc.oneof(scalar, list(scalar), object)))
}

/** Keys of up to three levels, none of which is another's parent. */
export function keysWith(value: fc.Arbitrary<string>): fc.Arbitrary<[string, string][]> {
  const key = fc
    .tuple(fc.array(fc.oneof(fc.constantFrom('a', 'b'), name), { maxLength: 2 }), name)
    .map(([parents, last]) => [...parents, last].join('/'))
  return fc
    .uniqueArray(fc.tuple(key, value), { minLength: 1, selector: ([key]) => key })
    .map((all) => all.filter(([key]) => !all.some(([other]) => other.startsWith(`${key}/`))))
}

export function exported(format: ConfigFormat, pairs: readonly string[][], isTyped = false) {
  const entries = pairs.map(([key, value = '']) => ({
    key: fromText(`p/${key}`),
    value: fromText(value),
  }))
  return writeConfigFile(entries, { format, prefix: 'p/', isTyped, reader: 'sh' })
}
