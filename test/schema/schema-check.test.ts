import { resolve } from 'node:path'
import { expect, test } from 'vitest'
import { schemaProblems } from '../../src/schema/schema-check.js'
import { compileSchemaFile } from '../../src/schema/schema-file.js'

async function check(files: Record<string, object | string>, values: Record<string, string>) {
  const read = async (path: string) => {
    const content = Object.entries(files).find(([name]) => resolve(name) === path)?.[1]
    if (content === undefined) throw new Error('no such file')
    return Buffer.from(typeof content === 'string' ? content : JSON.stringify(content))
  }
  const validate = await compileSchemaFile(Object.keys(files)[0], () => {}, read)
  const entries = Object.entries(values).map(([key, value], at) => ({
    key: `p/${key}`,
    value,
    line: at + 1,
  }))
  return schemaProblems(validate, 'p/', entries)
}

const $schema = 'http://json-schema.org/draft-07/schema#'

test('names keys and lines, but no values', async () => {
  const schema = `\ufeff// note\r
    {"$schema": "https://json-schema.org/draft/2020-12/schema", "x-owner": "ops", "$async": true,
     "required": ["constructor"], "unevaluatedProperties": false, "properties": {
      "mail": {"format": "email"}, "price": {"multipleOf": 0.01}, "name": {"pattern": "^_"},
      "list": {"prefixItems": [{"type": "integer"}]},}}`
  const values = { mail: 'hunter2', price: '19.99', name: '_', list: '["hunter2"]', 'x/y': '1' }
  expect(await check({ 's.json': schema }, values)).toEqual([
    '"p/constructor" is required',
    'line 1: "p/mail" must match format "email", such as name@example.com',
    'line 4: "p/list" at "/0" must be integer',
    'line 5: "p/x" is not allowed',
  ])
})

test('reads the tree as client.config does', async () => {
  const files = { 's.json': { $schema, additionalProperties: { type: ['string', 'integer'] } } }
  expect(await check(files, { '': '', 'folder/': '', a: 'text' })).toEqual([])
  expect(await check(files, { a: '\xff' })).toEqual(['line 1: "p/a" must be string or integer'])
  expect((await check(files, { a: '1', 'a/b': '1' }))[0]).toContain('"p/a", "p/a/b"')
})

test('reads draft 4 from YAML', async () => {
  const schema = `$schema: http://json-schema.org/draft-04/schema#
id: app
properties: {n: {minimum: 16, exclusiveMinimum: true}}`
  expect(await check({ 's.yaml': schema }, { n: '16' })).toEqual(['line 1: "p/n" must be > 16'])
})

test('finds referenced files, whatever their $id', async () => {
  const files = {
    'app/s.json': {
      $schema,
      properties: { a: { $ref: '../a.json' }, b: { $ref: '../b c.yml#/n' } },
    },
    'a.json': { $id: 'https://schemas.invalid/v1/a.json', $ref: 'b%20c.yml#/n' },
    'b c.yml': '$id: https://schemas.invalid/v1/b%20c.yml\nn: {type: integer}',
  }
  expect(await check(files, { a: 'x', b: 'x' })).toEqual([
    'line 1: "p/a" must be integer',
    'line 2: "p/b" must be integer',
  ])
})

test.each([
  [{ $schema, $ref: 'https://schemas.invalid/a.json' }, 'never downloaded'],
  [{ $schema, required: true }, 'invalid JSON Schema: #/required must be array'],
  [{ $schema: 'http://json-schema.org/draft-03/schema#' }, 'unsupported $schema'],
  ['{\n"type" 1}', 'schema s.json: line 2, column 8: invalid JSON'],
])('rejects the schema %j', async (schema, message) => {
  await expect(check({ 's.json': schema }, {})).rejects.toThrow(message)
})

test.each([
  [1048576, ['0', '-2097152', '9007199253692416'], ['1048577', '1048575', '1', '9007199253692417']],
  [0.1, ['0.3', '-0.7', '1e21', '123456789012.3'], ['0.35', '0.30000001', '1e-9']],
  [1e-8, ['3e-8', '12391239123'], ['1.5e-8']],
])('multipleOf %d is exact', async (multipleOf, multiples, others) => {
  const files = { 's.json': { $schema, additionalProperties: { multipleOf } } }
  const values = Object.fromEntries([...others, ...multiples, 'text'].entries())
  expect(await check(files, values)).toEqual(
    others.map((_, at) => `line ${at + 1}: "p/${at}" must be multiple of ${multipleOf}`),
  )
})

const cycle = 'schema s.json: a $ref leads back to itself'

test.each([
  { $schema, $ref: '#' },
  { $schema, allOf: [{ $ref: 'other.json' }] },
  { $schema, $ref: '#/$defs/a', $defs: { a: { $ref: '#/$defs/b' }, b: { $ref: '#/$defs/a' } } },
  { $schema, properties: { a: { not: { $ref: '#/properties/a' } } } },
  { $schema, dependencies: { a: { $ref: '#' } } },
  { $dynamicAnchor: 'self', $dynamicRef: '#self' },
])('names the cycle in %j', async (schema) => {
  const files = { 's.json': schema, 'other.json': { anyOf: [{ $ref: 's.json' }] } }
  await expect(check(files, { a: '1' })).rejects.toThrow(cycle)
})

test('rejects a cycle at the top level before it has any keys', async () => {
  const read = async () => Buffer.from(JSON.stringify({ $schema, $ref: '#' }))
  await expect(compileSchemaFile('s.json', () => {}, read)).rejects.toThrow(cycle)
})

test('a recursive schema that descends into the data is no cycle', async () => {
  const self = { $ref: '#' }
  const type = ['object', 'array']
  const files = { 's.json': { $schema, type, items: self, additionalProperties: self } }
  expect(await check(files, { 'a/b': '[[]]', 'a/c': '1' })).toEqual([
    'line 2: "p/a/c" must be object or array',
  ])
  const deep = '['.repeat(50_000) + ']'.repeat(50_000)
  await expect(check(files, { a: deep })).rejects.toThrow('a value is nested too deeply')
})

test('suggests quotes only where they make a string', async () => {
  const files = { 's.json': { additionalProperties: { type: 'string' } } }
  const hint = `; to store a number or a boolean as text, put it in double quotes (in a shell, '"123"')`
  expect(await check(files, { zip: '10115', on: 'true', 'a/b': '1', fixed: '"10115"' })).toEqual([
    `line 1: "p/zip" must be string${hint}`,
    `line 2: "p/on" must be string${hint}`,
    'line 3: "p/a" must be string',
  ])
})
