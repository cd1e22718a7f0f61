import { expect, test, vi } from 'vitest'
import { anonymous, topicController } from '../../../src/base/caller.js'
import { KeyValueState, thisRelease } from '../../../src/store/mvcc/index.js'
import {
  type ChangeAuth,
  KeyChange,
  PermissionType,
  rollbackOf,
  UserAddOptions,
} from '../../../src/wire/index.js'
import { bytes, rejection } from '../../support/requests.js'
import { startWithRules } from '../rules/rules-cluster.js'
import { type ClusterOptions, idOf, StoreCluster } from '../store-cluster.js'

const range = { key: bytes('k'), rangeEnd: bytes('l') }
const { READ, WRITE, READWRITE } = PermissionType

/** Three members. k1 is put at revision 2 and deleted at 3; k2 is put at 4, and k3 leased at 5. */
async function start(options: (id: bigint) => ClusterOptions = () => ({})) {
  const cluster = await StoreCluster.start(options)
  for (const store of cluster.all()) {
    const self = { id: idOf(store), name: `m${idOf(store)}`, peerUrls: [], clientUrls: [] }
    await cluster.wait(store.publish(self))
  }
  await cluster.settled()
  const store = cluster.store(1n)
  await cluster.wait(store.put({ key: bytes('k1'), value: bytes('v'.repeat(5000)) }))
  await cluster.wait(store.deleteRange({ key: bytes('k1') }))
  await cluster.wait(store.put({ key: bytes('k2') }))
  await cluster.wait(store.leaseGrant({ id: 7n, ttl: 600 }))
  await cluster.wait(store.put({ key: bytes('k3'), lease: 7n }))
  const change = (init: Partial<ChangeAuth>) => cluster.wait(store.auth.change(init))
  async function addUser(name: string, permType: number, rangeEnd: string) {
    const options = UserAddOptions.create({ noPassword: true })
    await change({ userAdd: { name, password: '', hashedPassword: '', options } })
    await change({ roleAdd: { name } })
    const perm = { permType, key: range.key, rangeEnd: bytes(rangeEnd) }
    await change({ roleGrantPermission: { name, perm } })
    await change({ userGrantRole: { user: name, role: name } })
    return { caller: { ...anonymous, user: name } }
  }
  const dispose = () => cluster[Symbol.asyncDispose]()
  return { cluster, history: store.history, change, addUser, [Symbol.asyncDispose]: dispose }
}

test('a diff needs read permission on the whole range, and a rollback write permission', async () => {
  await using setup = await start()
  const { cluster, history, addUser } = setup
  const root = await addUser('root', READWRITE, 'l')
  const reader = await addUser('reader', READ, 'l')
  const writer = await addUser('writer', WRITE, 'l')
  const partial = await addUser('partial', READWRITE, 'k9')
  await setup.change({ enable: {} })
  const diff = (options: typeof root) =>
    cluster.wait(history.diff({ ...range, fromRevision: 2 }, options))
  const rollback = (options: typeof root) =>
    cluster.wait(history.rollback({ ...range, targetRevision: 2 }, options))
  for (const user of [writer, partial])
    expect(await rejection(diff(user))).toBe('permission-denied')
  for (const user of [reader, partial]) {
    expect(await rejection(rollback(user))).toBe('permission-denied')
  }
  expect((await diff(reader)).diffs).toHaveLength(3)
  expect(await rollback(writer)).toMatchObject({ recreated: 1, skipped: 1, skippedKeys: [] })
  expect(await rollback(root)).toMatchObject({ recreated: 0, skippedKeys: [bytes('k3')] })
})

test('on a full disk, only a rollback that adds no data is accepted', async () => {
  let freeBytes = Number.POSITIVE_INFINITY
  await using setup = await start(() => ({ admitsGrowth: (size) => size < freeBytes }))
  const rollback = (targetRevision: number) =>
    setup.cluster.wait(setup.history.rollback({ ...range, targetRevision }))
  freeBytes = 4000
  expect(await rejection(rollback(2))).toBe('no-space')
  freeBytes = 0
  expect(await rollback(3)).toMatchObject({ deleted: 1, header: { revision: 6 } })
})

test('the first grant and the first rollback are the newest commands', async () => {
  await using cluster = await StoreCluster.start(() => ({}))
  const store = await cluster.leader()
  using applied = vi.spyOn(KeyValueState.prototype, 'apply')
  await cluster.wait(store.leaseGrant({ id: 7n, ttl: 600 }))
  await cluster.wait(store.history.rollback({ ...range, targetRevision: 1 }))
  const commands = applied.mock.calls.map(([, , command]) => command)
  expect(commands.find((each) => each?.leaseGrant).header.requiredVersion).toBe('0.1.1')
  expect(commands.find((each) => each && rollbackOf(each)).rollbackWithoutRollouts).toBeDefined()
})

test('an import is one revision whichever releases the members run', async () => {
  await using setup = await start((id) =>
    id === 3n ? { release: { ...thisRelease, version: '0.4.0' } } : {},
  )
  const { imports } = setup.cluster.store(1n)
  expect(imports.limits().maxOperations).toBe(20_000)
  const changes = Array.from({ length: 200 }, (_, at) => KeyChange.create({ key: bytes(`n${at}`) }))
  const applied = await setup.cluster.wait(imports.apply({ changes, guards: [] }))
  expect(applied).toMatchObject({ succeeded: true, header: { revision: 6 } })
})

test('a missing key or revision is rejected, and never means the empty store', async () => {
  await using setup = await start()
  const { history } = setup
  expect(await rejection(history.rollback({ targetRevision: 2 }))).toBe('key-not-provided')
  for (const request of [
    () => history.rollback(range),
    () => history.rollback({ ...range, targetRevision: 2, ifUnchangedSince: -1 }),
    () => history.diff(range),
    () => history.diff({ ...range, fromRevision: 2, toRevision: -1 }),
  ]) {
    expect(await rejection(request())).toBe('invalid-revision')
  }
})

/** Adds a topic, and the offsets of the consumers a and b. Then deletes those of a, at revision 9. */
async function loseOffsets({ cluster, history }) {
  const store = cluster.store(1n)
  const keyOf = (name) => bytes(`k/__consumers/t/${name}`)
  const save = (name, next) =>
    store.put({
      key: keyOf(name),
      value: bytes(`{"topicId":6,"owner":"o","offsets":{"0":${next}}}`),
    })
  const remove = (name) => cluster.wait(store.deleteRange({ key: keyOf(name) }))
  await cluster.wait(store.put({ key: bytes('__metastore/topics/t') }, { caller: topicController }))
  for (const name of 'ab') await cluster.wait(save(name, 1))
  await remove('a')
  const rollback = (ifUnchangedSince = 0) =>
    cluster.wait(history.rollback({ ...range, targetRevision: 8, ifUnchangedSince }))
  return { store, save, remove, rollback }
}

test('a rollback restores the offsets that its preview showed, while other consumers commit', async () => {
  await using setup = await start()
  const { cluster, history } = setup
  const { store, save, remove, rollback } = await loseOffsets(setup)
  await cluster.wait(save('b', 2))
  for (const key of ['k4', 'm']) await cluster.wait(store.put({ key: bytes(key) }))
  const { diffs, toRevision } = await cluster.wait(history.diff({ ...range, fromRevision: 8 }))
  expect(diffs.map(({ leased }) => leased)).toEqual([false, true, false])
  await cluster.wait(save('b', 3))
  const response = await rollback(toRevision)
  expect(response).toMatchObject({ recreated: 1, restored: 0, deleted: 1, skipped: 1 })
  await remove('b')
  expect(await rejection(rollback(response.header.revision))).toBe('rollback-conflict')
})

const record = bytes('kz/.rollout/0123456789abcdef/record')

test('a rollback skips a rollout state key, whose writes do not outdate a preview', async () => {
  await using setup = await start()
  const { cluster, history } = setup
  const save = (value) => cluster.wait(cluster.store(1n).put({ key: record, value: bytes(value) }))
  const rollback = (targetRevision, ifUnchangedSince) =>
    cluster.wait(history.rollback({ ...range, targetRevision, ifUnchangedSince }))
  await save('a')
  expect(await rollback(2, 5)).toMatchObject({ deleted: 1, skippedKeys: [bytes('k3'), record] })
  for (const value of 'ba') await save(value)
  expect(await rollback(6, 7)).toMatchObject({ recreated: 1, deleted: 1, skipped: 0 })
})

test('a list that skips leased keys also skips rollout state keys', async () => {
  await using setup = await start()
  const { cluster, history } = setup
  await cluster.wait(cluster.store(1n).put({ key: record }))
  await cluster.wait(cluster.store(1n).deleteRange({ key: record }))
  for (const keys of [range, { key: record }]) {
    const list = (skipLeased) =>
      cluster.wait(history.list({ ...keys, sinceRevision: 5, skipLeased }))
    expect((await list(false)).events).toHaveLength(2)
    expect((await list(true)).events).toEqual([])
  }
})

test.each([
  [thisRelease.version, { restored: 1, skipped: 1 }, 0n],
  ['0.11.0', { restored: 0, skipped: 2 }, 7n],
])(
  'with a member of %s, a rollback over a leased setting gives %o',
  async (version, counts, lease) => {
    await using started = await startWithRules(3, {}, version)
    const { leader: store, wait } = started
    const [key, value] = [bytes('k1'), bytes('5')]
    await wait(store.put({ key, value }))
    await wait(store.leaseGrant({ id: 7n, ttl: 600 }))
    await wait(store.put({ key: bytes('k2'), value, lease: 7n }))
    await wait(store.put({ key, value, lease: 7n }))
    await wait(store.put({ key, value: bytes('500'), lease: 7n }))
    const { diffs } = await wait(store.history.diff({ ...range, fromRevision: 2 }))
    expect(diffs.map(({ leased }) => leased)).toEqual([false, true])
    if (lease === 0n) {
      const stale = store.history.rollback({ ...range, targetRevision: 2, ifUnchangedSince: 4 })
      expect(await rejection(wait(stale))).toBe('rollback-conflict')
    }
    expect(await wait(store.history.rollback({ ...range, targetRevision: 2 }))).toMatchObject(
      counts,
    )
    expect((await wait(store.range({ key }))).kvs[0].lease).toBe(lease)
  },
)
