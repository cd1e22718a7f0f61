import { describe, expect, test } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  Command,
  CommandHeader,
  EventType,
  rollbackOf,
  SetQuota,
} from '../../../../src/wire/index.js'
import { applyAll } from '../apply-commands.js'
import { RecordingEngine } from '../recording-engine.js'
import { operation } from '../state-harness.js'
import { diffPages, everything, type Range, rollback } from './rollback-commands.js'

const range: Range = ['k', 'l']
const put = (key: string, value = 'v') => operation.put(key, value, 0n)
const leased = (key: string) => operation.put(key, 'v', 7n)
const remove = (key: string) => operation.deleteRange(key, '')
const alarm = (kind: AlarmType) =>
  Command.create({ alarm: AlarmRequest.create({ action: AlarmAction.ACTIVATE, alarm: kind }) })

async function stateAfter(...commands: Command[]): Promise<KeyValueState> {
  const state = await KeyValueState.open(new MemoryEngine())
  await applyAll(state, operation.grant(7n), ...commands)
  return state
}

/** Expects a rejection that creates no revision. */
async function expectRejected(state: KeyValueState, command: Command, error: object) {
  const { revision } = state
  expect((await applyAll(state, command))?.response).toMatchObject(error)
  expect(state.revision).toBe(revision)
}

test('a rollback is one revision of ordinary events, and skips leased keys', async () => {
  const state = await stateAfter(put('k1', 'old'), put('k2'), put('k3'), leased('k4'))
  await applyAll(state, put('k1', 'new'), remove('k2'), put('k3'), put('k4'), put('k5'))
  await applyAll(state, leased('k6'), put('l'))
  const outcome = await applyAll(state, rollback(range, 5))
  expect(outcome?.response).toMatchObject({
    header: { revision: 13 },
    restored: 1,
    recreated: 1,
    deleted: 1,
    skipped: 2,
    skippedKeys: [Buffer.from('k4'), Buffer.from('k6')],
  })
  const events = outcome?.events.map(({ type, kv, prevKv }) => [
    type,
    `${kv.key}=${kv.value}@${kv.modRevision}`,
    prevKv?.value.toString(),
  ])
  expect(events).toEqual([
    [EventType.PUT, 'k1=old@13', 'new'],
    [EventType.PUT, 'k2=v@13', undefined],
    [EventType.DELETE, 'k5=@13', 'v'],
  ])
  expect(await applyAll(state, rollback(range, 5))).toMatchObject({ revision: 13, eventCount: 0 })
})

describe('after the preview', () => {
  /** The target is revision 4, and the preview is of revision 7. */
  const previewed = () =>
    stateAfter(put('k1'), put('k2'), leased('k3'), put('k1', 'new'), leased('k2'), leased('k4'))

  test.each([
    ['a put of the same value', [put('k1', 'new')]],
    ['a deletion', [remove('k1')]],
    ['a key that came and went', [put('k9'), remove('k9')]],
    ['attaching a key to a lease', [leased('k1')]],
    ['detaching a key from its lease', [put('k4')]],
    ['the expiry of a skipped key that would now be re-created', [operation.revoke(7n)]],
  ])('%s is a conflict', async (_, commands) => {
    const state = await previewed()
    await applyAll(state, ...commands)
    await expectRejected(state, rollback(range, 4, 7), { code: 'rollback-conflict' })
  })

  test('churn of skipped keys and writes elsewhere are no conflict', async () => {
    const state = await previewed()
    await applyAll(state, leased('k2'), remove('k3'), remove('k4'), leased('k5'), put('l'))
    await applyAll(state, leased('k6'), leased('k6'), remove('k6'))
    const outcome = await applyAll(state, rollback(range, 4, 7))
    expect(outcome?.response).toMatchObject({ restored: 1, deleted: 0, skipped: 3 })
  })
})

test('a revision outside the history is rejected with the available one', async () => {
  const state = await stateAfter(put('k1'), remove('k1'), put('k2'), operation.compact(3))
  const compacted = { code: 'compacted', message: expect.stringMatching(/oldest available.*3$/) }
  await expectRejected(state, rollback(range, 2), compacted)
  await expectRejected(state, rollback(range, 3, 2), compacted)
  await expectRejected(state, rollback(range, 5), { code: 'future-revision' })
  await expectRejected(state, rollback(range, 3, 5), { code: 'future-revision' })
  await expect(diffPages(state, range, { fromRevision: 2 })).rejects.toMatchObject(compacted)
})

test.each([
  ['topic metadata is left alone', { allRights: true, keepsTopics: true }, 2],
  ['user keys are rolled back', { mayUseReservedPrefix: true }, 3],
])('under __metastore/, %s', async (_, header, count) => {
  const state = await stateAfter(put('A'), put('z'))
  await applyAll(state, { ...put('__metastore/brokers/1'), header: CommandHeader.create(header) })
  expect((await diffPages(state, everything, { fromRevision: 1 })).flat()).toHaveLength(count)
  const preview = count === 2 ? 3 : 4
  const outcome = await applyAll(state, rollback(everything, 1, preview))
  expect(outcome?.response).toMatchObject({ deleted: count })
  expect(state.keyCount).toBe(3 - count)
})

test('a rollback obeys the quota and alarms, but may still delete under NOSPACE', async () => {
  const state = await stateAfter(put('k1', 'v'.repeat(1000)), remove('k1'), put('k2'))
  await applyAll(state, Command.create({ setQuota: SetQuota.create({ bytes: 2500 }) }))
  await expectRejected(state, rollback(range, 2), { code: 'no-space' })
  expect(state.alarms.has(AlarmType.NOSPACE)).toBe(true)
  expect((await applyAll(state, rollback(range, 3)))?.response).toMatchObject({ deleted: 1 })
  await expectRejected(state, rollback(range, 4), { code: 'no-space' })
  await applyAll(state, alarm(AlarmType.CORRUPT))
  await expectRejected(state, rollback(range, 1), { code: 'cluster-corrupt' })
})

test('a diff is paged by size, unless it omits values', async () => {
  const state = await stateAfter(...['k1', 'k2', 'k3'].map((key) => put(key, 'v'.repeat(900_000))))
  const sizes = async (keysOnly: boolean) =>
    (await diffPages(state, range, { fromRevision: 1, keysOnly })).map(({ length }) => length)
  expect([await sizes(false), await sizes(true)]).toEqual([[2, 1], [3]])
})

test('a rollback yields, stays invisible meanwhile, and is atomic across a crash', async () => {
  const engine = new RecordingEngine()
  const crashes = new Set<number>()
  let whilePaused = async () => {}
  const state = await KeyValueState.open(engine, { keysPerTurn: 4, pause: () => whilePaused() })
  const keys = Array.from({ length: 12 }, (_, at) => `k${at}`)
  await applyAll(state, ...keys.map((key) => put(key)), operation.deleteRange('k1', 'k5'))
  await applyAll(state, ...keys.map((key) => put(`${key}+`)), put('k7', 'new'))
  const { revision, appliedIndex } = state
  const hashOf = (each: KeyValueState) => each.hashKeyValues(0, async () => {})
  const before = await hashOf(state)
  whilePaused = async () => {
    crashes.add(engine.commits.length)
    expect(await hashOf(state)).toEqual(before)
  }
  await applyAll(state, rollback(range, 13, revision))
  expect(crashes.size).toBeGreaterThan(4)
  for (const crash of crashes) {
    const left = RecordingEngine.after(engine.commits.slice(0, crash))
    const again = await KeyValueState.open(left)
    expect([await hashOf(again), again.appliedIndex]).toEqual([before, appliedIndex])
    await applyAll(again, rollback(range, 13, revision))
    expect(await left.allRows()).toEqual(await engine.allRows())
  }
})

const offsets = (next: number) => JSON.stringify({ topicId: 1, owner: 'o', offsets: { 0: next } })

test('a rollback skips consumer offsets, unless an earlier release logged it', async () => {
  const key = 'k/__consumers/t/c'
  const state = await stateAfter(put(key, offsets(1)), put(`${key}2`), put(key, offsets(2)))
  expect(
    (await diffPages(state, range, { fromRevision: 1 })).flat().map(({ leased }) => leased),
  ).toEqual([true, false])
  const guarded = (since: number) =>
    Command.create({ rollbackSettings: rollback(range, 1, since).rollback })
  await expectRejected(state, guarded(2), { code: 'rollback-conflict' })
  await expectRejected(state, rollback(range, 1, 3), { code: 'rollback-conflict' })
  expect((await applyAll(state, guarded(3)))?.response).toMatchObject({ deleted: 1, skipped: 1 })
  expect((await applyAll(state, rollback(range, 1)))?.response).toMatchObject({
    deleted: 1,
    skipped: 0,
  })
})

test.each([
  ['rollback', 1],
  ['rollbackSettings', 1],
  ['rollbackWithOffsets', 1],
  ['rollbackWithoutRollouts', 0],
])('the log command %s reverts %i of each change to rollout state keys', async (kind, count) => {
  const [changed, deleted, added] = [...'abc'].map((id) => `k/.rollout/${id.repeat(16)}/record`)
  const state = await stateAfter(put(changed), put(deleted))
  await applyAll(state, put(changed, 'new'), remove(deleted), put(added))
  const command = Command.create({ [kind]: rollback(range, 3).rollback })
  expect(rollbackOf(command)).toBeDefined()
  expect((await applyAll(state, command))?.response).toMatchObject({
    restored: count,
    recreated: count,
    deleted: count,
    skipped: 3 - 3 * count,
  })
})
