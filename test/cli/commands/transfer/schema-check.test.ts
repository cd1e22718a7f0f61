import { resolve } from 'node:path'
import { expect, test } from 'vitest'
import { schemaProblems } from '../../../../src/cli/commands/transfer/schema-check.js'
import { compileSchema } from '../../../../src/cli/commands/transfer/schema-file.js'

async function check(files: Record<string, object | string>, values: Record<string, string>) {
  const read = async (path: string) => {
    const content = Object.entries(files).find(([name]) => resolve(name) === path)?.[1]
    if (content === undefined) throw new Error('no such file')
    return Buffer.from(typeof content === 'string' ? content : JSON.stringify(content))
  }
  const validate = await compileSchema(Object.keys(files)[0], { read, warn() {} })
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
      "mail": {"format": "email"}, "price": {"multipleOf": 0.01}, "name": {"pattern": "^\\\\_"},
      "list": {"prefixItems": [{"type": "integer"}]},}}`
  const values = { mail: 'hunter2', price: '19.99', name: '_', list: '["hunter2"]', 'x/y': '1' }
  expect(await check({ 's.json': schema }, values)).toEqual([
    '"p/constructor" is required',
    'line 1: "p/mail" must match format "email"',
    'line 4: "p/list" at "/0" must be integer',
    'line 5: "p/x" is not allowed',
  ])
})

test('reads the tree as client.config does', async () => {
  const files = { 's.json': { $schema, additionalProperties: { type: ['string', 'integer'] } } }
  expect(await check(files, { '': '', 'folder/': '', a: 'text' })).toEqual([])
  expect(await check(files, { a: '\xff' })).toEqual(['line 1: "p/a" must be string,integer'])
  expect((await check(files, { a: '1', 'a/b': '1' }))[0]).toContain('"p/a", "p/a/b"')
  const integers = { 's.json': { $schema, additionalProperties: { type: 'integer' } } }
  expect((await check(integers, { a: '9007199254740993' }))[0]).toContain('beyond 2^53')
})

test('reads draft 4 from YAML', async () => {
  const schema = `$schema: http://json-schema.org/draft-04/schema#
id: app
properties: {n: {minimum: 0x10, exclusiveMinimum: true}}`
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
