import { expect, test } from 'vitest'
import { raiseRevision } from '../../../../src/store/backup/etcd-snapshot.js'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { scheduleOf } from '../../../../src/store/maintenance/compaction.js'
import { KeyValueState, restoreContents } from '../../../../src/store/mvcc/index.js'
import { RevisionGaps } from '../../../../src/store/mvcc/rows/revision-gaps.js'
import { changeRow } from '../../../../src/store/mvcc/rows/rows.js'
import { Command, RollbackRequest, Stamp } from '../../../../src/wire/index.js'
import { applyAll } from '../apply-commands.js'
import { operation } from '../state-harness.js'

const raised = 2e12
const noPause = async () => {}
const putAt = (timeMs) => ({
  ...operation.put('k', `${timeMs}`, 0n),
  stamp: Stamp.create({ timeMs }),
})
const raise = (revision) => Command.create({ raiseRevision: { revision } })

async function raisedState(engine = new MemoryEngine()) {
  const state = await KeyValueState.open(engine)
  await applyAll(state, putAt(100), putAt(200), raise(1000), putAt(300), raise(raised), raise(9))
  return state
}

test('a backup keeps the raised revision, the gaps, the hash and the times', async () => {
  const state = await raisedState()
  const engine = new MemoryEngine()
  await restoreContents(engine, state.capture(noPause), { index: 1, term: 1 })
  const restored = await KeyValueState.open(engine)
  expect(await restored.hashAll(noPause)).toEqual(await state.hashAll(noPause))
  for (const { gaps, revisionTimes, requiredVersion } of [state, restored]) {
    expect([3, 4, 1001, 1002].map((each) => gaps.ceiling(each))).toEqual([3, 1000, 1001, raised])
    expect([50, 150, 250, 350].map((each) => revisionTimes.revisionAt(each))).toEqual([
      1,
      2,
      1000,
      raised,
    ])
    expect(requiredVersion).toBe('0.3.0')
  }
})

test('a restored store is raised again', async () => {
  const engine = new MemoryEngine()
  const contents = raiseRevision((await raisedState()).capture(noPause), raised + 100)
  await restoreContents(engine, contents, { index: 1, term: 1 })
  const state = await KeyValueState.open(engine)
  expect(state.gaps.latest).toBeUndefined()
  await applyAll(state, raise(2 * raised), putAt(400))
  const { batches } = await state.read(raised + 100, state.revision, { maxRows: 9, maxBytes: 999 })
  expect(batches.map(({ revision }) => revision)).toEqual([2 * raised + 1])
  const reopened = await KeyValueState.open(engine)
  expect(await reopened.hashAll(noPause)).toEqual(await state.hashAll(noPause))
})

test('apply ignores gaps, as 0.8.0 does', async () => {
  const state = await raisedState()
  const rollback = RollbackRequest.create({ key: Buffer.from('k'), targetRevision: 500 })
  await applyAll(state, Command.create({ rollback }))
  expect(state.revision).toBe(raised + 1)
})

test.each([3, 1000, 1001])('the loss of revision %i beside a gap is noticed', async (revision) => {
  const engine = new MemoryEngine()
  const state = await raisedState(engine)
  engine.commit(new Map([[changeRow(revision, 0), undefined]]), state.appliedIndex)
  await expect(state.read(2, raised, { maxRows: 9, maxBytes: 999 })).rejects.toMatchObject({
    code: 'data-corrupt',
  })
})

test('retention by revision does not count skipped revisions', async () => {
  const { gaps } = await raisedState()
  const target = (revisions) =>
    scheduleOf({ mode: 'revision', revisions }, undefined, () => gaps).look(0, raised + 1)
  expect([1, 2, 3, 4, 7].map(target)).toEqual([raised, 1001, 1000, 3, undefined])
})

test.each([
  [Buffer.of(2), 'program-too-old'],
  [Buffer.of(1, 0), 'data-corrupt'],
])('an unreadable row is rejected: %j', (row, code) => {
  expect(() => RevisionGaps.read({ get: () => row })).toThrow(expect.objectContaining({ code }))
})
