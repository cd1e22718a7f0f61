import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { unguarded } from '../../../src/base/disk/disk-guard.js'
import { LogCompactor, LogRetention } from '../../../src/consensus/driver/log-compactor.js'

const mebibyte = 1024 * 1024

/** Applies 100 entries of 1 MiB, and returns how many remain in memory and in the WAL. */
function kept({ follower = { active: true, lag: 0 }, catchUpBytes = 1e9, isLow = false }) {
  let index = 0
  const compacted = { memory: 0, wal: 0 }
  let onDurable = (_: number) => {}
  const compactor = new LogCompactor({
    raft: {
      configuration: { voters: [1n, 2n, 3n], votersOutgoing: [], learners: [] },
      progress: () => [{ active: follower.active, match: Math.max(index - follower.lag, 0) }],
      compact: (to: number) => Object.assign(compacted, { memory: to }),
    },
    log: {
      get appendedBytes() {
        return index * mebibyte
      },
      compact: async (to: number) => Object.assign(compacted, { wal: to }),
    },
    stateMachine: {
      persistence: 'on-disk',
      onDurable: (listener: typeof onDurable) => {
        onDurable = listener
      },
    },
    space: { ...unguarded, isLow: () => isLow },
    catchUpBytes,
    retention: new LogRetention(10_000),
    oldestNeededIndex: () => Number.POSITIVE_INFINITY,
  } as never)
  while (index++ < 100) {
    compactor.afterApply({ index, term: 1 })
    onDurable(index)
  }
  return { memory: 100 - compacted.memory, wal: 100 - compacted.wal }
}

test.each([
  ['4 MiB while followers keep up', { active: true, lag: 0 }, 4],
  ['what a responsive follower lacks', { active: true, lag: 30 }, 30],
  ['at most 64 MiB for a responsive follower', { active: true, lag: 90 }, 64],
  ['nothing more for an unresponsive follower', { active: false, lag: 30 }, 4],
])('memory keeps %s, and the WAL all retained entries', (_, follower, memory) => {
  expect(kept({ follower })).toEqual({ memory, wal: 64 })
})

test('memory keeps all retained entries if the WAL does not serve followers', () => {
  expect(kept({ catchUpBytes: 0 }).memory).toBe(64)
  expect(kept({ isLow: true }).memory).toBe(64)
})

/** An in-memory state that has a snapshot of 100 MiB. `run` returns the sizes of new snapshots. */
function snapshotted(disk: 'ample' | 'nearly full' | 'full') {
  let nowMs = 0
  const saved: number[] = []
  const state = {
    persistence: 'in-memory',
    appliedIndex: 1,
    sizeBytes: 100 * mebibyte,
    capture: () => ({ index: state.appliedIndex, chunks: [], close: () => {} }),
  }
  const log = { appendedBytes: 0, compact: async () => {} }
  const compactor = new LogCompactor({
    raft: { configuration: { voters: [1n], votersOutgoing: [], learners: [] }, compact: () => {} },
    log,
    stateMachine: state,
    snapshots: { save: async () => saved.push(state.sizeBytes / mebibyte), compactIndex: 0 },
    space: { ...unguarded, isNearlyFull: disk !== 'ample', isLow: () => disk === 'full' },
    clock: { nowMs: () => nowMs },
    lastSnapshotBytes: state.sizeBytes,
    retention: new LogRetention(0),
  } as never)
  return {
    sweepTo(mebibytes: number) {
      state.sizeBytes = mebibytes * mebibyte
    },
    write() {
      state.appliedIndex++
      log.appendedBytes += 100
    },
    async run() {
      for (let tick = 0; tick < 5; tick++, nowMs += 1000) {
        compactor.tick(nowMs, { index: state.appliedIndex, term: 1 })
        await setImmediate()
      }
      return saved.splice(0)
    },
  }
}

test('on a nearly full disk, both snapshots are replaced once the state has shrunk', async () => {
  const member = snapshotted('nearly full')
  member.write()
  member.sweepTo(10)
  expect(await member.run()).toEqual([10])
  member.write()
  expect(await member.run()).toEqual([10])
  member.write()
  expect(await member.run()).toEqual([])
})

test('data that only the log holds is freed too', async () => {
  const member = snapshotted('nearly full')
  member.write()
  member.sweepTo(150)
  expect(await member.run()).toEqual([])
  member.sweepTo(100)
  expect(await member.run()).toEqual([100])
})

test('a snapshot that was taken during a sweep is replaced without a further write', async () => {
  const member = snapshotted('full')
  member.write()
  expect(await member.run()).toEqual([100])
  member.sweepTo(10)
  expect(await member.run()).toEqual([10])
})

test.each([
  ['ample', 10],
  ['nearly full', 100],
  ['nearly full', 96],
] as const)(
  'no early snapshot if the disk is %s and %d MiB of the state remain',
  async (disk, size) => {
    const member = snapshotted(disk)
    member.write()
    member.sweepTo(size)
    expect(await member.run()).toEqual([])
  },
)
