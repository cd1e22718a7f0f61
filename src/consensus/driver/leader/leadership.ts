import { type CancelSignal, readCanceledError } from '../../../base/async/cancel-signal.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { isMajority } from '../../../base/majority.js'
import type { Clock, Timer } from '../../../base/time/clock.js'
import {
  type BasicStatus,
  type MemberId,
  type MemberProgress,
  noMember,
  type Raft,
  type Role,
} from '../../raft/index.js'
import type { NodeContext } from '../context.js'
import type { WaitOptions } from '../options.js'
import { PendingRequest, PendingRequests } from '../pending-requests.js'

interface ElectionsOptions
  extends Pick<
    NodeContext,
    | 'memberId'
    | 'raft'
    | 'clock'
    | 'timeoutMs'
    | 'tickMs'
    | 'electionTicks'
    | 'heartbeatTicks'
    | 'initialElectionTickAdvance'
    | 'isLoader'
  > {
  readonly conditions: LeaderConditions
  /** Called when Raft has pending work. */
  readonly onWork: () => void
  /** Runs a step unless the node has stopped. Any exception is fatal. */
  readonly guard: (step: () => void) => void
}

/** In a failover, the time for the other followers to notice it too, in ticks. */
const failoverDelayTicks = 0.1
/** In a failover, the time between the campaigns of consecutive voters, in ticks. */
const failoverStaggerTicks = 0.5

/** Starts elections early, at startup and when the leader is down, and transfers leadership. */
export class Elections {
  readonly #options: ElectionsOptions
  readonly #reached = new Set<MemberId>()
  #mayAdvanceTicks: boolean
  /** Whether this is the group's first election and this member is its loader or has the lowest ID. */
  #campaignsFirst = false
  #failoverTimer: Timer | undefined
  /** When this member lost its leader. Undefined while it has one. */
  #leaderLostMs: number | undefined = Number.NEGATIVE_INFINITY

  constructor(options: ElectionsOptions) {
    this.#options = options
    this.#reached.add(options.memberId)
    this.#mayAdvanceTicks = options.initialElectionTickAdvance
  }

  /** A single voter campaigns immediately. */
  start(): void {
    const { raft, memberId } = this.#options
    const { voters, votersOutgoing } = raft.configuration
    const isSingleVoter = voters.length === 1 && votersOutgoing.length === 0
    if (isSingleVoter && voters[0] === memberId) raft.campaign()
  }

  /**
   * Called when `peer` becomes reachable. Once a newly started member reaches a majority, it should
   * hear from any leader within a heartbeat interval, so it skips most of the election timeout. In
   * a new group, the loader or else the voter with the lowest ID campaigns immediately; the others
   * keep their random timeouts as a fallback.
   */
  connected(peer: MemberId): void {
    if (!this.#mayAdvanceTicks) return
    this.#reached.add(peer)
    const { memberId, raft, electionTicks, heartbeatTicks, isLoader, onWork } = this.#options
    const { voters, votersOutgoing } = raft.configuration
    if (!this.#reachesMajority(voters) || !this.#reachesMajority(votersOutgoing)) return
    this.#mayAdvanceTicks = false
    const { term, lastIndex, leaderId } = raft.status()
    if (leaderId !== noMember) return
    const isNewGroup = term === 0 && lastIndex === 0
    this.#campaignsFirst = isLoader || (isNewGroup && voters.every((voter) => voter >= memberId))
    if (this.#campaignsFirst) raft.campaign()
    const ticks = electionTicks - 1 - (isNewGroup ? 0 : heartbeatTicks)
    for (let tick = 0; tick < ticks && raft.status().role === 'follower'; tick++) raft.tick()
    onWork()
  }

  /**
   * Resends pre-vote requests on each tick of the first election, since voters that just started
   * may have missed them. This does not start a new term.
   */
  tick(): void {
    if (!this.#campaignsFirst) return
    const { raft, isLoader } = this.#options
    const { term, role } = raft.status()
    if ((isLoader || term === 0) && role === 'pre-candidate') raft.campaign()
    else this.#campaignsFirst = false
  }

  /** Called when `peer` appears to be down. If it is the leader, the voters campaign in turn. */
  peerDown(peer: MemberId): void {
    const { raft, onWork } = this.#options
    const rank = raft.reportDown(peer)
    if (rank !== undefined) this.#campaignAfter(failoverDelayTicks + rank * failoverStaggerTicks)
    onWork()
  }

  /**
   * A leader that requests pre-votes in its own term has restarted or stepped down. After a quick
   * restart, no connection may have been refused.
   */
  preVoteRequested(from: MemberId, term: number): void {
    if (term === this.#options.raft.term) this.peerDown(from)
  }

  leaderChanged(leaderId: MemberId): void {
    this.#leaderLostMs = leaderId === noMember ? this.#options.clock.nowMs() : undefined
  }

  /** See `RaftNode.untilElected`. */
  untilElected(signal: CancelSignal | undefined): Promise<void> {
    const { clock, conditions, tickMs, electionTicks } = this.#options
    // Raft can have lost its leader before the Ready loop reports it.
    const deadlineMs = (this.#leaderLostMs ?? clock.nowMs()) + tickMs * electionTicks
    const isElected: Condition = ({ leaderId }) => leaderId !== noMember
    return conditions.waitFor(isElected, { signal, deadlineMs, timeoutCode: 'no-leader' })
  }

  stop(): void {
    this.#failoverTimer?.cancel()
  }

  transfer(to: MemberId, options: WaitOptions): Promise<void> {
    const { signal, timeoutMs = this.#options.timeoutMs } = options
    const { raft, clock, conditions, onWork } = this.#options
    return transferLeadership(to, { raft, clock, conditions, onWork, signal, timeoutMs })
  }

  /**
   * Tries to transfer leadership to a follower, for at most one election timeout. A no-op on
   * non-leaders.
   */
  async tryTransfer(): Promise<void> {
    const { raft, tickMs, electionTicks } = this.#options
    if (raft.status().role !== 'leader') return
    const to = chooseSuccessor(raft.progress(), raft.configuration.voters)?.id
    if (to === undefined) return
    // If that fails, the others elect a leader after their election timeout.
    await this.transfer(to, { timeoutMs: tickMs * electionTicks }).catch(() => {})
  }

  /** Repeats once every voter has had its turn, because some may have noticed the failure late. */
  #campaignAfter(ticks: number): void {
    const { raft, clock, tickMs, guard, onWork } = this.#options
    const campaign = () => {
      if (!raft.isFailingOver) return
      raft.campaign()
      onWork()
      this.#campaignAfter(raft.configuration.voters.length * failoverStaggerTicks)
    }
    this.#failoverTimer?.cancel()
    this.#failoverTimer = clock.schedule(ticks * tickMs, () => guard(campaign))
  }

  #reachesMajority(voters: readonly MemberId[]): boolean {
    const reached = voters.filter((voter) => this.#reached.has(voter)).length
    return voters.length === 0 || isMajority(reached, voters.length)
  }
}

/**
 * Chooses the voter with the longest log as the next leader. Active voters take precedence, because
 * a dead voter can also be fully caught up.
 */
export function chooseSuccessor(
  followers: readonly MemberProgress[],
  voters: readonly MemberId[],
): MemberProgress | undefined {
  const [first] = followers
    .filter(({ id }) => voters.includes(id))
    .sort((left, right) => Number(right.active) - Number(left.active) || right.match - left.match)
  return first
}

interface TransferOptions extends WaitOptions {
  readonly raft: Raft
  readonly clock: Clock
  readonly conditions: LeaderConditions
  readonly timeoutMs: number
  /** Called when Raft has pending work. */
  readonly onWork: () => void
}

/** Resolves when `to` is the leader. See `RaftNode.transferLeadership` for errors. */
export async function transferLeadership(to: MemberId, options: TransferOptions): Promise<void> {
  const { raft, clock, conditions, onWork, signal, timeoutMs } = options
  const started = raft.transferLeadership(to)
  if (started === 'not-leader') throw new MetastoreError('not-leader')
  if (started === 'not-voter') throw new MetastoreError('bad-leader-transferee')
  onWork()
  const deadlineMs = clock.nowMs() + timeoutMs
  await conditions.waitFor((status) => isTransferred(status, to), {
    signal,
    deadlineMs,
    timeoutCode: 'request-timed-out',
  })
}

function isTransferred({ leaderId, role, leadTransferee }: BasicStatus, to: MemberId) {
  if (leaderId === to) return true
  if (role === 'leader') {
    return leadTransferee === to ? false : new MetastoreError('request-timed-out')
  }
  return leaderId === noMember ? false : new MetastoreError('leader-changed')
}

const maxWaiters = 65_536

/** Returns true when the condition holds, or an error when it never will. */
type Condition = (status: BasicStatus) => boolean | MetastoreError

interface ConditionOptions {
  readonly signal?: CancelSignal | undefined
  readonly deadlineMs: number
  /** The error code to use on timeout. */
  readonly timeoutCode: 'no-leader' | 'request-timed-out'
}

class ConditionWaiter extends PendingRequest<void> {
  readonly #options: ConditionOptions

  constructor(
    owner: PendingRequests<ConditionWaiter>,
    readonly condition: Condition,
    options: ConditionOptions,
    fulfill: () => void,
    fail: (error: Error) => void,
  ) {
    super(owner, 0, options.deadlineMs, options.signal, fulfill, fail)
    this.#options = options
  }

  override expire(): void {
    this.reject(new MetastoreError(this.#options.timeoutCode))
  }
}

/** Tracks callers waiting for a leadership condition. */
export class LeaderConditions {
  readonly #raft: Raft
  readonly #clock: Clock
  readonly #pending = new PendingRequests<ConditionWaiter>({
    count: maxWaiters,
    bytes: Number.POSITIVE_INFINITY,
  })

  constructor(raft: Raft, clock: Clock) {
    this.#raft = raft
    this.#clock = clock
  }

  async waitFor(condition: Condition, options: ConditionOptions): Promise<void> {
    const { signal } = options
    const rejection = signal?.aborted
      ? readCanceledError(signal.reason)
      : this.#pending.admissionError(0)
    if (rejection !== undefined) throw rejection
    const outcome = condition(this.#raft.status())
    if (outcome instanceof MetastoreError) throw outcome
    if (outcome) return
    if (this.#clock.nowMs() >= options.deadlineMs) throw new MetastoreError(options.timeoutCode)
    await new Promise<void>((fulfill, fail) => {
      this.#pending.add(new ConditionWaiter(this.#pending, condition, options, fulfill, fail))
    })
  }

  /** Called on every tick and on every role or leader change. */
  check(): void {
    if (this.#pending.count === 0) return
    this.#pending.expire(this.#clock.nowMs())
    const status = this.#raft.status()
    for (const waiter of this.#pending) {
      const outcome = waiter.condition(status)
      if (outcome instanceof MetastoreError) waiter.reject(outcome)
      else if (outcome) waiter.respond()
    }
  }

  /** Unlike {@link rejectAll}, accepts later waiters. */
  rejectPending(error: MetastoreError): void {
    for (const waiter of this.#pending) waiter.reject(error)
  }

  rejectAll(error: MetastoreError): void {
    this.#pending.rejectAll(error)
  }
}

export type RoleListener = (role: Role, term: number) => void

/** Notifies listeners of role changes. */
export class RoleListeners {
  readonly #listeners = new Set<RoleListener>()
  #role: Role = 'follower'

  get current(): Role {
    return this.#role
  }

  /** Calls `listener` on every role change. Returns an unsubscribe function. */
  add(listener: RoleListener): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  change(role: Role, term: number): void {
    if (this.#role === role) return
    this.#role = role
    for (const listener of this.#listeners) listener(role, term)
  }

  clear(): void {
    this.#listeners.clear()
  }
}
