import { join } from 'node:path'
import { expect, test } from 'vitest'
import { SeedData } from '../../src/embed/seed.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { createMetastore } from '../support/embedded-server.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const limits = { maxTxnOps: 2, maxRequestBytes: 1000 }

test('a rejected seed is not stored, so the next start takes its correction', async () => {
  await using folder = await temporaryFolder('seed')
  const start = (seed: Record<string, unknown>) =>
    createMetastore({
      dataDirectory: join(folder.path, 'data'),
      maxRequestBytes: 1000,
      schemas: { 'p/': { required: ['n'], properties: { n: { maximum: 50 } } } },
      seed,
    })
  await expect(start({ 'p/n': 51 })).rejects.toMatchObject({
    code: 'schema-violation',
    message: 'the seed does not match schemas["p/"]: "p/n" must be <= 50',
  })
  await expect(start({ 'p/n': 4, large: 'x'.repeat(1000) })).rejects.toMatchObject({
    code: 'request-too-large',
    message: expect.stringContaining('the value of "large"'),
  })
  await (await start({ 'p/n': 5, other: 'a' })).close()
  // Once there is data, the seed is ignored, whatever it holds.
  await using server = await start({ 'p/n': 51 })
  expect(await server.client.get('p/n')).toBe('5')
})

test('a member that is behind does not bring back a seeded key that was deleted', async () => {
  await using server = await createMetastore()
  const store = server.replicatedStore
  const seedData = new SeedData({ seed: { a: 1 } }, limits)
  const caughtUp = Promise.withResolvers<void>()
  const preparing = seedData.prepare(store, caughtUp.promise, false)
  await server.client.put('a', '1')
  await server.client.delete('a')
  caughtUp.resolve()
  await preparing
  await seedData.writeIfDue(store)
  expect(await server.client.get('a')).toBeUndefined()
})

test('writes that overtake a seed neither prevent it nor are overwritten', async () => {
  await using server = await createMetastore()
  const store = server.replicatedStore
  const [first, second] = [0, 1].map(() => new SeedData({ seed: { a: 1, b: 2, c: 3 } }, limits))
  for (const each of [first, second]) await each.prepare(store, Promise.resolve(), false)
  for (const value of ['x', 'y']) await server.client.put('early', value)
  await first.writeIfDue(store)
  await server.client.put('b', 'later')
  await second.writeIfDue(store)
  const values = await Promise.all(['a', 'b', 'c'].map((key) => server.client.get(key)))
  expect(values).toEqual(['1', 'later', '3'])
})

test('a member with a seed waits for the others', async () => {
  const [a, b] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const shared = {
    initialCluster: { a, b },
    heartbeatIntervalMs: 20,
    electionTimeoutMs: 200,
    waitClusterReadyTimeoutMs: 1,
    seed: { key: 'seed' },
  }
  const waiting = Promise.withResolvers<void>()
  const ignore = () => {}
  const warn = (text: string) => text.includes('waiting for a quorum') && waiting.resolve()
  const logger = { debug: ignore, info: ignore, warn, error: ignore }
  const starting = createMetastore({ name: 'a', ...shared, logger })
  await Promise.race([starting, waiting.promise])
  await using _second = await createMetastore({ name: 'b', ...shared })
  await using first = await starting
  expect(await first.client.get('key')).toBe('seed')
})
