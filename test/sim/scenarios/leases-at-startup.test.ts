import { expect, onTestFinished, test, vi } from 'vitest'
import { pause } from '../../../src/base/time/clock.js'
import { CorruptionCheck } from '../../../src/member/report/corruption-check.js'
import { bytes } from '../../support/requests.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { leaderFirst, read } from './requests.js'

const checkFirst = '--feature-gates=InitialCorruptCheck=true'

async function putLeased(cluster, name, ttl = 3) {
  const store = cluster.store(name)
  await cluster.complete(store.leaseGrant({ id: 7n, ttl }))
  await cluster.complete(store.put({ key: bytes('key'), value: bytes('held'), lease: 7n }))
}

function slowCheck(cluster) {
  const check = vi.spyOn(CorruptionCheck.prototype, 'checkThisMember')
  onTestFinished(() => check.mockRestore())
  return check.mockImplementation(() => pause(cluster.clock, 8000, undefined))
}

test('a lease runs down only once its leader serves clients', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'] })
  await putLeased(cluster, 'a')
  await cluster.stop('a')
  const check = slowCheck(cluster)
  await cluster.start('a', [checkFirst])
  expect(check).toHaveBeenCalledOnce()
  await cluster.advance(3000)
  expect(await read(cluster, 'a', 'key')).toBe('held')
  await cluster.advance(2000)
  expect(await read(cluster, 'a', 'key')).toBeUndefined()
})

test("a follower's lease request starts expiry on a leader that serves no clients yet", async () => {
  const cluster = await SimulatedCluster.start({})
  const [leader, follower] = await leaderFirst(cluster)
  await putLeased(cluster, follower)
  cluster.store(leader).leases.pauseExpiry()
  await cluster.advance(6000)
  const renewal = await cluster.complete(cluster.store(follower).leaseKeepAlive({ id: 7n }))
  expect(renewal.ttl).toBe(3)
  await cluster.advance(5000)
  expect(await read(cluster, follower, 'key')).toBeUndefined()
})

test('a restored member serves its leases in full, without hashing the only copy first', async () => {
  const flags = [`--backup-directory=${bucketUrl}`, '--backup-continuous', '--restore-if-empty']
  const cluster = await SimulatedCluster.start({ names: ['a'], flags })
  await putLeased(cluster, 'a', 20)
  await cluster.advance(8000)
  cluster.wipeDisk('a')
  const check = slowCheck(cluster)
  await cluster.start('a', [checkFirst])
  expect(check).not.toHaveBeenCalled()
  const { ttl } = await cluster.complete(cluster.store('a').leaseTimeToLive({ id: 7n }))
  expect(ttl).toBeGreaterThanOrEqual(20)
})
