import { invariant } from '../../base/errors/errors.js'
import type { Random } from '../../base/random.js'
import { PermitHolder, PermitIssuer } from './early-commit.js'
import { RaftLog } from './log.js'
import type { RaftLimits, RaftOptions } from './options.js'
import { ProgressTracker } from './progress.js'
import {
  type Configuration,
  type MemberId,
  type Message,
  noMember,
  type ReadState,
  type Role,
} from './types.js'

/**
 * The Raft state of the local member, on which the functions in `election.ts`, `replication.ts` and
 * the other core files operate. Term, vote and role change only through these methods, which
 * enforce Raft's invariants.
 */
export class RaftState {
  readonly id: MemberId
  readonly limits: RaftLimits
  readonly heartbeatTicks: number
  readonly electionTicks: number
  readonly preVote: boolean
  readonly checkQuorum: boolean
  readonly validateChanges: boolean
  readonly deferCommitUpdates: boolean
  readonly log: RaftLog
  /** Undefined without `earlyCommit`. */
  readonly permitHolder: PermitHolder | undefined
  readonly outbox = new Outbox()
  readonly #random: Random
  #configuration: Configuration
  /** Index of the entry or snapshot that established the configuration. */
  #configurationIndex: number
  #term: number
  #vote: MemberId
  #role: Role = 'follower'
  #leaderId: MemberId = noMember
  #leaderState: LeaderState | undefined
  /** Responses to this member's vote or pre-vote requests. */
  readonly #votes = new Map<MemberId, boolean>()
  #ticksWithoutLeader = 0
  #electionTimeoutTicks = 0
  #failoverTicksLeft = 0

  constructor(options: RaftOptions) {
    invariant(options.id !== noMember, 'a member has an id')
    invariant(options.heartbeatTicks >= 1, 'the heartbeat interval is at least one tick')
    invariant(
      options.electionTicks > options.heartbeatTicks,
      'the election timeout exceeds the heartbeat interval',
    )
    this.id = options.id
    this.limits = options.limits
    this.heartbeatTicks = options.heartbeatTicks
    this.electionTicks = options.electionTicks
    this.preVote = options.preVote ?? false
    this.checkQuorum = options.checkQuorum ?? false
    this.validateChanges = options.validateChanges ?? true
    this.deferCommitUpdates = options.deferCommitUpdates ?? false
    this.#random = options.random
    this.#configuration = options.configuration
    this.#configurationIndex = Math.max(options.applied, options.configurationIndex ?? 0)
    this.log = new RaftLog(
      options.log,
      options.hardState.commit,
      options.applied,
      options.poolBytes,
    )
    if (options.earlyCommit)
      this.permitHolder = new PermitHolder(this.log, options.random.below(2 ** 32))
    // A vote in the last term of the log would have been stored with that term.
    this.#term = Math.max(options.hardState.term, this.log.lastTerm)
    this.#vote = this.#term === options.hardState.term ? options.hardState.vote : noMember
    this.#restartElectionTimer()
  }

  get term(): number {
    return this.#term
  }

  get vote(): MemberId {
    return this.#vote
  }

  get role(): Role {
    return this.#role
  }

  /** The role reported to the driver. Internally, a learner is a follower. */
  get reportedRole(): Role {
    const learns = this.#role === 'follower' && this.#configuration.learners.includes(this.id)
    return learns ? 'learner' : this.#role
  }

  get configuration(): Configuration {
    return this.#configuration
  }

  get configurationIndex(): number {
    return this.#configurationIndex
  }

  get leaderId(): MemberId {
    return this.#leaderId
  }

  /** Defined only while this member is the leader. */
  get leaderState(): LeaderState | undefined {
    return this.#leaderState
  }

  get votes(): ReadonlyMap<MemberId, boolean> {
    return this.#votes
  }

  /**
   * Whether this member is the leader or has heard from one within the minimum election timeout.
   */
  get heardFromLeaderRecently(): boolean {
    if (this.#role === 'leader') return true
    return this.#leaderId !== noMember && this.#ticksWithoutLeader < this.electionTicks
  }

  /**
   * Whether this term's leader was reported down, and neither it nor a later term has been heard of
   * since.
   */
  get isFailingOver(): boolean {
    return this.#failoverTicksLeft > 0
  }

  /**
   * Whether this leader has committed a configuration change but not yet applied it. The commit
   * must be durable here before a removed member learns of it: that member then stops, and a leader
   * that lost the commit in a crash could still need its vote.
   */
  get isCommittingChange(): boolean {
    const pendingChangeIndex = this.#leaderState?.pendingChangeIndex ?? 0
    return pendingChangeIndex > this.log.applied && this.log.hasUnappliedChange
  }

  becomeFollower(term: number, leaderId: MemberId): void {
    invariant(this.#role !== 'leader' || term > this.#term, 'a leader yields only to a higher term')
    this.#enterTerm(term)
    this.#changeRole('follower', leaderId)
  }

  /** Becomes a follower without changing the term, which then has no leader. */
  stepDown(): void {
    invariant(this.#role === 'leader', 'only a leader steps down')
    this.#changeRole('follower', noMember)
  }

  /** Keeps the term and vote, so that an unwinnable election does not disrupt the group. */
  becomePreCandidate(): void {
    invariant(this.#role !== 'leader', 'a leader does not campaign')
    this.#changeRole('pre-candidate', noMember)
  }

  /** Each attempt starts a new term. */
  becomeCandidate(): void {
    invariant(this.#role !== 'leader', 'a leader does not campaign')
    this.#enterTerm(this.#term + 1)
    this.#vote = this.id
    this.#changeRole('candidate', noMember)
  }

  becomeLeader(): LeaderState {
    invariant(this.#role === 'candidate', 'only a candidate is elected')
    this.#changeRole('leader', this.id)
    const { configuration, id, log, limits } = this
    const tracker = new ProgressTracker(configuration, id, log.lastIndex, limits)
    const permits = new PermitIssuer(id, log, tracker, this.heartbeatTicks)
    this.#leaderState = new LeaderState(tracker, permits, log.lastIndex, this.deferCommitUpdates)
    return this.#leaderState
  }

  /** Called on a message from the current term's leader. */
  followLeader(leaderId: MemberId): void {
    if (this.#role !== 'follower') this.becomeFollower(this.#term, leaderId)
    invariant(
      this.#leaderId === noMember || this.#leaderId === leaderId,
      'a term has at most one leader',
    )
    this.#leaderId = leaderId
    this.#ticksWithoutLeader = 0
    this.#failoverTicksLeft = 0
  }

  /** Lasts until the voters that did not see the leader go down have timed out too. */
  beginFailover(): void {
    this.forgetLeader()
    this.#failoverTicksLeft = 2 * this.electionTicks
  }

  forgetLeader(): void {
    if (this.#role === 'follower') this.#leaderId = noMember
  }

  setConfiguration(configuration: Configuration, index: number): void {
    invariant(index >= this.#configurationIndex, 'the configuration index never decreases')
    this.#configuration = configuration
    this.#configurationIndex = index
  }

  voteFor(candidate: MemberId): void {
    invariant(this.#vote === noMember || this.#vote === candidate, 'a member votes once per term')
    this.#vote = candidate
    this.#ticksWithoutLeader = 0
  }

  /** Records only the first response from each member. */
  recordVote(from: MemberId, granted: boolean): void {
    if (!this.#votes.has(from)) this.#votes.set(from, granted)
  }

  /** Returns true, and forgets the leader, when the election timeout has elapsed. */
  tickElectionTimer(): boolean {
    if (this.#failoverTicksLeft > 0) this.#failoverTicksLeft -= 1
    this.#ticksWithoutLeader += 1
    if (this.#ticksWithoutLeader < this.#electionTimeoutTicks) return false
    this.#ticksWithoutLeader = 0
    this.#leaderId = noMember
    return true
  }

  #enterTerm(term: number): void {
    invariant(term >= this.#term, 'the term never decreases')
    if (term === this.#term) return
    this.#vote = noMember
    this.#failoverTicksLeft = 0
    this.#term = term
    this.permitHolder?.termChanged()
  }

  #changeRole(role: Role, leaderId: MemberId): void {
    this.#role = role
    this.#leaderId = leaderId
    this.#leaderState = undefined
    this.#votes.clear()
    this.#restartElectionTimer()
  }

  #restartElectionTimer(): void {
    this.#ticksWithoutLeader = 0
    this.#electionTimeoutTicks = this.electionTicks + this.#random.below(this.electionTicks)
  }
}

/** One round of heartbeats for ReadIndex, and the reads that it serves. */
interface ReadRound {
  readonly round: number
  /** The highest index that any member can have committed when the round began. */
  readonly index: number
  readonly requestIds: readonly number[]
}

/** Leader-only state, discarded on stepping down. */
export class LeaderState {
  readonly tracker: ProgressTracker
  readonly permits: PermitIssuer
  readonly commitUpdates: CommitUpdates
  /** Index of the empty entry that started this leader's term. */
  readonly termStartIndex: number
  /**
   * The last index that may hold a configuration change: either this leader's latest change or the
   * last entry from earlier terms. The next change must wait until it is applied.
   */
  pendingChangeIndex: number
  /** Index of the entry that removes this leader from the voters, or 0. */
  ownRemovalIndex = 0
  ticksSinceHeartbeat = 0
  ticksSinceQuorumCheck = 0
  /** Reads for the next ReadIndex round. */
  newReads: number[] = []
  /** The rounds that are not complete yet, oldest first. */
  readRounds: ReadRound[] = []
  /** The number of the latest round. The first of a term is 1. */
  lastReadRound = 0
  /** Total number of reads in `newReads` and `readRounds`. */
  waitingReadCount = 0
  /** The leadership transfer in progress. */
  transfer: { readonly to: MemberId; ticks: number } | undefined

  /** `lastIndex` is the last log index at election time. */
  constructor(
    tracker: ProgressTracker,
    permits: PermitIssuer,
    lastIndex: number,
    deferCommitUpdates: boolean,
  ) {
    this.tracker = tracker
    this.permits = permits
    this.termStartIndex = lastIndex + 1
    this.commitUpdates = new CommitUpdates(deferCommitUpdates, this.termStartIndex)
    this.pendingChangeIndex = lastIndex
  }
}

/**
 * Decides when the leader sends empty appends just to propagate the commit index. With
 * `deferCommitUpdates`, it does so only for urgent entries, which any member may be waiting for.
 * A member's `Progress` tracks the entries that only it waits for.
 */
class CommitUpdates {
  readonly #deferred: boolean
  #lastSent = 0
  /** Index range that may contain urgent entries. Infinity if there are none. */
  #firstUrgent = 0
  #lastUrgent: number

  /** Entries up to `lastIndex` may come from other members, so they are urgent. */
  constructor(deferred: boolean, lastIndex: number) {
    this.#deferred = deferred
    this.#lastUrgent = lastIndex
  }

  markUrgent(first: number, last: number): void {
    this.#firstUrgent = Math.min(this.#firstUrgent, first)
    this.#lastUrgent = Math.max(this.#lastUrgent, last)
  }

  /** Returns the commit index that followers need now, given the leader's `commit`. */
  indexToSend(commit: number): number {
    return !this.#deferred || this.#firstUrgent <= commit ? commit : this.#lastSent
  }

  sent(commit: number): void {
    this.#lastSent = commit
    if (this.#firstUrgent > commit) return
    this.#firstUrgent = this.#lastUrgent > commit ? commit + 1 : Number.POSITIVE_INFINITY
  }
}

/** The messages and read states for the next Ready. */
class Outbox {
  #messages: Message[] = []
  #messagesAfterPersist: Message[] = []
  #readStates: ReadState[] = []

  get isEmpty(): boolean {
    return (
      this.#messages.length === 0 &&
      this.#messagesAfterPersist.length === 0 &&
      this.#readStates.length === 0
    )
  }

  /**
   * Votes and append responses are sent only once the state they promise is durable. So are vote
   * requests: a candidate that lost its term in a crash could campaign in the same term with a
   * shorter log and be elected by the old votes. A leader's appends and heartbeats promise nothing
   * about its own disk.
   */
  send(message: Message): void {
    switch (message.type) {
      case 'vote-request':
      case 'vote-response':
      case 'append-response':
        this.sendAfterPersist(message)
        return
      default:
        this.#messages.push(message)
    }
  }

  sendAfterPersist(message: Message): void {
    this.#messagesAfterPersist.push(message)
  }

  addReadState(state: ReadState): void {
    this.#readStates.push(state)
  }

  takeMessages(): Message[] {
    const messages = this.#messages
    this.#messages = []
    return messages
  }

  takeMessagesAfterPersist(): Message[] {
    const messages = this.#messagesAfterPersist
    this.#messagesAfterPersist = []
    return messages
  }

  takeReadStates(): ReadState[] {
    const states = this.#readStates
    this.#readStates = []
    return states
  }
}
