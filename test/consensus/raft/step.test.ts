import { describe, expect, it } from 'vitest'
import {
  configurationOf,
  type Entry,
  followerAhead,
  leaderLacksCommitted,
  type Message,
  Raft,
} from '../../../src/consensus/raft/index.js'
import { raftOptions, work } from '../../support/single-raft-member.js'

function entry(index: number, term: number, kind: Entry['kind'] = 'normal'): Entry {
  return { index, term, kind, data: Buffer.from('x') }
}

/** One of three members, in term 5, with entries 1 to 4. Two of them are committed. */
function follower(): Raft {
  const entries = [entry(1, 1), entry(2, 3), entry(3, 3), entry(4, 3)]
  return new Raft(
    raftOptions({
      configuration: configurationOf([1n, 2n, 3n]),
      hardState: { term: 5, vote: 0n, commit: 2 },
      log: { previous: { index: 0, term: 0 }, entries },
    }),
  )
}

function leader(): Raft {
  const raft = follower()
  raft.campaign()
  for (const message of raft.ready().messagesAfterPersist) {
    if (message.to === 1n) raft.step(message)
  }
  raft.step({ type: 'vote-response', from: 2n, to: 1n, term: 6, reject: false })
  expect(raft.status().role).toBe('leader')
  return raft
}

const address = { from: 2n, to: 1n, term: 5 }
const append: Message = {
  ...address,
  type: 'append-request',
  previousIndex: 2,
  previousTerm: 3,
  entries: [entry(3, 4), entry(4, 5)],
  commit: 4,
}
const heartbeat: Message = { ...address, type: 'heartbeat-request', commit: 4, readRound: 1 }
const voteRequest: Message = {
  ...address,
  type: 'vote-request',
  lastIndex: 1,
  lastTerm: 1,
  transfer: false,
}
const snapshot = { index: 9, term: 5, configuration: configurationOf([2n]) }
const snapshotRequest: Message = { ...address, type: 'snapshot-request', snapshot }

describe('a valid message', () => {
  const fine: Message[] = [
    append,
    heartbeat,
    voteRequest,
    snapshotRequest,
    { ...append, from: 9n },
    { ...append, term: 4, previousIndex: 1, previousTerm: 1, entries: [entry(2, 1), entry(3, 1)] },
    { ...address, type: 'heartbeat-response', readRound: 77 },
    { ...address, type: 'timeout-now' },
  ]
  for (const message of fine) {
    it(`is accepted: ${message.type} from ${message.from}`, () => {
      const raft = follower()
      expect(raft.validate(message)).toBeUndefined()
      raft.step(message)
    })
  }
})

describe('an invalid message is rejected', () => {
  const nonsense: Record<string, Message> = {
    'addressed to another member': { ...append, to: 3n },
    'sender and recipient are the same member': { ...append, from: 1n },
    'missing sender': { ...append, from: 0n },
    'term out of range': { ...append, term: Number.NaN },
    'term is too far ahead': { ...voteRequest, term: 2 ** 51 },
    'field out of range': { ...voteRequest, lastIndex: -1 },
    'entry indexes are not contiguous': { ...append, entries: [entry(4, 4)] },
    'entry terms decrease': { ...append, entries: [entry(3, 4), entry(4, 3)] },
    'entry term exceeds the message term': { ...append, entries: [entry(3, 6)] },
    'malformed configuration change': { ...append, entries: [entry(3, 5, 'configuration')] },
    [leaderLacksCommitted]: {
      ...append,
      previousIndex: 1,
      previousTerm: 1,
      entries: [entry(2, 1), entry(3, 1)],
    },
    'commit index is beyond the end of the local log': { ...heartbeat, commit: 5 },
    'snapshot term exceeds the message term': {
      ...snapshotRequest,
      snapshot: { ...snapshot, term: 6 },
    },
    'snapshot has no voters': {
      ...snapshotRequest,
      snapshot: { ...snapshot, configuration: configurationOf([]) },
    },
    'sender is not a member': {
      ...address,
      from: 9n,
      type: 'vote-response',
      reject: false,
    },
    'unknown message type': { ...address, type: 'gibberish' } as never,
  }
  for (const [problem, message] of Object.entries(nonsense)) {
    it(`because ${problem}`, () => expect(follower().validate(message)).toBe(problem))
  }

  it('when it responds to a request that was never sent', () => {
    const raft = leader()
    const to = { ...address, term: 6 }
    const answer: Message = {
      ...to,
      type: 'append-response',
      index: 5,
      reject: false,
      hintIndex: 0,
      hintTerm: 0,
    }
    expect(raft.validate(answer)).toBeUndefined()
    expect(raft.validate({ ...answer, index: 6 })).toBe(followerAhead)
    expect(raft.validate({ ...answer, index: 6, reject: true })).toBe(
      'response to a request that was never sent',
    )
    const confirmation: Message = { ...to, type: 'heartbeat-response', readRound: 1 }
    expect(raft.validate(confirmation)).toBe('response to a request that was never sent')
  })

  it('when a current leader contradicts a committed entry', () => {
    const request = { ...address, type: 'append-request', commit: 0, entries: [] }
    const after = (previousIndex, previousTerm, entries = [], term = 5) =>
      follower().validate({ ...request, term, previousIndex, previousTerm, entries })
    expect(after(1, 1, [entry(2, 5)])).toBe(leaderLacksCommitted)
    expect(after(2, 2)).toBe(leaderLacksCommitted)
    // An uncommitted entry of an earlier term than the last committed one.
    expect(after(2, 2, [entry(3, 2)])).toBe(leaderLacksCommitted)
    expect(after(2, 3, [entry(3, 2)])).toBe('entry terms decrease')
    expect(after(20, 2)).toBe(leaderLacksCommitted)
    expect(after(20, 3)).toBeUndefined()
    // A repeated entry, an uncommitted one, and a deposed leader.
    expect(after(1, 1, [entry(2, 3)])).toBeUndefined()
    expect(after(2, 3, [entry(3, 5)])).toBeUndefined()
    expect(after(1, 1, [entry(2, 2)], 2)).toBeUndefined()

    const configuration = configurationOf([1n, 2n, 3n])
    const compacted = new Raft(
      raftOptions({
        configuration,
        hardState: { term: 5, vote: 0n, commit: 9 },
        log: { previous: { index: 9, term: 3 }, entries: [] },
        applied: 9,
      }),
    )
    const snapshotAt = (index, term, leaderTerm = 5) => {
      const snapshot = { index, term, configuration }
      return compacted.validate({
        ...address,
        term: leaderTerm,
        type: 'snapshot-request',
        snapshot,
      })
    }
    expect(snapshotAt(4, 4)).toBe(leaderLacksCommitted)
    expect(snapshotAt(10, 2)).toBe(leaderLacksCommitted)
    expect(snapshotAt(10, 2, 2)).toBeUndefined()
    expect([snapshotAt(4, 2), snapshotAt(4, 3), snapshotAt(10, 4)]).toEqual(
      Array(3).fill(undefined),
    )
  })

  it.each([
    ['committed', 2, 1],
    ['possibly committed', 4, 3],
  ])('when it reuses the index and term of a %s entry', (_, index, previousTerm) => {
    const request = { ...address, previousIndex: index - 1, previousTerm, commit: 0 }
    const resend = (change: Partial<Entry>, term = 5) => {
      const entries = [{ ...entry(index, 3), ...change }]
      return follower().validate({ ...request, type: 'append-request', term, entries })
    }
    expect(resend({ data: Buffer.from('y') })).toBe(leaderLacksCommitted)
    // A retransmission, and a deposed leader.
    expect(resend({ data: new TextEncoder().encode('x'), attachment: {} })).toBeUndefined()
    expect(resend({ data: Buffer.from('y') }, 3)).toBeUndefined()
  })

  it('but not when it replaces an uncommitted entry or repeats a compacted one', () => {
    const log = { previous: { index: 2, term: 3 }, entries: [entry(3, 3)] }
    const raft = new Raft(raftOptions({ log, applied: 2 }))
    const entries = [entry(2, 3), { ...entry(3, 5), data: Buffer.from('y') }]
    const request = { ...address, previousIndex: 1, previousTerm: 1, commit: 0, entries }
    expect(raft.validate({ ...request, type: 'append-request' })).toBeUndefined()
  })

  it('when it comes from a second leader in the same term', () => {
    const second = { ...heartbeat, term: 6 }
    expect(leader().validate(second)).toBe('another member is the leader of this term')
    const raft = follower()
    raft.step(heartbeat)
    expect(raft.validate({ ...append, from: 3n })).toBe('another member is the leader of this term')
  })
})

describe("a leader that has compacted its term's first entry", () => {
  /** Returns the appends that follow a rejection. The term is 6, and starts at index 5. */
  function appendsAfter(rejection, compactsTo = 6) {
    const raft = leader()
    const response = { ...address, type: 'append-response', term: 6, hintIndex: 0, hintTerm: 0 }
    raft.propose([{ data: Buffer.from('x') }])
    work(raft)
    raft.step({ ...response, index: 6, reject: false })
    work(raft)
    raft.compact(compactsTo)
    raft.step({ ...response, from: 3n, index: 6, reject: true, ...rejection })
    return raft.ready().messages.filter(({ type, to }) => type === 'append-request' && to === 3n)
  }
  const probe = expect.objectContaining({ previousIndex: 5, previousTerm: 6, entries: [] })

  it('shows it to a follower that has an older entry there', () => {
    expect(appendsAfter({ hintIndex: 5, hintTerm: 3 })).toContainEqual(probe)
  })

  it('does not repeat that, or send it to a follower that is only behind', () => {
    expect(appendsAfter({ index: 5, hintIndex: 5, hintTerm: 3 })).not.toContainEqual(probe)
    expect(appendsAfter({ hintIndex: 4, hintTerm: 3 })).not.toContainEqual(probe)
    expect(appendsAfter({ hintIndex: 5, hintTerm: 6 })).not.toContainEqual(probe)
    expect(appendsAfter({ hintIndex: 5, hintTerm: 3 }, 4)).not.toContainEqual(probe)
  })
})
