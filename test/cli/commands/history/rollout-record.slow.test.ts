import { readFileSync, writeFileSync } from 'node:fs'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

const record = 'shop/instances/.rollout/0123456789abcdef/record'
let server: Awaited<ReturnType<typeof createMetastore>>

beforeEach(async () => {
  server = await createMetastore()
  await server.client.put('shop/color', 'red')
  await server.client.put(record, 'bookkeeping')
})

afterEach(() => server[Symbol.asyncDispose]())

async function output(line) {
  const result = await runLine(line, { ETCDCTL_ENDPOINTS: server.endpoints[0] }, '{"color":"red"}')
  expect(result.code, result.err).toBe(0)
  return result.out + result.err
}

test.each([
  'import - --prefix shop/ --prune',
  'rollback shop/ --to 1 --yes --force',
  'undo 3 --yes',
])('%s skips the rollout state key', async (line) => {
  expect(await output(`${line} --dry-run`)).toContain(`! ${record} is skipped: rollout state`)
  expect(await output(line)).toContain('1 rollout state key')
  expect(await output(`get ${record}`)).toContain('bookkeeping')
})

test('the rollout state key is no drift, breaks no schema and is in no exported file', async () => {
  await using folder = await temporaryFolder('record')
  const [schema, file] = [`${folder.path}/schema.json`, `${folder.path}/shop.env`]
  writeFileSync(schema, '{"type":"object","maxProperties":1}')
  await output(`import - --prefix shop/ --prune --dry-run --exit-code --schema ${schema}`)
  await output(`export shop/ --format env --output ${file}`)
  expect(readFileSync(file, 'utf8')).toMatch(/^COLOR=.*\n$/)
})

test.each(['history --prefix --limit 1', 'diff --since 1', 'diff --since 1 --json', 'export'])(
  '%s shows the rollout state key only on request',
  async (line) => {
    const settings = await output(`${line} shop/`)
    expect(settings).toContain('shop/color')
    expect(settings).not.toMatch(/rollout|skipped/)
    expect(await output(`${line} shop/instances/.rollout/`)).toContain(record)
  },
)

test('the client leaves the rollout state key out of a history, and marks it in a diff', async () => {
  const { client } = server
  const newestKey = async (target) => (await client.history(target).next()).value.key
  expect(await newestKey({ prefix: 'shop/' })).toBe('shop/color')
  expect(await newestKey(record)).toBe(record)
  const { changes } = await client.diff('shop/', { since: 2 })
  expect(changes).toMatchObject([{ key: record, leased: true }])
})
