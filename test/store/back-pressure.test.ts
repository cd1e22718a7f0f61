import { afterAll, expect, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { ReplaceableLevelEngine } from '../../src/store/engine/index.js'
import { BatchGate, databaseWith, TemporaryFolders } from '../support/level-engine.js'
import { backgroundErrorLogger } from '../support/listening-logger.js'
import { openMemberStore } from '../support/member-store.js'
import { rejection } from '../support/requests.js'

const folders = new TemporaryFolders()
afterAll(() => folders.removeAll())

const maxOverlayBytes = 256 * 1024
const valueBytes = 10_000

/** Opens a store whose LevelDB writes block until the gate opens. */
async function openGated() {
  const gate = new BatchGate()
  const folder = await folders.make()
  const createDatabase = databaseWith(gate.write)
  const engine = await ReplaceableLevelEngine.open({ folder, maxOverlayBytes, createDatabase })
  const store = await openMemberStore({
    engine,
    logger: backgroundErrorLogger((what) => expect.unreachable(what)),
  })
  await store.range({ key: Buffer.from('ready') })
  return { gate, engine, store }
}

test('writes wait for a lagging engine to catch up, but reads do not', async () => {
  const { gate, engine, store } = await openGated()
  try {
    gate.open = false
    const put = (index: number) =>
      store.put({ key: Buffer.from(`key ${index}`), value: Buffer.alloc(valueBytes, index) })
    let accepted = 0
    while (!engine.congested) await put(accepted++)
    expect(accepted).toBeLessThanOrEqual(maxOverlayBytes / valueBytes + 1)
    const answered: string[] = []
    const writes = {
      // Too large for the reserve of small writes, which wait behind it because they have the same client.
      put: store.put({ key: Buffer.from('another'), value: Buffer.alloc(2 * valueBytes) }),
      deleteRange: store.deleteRange({ key: Buffer.from('key 0') }),
      compact: store.compact({ revision: 2 }),
      leaseGrant: store.leaseGrant({ ttl: 60 }),
    }
    for (const [name, write] of Object.entries(writes)) write.then(() => answered.push(name))
    const source = new CancelSource()
    const canceled = rejection(store.put({ key: Buffer.from('canceled key') }, { signal: source }))
    const all = { key: Buffer.from('key'), rangeEnd: Buffer.from('kez') }
    expect((await store.range(all)).count).toBe(accepted)
    source.abort(undefined)
    expect(await canceled).toBe('request-canceled')
    expect(answered).toEqual([])
    gate.letAllThrough()
    await Promise.all(Object.values(writes))
    expect(answered.sort()).toEqual(Object.keys(writes).sort())
    expect((await store.range(all)).count).toBe(accepted - 1)
  } finally {
    gate.letAllThrough()
    await store.close()
  }
})

test('closing the store rejects waiting writes', async () => {
  const { gate, engine, store } = await openGated()
  gate.open = false
  for (let index = 0; !engine.congested; index++) {
    await store.put({ key: Buffer.from(`key ${index}`), value: Buffer.alloc(valueBytes) })
  }
  const waiting = rejection(
    store.put({ key: Buffer.from('late'), value: Buffer.alloc(2 * valueBytes) }),
  )
  const closed = store.close()
  expect(await waiting).toBe('server-stopped')
  gate.letAllThrough()
  await closed
})
