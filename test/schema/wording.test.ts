import { expect, test } from 'vitest'
import { inlineChecker } from '../../src/schema/inline-checker.js'
import { checkOf } from './checks.js'

const checker = inlineChecker()
const check = (schema: object, values: Record<string, string>) =>
  checker.check(checkOf(schema, values))
const both = ' (change both keys in one import or transaction)'
const of = (a: unknown) => ({ properties: { a } })
const isProd = { properties: { mode: { const: 'prod' } } }
const conditional = (test: object, then: object, rest = {}) =>
  Object.fromEntries([['if', test], ['then', then], ...Object.entries(rest)])

test.each<[object, Record<string, string>, ...string[]]>([
  [of({ const: 'on' }), { a: 'x' }, '"p/a" must be "on"'],
  [of({ not: { enum: [0, 22] } }), { a: '22' }, '"p/a" must not be one of [0,22]'],
  [of({ not: {} }), { a: '1' }, '"p/a" is not allowed'],
  [of({ not: { minLength: 2 } }), { a: 'xx' }, '"p/a" must not match {"minLength":2}'],
  [of({ maxLength: 1 }), { a: 'xx' }, '"p/a" must have at most 1 character'],
  [
    { not: { required: ['a', 'b'] } },
    { a: '1', b: '1' },
    `"p/b" must not be set when "p/a" is set${both}`,
  ],
  [
    conditional(isProd, of({ minimum: 3 })),
    { mode: 'prod', a: '1' },
    `"p/a" must be >= 3 when "p/mode" is "prod"${both}`,
  ],
  [
    conditional(isProd, { required: ['a'] }),
    {},
    `"p/a" is required when "p/mode" is "prod" or is unset${both}`,
  ],
  [
    { if: isProd, else: of(false) },
    { mode: 'dev', a: '1' },
    `"p/a" is not allowed unless "p/mode" is "prod"${both}`,
  ],
  [
    of(conditional({ type: 'number' }, { minimum: 1 })),
    { a: '0' },
    '"p/a" must be >= 1 when it is number',
  ],
  [
    { dependentSchemas: { b: of({ const: true }) } },
    { a: 'false', b: '1' },
    `"p/a" must be true when "p/b" is set${both}`,
  ],
  [
    of({ dependentRequired: { x: ['y'] } }),
    { a: '{"x":1}' },
    '"p/a" at "/y" is required when "p/a" at "/x" is set',
  ],
  [
    of({ anyOf: [{ type: 'integer' }, { const: 'auto' }] }),
    { a: 'x' },
    '"p/a" must be integer, or must be "auto"',
  ],
  [
    { oneOf: [{ required: ['a'] }, { required: ['b'] }] },
    {},
    `"p/" must match one alternative: ("p/a" is required) or ("p/b" is required)${both}`,
  ],
  [
    { oneOf: [{ required: ['a'] }, { required: ['b'] }] },
    { a: '1', b: '1' },
    `"p/" must match only one alternative, but matches both ("p/a" is set) and ("p/b" is set)${both}`,
  ],
  [
    of({ contains: { const: 'eu' } }),
    { a: '["us"]' },
    '"p/a" must contain at least 1 item where the item is "eu"',
  ],
  [
    of({ contains: { const: 'eu' } }),
    { a: JSON.stringify(Array(5000).fill(0)) },
    '"p/a" must contain at least 1 item where the item is "eu"',
  ],
  [{ propertyNames: { const: 'a' } }, { b: '1' }, '"p/b" has a name that must be "a"'],
  [
    {
      $defs: { prod: isProd, port: { minimum: 1, items: { $ref: '#/$defs/port' } } },
      allOf: [
        { properties: { b: { $ref: '#/$defs/port' } } },
        conditional({ $ref: '#/$defs/prod' }, of({ $ref: '#/$defs/port' })),
      ],
    },
    { mode: 'prod', a: '0', b: '0' },
    '"p/b" must be >= 1',
    `"p/a" must be >= 1 when "p/mode" is "prod"${both}`,
  ],
])('words a violation of %j', async (schema, values, ...messages) => {
  const { violations, count } = await check(schema, values)
  expect(violations.map(({ message }) => message)).toEqual(messages)
  expect(count).toBe(messages.length)
})

test('follows a reference into another file', async () => {
  const request = checkOf(conditional({ $ref: 'b.json#/$defs/p' }, { $ref: 'b.json' }), {
    mode: 'prod',
  })
  const json = JSON.stringify({ required: ['a'], $defs: { p: isProd } })
  const files = [...request.schema.files, { name: 'b.json', json }]
  const { violations } = await checker.check({ ...request, schema: { files } })
  expect(violations).toMatchObject([
    { message: `"p/a" is required when "p/mode" is "prod"${both}` },
  ])
})

test.each([
  of({ const: 'hidden' }),
  of({ not: { not: { const: 'hidden' } } }),
  of({ anyOf: [{ const: 'hidden' }, { type: 'null' }] }),
  of({ oneOf: [{ not: { const: 'hidden' } }, {}] }),
  of({ contains: { const: 'hidden' } }),
  conditional({ required: ['hidden'] }, of({ maxItems: 0 })),
  { dependentRequired: { hidden: ['b'] } },
  { not: { required: ['hidden', 'a'] } },
])('shows no stored value, and redacts other keys and the values of %j', async (schema) => {
  const { violations } = await check(schema, { a: '["hunter2"]', hidden: 'hunter2' })
  expect(violations).toMatchObject([
    {
      key: expect.stringMatching(/^p\/[ab]$/),
      message: expect.stringContaining('hidden'),
      redacted: expect.not.stringContaining('hidden'),
    },
  ])
  expect(JSON.stringify(violations)).not.toContain('hunter2')
})
