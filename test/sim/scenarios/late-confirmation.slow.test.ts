import { describe, expect, onTestFinished, test } from 'vitest'
import { RaftNode } from '../../../src/consensus/driver/index.js'
import { patch } from '../check/patch.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { leaderFirst } from './requests.js'

const id = 7n
const ttl = 600

/**
 * The leader freezes while the followers confirm its leadership for a first request. They elect a
 * new leader and revoke the lease. The old leader then gets a second request just before it reads
 * their confirmations. Returns whether each request found the lease alive.
 */
async function askDeposedLeader(ask) {
  const cluster = await SimulatedCluster.start({})
  const [leader, ...others] = await leaderFirst(cluster)
  const store = cluster.store(leader)
  await cluster.complete(store.leaseGrant({ id, ttl }))
  await cluster.advance(50)
  const { process } = cluster.machine(leader)

  const first = ask(store)
  process.defer(() => process.pause())
  await cluster.advance(50)
  cluster.partition(leader)
  const successor = await cluster.converged(others)
  await cluster.complete(cluster.store(successor).leaseRevoke({ id }))

  const second = ask(store)
  process.resume()
  await cluster.advance(50)
  cluster.heal()
  const responses = await cluster.complete(Promise.all([first, second]))
  return responses.map((response) => response.ttl > 0)
}

describe.each([
  ['a renewal', (store) => store.leaseKeepAlive({ id })],
  ['a request for the keys of a lease', (store) => store.leaseTimeToLive({ id, keys: true })],
])('%s', (_name, ask) => {
  test('does not use a confirmation that began before it arrived', async () => {
    expect(await askDeposedLeader(ask)).toEqual([true, false])
  })

  test('finds a revoked lease alive with a planted bug that keeps a round open', async () => {
    onTestFinished(patch(RaftNode.prototype, 'readBatch', () => () => 0))
    expect(await askDeposedLeader(ask)).toEqual([true, true])
  })
})

test('renewals at the leader complete in order, within and across rounds', async () => {
  const cluster = await SimulatedCluster.start({})
  const store = cluster.store(await cluster.converged())
  await cluster.complete(store.leaseGrant({ id, ttl }))
  const { signal } = new AbortController()
  const completed = []
  for (let at = 0; at < 30; at++) {
    void store.leaseKeepAlive({ id }, { signal }).then(() => completed.push(at))
    if (at % 5 === 4) await cluster.advance(0.5)
  }
  await cluster.until(() => completed.length === 30)
  expect(completed).toEqual([...Array(30).keys()])
})
