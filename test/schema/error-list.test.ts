import { expect, test } from 'vitest'
import { compileBundle } from '../../src/schema/bundle.js'
import { ErrorList } from '../../src/schema/error-list.js'
import { checkOf } from './checks.js'

const $schema = 'http://json-schema.org/draft-07/schema#'
const compile = (schema: object) => compileBundle(checkOf({ $schema, ...schema }).schema)
const zeros = Array(5000).fill(0)
const text = { type: 'string' }
/** Ajv calls a recursive definition instead of inlining it. */
const definitions = { tree: { type: ['string', 'array'], items: { $ref: '#/definitions/tree' } } }
const tree = { $ref: '#/definitions/tree' }

test.each([
  ['items', { items: text }, 5000],
  ['branches', { items: { anyOf: [text, { type: 'null' }] } }, 15_000],
  ['references', { definitions, allOf: [tree, tree] }, 10_000],
  ['conditions', { items: { if: false, else: text } }, 5000],
  ['contains', { contains: text }, 5001],
  ['a discarded branch', { allOf: [{ items: text }, { anyOf: [{ items: text }, {}] }] }, 5000],
])('keeps 200 errors of %s, and counts all', async (_name, schema, count) => {
  const validate = await compile(schema)
  expect(validate(zeros)).toBe(false)
  const errors = validate.errors as unknown as ErrorList
  expect(errors).toBeInstanceOf(ErrorList)
  expect(errors.map(() => 0)).toHaveLength(200)
  expect(errors.violationCount).toBe(count)
  expect(errors.violations[0].instancePath).toBe('/0')
  expect(errors.withContext.filter(({ data }) => data !== undefined)).toEqual([])
})

test.each([
  { anyOf: [{ items: text }, { items: { type: 'number' } }] },
  { definitions, oneOf: [tree, { type: 'array' }] },
  { definitions, not: tree },
  { contains: { const: 1 } },
])('data that matches after thousands of errors is valid: %j', async (schema) => {
  expect((await compile(schema))([...zeros, 1])).toBe(true)
})

test('text of the schema that looks like code stays text', async () => {
  const code = '\\" vErrors = [err0]'
  const validate = await compile({ $id: 'a*/b', properties: { [code]: { const: code } } })
  expect([validate({ [code]: code }), validate({ [code]: '' })]).toEqual([true, false])
})
