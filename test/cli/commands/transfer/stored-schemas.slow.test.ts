import { expect, onTestFinished, test } from 'vitest'
import { applyImport } from '../../../../src/cli/commands/transfer/apply-import.js'
import { connectStore } from '../../../../src/client/index.js'
import { planImport, readImportFile } from '../../../../src/transfer/index.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'

const schema = {
  required: ['name'],
  properties: { name: { type: 'string' }, discount: { maximum: 50 } },
  additionalProperties: false,
}

async function start(options = {}) {
  const seed = { 'app/shop/name': 'shop' }
  const server = await createMetastore({ seed, schemas: { 'app/shop/': schema }, ...options })
  onTestFinished(() => server.close())
  const env = { ETCDCTL_ENDPOINTS: server.endpoints.join() }
  const run = (flags: string, input: string) =>
    runLine(`import - --format yaml ${flags}`, env, input)
  return { client: server.client, endpoints: server.endpoints, run }
}

test('an import and its dry run check the stored schema, and name the lines', async () => {
  const { client, run } = await start()
  await client.put('app/shop/lock', 'held', { ttlSeconds: 600 })
  const file = 'other: 1\nshop:\n  discount: 500\n  typo:\n    a: 1\n'
  for (const flags of ['--prefix app/', '--prefix app/ --dry-run']) {
    const { code, err } = await run(flags, file)
    expect(code).toBe(1)
    expect(err).toContain('would not match the schema of "app/shop/"')
    expect(err).toContain('line 3: "app/shop/discount" must be <= 50')
    expect(err).toContain('line 5: "app/shop/typo" is not allowed')
    expect(err).not.toMatch(/500|lock|required/)
  }
  expect(await client.get('app/other')).toBeUndefined()
  const pruned = await run('--prefix app/shop/ --prune --force --dry-run', 'discount: 5')
  expect(pruned.err).toContain('"app/shop/name" is required')
  expect(await run('--prefix app/shop/', 'discount: 5\nlock: new')).toMatchObject({ code: 0 })
})

test('a dry run rejects more settings than a check allows', async () => {
  const { run } = await start({ schemas: { 'p/': {} } })
  const file = JSON.stringify(
    Object.fromEntries(Array.from({ length: 20_001 }, (_, at) => [at, 1])),
  )
  const { code, err } = await run('--prefix p/ --dry-run --format json', file)
  expect([code, err]).toEqual([1, expect.stringContaining('would have more than 20000 settings')])
})

test('the server checks an import by a user who may not read the whole prefix', async () => {
  const own = ['app/shop/discount']
  const { run } = await start({
    auth: {
      users: { u: { password: 'p', roles: ['r'] } },
      roles: { r: { read: own, write: own } },
      bcryptCost: 4,
    },
  })
  const { err } = await run('--prefix app/shop/ --user u:p', 'discount: 500')
  expect(err).toMatch(/"app\/shop\/discount" must be <= 50\n.*nothing was imported/)
})

test('says what was written before a batch was rejected', async () => {
  const { client, endpoints } = await start({
    schemas: { 'p/': { dependentRequired: { b: ['c'] } } },
  })
  const store = connectStore(endpoints, {})
  onTestFinished(() => store.close())
  const file = await readImportFile(Buffer.from('{"a": 1, "b": 1, "c": 1}'), { prefix: 'p/' })
  const limits = { maxOperations: 1, maxBytes: 10_000 }
  const plan = planImport(file, [], { limits, hasTopic: () => true })
  const options = { limits, signal: new AbortController().signal, onProgress() {} }
  await expect(applyImport(store, plan, options)).rejects.toThrow(
    /is required when "p\/b" is set .*\n1 of 3 changes were applied; import the rest in smaller files/,
  )
  expect(await client.list('p/')).toMatchObject([{ key: 'p/a' }])
})
