import { describe, expect, test } from 'vitest'
import type { EngineView } from '../../../../src/store/engine/index.js'
import { KeyValueState, restoreContents, thisRelease } from '../../../../src/store/mvcc/index.js'
import {
  infoBlockRow,
  infoSummaryRow,
  metaRow,
  reasonRow,
} from '../../../../src/store/mvcc/rows/rows.js'
import {
  Command,
  CommandHeader,
  ExpiredGrant,
  RevisionKind,
  Stamp,
} from '../../../../src/wire/index.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../../sim/simulated-disk.js'
import { seededRandom } from '../../../support/seeded-random.js'
import { skippingView } from '../../../support/skipping-view.js'
import { applyAll } from '../apply-commands.js'
import { RecordingEngine } from '../recording-engine.js'
import { bytes, operation, StateHarness } from '../state-harness.js'

const noPause = () => Promise.resolve()
const put = (key: string, lease = 0n) => operation.put(key, 'v', lease)
const putAll = (...keys: string[]) =>
  operation.txn(keys.map((key) => ({ kind: 'put', key, value: 'v' })))

function stamped(command: Command, timeMs: number, fields: Partial<Stamp> = {}): Command {
  return Command.create({ ...command, stamp: Stamp.create({ timeMs, ...fields }) })
}

/** Puts the keys `k0`, `k1` and so on, at ten times their revision. */
function puts(count: number, fields: Partial<Stamp> = {}): Command[] {
  return Array.from({ length: count }, (_, at) => stamped(put(`k${at}`), 10 * (at + 2), fields))
}

class SkippingEngine extends RecordingEngine {
  skipped: string | undefined

  override view(): EngineView {
    return skippingView(super.view(), ({ key }) => key === this.skipped)
  }
}

async function stateAfter(...commands: Command[]) {
  const engine = new SkippingEngine()
  const state = await KeyValueState.open(engine)
  await applyAll(state, ...commands)
  return { engine, state }
}

function sweepAll(state: KeyValueState): void {
  while (state.canSweep) state.sweep(256)
}

async function collect<Item>(chunks: AsyncIterable<Item>): Promise<Item[]> {
  const items: Item[] = []
  for await (const item of chunks) items.push(item)
  return items
}

async function storedRevisions(state: KeyValueState): Promise<number[]> {
  const contents = state.capture(noPause)
  const infos = await collect(contents.revisionInfos())
  contents.close()
  return infos.flat().map(({ revision }) => revision)
}

async function infoRows(engine: RecordingEngine): Promise<string[]> {
  return (await engine.allRows()).filter((row) => /^[jkl]/.test(row))
}

test.each(['memory', 'level'] as const)('info survives a restart on %s', async (kind) => {
  const harness = await StateHarness.open(kind)
  const authors = ['', 'ann', 'anna', 'a', 'aaa', 'x😀', 'x😁', '😁x', 'Zoë', 'n'.repeat(2000)]
  const infos = Array.from({ length: 140 }, (_, at) => ({
    revision: at + 2,
    timeMs: 1.8e12 + at ** 4,
    author: authors[at % authors.length] as string,
    address: `2001:db8::${at % 7}`,
    reason: at % 9 === 0 ? `räson ${at}` : '',
    kind: RevisionKind.CLIENT,
  }))
  for (const { revision, timeMs, author, address, reason } of infos) {
    await harness.apply(stamped(put('k'), timeMs, { author, address, reason }))
    if (revision === 127 || revision === 135) await harness.reopen()
  }
  await harness.reopen()
  expect(infos.map(({ revision }) => harness.state.revisionInfo(revision))).toEqual(infos)
  await harness.apply(stamped(put('k'), 5))
  expect(harness.state.revisionInfo(142)?.timeMs).toBe(infos.at(-1)?.timeMs)
  await harness.close()
})

test('the kind follows from the command', async () => {
  const by = (command: Command, header: Partial<CommandHeader>) =>
    stamped(Command.create({ ...command, header: CommandHeader.create(header) }), 1)
  const { state } = await stateAfter(
    operation.grant(1n),
    operation.grant(2n),
    by(put('a', 1n), { allRights: true }),
    by(put('b', 2n), { allRights: true, keepsTopics: true }),
    by(operation.revoke(1n), { allRights: true, expiredGrant: ExpiredGrant.create() }),
    by(operation.revoke(2n), {}),
  )
  const { PROGRAM, INTERNAL, LEASE_EXPIRY, LEASE_REVOKE } = RevisionKind
  const kinds = [2, 3, 4, 5].map((revision) => state.revisionInfo(revision)?.kind)
  expect(kinds).toEqual([PROGRAM, INTERNAL, LEASE_EXPIRY, LEASE_REVOKE])
})

test('the format changes only when recording starts', async () => {
  const older = { release: { ...thisRelease, version: '0.2.1' } }
  const { engine, state } = await stateAfter(put('a'))
  expect(engine.get(metaRow)?.[0]).toBe(3)
  expect(await infoRows(engine)).toEqual([])
  await KeyValueState.open(engine, older)
  await applyAll(state, stamped(put('a'), 1))
  expect(engine.get(metaRow)?.[0]).toBe(4)
  expect(state.revisionInfo(2)).toBeUndefined()
  await expect(KeyValueState.open(engine, older)).rejects.toMatchObject({ code: 'program-too-old' })
})

test('hashes and the quota ignore info', async () => {
  const quota = Command.create({ setQuota: { bytes: 1e6, memberId: 1n, alarmStays: false } })
  const { state: plain } = await stateAfter(quota, put('a'))
  const { state } = await stateAfter(quota, stamped(put('a'), 1, { author: 'a', reason: 'r' }))
  expect(await state.hashAll(noPause)).toEqual(await plain.hashAll(noPause))
  expect(state.quota).toEqual(plain.quota)
})

test('staged info is invisible, and a sweep before its commit keeps it', async () => {
  const { state } = await stateAfter(...puts(1), ...puts(1), operation.compact(3))
  await state.apply(state.appliedIndex + 1, 1, stamped(put('b'), 50))
  sweepAll(state)
  expect([state.revisionInfo(4), state.revisionTimes.revisionAt(99)]).toEqual([undefined, 3])
  state.commit()
  expect(await storedRevisions(state)).toEqual([3, 4])
})

test('a crash during a large entry leaves no info for it', async () => {
  const engine = new RecordingEngine()
  const state = await KeyValueState.open(engine, { keysPerTurn: 2, pause: noPause })
  const deletion = stamped(operation.deleteRange('k', 'l'), 99, { reason: 'cleanup' })
  await applyAll(state, ...puts(6), deletion)
  const crashed = RecordingEngine.after(engine.commits.slice(0, -1))
  const restarted = await KeyValueState.open(crashed)
  expect(await storedRevisions(restarted)).toEqual([2, 3, 4, 5, 6, 7])
  await applyAll(restarted, deletion)
  expect(await crashed.allRows()).toEqual(await engine.allRows())
})

describe('revisionAt', () => {
  test('finds the last revision at or before a time', async () => {
    const { state } = await stateAfter(...puts(300), stamped(put('a'), 3010))
    const times = [19, 20, 1279, 1280, 3009, 3010, 9999]
    expect(times.map((time) => state.revisionTimes.revisionAt(time))).toEqual([
      1, 2, 127, 128, 300, 302, 302,
    ])
    await applyAll(state, operation.compact(200))
    expect([state.revisionTimes.revisionAt(1999), state.revisionTimes.revisionAt(2000)]).toEqual([
      'compacted',
      200,
    ])
  })

  test('copes with unknown revisions', async () => {
    const { state } = await stateAfter()
    expect(state.revisionTimes.revisionAt(5)).toBe(1)
    await applyAll(state, put('a'))
    expect(state.revisionTimes.revisionAt(5)).toBe('unknown')
    await applyAll(state, stamped(put('a'), 10), put('a'), stamped(put('a'), 20))
    expect([9, 10, 20].map((time) => state.revisionTimes.revisionAt(time))).toEqual([
      'unknown',
      4,
      5,
    ])
    expect(state.revisionInfo(4)).toBeUndefined()
  })
})

describe('compaction', () => {
  test('keeps the info of live keys, whatever the sweep progress', async () => {
    const { state } = await stateAfter(...puts(2), ...puts(1), ...puts(1), operation.compact(5))
    const results = () => [
      state.revisionInfo(2, bytes('k0')),
      state.revisionInfo(3, bytes('k0')),
      state.revisionInfo(3, bytes('k1'))?.timeMs,
      state.revisionInfo(4),
      state.revisionInfo(5)?.timeMs,
    ]
    expect(results()).toEqual([undefined, undefined, 30, undefined, 30])
    sweepAll(state)
    expect(results()).toEqual([undefined, undefined, 30, undefined, 30])
    expect(await storedRevisions(state)).toEqual([3, 5])
  })

  test('removes all rows once their keys are gone', async () => {
    const { engine, state } = await stateAfter(
      ...puts(300, { reason: 'r' }),
      operation.compact(301),
    )
    sweepAll(state)
    await applyAll(state, stamped(operation.deleteRange('k', 'l'), 1), stamped(put('a'), 1))
    await applyAll(state, operation.compact(303))
    sweepAll(state)
    expect(await storedRevisions(state)).toEqual([303])
    expect((await infoRows(engine)).map((row) => row[0])).toEqual(['j', 'l'])
  })

  test('removes entries in random order, one at a time, down to the block', async () => {
    const { engine, state } = await stateAfter(...puts(126))
    await applyAll(state, ...Array.from({ length: 126 }, (_, at) => put(`k${(at * 37) % 126}`)))
    await applyAll(state, operation.compact(state.revision))
    const kept = new Set(await storedRevisions(state))
    for (let at = 0; at < 126; at++) {
      state.sweep(1)
      kept.delete(2 + ((at * 37) % 126))
      expect((await storedRevisions(state)).join()).toBe([...kept].join())
    }
    expect(engine.get(infoBlockRow(0))).toBeUndefined()
  })

  test('resumes after a crash at any point, although the saved index repeats changes', async () => {
    const clock = new SimulatedClock()
    const fileSystem = new SimulatedDisk(clock, seededRandom(1))
    const options = { indexFolder: { fileSystem, directory: '/data' } }
    await clock.complete(fileSystem.makeDirectory('/data'))
    const engine = new RecordingEngine()
    const state = await KeyValueState.open(engine, options)
    const writes = [putAll('a', 'b', 'c', 'd'), putAll('d', 'a'), putAll('b', 'a'), put('d')]
    await applyAll(state, ...writes.map((write) => stamped(write, 1, { reason: 'r' })))
    await clock.complete(state.saveIndex(noPause, () => true))
    await applyAll(state, operation.compact(5))
    const before = engine.commits.length
    while (state.canSweep) state.sweep(1)
    for (let end = before; end <= engine.commits.length; end++) {
      const crashed = RecordingEngine.after(engine.commits.slice(0, end))
      const restarted = await clock.complete(KeyValueState.open(crashed, options))
      sweepAll(restarted)
      expect(await infoRows(crashed)).toEqual(await infoRows(engine))
      expect(await storedRevisions(restarted)).toEqual([2, 4, 5])
      await applyAll(restarted, stamped(put('c'), 1), operation.compact(6))
      sweepAll(restarted)
      expect(await storedRevisions(restarted)).toEqual([4, 5, 6])
    }
  })
})

test.each([false, true])('a restore has the same info (swept: %s)', async (isSwept) => {
  const { state } = await stateAfter(put('old'), ...puts(140, { author: 'ann' }))
  await applyAll(state, stamped(putAll('k1', 'k2'), 1, { reason: 'r' }), put('k3'), ...puts(1))
  await applyAll(state, operation.compact(143))
  if (isSwept) sweepAll(state)
  const target = new RecordingEngine()
  await restoreContents(target, state.capture(noPause), { index: 1, term: 1 })
  const restored = await KeyValueState.open(target)
  expect(restored.requiredVersion).toBe('0.3.0')
  expect(restored.revisionTimes.revisionAt(1410)).toBe(145)
  expect(restored.revisionInfo(50, bytes('k47'))).toMatchObject({ author: 'ann', timeMs: 490 })
  sweepAll(state)
  sweepAll(restored)
  expect(await storedRevisions(restored)).toEqual(await storedRevisions(state))
})

test('scans fail if they skip a row of info, and lookups if it is lost', async () => {
  const { engine, state } = await stateAfter(...puts(130, { reason: 'r' }))
  for (const row of [infoBlockRow(0), infoBlockRow(1), reasonRow(5), infoSummaryRow]) {
    engine.skipped = row
    await expect(collect(state.captureRows().chunks)).rejects.toMatchObject({ code: 'disk-failed' })
  }
  engine.skipped = infoBlockRow(1)
  await expect(storedRevisions(state)).rejects.toMatchObject({ code: 'disk-failed' })
  engine.commit(new Map([[infoBlockRow(0), undefined]]), state.appliedIndex)
  expect(() => state.revisionInfo(5)).toThrow('the info of revisions 0 to 127 is missing')
})

test.each([
  [1, 6],
  [1000, 24],
])('%i clients with long names take under %i bytes per revision', async (clients, limit) => {
  const commands = Array.from({ length: 512 }, (_, at) => {
    const client = (at * 37) % clients
    return stamped(put('k'), 1.8e12 + at, {
      author: `worker-${client}.payments.prod.example.internal`,
      address: `2001:db8:85a3:8d3:1319:8a2e:370:${client.toString(16)}`,
    })
  })
  const { engine } = await stateAfter(...commands)
  expect((await infoRows(engine)).join('').length / commands.length).toBeLessThan(limit)
})
