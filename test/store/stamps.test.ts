import { expect, test, vi } from 'vitest'
import { anonymous } from '../../src/base/caller.js'
import { KeyValueState } from '../../src/store/mvcc/index.js'
import { listeningLogger } from '../support/listening-logger.js'
import { openMemberStore } from '../support/member-store.js'
import { bytes } from '../support/requests.js'
import { turnOnAuth } from '../support/users.js'
import { idOf, type Store, StoreCluster } from './store-cluster.js'

const key = bytes('a')
const epochMs = Date.UTC(2026, 0)
const yearMs = 365 * 86_400_000

async function putInfo(store: Store, options?: Parameters<Store['put']>[1]) {
  await store.put({ key }, options)
  return (await store.history.info({ keys: [key] })).infos[0]
}

function publish(cluster: StoreCluster, store: Store): Promise<void> {
  const id = idOf(store)
  return cluster.wait(store.publish({ id, name: `m${id}`, peerUrls: [], clientUrls: [] }))
}

test('recording starts before the members have published their versions', async () => {
  await using cluster = await StoreCluster.start()
  const store = await cluster.leader()
  expect((await cluster.wait(putInfo(store)))?.timeMs).toBeGreaterThanOrEqual(epochMs)
})

test('a leader whose clock is a year ahead records the time of its peers, in write order', async () => {
  let wrongId = 0n
  const dateOf = (id: bigint): number => epochMs + (id === wrongId ? yearMs : 0)
  await using cluster = await StoreCluster.start((id) => ({
    wallClocks: { ownMs: () => dateOf(id), peerMs: async (peerId) => dateOf(peerId) },
  }))
  for (const store of cluster.all()) await publish(cluster, store)
  const leader = await cluster.leader()
  wrongId = idOf(leader)
  const puts = await cluster.wait(Promise.all([1, 2, 3].map(() => leader.put({ key }))))
  expect(puts.map(({ header }) => header?.revision)).toEqual([2, 3, 4])
  const { timeMs = 0 } = (await cluster.wait(putInfo(leader))) ?? {}
  expect(Math.abs(timeMs - epochMs)).toBeLessThan(1000)
})

test('a single member records its first write, and rejects the times of a clock glitch', async () => {
  let errorMs = 0
  const glitches: unknown[] = []
  const store = await openMemberStore({
    wallClocks: { ownMs: () => epochMs + errorMs, isManual: true },
    logger: listeningLogger({
      'the clock was set; recorded times are uncertain': ({ firstRevision }) =>
        glitches.push(firstRevision),
    }),
  })
  await using _ = { [Symbol.asyncDispose]: () => store.close() }
  for (errorMs of [0, 1000, yearMs, 3000, 4000]) {
    expect((await putInfo(store))?.timeMs).toBe(epochMs + errorMs)
  }
  expect(glitches).toEqual([4])
  const { history } = store
  const timeMs = epochMs + 2000
  for (const request of [
    () => history.resolve({ timeMs }),
    () => history.list({ key, sinceTimeMs: timeMs }),
    () => history.list({ key, untilTimeMs: timeMs }),
  ]) {
    await expect(request()).rejects.toThrow('such as 3 (the last before the jump) or 5')
  }
  const { infos } = await history.list({ key, sinceTimeMs: epochMs, untilTimeMs: epochMs + 3500 })
  expect(infos.map(({ revision }) => revision)).toEqual([5, 4, 3])
})

test('a write that is retried after a permission change keeps its address and reason', async () => {
  const store = await openMemberStore()
  await using _ = { [Symbol.asyncDispose]: () => store.close() }
  await turnOnAuth(store)
  const ann = { ...anonymous, user: 'ann' }
  // The change is applied between the proposal and its application.
  const changed = store.auth.change({ roleAdd: { name: 'b' } })
  const caller = { ...ann, refresh: () => ann, address: '::1', reason: 'why' }
  const expected = { author: 'ann', address: '::1', reason: 'why' }
  expect(await putInfo(store, { caller })).toMatchObject(expected)
  await changed
})

test('lease grants and auth changes have a time once writes do', async () => {
  const store = await openMemberStore({ wallClocks: { ownMs: () => epochMs, isManual: true } })
  await using _ = { [Symbol.asyncDispose]: () => store.close() }
  using apply = vi.spyOn(KeyValueState.prototype, 'apply')
  await store.auth.change({ roleAdd: { name: 'before' } })
  await store.put({ key })
  await store.auth.change({ roleAdd: { name: 'after' } })
  await store.leaseGrant({ id: 0n, ttl: 60 })
  const commands = apply.mock.calls.map(([, , command]) => command)
  const dated = commands.filter((command) => command?.changeAuth || command?.leaseGrant)
  expect(dated.map(({ stamp }) => stamp?.timeMs)).toEqual([undefined, epochMs, epochMs])
})

test('the stamp does not count against the request size limit', async () => {
  const limits = { maxTxnOperations: 128, maxRequestBytes: 100 }
  const store = await openMemberStore({ limits })
  await using _ = { [Symbol.asyncDispose]: () => store.close() }
  const put = (size: number) =>
    store.put({ key, value: Buffer.alloc(size) }, { reason: 'r'.repeat(1024) })
  await put(80)
  await expect(put(81)).rejects.toMatchObject({ code: 'request-too-large' })
})
