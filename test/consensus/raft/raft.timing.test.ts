import { describe, expect, it } from 'vitest'
import type { Raft } from '../../../src/consensus/raft/index.js'
import { leader, work } from '../../support/single-raft-member.js'

describe('CPU time', () => {
  /** CPU microseconds to propose, store and apply one entry; the best of several rounds. */
  function costOfTurn(raft: Raft): number {
    const turns = 500
    let best = Number.POSITIVE_INFINITY
    for (let round = 0; round < 10; round++) {
      const started = process.cpuUsage()
      for (let turn = 0; turn < turns; turn++) {
        raft.propose([{ data: Buffer.alloc(16) }])
        work(raft)
        raft.compact(raft.status().lastIndex - 200_000)
      }
      const { user, system } = process.cpuUsage(started)
      best = Math.min(best, (user + system) / turns)
    }
    return best
  }

  it('per proposal does not grow with the log', () => {
    const raft = leader()
    raft.propose(Array.from({ length: 200_000 }, () => ({ data: Buffer.alloc(16) })))
    work(raft)
    // Copying a log of this length takes hundreds of microseconds.
    expect(costOfTurn(raft)).toBeLessThan(60)
  })
})
