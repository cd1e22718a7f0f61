import { expect, test } from 'vitest'
import { SimulatedCluster } from '../simulated-cluster.js'
import { durationMs, leaderFirst, put, read } from './requests.js'

/** etcd's request timeout: 5 s plus two election timeouts. */
const requestTimeoutMs = 7000
const tickMs = 100
const serializable = { serializable: true }

/**
 * etcd's errors. The last occurs if the leader dies between accepting a request and replicating it.
 */
const unavailable = {
  message: expect.stringMatching(
    /^etcdserver: (no leader|request timed out(, possibly due to previous leader failure)?)$/,
  ),
}

test('without a quorum, writes time out and requests that need no quorum succeed', async () => {
  const cluster = await SimulatedCluster.start({ flags: ['--engine=level'] })
  const [leader, survivor, other] = await leaderFirst(cluster)
  await put(cluster, leader, 'key', 'before')
  expect(await read(cluster, survivor, 'key')).toBe('before')
  for (const name of [leader, other]) cluster.kill(name)

  const store = cluster.store(survivor)
  const errors: unknown[] = []
  const calls = [
    store.put({ key: Buffer.from('unsure') }),
    store.range({ key: Buffer.from('key') }),
  ]
  for (const call of calls) call.catch((error: unknown) => errors.push(error))
  // Deadlines are checked once per tick.
  const endMs = cluster.clock.nowMs() + requestTimeoutMs + tickMs
  while (cluster.clock.nowMs() <= endMs) {
    const readLocally = async () =>
      expect(await read(cluster, survivor, 'key', serializable)).toBe('before')
    expect(await durationMs(cluster, readLocally)).toBeLessThan(100)
    expect(store.getRaftStatus().state).not.toBe('leader')
    await cluster.advance(500)
  }
  expect(errors).toMatchObject([unavailable, unavailable])

  for (const name of [leader, other]) await cluster.start(name)
  await put(cluster, survivor, 'key', 'after')
  expect(await read(cluster, leader, 'key')).toBe('after')
})

test('a member without a quorum starts serving after the cluster-ready timeout', async () => {
  const flags = ['--engine=level', '--wait-cluster-ready-timeout=1s']
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'a', 'key', 'value')
  // A graceful stop persists all applied entries. Only a leader could tell the member about later
  // commits.
  await cluster.stop('a')
  for (const name of cluster.running) cluster.kill(name)

  const logged = cluster.logs('a').length
  const tookMs = await durationMs(cluster, () => cluster.start('a'))
  expect(tookMs).toBeGreaterThanOrEqual(1000)
  expect(tookMs).toBeLessThan(2000)
  expect(
    cluster
      .logs('a')
      .slice(logged)
      .map(({ message }) => message),
  ).toContainEqual(expect.stringContaining('timed out waiting for the cluster'))
  expect(await read(cluster, 'a', 'key', serializable)).toBe('value')
})
