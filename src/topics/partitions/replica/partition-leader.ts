import { maxWaitingRequests } from '../../../base/budgets/fair-budget.js'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { isMajority } from '../../../base/majority.js'
import type { Clock } from '../../../base/time/clock.js'
import type { WaitOptions } from '../../../consensus/driver/index.js'
import {
  LeaderConditions,
  transferLeadership,
} from '../../../consensus/driver/leader/leadership.js'
import { changeRejections } from '../../../consensus/driver/proposals/proposals.js'
import type {
  ChangeResult,
  MemberChange,
  MemberId,
  Raft,
  ReadState,
} from '../../../consensus/raft/index.js'

export const defaultTimeoutMs = 10_000

interface PartitionLeaderOptions {
  readonly raft: Raft
  readonly clock: Clock
  /** Called when Raft has pending work. */
  readonly onWork: () => void
}

/** State shared by the steps of one request, which fails if the term changes. */
interface Call {
  readonly term: number
  readonly deadlineMs: number
  readonly signal: WaitOptions['signal']
}

/** Leader-only operations other than appends. */
export class PartitionLeader {
  readonly conditions: LeaderConditions
  readonly #options: PartitionLeaderOptions
  #lastRequestId = 0
  /** Whether confirmations are waiting for the next ReadIndex, which they all share. */
  #needsRound = false
  #confirmingCount = 0
  /** The latest ReadIndex result, which also covers earlier requests. */
  #confirmed: ReadState = { requestId: 0, index: 0 }

  constructor(options: PartitionLeaderOptions) {
    this.#options = options
    this.conditions = new LeaderConditions(options.raft, options.clock)
  }

  transfer(to: MemberId, { timeoutMs = defaultTimeoutMs, signal }: WaitOptions): Promise<void> {
    const { conditions } = this
    const { raft, clock, onWork } = this.#options
    return transferLeadership(to, { raft, clock, onWork, conditions, timeoutMs, signal })
  }

  /** See `PartitionGroups.confirmLeadership`. */
  async confirm(options: WaitOptions): Promise<void> {
    const { raft, onWork } = this.#options
    const requestId = this.#lastRequestId + 1
    if (raft.status().role !== 'leader') throw new MetastoreError('not-leader')
    if (this.#confirmingCount >= maxWaitingRequests) throw new MetastoreError('too-many-requests')
    this.#needsRound = true
    onWork()
    const isConfirmed = () =>
      this.#confirmed.requestId >= requestId && raft.logStatus.applied >= this.#confirmed.index
    this.#confirmingCount++
    try {
      await this.#until(isConfirmed, this.#begin(options))
    } finally {
      if (--this.#confirmingCount === 0) this.#needsRound = false
    }
  }

  /** Called before each Ready is taken. */
  startRound(): void {
    if (!this.#needsRound || !this.#options.raft.readIndex(this.#lastRequestId + 1)) return
    this.#lastRequestId++
    this.#needsRound = false
  }

  /** Called with ReadIndex results. */
  confirmed(states: readonly ReadState[]): void {
    for (const state of states)
      if (state.requestId > this.#confirmed.requestId) this.#confirmed = state
    this.conditions.check()
  }

  /** See `PartitionGroups.changeReplicas`. */
  async changeReplicas(wanted: readonly MemberId[], options: WaitOptions): Promise<void> {
    const { raft } = this.#options
    const call = this.#begin(options)
    // Finish any earlier configuration change first.
    await this.#commit([], call)
    const { voters, learners } = raft.configuration
    const added = wanted.filter((id) => !voters.includes(id))
    const unknown = added.filter((id) => !learners.includes(id))
    if (unknown.length > 0) await this.#commit(changesOf('add-learner', unknown), call)
    const { commit } = raft.status()
    const haveCaughtUp = () => {
      const lagging = raft
        .progress()
        .filter(({ id, match }) => wanted.includes(id) && match < commit)
      // Without a majority of the new replicas, the change could neither complete nor be reverted.
      return (
        isMajority(wanted.length - lagging.length, wanted.length) &&
        !lagging.some(({ id }) => added.includes(id))
      )
    }
    await this.#until(haveCaughtUp, call)
    const removed = [...voters, ...learners].filter((id) => !wanted.includes(id))
    const changes = [...changesOf('add-voter', added), ...changesOf('remove', removed)]
    if (changes.length > 0) await this.#commit(changes, call)
    // One more entry persists the commit on a majority, so it can elect without the removed
    // replicas.
    await this.#commit([], call)
  }

  #begin({ timeoutMs = defaultTimeoutMs, signal }: WaitOptions): Call {
    const { raft, clock } = this.#options
    return { term: raft.term, deadlineMs: clock.nowMs() + timeoutMs, signal }
  }

  /**
   * Resolves once the changes (or an empty entry, if there are none) are applied and the group has
   * left joint consensus.
   */
  async #commit(changes: readonly MemberChange[], call: Call): Promise<void> {
    const { raft, onWork } = this.#options
    const index = indexOf(
      changes.length === 0
        ? raft.propose([{ data: emptyBuffer }])
        : raft.proposeConfigurationChange({ changes, transition: 'auto', context: emptyBuffer }),
    )
    onWork()
    const isJoint = () => raft.configuration.votersOutgoing.length > 0
    await this.#until(() => raft.status().applied >= index && !isJoint(), call)
  }

  #until(holds: () => boolean, call: Call): Promise<void> {
    return this.conditions.waitFor(
      ({ role, term }) => {
        if (term === call.term && holds()) return true
        return term === call.term && role === 'leader'
          ? false
          : new MetastoreError('leader-changed')
      },
      { ...call, timeoutCode: 'request-timed-out' },
    )
  }
}

function changesOf(kind: MemberChange['kind'], ids: readonly MemberId[]): MemberChange[] {
  return ids.map((id) => ({ kind, id }))
}

/** @throws MetastoreError if Raft rejected the entry */
function indexOf(result: ChangeResult): number {
  if (result.outcome === 'accepted') return result.firstIndex
  throw new MetastoreError(changeRejections[result.outcome])
}
