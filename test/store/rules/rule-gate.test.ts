import { describe, expect, test, vi } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import type { Caller } from '../../../src/base/caller.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { pause } from '../../../src/base/time/clock.js'
import { RuleGate } from '../../../src/store/rules/rule-gate.js'
import { isAtRevision, PutRequest, RequestOp, TxnRequest } from '../../../src/wire/index.js'
import { bytes, deleteOp, putOp, rejection } from '../../support/requests.js'
import { idOf, requestTimeoutMs, type Store } from '../store-cluster.js'
import { enableAuthFor, put, setQuota, setSchema, startWithRules } from './rules-cluster.js'

const shop = { properties: { discount: { type: 'integer', maximum: 50 } } }
const notBoth = { not: { required: ['a', 'b'] } }

async function keysOf(store: Store): Promise<string[]> {
  const { kvs } = await store.range({ key: bytes('\0'), rangeEnd: bytes('\0') })
  return kvs.map(({ key, value }) => `${key}=${value}`)
}

describe('a schema', () => {
  test('rejects every kind of write that would violate it, and changes nothing', async () => {
    await using started = await startWithRules(1)
    const { leader: store, wait } = started
    await wait(put(store, 'shop/discount', '500'))
    await wait(put(store, 'shop/discount', '5'))
    await wait(setSchema(store, 'shop/', { ...shop, required: ['discount'] }))
    const { id: lease } = await wait(store.leaseGrant({ ttl: 60 }))
    const key = bytes('shop/discount')
    const { commit } = store.getRaftStatus()
    await expect(wait(put(store, 'shop/discount', '51'))).rejects.toThrow(
      'the settings would not match the schema of "shop/": "shop/discount" must be <= 50',
    )
    const writes = [
      () => store.deleteRange({ key }),
      () => store.deleteRange({ key: bytes('a'), rangeEnd: bytes('z') }),
      () => store.put({ key, value: bytes('5'), lease }),
      () => store.txn({ success: [putOp('other', ''), deleteOp('shop/discount')] }),
      () => store.history.rollback({ key, targetRevision: 2 }),
    ]
    for (const write of writes)
      expect(await rejection(wait<unknown>(write()))).toBe('schema-violation')
    expect(store.getRaftStatus().commit).toBe(commit)
    await wait(put(store, 'shop/discount', '50'))
    expect(await wait(keysOf(store))).toEqual(['shop/discount=50'])
  })

  test('keeps settings off leases, in every form of a put', async () => {
    await using started = await startWithRules(1)
    const { leader: store, wait } = started
    const { id: lease } = await wait(store.leaseGrant({ ttl: 60 }))
    const [key, lock, old] = ['shop/discount', 'shop/lock', 'shop/old'].map((name) => bytes(name))
    const value = bytes('5')
    await wait(store.put({ key, value }))
    await wait(store.put({ key: old, value, lease }))
    await wait(setSchema(store, 'shop/', shop))
    await wait(store.put({ key: lock, lease }))
    const added = { key: bytes('shop/new'), value, lease }
    const nested = TxnRequest.create({
      success: [RequestOp.create({ requestPut: PutRequest.create(added) })],
    })
    const { commit } = store.getRaftStatus()
    for (const write of [
      () => store.put(added),
      () => store.put({ key, lease }),
      () => store.put({ key, lease, ignoreValue: true }),
      () => store.put({ key: lock, value, ignoreLease: true }),
      () => store.put({ key: old, value, lease }),
      () => store.txn({ success: [RequestOp.create({ requestTxn: nested })] }),
    ]) {
      await expect(wait<unknown>(write())).rejects.toThrow('cannot be attached to a lease')
    }
    expect(store.getRaftStatus().commit).toBe(commit)
    await wait(store.txn({ failure: nested.success }))
    await wait(store.put({ ...added, key: bytes(`shop/discount/${lease.toString(16)}`) }))
    await wait(store.leaseRevoke({ id: lease }))
    expect(await wait(keysOf(store))).toEqual(['shop/discount=5'])
  })

  test('rejects a leased setting that was proposed before the schema was applied', async () => {
    await using started = await startWithRules(1)
    const { leader: store, wait } = started
    const { id: lease } = await wait(store.leaseGrant({ ttl: 60 }))
    await wait(setSchema(store, 'shop/', shop))
    using _lagging = vi.spyOn(RuleGate.prototype, 'appliesTo').mockReturnValue(false)
    const write = store.put({ key: bytes('shop/discount'), value: bytes('500'), lease })
    await expect(wait(write)).rejects.toThrow('cannot be attached to a lease')
  })

  test('reads the whole prefix once, and then only what has changed since', async () => {
    await using started = await startWithRules(3)
    const { cluster, leader, wait, checkerOf } = started
    const checker = checkerOf(leader)
    const success = Array.from({ length: 100 }, (_, index) => putOp(`shop/k${index}`, '0'))
    await wait(leader.txn({ success }))
    await wait(setSchema(leader, 'shop/', notBoth))
    await wait(put(leader, 'shop/k0', '1'))
    checker.received = 0
    await wait(put(leader, 'shop/k1', '1'))
    await wait(put(await cluster.follower(), 'shop/a', '1'))
    expect(await rejection(wait(put(leader, 'shop/b', '1')))).toBe('schema-violation')
    // The rejected edit is taken back.
    await wait(put(leader, 'shop/k1', '2'))
    expect(checker.received).toBe(2 + 3 + 2)
  })

  test.each(['a compaction', 'a new checker', 'a lease'])(
    'sees changes across %s',
    async (event) => {
      await using started = await startWithRules(3)
      const { cluster, leader, wait, checkerOf } = started
      const follower = await cluster.follower()
      await wait(setSchema(leader, 'shop/', notBoth))
      await wait(put(leader, 'shop/a', '1'))
      await wait(put(leader, 'shop/c', '1'))
      const key = bytes('shop/a')
      const { id: lease } = await wait(leader.leaseGrant({ ttl: 60 }))
      await wait<unknown>(
        event === 'a lease'
          ? follower.deleteRange({ key }).then(() => follower.put({ key, lease }))
          : follower.deleteRange({ key }),
      )
      const { header } = await wait(put(follower, 'other', ''))
      if (event === 'a compaction')
        await wait(leader.compact({ revision: header.revision, physical: true }))
      if (event === 'a new checker') checkerOf(leader).forget()
      await wait(put(leader, 'shop/b', '1'))
      expect(await rejection(wait(put(leader, 'shop/a', '1')))).toBe('schema-violation')
    },
  )

  test('applies together with that of an outer prefix', async () => {
    await using started = await startWithRules(1)
    const { leader: store, wait } = started
    await wait(setSchema(store, 'all/shop/', shop))
    const outer = { properties: { shop: { properties: { discount: { minimum: 10 } } } } }
    await wait(setSchema(store, 'all/', outer))
    await expect(wait(put(store, 'all/shop/discount', '9'))).rejects.toThrow('schema of "all/"')
    await expect(wait(put(store, 'all/shop/discount', '51'))).rejects.toThrow('of "all/shop/"')
    await wait(put(store, 'all/shop/discount', '10'))
  })

  test('lets only one of two racing writes through if they are invalid together', async () => {
    await using started = await startWithRules(3)
    const { cluster, leader, wait, checkerOf } = started
    const follower = await cluster.follower()
    await wait(setSchema(leader, 'shop/', notBoth))
    checkerOf(follower).before = () => put(leader, 'shop/a', '1')
    expect(await rejection(wait(put(follower, 'shop/b', '1')))).toBe('schema-violation')
    expect(checkerOf(follower).checks).toBe(2)
    expect(await wait(keysOf(follower))).toEqual(['shop/a=1'])
  })

  test('gives up on a write that loses 20 races', async () => {
    await using started = await startWithRules(3)
    const { cluster, leader, wait, checkerOf } = started
    const follower = await cluster.follower()
    await wait(setSchema(leader, 'shop/', shop))
    const checker = checkerOf(follower)
    // The follower reviews a stored schema once, which is no race.
    await wait(pause(cluster.clock, 1000))
    checker.checks = 0
    checker.before = () => put(leader, 'shop/a', `${checker.checks}`)
    expect(await rejection(wait(put(follower, 'shop/b', '1')))).toBe('schema-conflict')
    expect(await wait(keysOf(follower))).toEqual(['shop/a=20'])
  })

  test('lets busy members take turns', async () => {
    await using started = await startWithRules(3)
    const { cluster, leader, wait } = started
    await wait(setSchema(leader, 'shop/', shop))
    const writers: bigint[] = []
    const writes = cluster.all().flatMap((store) =>
      Array.from({ length: 10 }, async (_, at) => {
        await put(store, `shop/m${idOf(store)}`, `${at}`)
        writers.push(idOf(store))
      }),
    )
    await wait(Promise.all(writes))
    expect(new Set(writers.slice(0, 8)).size).toBe(3)
  })

  test('binds a member that has yet to apply it', async () => {
    await using started = await startWithRules(3)
    const { cluster, leader, wait } = started
    const follower = await cluster.follower()
    cluster.stall(follower)
    await wait(setSchema(leader, 'shop/', shop))
    const invalid = rejection(put(follower, 'shop/discount', '51'))
    const valid = put(follower, 'shop/name', 'x')
    cluster.resume(follower)
    expect(await wait(invalid)).toBe('schema-violation')
    await wait(valid)
    expect(await wait(keysOf(leader))).toEqual(['shop/name=x'])
  })

  test('binds a transaction that takes another branch than its member expected', async () => {
    await using started = await startWithRules(3)
    const { cluster, leader, wait } = started
    const follower = await cluster.follower()
    await wait(setSchema(follower, 'shop/', shop))
    cluster.stall(follower)
    await wait(put(leader, 'flag', ''))
    const compare = [isAtRevision(bytes('flag'), 0)]
    const rejected = rejection(follower.txn({ compare, failure: [putOp('shop/discount', '51')] }))
    cluster.resume(follower)
    expect(await wait(rejected)).toBe('schema-violation')
  })

  test('does not validate such a transaction once it is canceled', async () => {
    await using started = await startWithRules(3)
    const { cluster, leader, wait, checkerOf } = started
    await wait(setSchema(leader, 'shop/', shop))
    const followers = cluster.all().filter((store) => store !== leader)
    for (const follower of followers) cluster.stall(follower)
    const flagged = put(leader, 'flag', '')
    const signal = new CancelSource()
    const txn = { compare: [isAtRevision(bytes('flag'), 0)], failure: [putOp('shop/a', '1')] }
    const canceled = rejection(leader.txn(txn, { signal }))
    await cluster.clock.advance(10)
    expect(leader.status.proposals().pending).toBe(2)
    signal.abort(undefined)
    for (const follower of followers) cluster.resume(follower)
    await wait(flagged)
    expect(await canceled).toBe('request-canceled')
    expect(await wait(keysOf(leader))).toEqual(['flag='])
    expect(checkerOf(leader).checks).toBe(1)
  })

  test('does not hold up locks, or other prefixes, during a check', async () => {
    await using started = await startWithRules(1)
    const { leader: store, wait, checkerOf } = started
    await wait(setSchema(store, 'shop/', shop))
    const { id: lease } = await wait(store.leaseGrant({ ttl: 60 }))
    const check = Promise.withResolvers<void>()
    checkerOf(store).before = () => check.promise
    const slow = put(store, 'shop/a', '1')
    const key = bytes(`shop/leader/${lease.toString(16)}`)
    await wait(store.put({ key, value: bytes('500'), lease }))
    await wait(store.deleteRange({ key }))
    await wait(put(store, 'other', '1'))
    check.resolve()
    expect((await wait(slow)).header?.revision).toBe(5)
  })

  test('keeps pipelined writes in order, even those that look like no change', async () => {
    await using started = await startWithRules(1)
    const { leader: store, wait } = started
    await wait(put(store, 'shop/a', 'off'))
    await wait(setSchema(store, 'shop/', shop))
    const { id: lease } = await wait(store.leaseGrant({ ttl: 60 }))
    const isUnchanged = [isAtRevision(bytes('shop/a'), 2)]
    const writes = [
      put(store, 'shop/a', 'on'),
      store.txn({ compare: isUnchanged, failure: [putOp('shop/c', 'changed')] }),
      put(store, 'shop/a', 'off'),
      put(store, 'shop/t', '1'),
      store.deleteRange({ key: bytes('shop/t') }),
      put(store, 'shop/l', 'setting'),
      store.deleteRange({ key: bytes('shop/l') }),
      store.put({ key: bytes('shop/l'), lease }),
    ]
    await wait(Promise.all(writes))
    expect(await wait(keysOf(store))).toEqual(['shop/a=off', 'shop/c=changed', 'shop/l='])
  })

  test('rejects a write that would leave too much to check', async () => {
    const limits = { maxTxnOperations: 30_000, maxRequestBytes: 9 * 1024 * 1024 }
    await using started = await startWithRules(1, { limits })
    const { leader: store, wait } = started
    await wait(setSchema(store, 'shop/', {}))
    await expect(wait(put(store, 'shop/a', 'x'.repeat(8 * 1024 * 1024)))).rejects.toThrow(
      'cannot check "shop/" against its schema: it would have more than 8 MiB of settings',
    )
    const success = Array.from({ length: 20_001 }, (_, at) => putOp(`shop/k${at}`, ''))
    await expect(wait(store.txn({ success }))).rejects.toThrow('more than 20000 settings')
  })

  test('does not count the approval toward the size limit, and checks no oversized write', async () => {
    const limits = { maxTxnOperations: 128, maxRequestBytes: 1000 }
    await using started = await startWithRules(1, { limits })
    const { leader: store, wait, checkerOf } = started
    await wait(setSchema(store, 'shop/', {}))
    for (const key of ['free/a', 'shop/a']) {
      await wait(put(store, key, 'x'.repeat(973)))
      expect(await rejection(wait(put(store, key, 'x'.repeat(974))))).toBe('request-too-large')
    }
    expect(checkerOf(store).checks).toBe(2)
  })

  test('fails all waiting writes at once without a quorum', async () => {
    await using started = await startWithRules(3)
    const { cluster, wait } = started
    const follower = await cluster.follower()
    await wait(setSchema(follower, 'shop/', shop))
    cluster.network.isolate(idOf(follower))
    const writes = ['a', 'b', 'c'].map((key) => rejection(put(follower, `shop/${key}`, '1')))
    const codes = await cluster.wait(Promise.all(writes), requestTimeoutMs + 1000)
    expect(codes).toEqual(Array(3).fill('request-timed-out'))
  })

  test('tells a caller nothing about keys that they may not read', async () => {
    await using started = await startWithRules(1)
    const { leader: store, wait, checkerOf } = started
    const dependentRequired = { on: ['hidden'] }
    await wait(setSchema(store, 'shop/', { ...shop, dependentRequired }))
    const asAnn = await wait(enableAuthFor(store, 'shop/discount', 'shop/on'))
    await expect(wait(put(store, 'shop/discount', '51', asAnn))).rejects.toThrow('"shop/discount"')
    await expect(wait(put(store, 'shop/on', '1', asAnn))).rejects.toThrow(
      /schema of "shop\/": 1 violation in keys that you may not read$/,
    )
    const { checks } = checkerOf(store)
    expect(await rejection(wait(put(store, 'shop/x', '1', asAnn)))).toBe('permission-denied')
    expect(checkerOf(store).checks).toBe(checks)
  })

  test('lists its allowed values only to a caller who may read it', async () => {
    await using started = await startWithRules(1)
    const { leader: store, wait } = started
    const properties = { a1: { enum: ['s3cr3t'] }, a2: { const: 's3cr3t' } }
    await wait(setSchema(store, 'shop/', { properties }))
    const asAnn = await wait(enableAuthFor(store, 'shop/a', 'other/'))
    const txn = { success: [putOp('shop/a1', 'x'), putOp('shop/a2', 'x')] }
    await expect(wait(store.txn(txn))).rejects.toThrow('must be one of ["s3cr3t"]')
    await expect(wait(store.txn(txn, asAnn))).rejects.toThrow(
      /: "shop\/a1" must be one of the allowed values; "shop\/a2" must be the value that the schema specifies$/,
    )
  })

  test('checks no write whose permission was revoked while it waited', async () => {
    await using started = await startWithRules(1)
    const { leader: store, wait, checkerOf } = started
    await wait(setSchema(store, 'shop/', shop))
    const asAnn = await wait(enableAuthFor(store, 'shop/', 'other/'))
    checkerOf(store).before = () => {
      checkerOf(store).before = undefined
      return store.auth.change({ userRevokeRole: { name: 'ann', role: 'ann' } })
    }
    const first = put(store, 'shop/a', '1')
    const second = rejection(put(store, 'shop/discount', '51', asAnn))
    await wait(first)
    expect(await wait(second)).toBe('auth-revision-old')
  })
})

describe('a write rate', () => {
  test('paces its prefix and nothing else', async () => {
    await using started = await startWithRules(1)
    const { cluster, leader: store, wait } = started
    await wait(setQuota(store, 'data/', { writesPerSecond: 10 }))
    const startMs = cluster.clock.nowMs()
    const writes = Array.from({ length: 30 }, () => put(store, 'data/a', ''))
    await wait(Promise.all([put(store, 'other', ''), ...writes.slice(0, 10)]))
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(100)
    expect(store.rules.quotas()).toMatchObject([{ writesPerSecond: 10, waitingWrites: 20 }])
    await wait(Promise.all(writes))
    expect(cluster.clock.nowMs() - startMs).toBeCloseTo(2000, -2)
  })

  test('takes one token per write if roles change while they wait', async () => {
    await using started = await startWithRules(1)
    const { cluster, leader: store, wait } = started
    await wait(setQuota(store, 'data/', { writesPerSecond: 1 }))
    const { caller: ann } = await wait(enableAuthFor(store, 'data/', 'other/'))
    const refresh = (): Caller => ({ ...ann, refresh })
    const caller = refresh()
    const startMs = cluster.clock.nowMs()
    const writes = ['1', '2', '3'].map((value) => put(store, 'data/a', value, { caller }))
    await cluster.clock.advance(100)
    await wait(store.auth.change({ roleAdd: { name: 'unrelated' } }))
    await wait(Promise.all(writes))
    expect(cluster.clock.nowMs() - startMs).toBeCloseTo(2000, -2)
  })

  test('drops a write at its deadline', async () => {
    await using started = await startWithRules(1)
    const { cluster, leader: store, wait } = started
    await wait(setQuota(store, 'data/', { writesPerSecond: 1 }))
    await wait(put(store, 'data/a', ''))
    const signal = new CancelSource()
    cluster.clock.schedule(500, () => signal.abort(new MetastoreError('deadline-exceeded')))
    expect(await rejection(wait(put(store, 'data/b', '', { signal })))).toBe('request-timed-out')
    await wait(put(store, 'data/c', ''))
    expect(await wait(keysOf(store))).toEqual(['data/a=', 'data/c='])
  })

  test('spends no tokens on denied writes, or on those that an inner prefix holds back', async () => {
    await using started = await startWithRules(1)
    const { cluster, leader: store, wait } = started
    await wait(setQuota(store, 'data/', { writesPerSecond: 2 }))
    await wait(setQuota(store, 'data/inner/', { writesPerSecond: 1 }))
    const asAnn = await wait(enableAuthFor(store, 'a/', 'b/'))
    const startMs = cluster.clock.nowMs()
    expect(await rejection(wait(put(store, 'data/x', '', asAnn)))).toBe('permission-denied')
    const inner = [1, 2, 3].map(() => put(store, 'data/inner/a', ''))
    await wait(inner[0] as Promise<unknown>)
    await wait(put(store, 'data/b', ''))
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(100)
    await wait(Promise.all(inner))
  })
})

test('closing the store rejects the waiting writes and closes the checker', async () => {
  await using started = await startWithRules(1)
  const { cluster, leader: store, wait, checkerOf } = started
  await wait(setQuota(store, 'data/', { writesPerSecond: 1 }))
  await wait(setSchema(store, 'shop/', shop))
  await wait(put(store, 'data/a', ''))
  const check = Promise.withResolvers<void>()
  checkerOf(store).before = () => check.promise
  const [checked, ...waiting] = ['shop/a', 'shop/b', 'data/b'].map((key) =>
    rejection(put(store, key, '')),
  )
  await cluster.clock.advance(10)
  await wait(store.close())
  expect(await Promise.all(waiting)).toEqual(['server-stopped', 'server-stopped'])
  check.resolve()
  expect(await checked).toBe('server-stopped')
  expect(checkerOf(store).isClosed).toBe(true)
})
