// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are references.
import { expect, test } from 'vitest'
import { inlineChecker } from '../../src/schema/inline-checker.js'
import { bundleSchemaFile } from '../../src/schema/schema-file.js'

interface Options {
  readonly expands?: boolean
  readonly written?: string[]
}

async function problems(yaml: string, values: Record<string, string>, options: Options = {}) {
  const read = async () => Buffer.from(yaml)
  const { files } = await bundleSchemaFile('s.yaml', () => {}, read)
  const { violations } = await inlineChecker().check({
    prefix: '',
    schema: { files, expands: options.expands },
    schemaDigest: '',
    settings: Object.entries(values).map(([key, value]) => ({ key, value })),
    written: options.written,
  })
  return violations.map(({ message }) => message)
}

const id = '1234567890123456789'
const next = '1234567890123456790'

test.each([
  ['{type: integer, minimum: 0}', id, '-99999999999999999999'],
  ['{maximum: 50}', '50', '99999999999999999999'],
  ['{maximum: 50}', '-1e999', '1e999'],
  [`{maximum: ${id}}`, id, next],
  [`{exclusiveMinimum: ${id}}`, next, id],
  ['{maximum: 1e23}', `1${'0'.repeat(23)}`, `1${'0'.repeat(22)}1`],
  [`{const: ${id}}`, id, next],
  [`{enum: [1, [${id}]]}`, `[${id}]`, `[${next}]`],
  [`{enum: ["${id}"]}`, id, next],
  [
    '{format: int64, minimum: -9223372036854775808, maximum: 9223372036854775807}',
    '9223372036854775807',
    '9223372036854775808',
  ],
  ['{multipleOf: 10}', next, id],
  ['{items: {type: integer}, uniqueItems: true}', `[${id},${next}]`, `[${id},${id}]`],
  ['{type: string, pattern: "9$"}', id, next],
  ['{items: {type: string}}', `[${id}]`, '[1]'],
  ['{type: [string, integer], maximum: 50}', `"${id}"`, id],
  ['{type: object}', '{}', '\xff'],
])('%s accepts %s and rejects %s', async (rule, valid, invalid) => {
  const schema = `properties: {f: {properties: {a: ${rule}}}}`
  expect(await problems(schema, { 'f/a': valid })).toEqual([])
  expect(await problems(schema, { 'f/a': invalid })).toHaveLength(1)
})

test('reads each large integer as its own rule asks, and quotes limits exactly', async () => {
  const schema = `properties: {a: {type: string}, b: {type: integer, maximum: ${id}}, c: {const: ${id}}}`
  expect(await problems(schema, { a: id, b: id })).toEqual([])
  expect(await problems(schema, { a: id, b: next, c: next })).toEqual([
    `"b" must be <= ${id}`,
    `"c" must be ${id}`,
  ])
})

test('values that 0.11.0 admitted block only their own writes', async () => {
  const schema = 'properties: {a: {maximum: 50}, b: {type: object}, c: {type: integer}}'
  const stored = { a: id, b: '\xff', c: id }
  expect(await problems(schema, stored, { written: ['c'] })).toEqual([])
  expect(await problems(schema, stored, { written: ['a', 'c'] })).not.toEqual([])
  expect(await problems(schema, stored)).toHaveLength(2)
})

const isX = '{properties: {a: {const: x}}}'
const small = '{properties: {b: {maximum: 5}}}'
const large = '{properties: {b: {minimum: 10}}}'

test.each([
  ['{required: [a], additionalProperties: {type: integer}}', '1', 'many'],
  [`{if: ${isX}, then: ${small}, else: ${large}}`, '10', '7'],
  [`{if: ${small}, then: ${isX}, else: {required: [c]}}`, '1', '7'],
  [`{if: {allOf: [${isX}, ${small}]}, else: {required: [c]}}`, '1', '7'],
  [`{oneOf: [${isX}, ${small}, {properties: {b: {maximum: 1}}}]}`, '5', '1'],
  [`{anyOf: [{allOf: [${isX}, ${small}]}, ${large}]}`, '1', '7'],
  [`{not: {anyOf: [${isX}, ${small}]}}`, '7', '1'],
  [`{not: {$ref: "#/$defs/x"}, $defs: {x: {anyOf: [${isX}, ${small}]}}}`, '7', '1'],
  [
    '{properties: {b: {items: {type: integer}, uniqueItems: true}}}',
    '["${A}","${B}"]',
    '["${A}","x"]',
  ],
  ['{properties: {b: {contains: {const: 1}, maxContains: 1}}}', '["${A}","${B}"]', '[1,1]'],
  ['{properties: {b: {const: [x, y]}}}', '["${A}","y"]', '["${A}","z"]'],
  ['{properties: {b: {const: "${B}"}}}', '$${B}', '$${C}'],
  ['{properties: {b: {type: integer}}}', '${B:-1}', '${B:-1'],
  ['{properties: {b: {type: integer}}}', '$$${B}', '${1}'],
  ['{properties: {b: {type: integer}}}', '"\\u0024{B}"', '${B:=1}'],
])('beside a reference, %s accepts %s and rejects %s', async (yaml, valid, invalid) => {
  const check = (b: string) => problems(yaml, { a: '${A}', b }, { expands: true })
  expect(await check(valid)).toEqual([])
  expect(await check(invalid)).not.toEqual([])
})

test.each(['properties: {a: false}', 'properties: {a: {not: {}}}', 'additionalProperties: false'])(
  'a reference does not admit a key under %s',
  async (schema) => {
    expect(await problems(schema, { a: '${A}' }, { expands: true })).toHaveLength(1)
  },
)

test('a reference is text unless the schema expands', async () => {
  expect(await problems('properties: {a: {type: integer}}', { a: '${A}' })).toHaveLength(1)
})
