import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type Client, connect, Metastore, MetastoreCluster, TestClock } from '../../../src/index.js'
import { take } from '../../client/client-fixture.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

// test/package/runners covers fakes installed before the import, Jest's sandbox and the fake timer
// count. The count is unreliable here because libraries loaded by other files in this process
// schedule timers too.
beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

async function exercise(client: Client, clock: TestClock): Promise<void> {
  const from = await client.put('key', 'value', { ttlSeconds: 60 })
  await (await client.lock('lock')).release()
  await clock.advance('61s')
  const changes = await take(client.watchKey('key', { from }), 2)
  expect(changes.map(({ type }) => type)).toEqual(['put', 'delete'])
}

test.each(['memory', 'level'] as const)('a %s server runs under fake timers', async (engine) => {
  await using folder = await temporaryFolder('fake-timers')
  const clock = new TestClock()
  const auth = { users: { root: { password: 'secret' } }, bcryptCost: 4 }
  await using server = await Metastore.create({ engine, dataDirectory: folder.path, clock, auth })
  await using client = connect(server.endpoints, { user: 'root', password: 'secret' })
  await exercise(server.client, clock)
  await exercise(client, clock)
  await client.put('key', 'value')
  await server.reset()
  expect(await client.get('key')).toBeUndefined()
})

test('a cluster runs under fake timers', async () => {
  const clock = new TestClock()
  await using cluster = await MetastoreCluster.create(3, { clock })
  await using client = connect(cluster.endpoints)
  await exercise(client, clock)
  await cluster.reset()
  expect(await client.get('key')).toBeUndefined()
})
