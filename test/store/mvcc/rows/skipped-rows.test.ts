import { describe, expect, test } from 'vitest'
import type { EngineView } from '../../../../src/store/engine/index.js'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import { changeRow, leaseRow, metaRow } from '../../../../src/store/mvcc/rows/rows.js'
import { skippingView } from '../../../support/skipping-view.js'
import { applyAll } from '../apply-commands.js'
import { RecordingEngine } from '../recording-engine.js'
import { operation } from '../state-harness.js'

const noPause = () => Promise.resolve()
const skipped = { code: 'disk-failed' }

class SkippingEngine extends RecordingEngine {
  skipped: readonly string[] = []

  override view(): EngineView {
    return skippingView(super.view(), ({ key }) => this.skipped.includes(key))
  }
}

const put = (key: string) => operation.put(key, 'v', 0n)
const putAll = (...keys: string[]) =>
  operation.txn(keys.map((key) => ({ kind: 'put', key, value: 'v' })))

/** Compacted at revision 6, and not swept. */
async function openState() {
  const engine = new SkippingEngine()
  const state = await KeyValueState.open(engine)
  await applyAll(state, operation.grant(7n), put('kept'), put('gone'))
  await applyAll(state, operation.deleteRange('gone', ''), put('a'), put('b'), operation.compact(6))
  await applyAll(state, putAll('a', 'c', 'd'), put('e'), operation.deleteRange('c', 'e'))
  return { engine, state }
}

const historyRows = [
  [6, 0],
  [7, 0],
  [7, 1],
  [7, 2],
  [8, 0],
  [9, 0],
  [9, 1],
].map(([main, sub]) => changeRow(main as number, sub as number))
/** Every run of adjacent rows that a table could hold. */
const historyRuns = historyRows.flatMap((_, from) =>
  historyRows.slice(from).map((_, length) => historyRows.slice(from, from + length + 1)),
)

async function drain(chunks: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of chunks);
}

type Scan = (state: KeyValueState, engine: SkippingEngine) => Promise<unknown>

const wholeScans = {
  HashKV: (state) => state.hashKeyValues(0, noPause),
  Hash: (state) => state.hashAll(noPause),
  'the hash of a compaction': (state) =>
    state.hashCompaction({ revision: 9, previousRevision: 6 }, noPause),
  'a backup': async (state) => {
    const contents = state.capture(noPause)
    await drain(contents.changes())
    await drain(contents.leases())
  },
  'a snapshot': (state) => drain(state.captureRows().chunks),
} satisfies Record<string, Scan>

const scans: Record<string, Scan> = {
  ...wholeScans,
  'watch history': async (state) => {
    for (let next = 6; next <= 9;) {
      next = (await state.read(next, 9, { maxRows: 1, maxBytes: 1000 })).nextRevision
    }
  },
  'a listing of changes': (state) =>
    state.scan({ fromRevision: 6, toRevision: 9, visit: () => true }),
  'the index at startup': (_, engine) => KeyValueState.open(engine),
}

test.each(Object.entries(scans))('%s fails if any run of changes is skipped', async (_, scan) => {
  const { engine, state } = await openState()
  for (const run of historyRuns) {
    engine.skipped = run
    await expect(scan(state, engine)).rejects.toMatchObject(skipped)
  }
  engine.skipped = []
  await scan(state, engine)
})

describe.each([0, 100])('with up to %i compacted rows swept', (limit) => {
  test.each(Object.entries(wholeScans))('%s fails if an old key is skipped', async (_, scan) => {
    const { engine, state } = await openState()
    state.sweep(limit)
    await scan(state)
    engine.skipped = [changeRow(2, 0)]
    await expect(scan(state)).rejects.toMatchObject(skipped)
  })
})

test.each([
  ['a backup', 'a compacted deletion', changeRow(4, 0)],
  ['a snapshot', 'a compacted deletion', changeRow(4, 0)],
  ['a backup', 'a lease', leaseRow(7n)],
  ['a snapshot', 'a lease', leaseRow(7n)],
  ['Hash', 'a lease', leaseRow(7n)],
  ['a snapshot', 'the meta row', metaRow],
] as const)('%s fails if %s is skipped', async (scan, _, row) => {
  const { engine, state } = await openState()
  engine.skipped = [row]
  await expect(wholeScans[scan](state)).rejects.toMatchObject(skipped)
})

test("the apply state of a backup's base fails if a lease is skipped", async () => {
  const { engine, state } = await openState()
  await expect(state.capture(noPause).applyState()).resolves.toBeInstanceOf(Buffer)
  engine.skipped = [leaseRow(7n)]
  await expect(state.capture(noPause).applyState()).rejects.toMatchObject(skipped)
})

test('history needs no lookups for recent revisions with a single change', async () => {
  const { engine, state } = await openState()
  await applyAll(state, put('f'), put('g'))
  const view = engine.view()
  engine.view = () => ({ ...view, getMany: () => expect.unreachable() })
  const { batches } = await state.read(10, 11, { maxRows: 10, maxBytes: 1000 })
  expect(batches.map(({ revision }) => revision)).toEqual([10, 11])
})

test('a hash of an earlier revision is checked too', async () => {
  const { engine, state } = await openState()
  await state.hashKeyValues(7, noPause)
  engine.skipped = [changeRow(7, 2)]
  await expect(state.hashKeyValues(7, noPause)).rejects.toMatchObject(skipped)
})

test('writes, compaction and sweeping during a snapshot are not reported as gaps', async () => {
  const { state } = await openState()
  const { chunks } = state.captureRows()
  await applyAll(state, operation.deleteRange('a', 'z'), put('f'), operation.compact(11))
  state.sweep(100)
  await expect(drain(chunks)).resolves.toBeUndefined()
})

test('a missing change is reported as corruption but does not prevent startup', async () => {
  const { engine, state } = await openState()
  engine.commit(new Map([[changeRow(8, 0), undefined]]), state.appliedIndex)
  for (const scan of [scans['watch history'] as Scan, wholeScans['a backup']]) {
    await expect(scan(state, engine)).rejects.toMatchObject({ code: 'data-corrupt' })
  }
  expect((await KeyValueState.open(engine)).revision).toBe(9)
})
