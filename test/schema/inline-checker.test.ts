import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { inlineChecker } from '../../src/schema/inline-checker.js'
import { unlimitedRoom } from '../../src/schema/kept-settings.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { checkOf } from './checks.js'

const $schema = 'http://json-schema.org/draft-07/schema#'
const checker = inlineChecker()
const named = async (...args: Parameters<typeof checkOf>) =>
  (await checker.check(checkOf(...args))).violations.map(({ key, message }) => [key, message])

test('a violation has a key only if its message names no other', async () => {
  const schema = {
    $schema,
    required: ['é'],
    dependencies: { n: ['partner'] },
    properties: { n: { maximum: 50 }, folder: false, json: { required: ['inner'] } },
  }
  expect(await named(schema, { n: '500', 'folder/a': '1', json: '{}' })).toEqual([
    ['p/\xc3\xa9', '"p/é" is required'],
    ['p/partner', expect.stringContaining('"p/partner" is required when "p/n" is set')],
    ['p/n', '"p/n" must be <= 50'],
    [undefined, '"p/folder" is not allowed'],
    ['p/json', '"p/json" at "/inner" is required'],
  ])
  expect(await named(true, { a: '1', 'a/b': '1' })).toEqual([
    [undefined, expect.stringContaining('"p/a", "p/a/b"')],
  ])
  expect(await named(true, { 'a//b': '1' })).toEqual([['p/a//b', expect.stringContaining('empty')]])
  expect(await named(true, { '\xff': '1' })).toEqual([['p/\xff', expect.stringContaining('UTF-8')]])
})

test('lists 20 violations, counts all, and escapes the text of the schema', async () => {
  const values = Object.fromEntries(Array.from({ length: 25 }, (_, n) => [n, 'text']))
  const schema = { $schema, additionalProperties: { pattern: '\x1b\n' } }
  const { violations, count } = await checker.check(checkOf(schema, values))
  expect([violations.length, count]).toEqual([20, 25])
  expect(violations[0].message).toBe('"p/0" must match pattern "\\u001b\\n"')
})

test.each([
  ['{', 'not valid JSON'],
  ['[]', 'must be an object'],
  [{ $schema, required: true }, 'invalid JSON Schema'],
  [{ $schema, $ref: '#' }, 'leads back to itself'],
  [{ $schema, $ref: 'other.json' }, '$ref other.json: the file is not part of the schema'],
  [{ $schema, $ref: '../s.json' }, 'not part of the schema'],
  [{ $schema, $ref: 'https://schemas.invalid/a.json' }, 'never downloaded'],
])('%j is an invalid rule', async (schema, message) => {
  await expect(named(schema)).rejects.toMatchObject({
    code: 'invalid-rule',
    message: expect.stringContaining(message),
  })
})

test('a stored schema reads no file', async () => {
  await using folder = await temporaryFolder('schema')
  const path = join(folder.path, 'other.json')
  await writeFile(path, '{}')
  const { href, pathname } = pathToFileURL(path)
  for (const schema of [
    { $ref: href },
    { $ref: pathname },
    { $id: `${href}.root`, $ref: 'other.json' },
  ]) {
    await expect(named({ $schema, ...schema })).rejects.toMatchObject({ code: 'invalid-rule' })
  }
})

test('a value that overflows the stack fails the check', async () => {
  const deep = '['.repeat(50_000) + ']'.repeat(50_000)
  const schema = { $schema, items: { $ref: '#' }, additionalProperties: { $ref: '#' } }
  await expect(named(schema, { deep })).rejects.toMatchObject({ code: 'schema-check-failed' })
})

/** `isCompiled` sends an invalid schema under a known digest, which only the cache can satisfy. */
async function withSchemas(count: number, mebibytes: number) {
  const checker = inlineChecker({ ...unlimitedRoom, capacityBytes: mebibytes * 2 ** 20 })
  const use = (digest: number, schema: unknown) =>
    checker.check({ ...checkOf(schema), schemaDigest: `${digest}` })
  const isCompiled = (digest: number) =>
    use(digest, '{').then(
      () => true,
      () => false,
    )
  for (let digest = 0; digest < count; digest++) await use(digest, { $schema })
  return { checker, use, isCompiled }
}

test('keeps the 32 most recently used schemas, however little room there is', async () => {
  const { use, isCompiled } = await withSchemas(32, 1)
  expect(await isCompiled(0)).toBe(true)
  await use(32, { $schema })
  expect([await isCompiled(0), await isCompiled(1)]).toEqual([true, false])
})

test('keeps more schemas in a quarter of the room, until settings need it', async () => {
  const { checker, isCompiled } = await withSchemas(50, 24)
  expect([await isCompiled(0), await isCompiled(5)]).toEqual([false, true])
  const settings = { a: 'v'.repeat(20 * 2 ** 20) }
  await checker.check({ ...checkOf({}, settings), schemaDigest: '49', id: 1 })
  expect([await isCompiled(49), await isCompiled(10)]).toEqual([true, false])
})

test.each([
  ['documents', { default: Array(20_000).fill({}) }],
  ['code', { allOf: Array(400).fill({ minimum: 1 }) }],
  ['patterns', { pattern: '\\p{L}'.repeat(40) }],
])('the %s of a schema count towards the room', async (_, schema) => {
  const { use, isCompiled } = await withSchemas(33, 18)
  expect(await isCompiled(0)).toBe(true)
  await use(33, { $schema, ...schema })
  expect(await isCompiled(1)).toBe(false)
})
