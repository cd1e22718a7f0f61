import { describe, expect, it } from 'vitest'
import { configurationOf, type Message, Raft } from '../../../src/consensus/raft/index.js'
import { leader, raftOptions, work } from '../../support/single-raft-member.js'

type Append = Extract<Message, { type: 'append-request' }>

describe('a leader with deferred commit updates', () => {
  /**
   * Processes all pending work and returns each append sent as receiver, entry count and commit
   * index.
   */
  function appends(raft: Raft): string[] {
    const sent: Message[] = []
    work(raft, sent)
    const isAppend = (message: Message): message is Append => message.type === 'append-request'
    return sent
      .filter(isAppend)
      .map(({ to, entries, commit }) => `${to}: ${entries.length} entries, commit ${commit}`)
  }

  function acceptAppend(raft: Raft, from: bigint, index: number): void {
    const answer = { type: 'append-response', reject: false, hintIndex: 0, hintTerm: 0 } as const
    raft.step({ ...answer, from, to: 1n, term: 1, index })
  }

  /** Returns the leader of a three-member group that has replicated its first entry. */
  function leaderOfThree(): Raft {
    const raft = leader({ configuration: configurationOf([1n, 2n, 3n]), deferCommitUpdates: true })
    raft.step({ type: 'vote-response', from: 2n, to: 1n, term: 1, reject: false })
    work(raft)
    for (const from of [2n, 3n]) acceptAppend(raft, from, 1)
    expect(appends(raft)).toEqual(['2: 0 entries, commit 1', '3: 0 entries, commit 1'])
    return raft
  }

  /** Proposes and commits an entry. Returns the appends that the commit triggered. */
  function commitOne(raft: Raft): string[] {
    raft.propose([{ data: Buffer.from('x') }])
    work(raft)
    acceptAppend(raft, 2n, raft.status().lastIndex)
    return appends(raft)
  }

  it('sends the commit index with the next entries', () => {
    const raft = leaderOfThree()
    expect(commitOne(raft)).toEqual([])
    expect(raft.status().commit).toBe(2)
    expect(raft.commitUpdateDeferred).toBe(true)
    raft.propose([{ data: Buffer.from('y') }])
    expect(appends(raft)).toEqual(['2: 1 entries, commit 2', '3: 1 entries, commit 2'])
    expect(raft.commitUpdateDeferred).toBe(false)
  })

  it("confirms a follower's read without a round, and sends it the commit index", () => {
    const raft = leaderOfThree()
    commitOne(raft)
    raft.readIndex(7, { from: 3n, term: 1 })
    expect(raft.ready()).toMatchObject({
      readStates: [{ requestId: 7, index: 2 }],
      messages: [{ type: 'append-request', to: 3n, commit: 2 }],
    })
  })

  it.each([
    ['has no term', { from: 3n, term: 0 }],
    ['is of a later term', { from: 3n, term: 2 }],
    ['is not from a voter', { from: 4n, term: 1 }],
  ])('runs a round for a read request that %s', (_, requester) => {
    const raft = leaderOfThree()
    raft.readIndex(7, requester)
    const heartbeat = { type: 'heartbeat-request', readRound: 1 }
    expect(raft.ready()).toMatchObject({ readStates: [], messages: [heartbeat, heartbeat] })
  })

  it('confirms no read before it has committed an entry', () => {
    const raft = leader({ configuration: configurationOf([1n, 2n, 3n]), deferCommitUpdates: true })
    raft.step({ type: 'vote-response', from: 2n, to: 1n, term: 1, reject: false })
    work(raft)
    expect(raft.readIndex(7, { from: 2n, term: 1 })).toBe(true)
    expect(raft.ready().readStates).toEqual([])
  })

  it('sends the commit index on request, and defers the next update', () => {
    const raft = leaderOfThree()
    commitOne(raft)
    raft.sendCommitUpdate()
    expect(appends(raft)).toEqual(['2: 0 entries, commit 2', '3: 0 entries, commit 2'])
    expect(raft.commitUpdateDeferred).toBe(false)
    expect(commitOne(raft)).toEqual([])
  })

  it('sends the commit index immediately to the forwarder only, even for a part of its proposals', () => {
    const raft = leaderOfThree()
    for (let index = 2; index <= 4; index++) raft.propose([{ data: Buffer.from('x') }], 2n)
    work(raft)
    for (let index = 2; index <= 4; index++) {
      acceptAppend(raft, 3n, index)
      expect(appends(raft)).toEqual([`2: 0 entries, commit ${index}`])
    }
    expect(raft.commitUpdateDeferred).toBe(true)
    raft.sendCommitUpdate()
    expect(appends(raft)).toEqual(['3: 0 entries, commit 4'])
    expect(commitOne(raft)).toEqual([])
  })

  it('sends each forwarder the commit index once its own proposal is committed', () => {
    const raft = leaderOfThree()
    for (const from of [2n, 3n]) raft.propose([{ data: Buffer.from('x') }], from)
    work(raft)
    acceptAppend(raft, 3n, 2)
    expect(appends(raft)).toEqual(['2: 0 entries, commit 2'])
    acceptAppend(raft, 3n, 3)
    expect(appends(raft)).toEqual(['3: 0 entries, commit 3'])
  })

  it('sends the commit index immediately for a configuration change', () => {
    const raft = leaderOfThree()
    const changes = [{ kind: 'remove', id: 3n }] as const
    raft.proposeConfigurationChange({ changes, transition: 'auto', context: Buffer.alloc(0) })
    work(raft)
    acceptAppend(raft, 2n, 2)
    expect(appends(raft)).toEqual(['2: 0 entries, commit 2', '3: 0 entries, commit 2'])
  })
})

describe('a follower with deferred commit updates', () => {
  const entries = [1, 2].map((index) => ({
    index,
    term: 1,
    kind: 'normal' as const,
    data: Buffer.from('x'),
  }))

  /** Returns the responses to an append, which by default is empty and follows `entries`. */
  function respond(raft: Raft, changes: Partial<Append>): Message[] {
    const sent: Message[] = []
    const empty = { previousIndex: 2, previousTerm: 1, entries: [], commit: 0 }
    raft.step({ type: 'append-request', from: 2n, to: 1n, term: 1, ...empty, ...changes })
    work(raft, sent)
    return sent
  }

  function follower(commit = 0): Raft {
    const configuration = configurationOf([1n, 2n, 3n])
    const raft = new Raft(raftOptions({ configuration, deferCommitUpdates: true }))
    const responses = respond(raft, { previousIndex: 0, previousTerm: 0, entries, commit })
    expect(responses).toMatchObject([{ index: 2, reject: false }])
    return raft
  }

  it('responds to a commit update only when the leader repeats it', () => {
    const raft = follower()
    expect(respond(raft, { commit: 2 })).toEqual([])
    expect(raft.status().applied).toBe(2)
    expect(respond(raft, { commit: 2 })).toMatchObject([{ index: 2, reject: false }])
  })

  it('responds while the leader may need it for a quorum', () => {
    expect(respond(follower(), { commit: 1 })).toMatchObject([{ index: 2, reject: false }])
  })

  it('acknowledges entries that arrive committed', () => {
    expect(follower(2).status().applied).toBe(2)
  })

  it('rejects a commit update for entries that it lacks', () => {
    expect(respond(follower(), { previousIndex: 3, commit: 3 })).toMatchObject([{ reject: true }])
  })
})
