import { expect, test } from 'vitest'
import { compileBundle } from '../../../src/schema/bundle.js'

const draft7 = { $schema: 'http://json-schema.org/draft-07/schema#' }
const draft2019 = { $schema: 'https://json-schema.org/draft/2019-09/schema' }
const setting = (a: object) => ({ properties: { a } })

/** A list is a root file and `b.json`. */
function compile(schema: unknown, isNew = true) {
  const files = [schema].flat().map((each, index) => ({
    name: index === 0 ? 's.json' : 'b.json',
    json: JSON.stringify(each),
  }))
  return compileBundle({ files }, { isNew })
}

test.each([
  [
    setting({ maximun: 5 }),
    'at #/properties/a: unknown keyword "maximun" (did you mean "maximum"?)',
  ],
  [setting({ max: 5 }), '"max" (did you mean "maximum"?)'],
  [{ type: 'object', port: { type: 'integer' } }, '"port"; list a setting under "properties"'],
  [{ version: { type: 'integer' } }, 'unknown keyword "version"'],
  [{ constructor: { type: 'integer' } }, 'unknown keyword "constructor"'],
  [{ $defs: { 'a/b': { tpye: 'string' } } }, 'at #/$defs/a~1b: unknown keyword "tpye"'],
  [{ anyOf: [true, { items: { max_length: 1 } }] }, 'at #/anyOf/1/items: unknown keyword'],
  [[{ $ref: 'b.json#/a' }, { a: { requird: [] } }], 'at b.json#/a: unknown keyword "requird"'],
  [{ properties: { additionalProperties: false } }, 'move it up one level'],
  [{ ...draft7, dependentRequired: {} }, 'draft-07 has no keyword "dependentRequired"'],
  [{ ...setting({ minimum: 0, exclusiveMinimum: true }), prefixItems: [{}] }, 'old-style keyword'],
  [{ prefixItems: [{}], additionalItems: false }, 'use "items" after "prefixItems"'],
  [[{ $ref: 'b.json#/a' }, { ...draft7, a: {} }], 'at b.json#: "$schema" is'],
  [{ ...draft7, ...setting({ $id: 'x/', $ref: '../s.json' }) }, 'remove "$id"'],
  [{ else: { required: ['a'] } }, '"else" without "if"'],
  [{ maxContains: 1 }, '"maxContains" without "contains"'],
  [setting({ type: 'string', maximum: 5 }), '"maximum" applies only to the type number'],
  [setting({ type: 'integer', format: 'email' }), '"format" applies only to the type string'],
  [setting({ format: 'iri' }), 'the format "iri" is not enforced'],
  [setting({ format: 'uint8', minimum: 0 }), 'is not enforced; set "maximum": 255'],
  [setting({ format: 'int64' }), '-9223372036854775808 and "maximum": 9223372036854775807'],
  [setting({ format: 'int64', minimum: 0, maximum: 1e19 }), 'set "maximum": 9223372036854775807'],
  [setting({ format: 'uint64', minimum: 0 }), 'set "maximum": 18446744073709551615'],
  [setting({ format: 'byte' }), 'the format "byte" is not enforced'],
  [setting({ contentMediaType: 'application/json' }), '"x-contentMediaType"'],
  [setting({ contentEncoding: 'base64' }), '"x-contentEncoding"'],
  [setting({ discriminator: { propertyName: 'kind' } }), 'selects no schema'],
  [setting({ pattern: '^[[:alpha:]]+$' }), 'POSIX class'],
  [{ patternProperties: { '\\Aa\\z': false } }, 'replace \\A with ^, and replace \\z with $'],
  [setting({ maximum: 1 / 3 }), 'cannot be compared exactly'],
  [{ $dynamicAnchor: 'n', ...setting({ $dynamicRef: '#n' }) }, '"$dynamicRef" is not enforced'],
  [{ ...draft2019, ...setting({ $recursiveRef: '#' }) }, '"$recursiveRef" is not enforced'],
  [{ anyOf: [setting({})], unevaluatedProperties: false }, 'not enforced with branches'],
  [{ patternProperties: { a: {} }, unevaluatedProperties: false }, 'with "patternProperties"'],
  [setting({ $ref: '#', unevaluatedProperties: false }), 'with a recursive "$ref"'],
  [{ allOf: [{ contains: {} }], unevaluatedItems: false }, 'with "contains"'],
  [{ items: { contains: { const: 1 } } }, 'add "minItems": 1'],
  [{ properties: JSON.parse('{"__proto__":false}') }, '"__proto__" under "properties"'],
  [{ properties: { 'db/port': {} } }, 'at #: "db/port" matches no setting'],
  [{ patternProperties: { '^db/': {} } }, '"^db/" matches no setting'],
  [{ $ref: '#/$defs/a', $defs: { a: { properties: { 'db/port': {} } } } }, 'at #/$defs/a: "db/'],
  [{ ...draft7, definitions: { a: setting({}) } }, 'add "$ref": "#/definitions/NAME"'],
  [{ type: 'object', $defs: { a: setting({}) } }, 'nothing uses "$defs"'],
])('rejects %j when it is new, and compiles it when it is stored', async (schema, message) => {
  await expect(compile(schema)).rejects.toThrow(message)
  await expect(compile(schema, false)).resolves.toBeTypeOf('function')
})

test.each([
  [true],
  [{ type: 'object', 'x-type': {}, 'ui:title': 1, tsType: 'A', unit: 's', _note: '', id: 'app' }],
  [setting({ type: 'string', markdownDescription: '', errorMessage: {}, nullable: true })],
  [{ ...draft7, deprecated: true, required: [], $defs: { a: { readOnly: true, examples: [] } } }],
  [setting({ properties: { 'example.com/team': {} } })],
  [{ properties: { 'a/b': {}, child: { $ref: '#' } } }],
  [{ properties: { '//': {} }, patternProperties: { '^[^/]+$': {}, '^a/|^b': {} } }],
  [{ properties: { maximun: {}, type: {}, properties: { properties: { item: true } } } }],
  [setting({ default: { maximun: 1 }, const: { tpye: 1 }, examples: [{ nt: 1 }] })],
  [{ $ref: '#/types/item', types: { item: {}, formats: {} } }],
  [[{ $ref: 'b.json#/percent' }, { percent: {}, patterns: {} }]],
  [[{ ...draft7, $ref: 'b.json' }, draft7]],
  [setting({ type: ['integer', 'string'], maximum: Number.MAX_SAFE_INTEGER, minLength: 1 })],
  [setting({ type: 'integer', format: 'int32', minimum: 0.1 })],
  [setting({ format: 'base64', contentEncoding: 'base64', pattern: '^[\\w\\-+/=]*$' })],
  [{ oneOf: [setting({})], discriminator: { propertyName: 'a' } }],
  [{ ...setting({}), patternProperties: { a: {} } }],
  [setting({ type: 'integer', format: 'uint8', minimum: 0, maximum: 255 })],
  [setting({ type: 'integer', format: 'uint64', minimum: 0, maximum: 1e15 })],
  [setting({ contains: { const: 1 } })],
  [{ $ref: '#a', $defs: { a: { $anchor: 'a', ...setting({}) } }, unevaluatedProperties: false }],
  [{ ...setting({}), oneOf: [{ required: ['a'] }], unevaluatedProperties: false }],
])('admits %j', async (schema) => {
  await expect(compile(schema)).resolves.toBeTypeOf('function')
})

test('the suggested edits give a pattern the intended meaning', async () => {
  await expect(compile({ pattern: String.raw`^[^\p{C}+\-\_]*\-$` })).rejects.toThrow(
    /; remove the backslash before "_", and remove the backslash before "-" outside brackets$/,
  )
  const validate = await compile({ pattern: String.raw`^[^\p{C}+\-_]*-$` })
  expect(['Shop-', 'a\nb-', '_-'].map((text) => validate(text))).toEqual([true, false, false])
})

test('with the suggested minItems, contains rejects an empty array', async () => {
  const validate = await compile({ items: { contains: { const: 1 }, minItems: 1 } })
  expect(validate([[1], []])).toBe(false)
})

test('says where the required names belong', async () => {
  await expect(compile(setting({ required: true }))).rejects.toThrow('beside "properties"')
})
