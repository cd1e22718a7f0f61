import { describe, expect, it } from 'vitest'
import { configurationOf, type Message, type Raft } from '../../../src/consensus/raft/index.js'
import { leader, work } from '../../support/single-raft-member.js'

describe('a leader with deferred commit updates', () => {
  type Append = Extract<Message, { type: 'append-request' }>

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

  it('sends the commit index on request, and defers the next update', () => {
    const raft = leaderOfThree()
    commitOne(raft)
    raft.sendCommitUpdate()
    expect(appends(raft)).toEqual(['2: 0 entries, commit 2', '3: 0 entries, commit 2'])
    expect(raft.commitUpdateDeferred).toBe(false)
    expect(commitOne(raft)).toEqual([])
  })

  it('sends the commit index immediately for forwarded proposals, even if partly committed', () => {
    const raft = leaderOfThree()
    for (let index = 2; index <= 4; index++) raft.propose([{ data: Buffer.from('x') }], true)
    work(raft)
    for (let index = 2; index <= 4; index++) {
      acceptAppend(raft, 3n, index)
      expect(appends(raft)).toEqual([
        `2: 0 entries, commit ${index}`,
        `3: 0 entries, commit ${index}`,
      ])
    }
    expect(commitOne(raft)).toEqual([])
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
