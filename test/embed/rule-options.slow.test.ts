import { join } from 'node:path'
import { Etcd3 } from 'etcd3'
import * as v from 'valibot'
import { expect, test } from 'vitest'
import { asProgram } from '../../src/base/caller.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { type Metastore, MetastoreCluster } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const schemaOf = (maximum: number) => ({ required: ['n'], properties: { n: { maximum } } })
const options = {
  seed: { 'p/n': 5 },
  schemas: { 'p/': schemaOf(50) },
  quotas: { 'q/': { bytes: 1000 } },
}
const prefixesOf = async ({ replicatedStore }: Metastore) =>
  (await replicatedStore.rules.list({}, asProgram)).rules.map(({ prefix }) => `${prefix}`)

async function expectRules({ client }: Metastore) {
  await expect(client.put('p/n', '51')).rejects.toMatchObject({ code: 'schema-violation' })
  await expect(client.put('q/a', 'x'.repeat(1000))).rejects.toMatchObject({
    code: 'prefix-quota-exceeded',
  })
  expect(await client.get('p/n')).toBe('5')
}

test('the rules bind the program, and a reset leaves only them', async () => {
  await using server = await createMetastore(options)
  await expectRules(server)
  await server.client.put('p/n', '6')
  const setQuota = { bytes: 1, writesPerSecond: 0 }
  await server.replicatedStore.rules.change({ prefix: Buffer.from('p/n'), setQuota }, asProgram)
  await server.reset()
  expect(await prefixesOf(server)).toEqual(['p/', 'q/'])
  await expectRules(server)
})

test('a write over a quota fails alone in etcd3', async () => {
  await using cluster = await MetastoreCluster.create(1, { quotas: options.quotas })
  const client = new Etcd3({ hosts: [...cluster.endpoints] })
  using _closer = { [Symbol.dispose]: () => client.close() }
  await expect(client.put('q/a').value('x'.repeat(1000)).exec()).rejects.toThrow(
    'FAILED_PRECONDITION: the quota of "q/" is exceeded',
  )
  expect(await client.get('q/a').string()).toBeNull()
})

test('a prefix without a slash means its folder', async () => {
  await using server = await createMetastore({ schemas: { p: true }, quotas: { q: { bytes: 1 } } })
  expect(await prefixesOf(server)).toEqual(['p/', 'q/'])
})

test('a restart keeps other rules, writes no equal ones, and fails on a violation', async () => {
  await using folder = await temporaryFolder('rules')
  const dataDirectory = join(folder.path, 'data')
  const indexAfter = async (options: object) => {
    await using server = await createMetastore({ dataDirectory, ...options })
    expect(await prefixesOf(server)).toEqual(['p/', 'q/'])
    return server.store.getRaftStatus().applied
  }
  await indexAfter(options)
  const plain = await indexAfter({})
  const same = await indexAfter(options)
  const changed = await indexAfter({
    schemas: { 'p/': schemaOf(9) },
    quotas: { 'q/': { bytes: 9 } },
  })
  // Each start adds the same number of entries of its own.
  expect(changed - same - (same - plain)).toBe(2)
  await expect(indexAfter({ schemas: { 'p/': schemaOf(4) } })).rejects.toThrow('"p/n" must be <= 4')
})

test('a test cluster has the rules on every member, also after a reset', async () => {
  await using cluster = await MetastoreCluster.create(3, options)
  await cluster.reset()
  for (const member of cluster.members) await expectRules(member)
})

test('members that start together wait until they can set the rules', async () => {
  const [a, b] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const shared = { initialCluster: { a, b }, heartbeatIntervalMs: 20, electionTimeoutMs: 200 }
  const rules = { waitClusterReadyTimeoutMs: 1, quotas: options.quotas }
  const members = await Promise.all(
    ['a', 'b'].map((name) => createMetastore({ name, ...shared, ...rules })),
  )
  await using first = members[0]
  await using _second = members[1]
  expect(await prefixesOf(first)).toEqual(['q/'])
})

test.each([
  [{ schemas: { 'p:': true } }, /^schemas\["p:"\]: .*"\/"/],
  [{ schemas: { 'p//': true } }, /empty level/],
  [{ quotas: { q: { bytes: 1 }, 'q/': { bytes: 2 } } }, /^quotas\["q"\]: it repeats "q\/"/],
  [{ schemas: { 'p/': { required: true } } }, /^schemas\["p\/"\]: .*invalid JSON Schema/],
  [{ schemas: { 'p/': 'schema.json' } }, /must be a JSON Schema/],
  [{ schemas: { 'p/': v.object({}) } }, /convert a Zod or Valibot schema/],
  [{ schemas: { 'p/': { properties: { a: { pattern: /a/ } } } } }, /plain object/],
  [{ schemas: { 'p/': { propertis: {} } } }, /"propertis" .*"properties"/],
  [{ quotas: { 'q/': {} } }, /^quotas\["q\/"\]: invalid rule/],
  [{ quotas: { 'q/': { bytes: '5MB' } } }, /^quotas.q\/.bytes: /],
  [{ quotas: { 'q/': { writes: 5 } } }, /unknown option/],
])('rejects %j', async (options, message) => {
  await expect(createMetastore(options as never)).rejects.toMatchObject({
    code: 'configuration-invalid',
    message: expect.stringMatching(message),
  })
})
