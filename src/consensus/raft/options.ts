import type { Random } from '../../base/random.js'
import type { Configuration, Entry, HardState, MemberId } from './types.js'
import { noMember } from './types.js'

/** The index and term of an entry. Both are 0 before the first entry. */
export interface LogPosition {
  readonly index: number
  readonly term: number
}

/** The log that a member has stored. */
export interface StoredLog {
  /**
   * The position preceding `entries`: the last compacted entry, or index 0 and term 0 if none is
   * compacted.
   */
  readonly previous: LogPosition
  readonly entries: readonly Entry[]
}

/** Each limit is at least 1. */
export interface RaftLimits {
  /** Proposals are rejected beyond this many uncommitted bytes. A single proposal may be larger. */
  readonly maxUncommittedBytes: number
  /** Maximum data bytes per append request. A single entry may be larger. */
  readonly maxAppendBytes: number
  /** Unacknowledged append requests per member. */
  readonly maxAppendsInFlight: number
  /**
   * Maximum unacknowledged data bytes per member. The request that reaches the limit is still sent.
   */
  readonly maxBytesInFlight: number
  /** Maximum data bytes in one Ready's `committedEntries`. A single entry may be larger. */
  readonly maxCommittedBytes: number
  /** Maximum number of pending ReadIndex requests. */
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
   * Ticks a follower waits for its leader before campaigning. The actual timeout is randomized in
   * [electionTicks, 2 * electionTicks) to make split votes unlikely.
   */
  readonly electionTicks: number
  /** Ticks between a leader's heartbeats; less than `electionTicks`. */
  readonly heartbeatTicks: number
  readonly random: Random
  /** Reusable memory for the data of applied entries. Defaults to 0. */
  readonly poolBytes?: number
  /** Run a PreVote round before starting a new term. Defaults to false. */
  readonly preVote?: boolean
  /**
   * A leader steps down if no quorum responds for `electionTicks`, and members that have heard from
   * the leader within that time do not vote. Must be the same on all members. Defaults to false.
   */
  readonly checkQuorum?: boolean
  /**
   * Reject a configuration change that is invalid, or proposed while another is unapplied. Defaults
   * to true.
   */
  readonly validateChanges?: boolean
  /**
   * Followers learn a new commit index with the next entries or heartbeat, or when the driver calls
   * `sendCommitUpdate`, and do not respond to an empty append that only commits their entries. By
   * default they are sent an append for it immediately, and respond.
   */
  readonly deferCommitUpdates?: boolean
  /**
   * A follower that forms a quorum with the leader commits an entry once both have synced it. Takes
   * effect between members that both set it. Defaults to false.
   */
  readonly earlyCommit?: boolean
  /**
   * The configuration at `applied` or later. A new member with an empty log uses the group's
   * initial configuration.
   */
  readonly configuration: Configuration
  /**
   * Index of the entry that established `configuration`, if after `applied`. Defaults to `applied`.
   */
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
