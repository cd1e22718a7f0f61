import { describe, expect, it } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import {
  configurationOf,
  defaultRaftLimits,
  type Entry,
  Raft,
  type RaftOptions,
} from '../../../src/consensus/raft/index.js'
import { seededRandom } from '../../support/seeded-random.js'
import { leader, raftOptions, work } from '../../support/single-raft-member.js'

function entry(index: number, term: number, text = ''): Entry {
  return { index, term, kind: 'normal', data: Buffer.from(text) }
}

describe('the entries after the applied index', () => {
  it('leave out those of a snapshot that is still being installed', () => {
    const configuration = configurationOf([1n, 2n])
    const raft = new Raft({ ...raftOptions(), id: 1n, configuration })
    const address = { from: 2n, to: 1n, term: 1 }
    const entries = [entry(6, 1)]
    raft.step({
      ...address,
      type: 'snapshot-request',
      snapshot: { index: 5, term: 1, configuration },
    })
    raft.step({
      ...address,
      type: 'append-request',
      previousIndex: 5,
      previousTerm: 1,
      commit: 5,
      entries,
    })
    expect(raft.entriesAfter(raft.logStatus.applied)).toEqual(entries)
  })
})

describe('proposals', () => {
  it('keep their attachment, and are not copied on the way to storage and state machine', () => {
    const raft = leader()
    const attachment = { waits: true }
    raft.propose([{ data: Buffer.from('x'), attachment }, { data: Buffer.from('y') }])
    const { entries } = raft.ready()
    expect(entries.map((each) => each.attachment)).toEqual([attachment, undefined])
    expect(entries[0]?.attachment).toBe(attachment)
    raft.persisted(3, 1)
    const { committedEntries } = raft.ready()
    expect(committedEntries).toHaveLength(2)
    for (const [at, committed] of committedEntries.entries()) expect(committed).toBe(entries[at])
  })

  it('reach another member without their attachment', () => {
    const raft = new Raft(raftOptions({ configuration: configurationOf([1n, 2n]) }))
    raft.step({
      type: 'append-request',
      from: 2n,
      to: 1n,
      term: 1,
      previousIndex: 0,
      previousTerm: 0,
      entries: [{ ...entry(1, 1, 'x'), attachment: 'of the leader' }],
      commit: 0,
    })
    expect(raft.ready().entries).toEqual([entry(1, 1, 'x')])
  })

  it('may be an empty list', () => {
    const raft = leader()
    expect(raft.propose([])).toEqual({ outcome: 'accepted', firstIndex: 2, term: 1 })
    expect(raft.hasReady()).toBe(false)
  })
})

describe('the driver', () => {
  it('must report only entries it was given as applied, in order', () => {
    const raft = leader()
    raft.propose([{ data: Buffer.from('x') }])
    expect(() => raft.applied(2)).toThrow('only entries passed to the driver are applied')
    expect(() => raft.applied(0)).toThrow('the applied index never decreases')
    expect(raft.applied(1)).toBeUndefined()
  })

  it('may apply committed entries later and in batches', () => {
    const raft = leader()
    raft.propose([{ data: Buffer.from('x') }, { data: Buffer.from('y') }])
    raft.ready()
    raft.persisted(3, 1)
    expect(raft.ready().committedEntries).toHaveLength(2)
    expect(raft.status()).toMatchObject({ commit: 3, applied: 1 })
    raft.applied(2)
    expect(raft.status().applied).toBe(2)
    raft.applied(3)
    expect(raft.hasReady()).toBe(false)
  })

  it('may report only the last of several writes, or the same write twice', () => {
    const raft = leader()
    for (const text of ['x', 'y', 'z']) {
      raft.propose([{ data: Buffer.from(text) }])
      raft.ready()
    }
    raft.persisted(3, 1)
    expect(raft.status().commit).toBe(3)
    raft.persisted(3, 1)
    raft.persisted(2, 1)
    expect(raft.status().commit).toBe(3)
    raft.persisted(4, 1)
    expect(raft.status().commit).toBe(4)
  })

  it('may compact applied entries only', () => {
    const raft = leader()
    raft.propose([{ data: Buffer.from('x') }, { data: Buffer.from('y') }])
    work(raft)
    raft.propose([{ data: Buffer.from('z') }])
    expect(() => raft.compact(4)).toThrow('only applied entries are compacted')
    raft.compact(3)
    raft.compact(2)
    expect(work(raft).map((each) => each.index)).toEqual([4])
    raft.compact(4)
    raft.propose([{ data: Buffer.from('v') }])
    expect(work(raft).map((each) => each.index)).toEqual([5])
    expect(raft.status()).toMatchObject({ commit: 5, applied: 5, lastIndex: 5 })
  })

  it('must not pass a member messages addressed to another', () => {
    const raft = leader()
    const message = { type: 'heartbeat-response', from: 2n, to: 3n, term: 1, readRound: 0 } as const
    expect(() => raft.step(message)).toThrow('the message is addressed to this member')
  })
})

describe('startup', () => {
  function start(changes: Partial<RaftOptions>): () => Raft {
    return () => new Raft(raftOptions(changes))
  }

  const log = { previous: { index: 4, term: 1 }, entries: [entry(5, 1), entry(6, 2)] }
  const hardState = { term: 2, vote: 1n, commit: 5 }

  it('resumes from the stored log and state machine', () => {
    const raft = start({ log, hardState, applied: 4 })()
    expect(raft.status()).toEqual({
      id: 1n,
      term: 2,
      leaderId: 0n,
      role: 'follower',
      commit: 5,
      applied: 4,
      lastIndex: 6,
      unappliedBytes: 128,
      leadTransferee: 0n,
    })
    expect(work(raft)).toEqual([entry(5, 1)])
  })

  it('rejects a log that ends before the commit index or the applied index', () => {
    expect(start({ log, hardState: { ...hardState, commit: 7 }, applied: 4 })).toThrow(
      MetastoreError,
    )
    expect(start({ log, hardState, applied: 7 })).toThrow('ends before the commit index 7')
  })

  it('rejects a log that begins after the applied index', () => {
    expect(start({ log, hardState, applied: 3 })).toThrow('starts after the applied index 3')
  })

  it('rejects a log with a gap or decreasing terms', () => {
    const gap = { ...log, entries: [entry(5, 1), entry(7, 2)] }
    expect(start({ log: gap, hardState, applied: 4 })).toThrow('has a gap before index 7')
    const late = { ...log, entries: [entry(6, 1)] }
    expect(start({ log: late, hardState, applied: 4 })).toThrow('has a gap before index 6')
    const back = { ...log, entries: [entry(5, 2), entry(6, 1)] }
    expect(start({ log: back, hardState, applied: 4 })).toThrow(
      'term that decreases to 1 at index 6',
    )
    const older = { previous: { index: 4, term: 3 }, entries: [entry(5, 2)] }
    expect(start({ log: older, hardState, applied: 4 })).toThrow(
      'term that decreases to 2 at index 5',
    )
  })

  it('can vote in the last term of its log if the hard state is older', () => {
    const raft = start({ log, hardState: { term: 1, vote: 1n, commit: 5 }, applied: 5 })()
    expect(raft.ready().hardState).toEqual({ term: 2, vote: 0n, commit: 5 })
  })
})

describe('election timeouts', () => {
  function timeoutOf(seed: number): number {
    const raft = new Raft(raftOptions({ random: seededRandom(seed) }))
    let ticks = 0
    for (; raft.status().role === 'follower'; ticks++) raft.tick()
    return ticks
  }

  it('are random in [electionTicks, 2 * electionTicks) and deterministic for a seed', () => {
    const timeouts = Array.from({ length: 200 }, (_, seed) => timeoutOf(seed))
    expect(Math.min(...timeouts)).toBe(10)
    expect(Math.max(...timeouts)).toBe(19)
    expect(timeoutOf(7)).toBe(timeoutOf(7))
  })

  it('do not make a non-voter campaign', () => {
    const configuration = { ...configurationOf([2n]), learners: [1n] }
    const raft = new Raft(raftOptions({ configuration }))
    for (let tick = 0; tick < 100; tick++) raft.tick()
    raft.campaign()
    expect(raft.status()).toMatchObject({ role: 'learner', term: 0 })
  })
})

describe('heartbeats', () => {
  it('are sent every `heartbeatTicks`', () => {
    const raft = leader({ configuration: configurationOf([1n, 2n]), heartbeatTicks: 3 })
    raft.step({ type: 'vote-response', from: 2n, to: 1n, term: 1, reject: false })
    work(raft)
    const sent = Array.from({ length: 9 }, () => {
      raft.tick()
      return raft.hasReady() ? raft.ready().messages.length : 0
    })
    expect(sent).toEqual([0, 0, 1, 0, 0, 1, 0, 0, 1])
  })
})

describe('reads', () => {
  it('are rejected when too many are pending', () => {
    const raft = new Raft(raftOptions({ limits: { ...defaultRaftLimits, maxWaitingReads: 2 } }))
    raft.campaign()
    const { messagesAfterPersist } = raft.ready()
    for (const message of messagesAfterPersist) raft.step(message)
    expect([1, 2, 3].map((requestId) => raft.readIndex(requestId))).toEqual([true, true, false])
    raft.ready()
    raft.persisted(1, 1)
    expect(raft.ready().readStates).toEqual([
      { requestId: 1, index: 1 },
      { requestId: 2, index: 1 },
    ])
    expect(raft.readIndex(4)).toBe(true)
  })
})

describe('a second leader in the same term', () => {
  it('is an error', () => {
    const raft = leader()
    const heartbeat = { type: 'heartbeat-request', commit: 0, readRound: 0 } as const
    expect(() => raft.step({ ...heartbeat, from: 2n, to: 1n, term: 1 })).toThrow(MetastoreError)
  })
})
