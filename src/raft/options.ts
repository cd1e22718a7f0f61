import type { Random } from '../base/random.js'
import type { Configuration, Entry, HardState, MemberId } from './types.js'
import { noMember } from './types.js'

/** The index and term of an entry. Both are 0 for the place before the first entry. */
export interface LogPosition {
  readonly index: number
  readonly term: number
}

/** The log that a member has stored. */
export interface StoredLog {
  /** The position before the first of `entries`: all up to there is compacted, or the log is whole and this is 0, 0. */
  readonly previous: LogPosition
  readonly entries: readonly Entry[]
}

/** Each limit is at least 1. */
export interface RaftLimits {
  /** Bytes of uncommitted data from which on proposals are refused. A single proposal may be larger. */
  readonly maxUncommittedBytes: number
  /** Bytes of data in one append request. A single entry may be larger. */
  readonly maxAppendBytes: number
  /** Append requests that one member has not answered yet. */
  readonly maxAppendsInFlight: number
  /** Bytes of data in those requests. The request that reaches the limit is still sent. */
  readonly maxBytesInFlight: number
  /** Bytes of data in the `committedEntries` of one Ready. A single entry may be larger. */
  readonly maxCommittedBytes: number
  /** Reads that wait for ReadIndex. */
  readonly maxWaitingReads: number
}

export const defaultRaftLimits: RaftLimits = {
  maxUncommittedBytes: 64 * 1024 * 1024,
  maxAppendBytes: 1024 * 1024,
  maxAppendsInFlight: 256,
  maxBytesInFlight: 16 * 1024 * 1024,
  maxCommittedBytes: 8 * 1024 * 1024,
  maxWaitingReads: 10_000,
}

export interface RaftOptions {
  readonly id: MemberId
  /**
   * How many ticks a follower waits for its leader before it campaigns. The real number is random, from
   * `electionTicks` to less than twice as many, so that members seldom campaign at the same time.
   */
  readonly electionTicks: number
  /** Ticks between a leader's heartbeats; less than `electionTicks`. */
  readonly heartbeatTicks: number
  readonly random: Random
  /** A member first asks the others whether they would vote for it, and only then begins a new term. Default false. */
  readonly preVote?: boolean
  /**
   * A leader steps down when a quorum has not answered it for `electionTicks`, and members that have heard from
   * their leader within that time do not vote. All members of a group need the same value. Default false.
   */
  readonly checkQuorum?: boolean
  /**
   * Refuse a configuration change while another one is not applied yet, and one that the present configuration does
   * not allow. Default true.
   */
  readonly validateChanges?: boolean
  /**
   * Followers learn a new commit index with the next entries or heartbeat, or when the driver calls
   * `sendCommitUpdate`. By default they are sent an append for it at once.
   */
  readonly deferCommitUpdates?: boolean
  /**
   * The configuration at `applied`, or a later one. For a new member with an empty log: the one that the log of the
   * group began with.
   */
  readonly configuration: Configuration
  /** The index of the entry that made `configuration`, when that is after `applied`. Default: `applied`. */
  readonly configurationIndex?: number
  /** As last stored; {@link initialHardState} for a new member. */
  readonly hardState: HardState
  readonly log: StoredLog
  /** The last index that the state machine has applied; at least `log.previous.index`. */
  readonly applied: number
  readonly limits: RaftLimits
}

export const initialHardState: HardState = { term: 0, vote: noMember, commit: 0 }

/** A configuration without learners. */
export function configurationOf(voters: readonly MemberId[]): Configuration {
  return { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false }
}
