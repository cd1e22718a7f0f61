import { expect, test } from 'vitest'
import { readImportFile, withSchemaTypes } from '../../src/transfer/index.js'
import { valueToStore } from '../../src/transfer/stored-value.js'

const string = { type: 'string' }
const of = (A: unknown) => ({ properties: { A } })

async function imported(schema: object, text: string, stored?: string, typed?: boolean) {
  const store = {
    readRules: async () => [{ prefix: 'p/', hasSchema: true, quota: undefined }],
    readSchema: async () => [
      { name: 'app/s.json', json: JSON.stringify(schema) },
      { name: 'b c.json', json: JSON.stringify({ $defs: { zip: string } }) },
    ],
  }
  const options = { format: 'properties', prefix: 'p/', typed } as const
  const file = await readImportFile(Buffer.from(`A=${text}`), options)
  return valueToStore((await withSchemaTypes(store, file)).entries[0], stored)
}

test.each<[object, string, string | undefined, string]>([
  [of(string), '10115', '10115', '"10115"'],
  [of(string), 'true', undefined, '"true"'],
  [of(string), '["é"]', undefined, '"[\\"\xc3\xa9\\"]"'],
  [of(string), 'db', '"db"', '"db"'],
  [of(string), '', 'null', ''],
  [of({ type: 'integer' }), '80', '"80"', '80'],
  [of({ type: 'number' }), '1.10', undefined, '1.10'],
  [of({ type: ['integer', 'null'] }), '', undefined, 'null'],
  [of({ enum: ['1', 2] }), '1', undefined, '"1"'],
  [of({ anyOf: [string, { type: 'null' }] }), '1', undefined, '"1"'],
  [of({ $ref: '../b%20c.json#/$defs/zip' }), '1', undefined, '"1"'],
  [{ allOf: [{ additionalProperties: string }] }, '1', undefined, '"1"'],
  [{ patternProperties: { '^A': string }, additionalProperties: false }, '1', undefined, '"1"'],
  // The schema allows both readings, or neither.
  [of({ type: ['string', 'integer'] }), '1', undefined, '1'],
  [of({}), '1', '"1"', '"1"'],
  [of({ type: 'boolean' }), '1', undefined, '1'],
  [{ patternProperties: { '^B': string } }, '1', undefined, '1'],
  [of({ $ref: '#/properties/A' }), '1', undefined, '1'],
])('under %j, %j over %j is stored as %j', async (schema, text, stored, expected) => {
  expect(await imported(schema, text, stored)).toBe(expected)
  expect(await imported(schema, text, expected)).toBe(expected)
})

test('--typed overrides the schema', async () => {
  expect(await imported(of(string), '1', undefined, false)).toBe('1')
  expect(await imported(of({ type: 'integer' }), '1', undefined, true)).toBe('"1"')
})
