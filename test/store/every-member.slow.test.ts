import { describe, expect, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { bytes, rejection } from '../support/requests.js'
import { idOf, requestTimeoutMs, type Store, StoreCluster } from './store-cluster.js'

const key = bytes('k')

function put(store: Store, value: string) {
  return store.put({ key, value: bytes(value) })
}

describe('every member', () => {
  test('serves writes and reads with its own header', async () => {
    await using cluster = await StoreCluster.start()
    const { term } = (await cluster.leader()).getRaftStatus()
    let revision = 1
    for (const store of cluster.all()) {
      const header = { clusterId: 5n, memberId: idOf(store), raftTerm: term }
      const written = await cluster.wait(put(store, `${revision}`))
      revision++
      expect(written.header).toEqual({ ...header, revision })
      for (const reader of cluster.all()) {
        const { kvs } = await cluster.wait(reader.range({ key }))
        expect(kvs[0]?.value.toString()).toBe(`${revision - 1}`)
      }
    }
  })

  test('returns lease information from the leader with its own header', async () => {
    await using cluster = await StoreCluster.start()
    const leader = await cluster.leader()
    const { term } = leader.getRaftStatus()
    for (const [at, store] of cluster.all().entries()) {
      const id = BigInt(at + 1)
      expect((await cluster.wait(store.leaseGrant({ id, ttl: 60 - at }))).ttl).toBe(60 - at)
    }
    await cluster.wait(leader.put({ key, lease: 2n }))
    await cluster.clock.advance(10_000)
    for (const store of cluster.all()) {
      const own = { clusterId: 5n, memberId: idOf(store), raftTerm: term, revision: 2 }
      const { leases, header } = await cluster.wait(store.leaseLeases())
      expect([leases.map(({ id }) => id), header]).toEqual([[3n, 2n, 1n], own])
      const left = await cluster.wait(store.leaseTimeToLive({ id: 2n, keys: true }))
      expect(left).toMatchObject({ header: own, id: 2n, grantedTtl: 59, keys: [key] })
      expect(left.ttl).toBeLessThanOrEqual(49)
      const unknown = await cluster.wait(store.leaseTimeToLive({ id: 9n }))
      expect(unknown).toMatchObject({ header: own, id: 9n, ttl: -1 })
      const lost = await cluster.wait(store.leaseKeepAlive({ id: 9n }))
      expect(lost).toEqual({ header: own, id: 9n, ttl: 0 })
    }
    const renewed = await cluster.wait((await cluster.follower()).leaseKeepAlive({ id: 2n }))
    expect(renewed.ttl).toBe(59)
    const { ttl } = await cluster.wait(leader.leaseTimeToLive({ id: 2n }))
    expect(ttl).toBeGreaterThanOrEqual(58)
  })

  test('returns the same hash for a compacted revision', async () => {
    await using cluster = await StoreCluster.start()
    const leader = await cluster.leader()
    for (const value of ['1', '2', '3', '4']) await cluster.wait(put(leader, value))
    // Two compactions in one event loop turn may reach some members together and others separately.
    await cluster.wait(
      Promise.all([leader.compact({ revision: 3 }), leader.compact({ revision: 4 })]),
    )
    const revision = (await cluster.wait(put(leader, '5'))).header?.revision
    for (const store of cluster.all()) {
      // A range waits until the member has caught up with the leader.
      expect((await cluster.wait(store.range({ key }))).header?.revision).toBe(revision)
      const hashes = [3, 4].map((each) => cluster.wait(store.hashKv({ revision: each })))
      const found = (await Promise.all(hashes)).map(({ hash, compactRevision }) => {
        return [hash, compactRevision]
      })
      expect(found).toEqual([
        [2308752286, -1],
        [3038171881, 3],
      ])
    }
  })

  test('keeps renewing leases across a leader change', async () => {
    await using cluster = await StoreCluster.start()
    const former = await cluster.leader()
    await cluster.wait(former.leaseGrant({ id: 1n, ttl: 60 }))
    const follower = await cluster.follower()
    cluster.network.isolate(idOf(former))
    expect((await cluster.wait(follower.leaseKeepAlive({ id: 1n }))).ttl).toBe(60)
    // The former leader learns that it was deposed and forwards to the new one.
    const asked = former.leaseKeepAlive({ id: 1n })
    await cluster.clock.advance(3000)
    cluster.network.heal()
    expect((await cluster.wait(asked)).ttl).toBe(60)
  })

  test('retries on the next leader if the previous one stopped', async () => {
    await using cluster = await StoreCluster.start()
    const leader = await cluster.leader()
    await cluster.wait(leader.leaseGrant({ id: 1n, ttl: 60 }))
    const follower = await cluster.follower()
    cluster.stall(leader)
    const startMs = cluster.clock.nowMs()
    expect((await cluster.wait(follower.leaseKeepAlive({ id: 1n }))).ttl).toBe(60)
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(requestTimeoutMs / 2)
    cluster.resume(leader)
  })

  test('reports an expired lease to a late renewal', async () => {
    await using cluster = await StoreCluster.start()
    const leader = await cluster.leader()
    await cluster.wait(leader.leaseGrant({ id: 1n, ttl: 2 }))
    const follower = await cluster.follower()
    await cluster.clock.advance(1999)
    const early = follower.leaseKeepAlive({ id: 1n })
    await cluster.clock.advance(5)
    const late = follower.leaseKeepAlive({ id: 1n })
    for (const { ttl } of await cluster.wait(Promise.all([early, late]))) {
      expect([0, 2]).toContain(ttl)
    }
    await cluster.clock.advance(10_000)
    expect((await cluster.wait(follower.leaseKeepAlive({ id: 1n }))).ttl).toBe(0)
  })

  test('publishes its attributes, even as a follower', async () => {
    await using cluster = await StoreCluster.start()
    for (const store of cluster.all()) {
      const id = idOf(store)
      const urls = { peerUrls: [`http://${id}:2380`], clientUrls: [`http://${id}:2379`] }
      await cluster.wait(store.publish({ id, name: `member ${id}`, ...urls }))
    }
    await cluster.settled()
    const lists = await Promise.all(cluster.all().map((store) => store.members()))
    expect(lists[0]?.map(({ name }) => name)).toEqual(['member 1', 'member 2', 'member 3'])
    expect(lists[1]).toEqual(lists[0])
    expect(lists[2]).toEqual(lists[0])
  })
})

describe('a member without a quorum', () => {
  test('serves local reads and rejects other requests in bounded time', async () => {
    await using cluster = await StoreCluster.start()
    const leader = await cluster.leader()
    await cluster.wait(put(leader, 'before'))
    await cluster.settled()
    for (const store of cluster.all()) cluster.network.isolate(idOf(store))
    await cluster.clock.until(() =>
      cluster.all().every((store) => store.getRaftStatus().leaderId === 0n),
    )
    for (const store of cluster.all()) {
      const { kvs } = await cluster.wait(store.range({ key, serializable: true }))
      expect(kvs[0]?.value.toString()).toBe('before')
      const startMs = cluster.clock.nowMs()
      const refused = Promise.all([
        rejection(put(store, 'after')),
        rejection(store.leaseGrant({ ttl: 60 })),
        rejection(store.range({ key })),
        rejection(store.leaseKeepAlive({ id: 1n })),
        rejection(store.leaseTimeToLive({ id: 1n })),
        rejection(store.leaseLeases()),
        rejection(store.moveLeader(1n)),
      ])
      expect(await cluster.wait(refused)).toEqual([
        'no-leader',
        'no-leader',
        'request-timed-out',
        'no-leader',
        'no-leader',
        'no-leader',
        'not-leader',
      ])
      expect(cluster.clock.nowMs() - startMs).toBeLessThanOrEqual(requestTimeoutMs + 200)
    }
  })

  test('rejects a canceled request immediately', async () => {
    await using cluster = await StoreCluster.start()
    const follower = await cluster.follower()
    cluster.network.isolate(idOf(await cluster.leader()))
    cluster.network.isolate(idOf(follower))
    const signal = new CancelSource()
    const answers = Promise.all([
      rejection(follower.leaseKeepAlive({ id: 1n }, { signal })),
      rejection(follower.leaseTimeToLive({ id: 1n }, { signal })),
      rejection(follower.leaseLeases({ signal })),
    ])
    await cluster.clock.advance(100)
    signal.abort(undefined)
    await cluster.wait(answers, 1)
  })
})

describe('leadership transfer', () => {
  test('returns once the target is leader, without losing writes', async () => {
    await using cluster = await StoreCluster.start()
    const former = await cluster.leader()
    const follower = await cluster.follower()
    await cluster.wait(former.leaseGrant({ id: 1n, ttl: 60 }))
    const calls = Promise.all(
      cluster.all().flatMap((store) => [put(store, 'x'), store.leaseKeepAlive({ id: 1n })]),
    )
    await cluster.wait(former.moveLeader(idOf(follower)))
    expect(former.getRaftStatus().leaderId).toBe(idOf(follower))
    await cluster.wait(calls)
    expect(await cluster.leader()).toBe(follower)
    const { ttl } = await cluster.wait(former.leaseTimeToLive({ id: 1n }))
    expect(ttl).toBeGreaterThanOrEqual(59)
    expect(cluster.clock.nowMs()).toBeLessThan(20_000)
  })

  test('must be sent to the leader and target a voter', async () => {
    await using cluster = await StoreCluster.start()
    const leader = await cluster.leader()
    const follower = await cluster.follower()
    expect(await rejection(follower.moveLeader(idOf(follower)))).toBe('not-leader')
    expect(await rejection(follower.moveLeader(99n))).toBe('not-leader')
    expect(await rejection(leader.moveLeader(99n))).toBe('bad-leader-transferee')
    expect(await rejection(leader.moveLeader(0n))).toBe('bad-leader-transferee')
    await cluster.wait(leader.moveLeader(idOf(leader)))
    expect(await cluster.leader()).toBe(leader)
  })

  test('to an unreachable member fails in bounded time, and the leader keeps serving', async () => {
    await using cluster = await StoreCluster.start()
    const leader = await cluster.leader()
    const away = idOf(await cluster.follower())
    cluster.network.isolate(away)
    expect(await cluster.wait(rejection(leader.moveLeader(away)))).toBe('request-timed-out')
    expect(cluster.clock.nowMs()).toBeLessThan(20_000)
    await cluster.wait(put(leader, 'on'))
  })
})
