import { expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { KeyValueState, measurePrefix } from '../../../src/store/mvcc/index.js'
import { noSizes, PrefixChildren } from '../../../src/store/mvcc/reads/prefix-children.js'
import { AlarmAction, AlarmType, type Command, SizeOrder } from '../../../src/wire/index.js'
import { testLimits } from '../../support/member-store.js'
import { rejection } from '../../support/requests.js'
import { bytes, operation } from '../mvcc/state-harness.js'
import { StoreCluster } from '../store-cluster.js'

function childrenOf(prefix: string, keys: readonly string[], size = (_key: string) => 1) {
  const children = new PrefixChildren(prefix.length, SizeOrder.TOTAL_BYTES)
  for (const key of keys.filter((key) => key.startsWith(prefix)).sort()) {
    children.add(bytes(key), { ...noSizes(), keys: 1, bytes: size(key) })
  }
  const found = children.finish()
  const rows = found.children.map(({ name, isKey, keys }) => (isKey ? name : `${name}* ${keys}`))
  return { ...found, rows }
}

const numbered = (count: number, name: (at: number) => string) =>
  Array.from({ length: count }, (_, at) => name(at))

test.each([
  ['', ['/registry/* 3', 'app/* 3', '/', 'app', 'app-1', '\xff\xff/* 1']],
  ['/registry/', ['pods/* 2', 'secrets/* 1']],
  ['app', ['/* 3', '', '-1']],
  ['app/', ['', '/* 1', 'a']],
  ['\xff\xff', ['/* 1']],
  ['none', []],
])('splits the keys under %j at slashes', (prefix, rows) => {
  const registry = ['/registry/pods/a/1', '/registry/pods/b/1', '/registry/secrets/a']
  const keys = [...registry, '/', 'app', 'app-1', 'app/', 'app//b', 'app/a', '\xff\xff/\0']
  expect(childrenOf(prefix, keys).rows).toEqual(rows)
})

test('lists very many children by their stem, and the largest of those that have none', () => {
  const keys = [
    ...numbered(3500, (at) => `user:${at}`),
    ...numbered(1001, (at) => `\x01${at}/a`),
    'job-1',
    'job-2',
    'x'.repeat(2000),
    'x'.repeat(2001),
  ]
  const cut = `${'x'.repeat(1024)}* 2`
  expect(childrenOf('', keys).rows).toEqual(['user:* 3500', '\x01* 1001', cut, 'job-1', 'job-2'])
  const users = childrenOf('user:', keys, (key) => Number(key.slice(5)))
  expect(users.rows).toEqual(numbered(1000, (at) => `${3499 - at}`))
  expect(users).toMatchObject({ childCount: 3500, total: { keys: 3500 } })
})

test('counts readable history at one revision, in short turns, while the keys change', async () => {
  const state = await KeyValueState.open(new MemoryEngine(), { keysPerTurn: 1 })
  const apply = async (command: Command) => {
    await state.apply(state.appliedIndex + 1, 1, command)
    state.commit()
  }
  for (const value of ['compacted', '1']) await apply(operation.put('a/hot', value, 0n))
  await apply(operation.put('a/swept', '', 0n))
  await apply(operation.deleteRange('a/swept', ''))
  await apply(operation.compact(state.revision))
  for (let at = 0; at < 20; at++) await apply(operation.put('a/hot', '1', 0n))
  for (const key of ['a', 'a/gone', 'a/kept', 'b']) await apply(operation.put(key, '1234', 0n))
  await apply(operation.deleteRange('a/gone', ''))
  let turns = 0
  const pause = async () => {
    await apply(operation.deleteRange('a/', 'a0'))
    for (const key of ['a/kept', `a/new${turns++ % 2}`]) await apply(operation.put(key, '', 0n))
    await apply(operation.compact(state.revision))
    state.sweep(1000)
  }
  const scan = { prefix: bytes('a/'), order: SizeOrder.HISTORY_BYTES, pause }
  const { total, children } = await state.compare(measurePrefix, scan)
  expect(children).toMatchObject([
    { name: 'hot', keys: 1, bytes: 6, historyVersions: 20, historyBytes: 120 },
    { name: 'gone', keys: 0, bytes: 0, historyVersions: 1, historyBytes: 10 },
    { name: 'kept', keys: 1, bytes: 10, historyVersions: 0, historyBytes: 0 },
  ])
  expect(total).toEqual({ keys: 2, bytes: 16, historyVersions: 21, historyBytes: 130 })
  expect(turns).toBeGreaterThan(10)
})

test('shares, reuses and cancels scans, also under NOSPACE', async () => {
  let gate: Promise<void> | undefined
  let turns = 0
  const nextTurn = async () => {
    turns++
    await gate
  }
  const limits = { ...testLimits, keysPerTurn: 1 }
  await using cluster = await StoreCluster.start(() => ({ limits, nextTurn }))
  const store = await cluster.leader()
  const put = (key: string) => cluster.wait(store.put({ key: bytes(key), value: bytes('1') }))
  for (const key of ['a/1', 'a/1', 'a/1', 'a/1', 'b/1', 'b/2', 'c']) await put(key)
  const turnsOf = async (work: () => Promise<unknown>) => {
    await cluster.settled()
    turns = 0
    await work()
    return turns
  }
  const read = (order: number, signal?: CancelSource) =>
    store.prefixSizes({ order, limit: 1 }, signal && { signal })
  const canceled = async (order: number) => {
    const signal = new CancelSource()
    const result = rejection(read(order, signal))
    signal.abort(undefined)
    expect(await result).toBe('context-canceled')
  }
  const { KEYS, BYTES, HISTORY_BYTES } = SizeOrder
  const scan = await turnsOf(() => read(BYTES))
  expect(scan).toBeGreaterThan(2)
  expect(await turnsOf(() => read(BYTES))).toBe(0)
  expect(await turnsOf(() => Promise.all([canceled(KEYS), read(KEYS), read(KEYS)]))).toBe(scan)
  const abandoned = () => canceled(HISTORY_BYTES).then(() => cluster.settled())
  expect(await turnsOf(abandoned)).toBeLessThan(scan)

  // A slow scan is reused despite writes, but not after a compaction.
  gate = new Promise((resolve) => cluster.clock.schedule(500, resolve))
  const { header, ...sizes } = await cluster.wait(read(HISTORY_BYTES))
  expect(sizes).toMatchObject({ childCount: 3, children: [{ prefix: bytes('a/') }] })
  const { revision } = (await put('d')).header ?? {}
  expect((await read(HISTORY_BYTES)).header?.revision).toBe(header?.revision)
  await cluster.wait(store.alarm({ action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE }))
  await cluster.wait(store.compact({ revision: revision ?? 0 }))
  expect((await read(HISTORY_BYTES)).total).toMatchObject({ keys: 5, historyVersions: 0 })
})
