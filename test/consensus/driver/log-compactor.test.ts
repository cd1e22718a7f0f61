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
