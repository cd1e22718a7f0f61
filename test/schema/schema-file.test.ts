import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { bundleSchemaFile, compileSchemaFile } from '../../src/schema/index.js'
import { inlineChecker } from '../../src/schema/inline-checker.js'
import { checkOf } from './checks.js'

const $schema = 'http://json-schema.org/draft-07/schema#'

function bundle(files: Record<string, object | string>) {
  const read = async (path: string) => {
    const [, content] = Object.entries(files).find(([name]) => resolve(name) === path)
    return Buffer.from(typeof content === 'string' ? content : JSON.stringify(content))
  }
  return bundleSchemaFile(Object.keys(files)[0], () => {}, read)
}

test.each([
  ['b c%.yml', 'b%20c%25.yml', 'x/app/b c%.yml', 's #1.json'],
  ['shared/é.yml', '../shared/é.yml', 'x/shared/é.yml', 'app/s #1.json'],
  ['app/b.yml', '../app/b.yml', 'x/app/b.yml', 'app/s #1.json'],
])('stores a referenced file as %s', async (name, $ref, path, root) => {
  const schema = await bundle({
    'x/app/s #1.json': { $schema, properties: { a: { $ref } } },
    [path]: 'type: integer',
    'x/unused.json': {},
  })
  expect(schema.files).toEqual([
    { name: root, json: expect.stringContaining($schema) },
    { name, json: '{"type":"integer"}' },
  ])
  const { violations } = await inlineChecker().check({ ...checkOf(true, { a: 'x' }), schema })
  expect(violations).toMatchObject([{ message: '"p/a" must be integer' }])
})

test('finds files by their $id', async () => {
  const $id = 'https://schemas.invalid/v1/s.json'
  const { files } = await bundle({
    's.json': { $schema, $id, allOf: [{ $ref: 'b.json' }] },
    'b.json': {},
  })
  expect(files.map(({ name }) => name)).toEqual(['s.json', 'b.json'])
})

test('rejects what a server could not store', async () => {
  const $ref = pathToFileURL('b.json').href
  await expect(bundle({ 's.json': { $schema, $ref }, 'b.json': {} })).rejects.toThrow(
    /^schema s.json: .* relative path/,
  )
  const description = 'x'.repeat(256 * 1024)
  await expect(bundle({ 's.json': { $schema, description } })).rejects.toThrow('limited to 256 KiB')
})

test('a misspelled keyword is rejected in a stored schema and in a local one', async () => {
  const problem = 'unknown keyword "maximun" (did you mean "maximum"?)'
  const files = { 's.json': { $schema, $ref: 'b.json' }, 'b.json': { maximun: 50 } }
  await expect(bundle(files)).rejects.toThrow(`schema s.json: at b.json#: ${problem}`)
  const read = async () => Buffer.from('{"maximun":50}')
  await expect(compileSchemaFile('s.json', () => {}, read)).rejects.toThrow(problem)
})

test.each([
  ['const: yes', 'const: "yes"', '#/const: the unquoted yes may or may not be text; write true'],
  ['not: {const: 0x00}', 'not: {const: 0}', '#/not/const: the unquoted 0x00'],
  ['enum: [a, {b: [off]}]', 'enum: [a, {b: [false]}]', '#/enum/1/b/0: the unquoted off'],
  ['{x-a: &a no, const: *a}', '{x-a: &a "no", const: *a}', '#/const: the unquoted no'],
  ['maximum: 0x10', 'maximum: 16', '#/maximum must be number; the unquoted 0x10 is read as text'],
  ['type: int', 'type: integer', '#/type must be one of "array", "boolean", "integer", "null"'],
])('names the file and the place of %s', async (bad, corrected, message) => {
  await expect(bundle({ 's.yaml': bad })).rejects.toThrow(` ${message}`)
  for (const path of ['definitions', 'default']) {
    const withCommon = (rule: string) =>
      bundle({
        's.yaml': `$ref: common.yaml#/${path}/a`,
        'common.yaml': `${path}:\n a:\n  ${rule}`,
      })
    await expect(withCommon(bad)).rejects.toThrow(message.replace('#', ` common.yaml#/${path}/a`))
    expect((await withCommon(corrected)).files).toHaveLength(2)
  }
})

test('admits ambiguous scalars that are no data of a rule', async () => {
  const yaml = `{description: yes, required: [on], default: {const: no}, examples: [0x1F],
    properties: {on: {title: off}, const: {description: no}, enum: {default: on}}}`
  expect((await bundle({ 's.yaml': yaml })).files[0].json).toContain('"required":["on"]')
})
