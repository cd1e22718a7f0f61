import { setImmediate } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { unguarded } from '../../../src/base/disk/disk-guard.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import type { Store } from '../../../src/store/index.js'
import { backgroundErrorLogger } from '../../support/listening-logger.js'
import { openMemberStore } from '../../support/member-store.js'
import { bytes, rejection } from '../../support/requests.js'
import { waitFor } from '../../support/wait-for.js'

let engine: MemoryEngine
const space = { ...unguarded }
let store: Store
let troubles: unknown[]
/** Blocks the sweep until it resolves. */
let pause: Promise<void>
let goOn: () => void

beforeEach(async () => {
  troubles = []
  space.isNearlyFull = false
  pause = new Promise((resolve) => {
    goOn = resolve
  })
  engine = new MemoryEngine()
  store = await openMemberStore(
    {
      engine,
      space,
      nextTurn: () => pause,
      logger: backgroundErrorLogger((_what, error) => troubles.push(error)),
    },
    { onFatal: (error) => troubles.push(error) },
  )
  for (const value of ['1', '2', '3']) await store.put({ key: bytes('a'), value: bytes(value) })
})

afterEach(async () => {
  goOn()
  await store.close()
  expect(troubles).toEqual([])
})

async function isCompacted(): Promise<boolean> {
  return (await rejection(store.range({ key: bytes('a'), revision: 2 }))) === 'compacted'
}

test('only a physical compaction waits for the sweep', async () => {
  await store.compact({ revision: 3 })
  let answered = false
  const physical = store.compact({ revision: 4, physical: true }).then(() => {
    answered = true
  })
  await waitFor('the compaction is applied', async () => {
    return (await rejection(store.compact({ revision: 4 }))) === 'compacted'
  })
  expect(answered).toBe(false)
  goOn()
  await physical
})

test('canceling a physical compaction rejects immediately and the sweep continues', async () => {
  const signal = new CancelSource()
  const physical = store.compact({ revision: 3, physical: true }, { signal })
  await waitFor('the compaction is applied', isCompacted)
  signal.abort(undefined)
  expect(await rejection(physical)).toBe('request-canceled')
  goOn()
  await store.compact({ revision: 4, physical: true })
})

test('a physical compaction interrupted by shutdown fails', async () => {
  const physical = rejection(store.compact({ revision: 3, physical: true }))
  await waitFor('the compaction is applied', isCompacted)
  const closing = store.close()
  // The memory engine does no I/O, so by the next turn the shutdown waits only for the sweep.
  await setImmediate()
  goOn()
  expect(await physical).toBe('server-stopped')
  await closing
})

test('a physical compaction returns before space pinned by a long read is reclaimed', async () => {
  const reclaim = vi.spyOn(engine, 'reclaim')
  reclaim.mockRejectedValueOnce(new MetastoreError('request-timed-out'))
  const put = { key: bytes('a'), value: Buffer.alloc(1024 * 1024) }
  for (let time = 0; time < 10; time++) await store.put(put)
  goOn()
  await store.compact({ revision: store.header().revision, physical: true })
  await waitFor('a second try', () => reclaim.mock.calls.length === 2)
})

test('concurrent defragment requests all complete', async () => {
  await Promise.all([store.defragment(), store.defragment()])
  await store.defragment()
})

test('a defragmentation returns before space pinned by a long read is reclaimed', async () => {
  const reclaim = vi.spyOn(engine, 'reclaim')
  reclaim.mockRejectedValueOnce(new MetastoreError('request-timed-out'))
  await store.defragment()
  expect(reclaim).toHaveBeenCalledTimes(2)
})

test('space is reclaimed if the disk fills up after the last compaction', async () => {
  const reclaim = vi.spyOn(engine, 'reclaim')
  const put = { key: bytes('a'), value: Buffer.alloc(1024 * 1024) }
  for (let time = 0; time < 3; time++) await store.put(put)
  goOn()
  await store.compact({ revision: store.header().revision, physical: true })
  expect(reclaim).not.toHaveBeenCalled()
  space.isNearlyFull = true
  await waitFor('the space is reclaimed', () => reclaim.mock.calls.length === 1)
})
