import { invariant } from '../base/errors.js'
import type { Random } from '../base/random.js'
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
 * The state of this member. `election.ts`, `replication.ts` and the other files of the core are functions that work
 * on it. Term, vote and role change only through the methods here, which check that Raft allows it.
 */
export class Member {
  readonly id: MemberId
  readonly limits: RaftLimits
  readonly heartbeatTicks: number
  readonly electionTicks: number
  readonly preVote: boolean
  readonly checkQuorum: boolean
  readonly validateChanges: boolean
  readonly log: RaftLog
  readonly outbox = new Outbox()
  readonly #random: Random
  readonly #deferCommitUpdates: boolean
  #configuration: Configuration
  /** The index of the entry or snapshot that made the configuration. */
  #configurationIndex: number
  #term: number
  #vote: MemberId
  #role: Role = 'follower'
  #leaderId: MemberId = noMember
  #leaderState: LeaderState | undefined
  /** The answers to this member's vote requests, or to its pre-vote requests. */
  readonly #votes = new Map<MemberId, boolean>()
  #ticksWithoutLeader = 0
  #electionTimeoutTicks = 0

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
    this.#deferCommitUpdates = options.deferCommitUpdates ?? false
    this.#random = options.random
    this.#configuration = options.configuration
    this.#configurationIndex = Math.max(options.applied, options.configurationIndex ?? 0)
    this.log = new RaftLog(options.log, options.hardState.commit, options.applied)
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

  /** The role for the driver: a learner is a follower in all that the core does. */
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

  /** Defined exactly while this member leads. */
  get leaderState(): LeaderState | undefined {
    return this.#leaderState
  }

  get votes(): ReadonlyMap<MemberId, boolean> {
    return this.#votes
  }

  /** There is a leader, this member or one that it has heard from within the shortest election timeout. */
  get heardFromLeaderRecently(): boolean {
    if (this.#role === 'leader') return true
    return this.#leaderId !== noMember && this.#ticksWithoutLeader < this.electionTicks
  }

  /**
   * Whether this leader has committed a configuration change and not applied it yet. A removed member may learn of
   * that commit only when it is durable here. It stops taking part then, and a leader that forgot the commit in a crash
   * could need its vote.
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

  /** The leader becomes a follower within its own term. Nobody else can lead in that term. */
  stepDown(): void {
    invariant(this.#role === 'leader', 'only a leader steps down')
    this.#changeRole('follower', noMember)
  }

  /** Keeps term and vote, so that an election that cannot be won disturbs nobody. */
  becomePreCandidate(): void {
    invariant(this.#role !== 'leader', 'a leader does not campaign')
    this.#changeRole('pre-candidate', noMember)
  }

  /** A candidate that tries again does so in a new term. */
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
    this.#leaderState = new LeaderState(tracker, log.lastIndex, this.#deferCommitUpdates)
    return this.#leaderState
  }

  /** A message from the leader of this term has arrived. */
  followLeader(leaderId: MemberId): void {
    if (this.#role !== 'follower') this.becomeFollower(this.#term, leaderId)
    invariant(
      this.#leaderId === noMember || this.#leaderId === leaderId,
      'a term has at most one leader',
    )
    this.#leaderId = leaderId
    this.#ticksWithoutLeader = 0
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

  /** Only the first answer of each member counts. */
  recordVote(from: MemberId, granted: boolean): void {
    if (!this.#votes.has(from)) this.#votes.set(from, granted)
  }

  /** True when the election timeout has passed. The member then has no leader any more. */
  tickElectionTimer(): boolean {
    this.#ticksWithoutLeader += 1
    if (this.#ticksWithoutLeader < this.#electionTimeoutTicks) return false
    this.#ticksWithoutLeader = 0
    this.#leaderId = noMember
    return true
  }

  #enterTerm(term: number): void {
    invariant(term >= this.#term, 'the term never decreases')
    if (term > this.#term) this.#vote = noMember
    this.#term = term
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
  /** The commit index when the round began. */
  readonly index: number
  readonly requestIds: readonly number[]
}

/** What a member knows only while it leads. It is dropped when the member steps down. */
export class LeaderState {
  readonly tracker: ProgressTracker
  readonly commitUpdates: CommitUpdates
  /** The index of the empty entry with which this leader began its term. */
  readonly termStartIndex: number
  /**
   * The last entry that may be a configuration change: one of this leader, or any entry from before its term. The
   * next change has to wait until it is applied.
   */
  pendingChangeIndex: number
  /** The entry that takes this leader's vote away; 0: there is none. */
  ownRemovalIndex = 0
  ticksSinceHeartbeat = 0
  ticksSinceQuorumCheck = 0
  /** Reads for the next ReadIndex round. */
  newReads: number[] = []
  /** The rounds that a quorum has not confirmed yet, oldest first. */
  readRounds: ReadRound[] = []
  /** The number of the latest round. The first of a term is 1. */
  lastReadRound = 0
  /** The reads in `newReads` and `readRounds`. */
  waitingReadCount = 0
  /** The leadership transfer in progress. */
  transfer: { readonly to: MemberId; ticks: number } | undefined

  /** `lastIndex`: the end of the log when the member was elected. */
  constructor(tracker: ProgressTracker, lastIndex: number, deferCommitUpdates: boolean) {
    this.tracker = tracker
    this.termStartIndex = lastIndex + 1
    this.commitUpdates = new CommitUpdates(deferCommitUpdates, this.termStartIndex)
    this.pendingChangeIndex = lastIndex
  }
}

/**
 * Decides when a leader sends appends without entries, only to tell the followers its commit index. With
 * `deferCommitUpdates` it does so only for urgent entries: those that somebody on another member may wait for.
 */
class CommitUpdates {
  readonly #deferred: boolean
  #lastSent = 0
  /** The range in which urgent entries may be. Infinity: there are none. */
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

  /** The commit index that followers have to know now, when the leader's is `commit`. */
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
   * A vote and an accepted append are promises, so they leave only when this member has stored them. A vote request
   * waits too: a candidate that forgot its term in a crash could ask again in the same term with a shorter log, and
   * the old votes would elect it. Appends and heartbeats of a leader promise nothing about its own disk.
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
