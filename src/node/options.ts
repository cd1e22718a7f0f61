import type { CancelSignal } from '../base/cancel-signal.js'
import type { Clock } from '../base/clock.js'
import type { FileSystem } from '../base/file-system.js'
import type { Random } from '../base/random.js'
import { setImmediate } from '../base/timers.js'
import type { MemberId } from '../raft/index.js'
import type { TornTail } from './log-storage.js'
import type { StateMachine } from './state-machine.js'
import type { PeerMessage, Transport } from './transport.js'

/** Where a member stores its log, and the snapshots of a state machine in memory. */
export interface NodeStorage {
  readonly fileSystem: FileSystem
  /** The log is in `<directory>/log`, snapshots are in `<directory>/snapshots`. */
  readonly directory: string
  /** The size of a log segment. Default 64 MiB. */
  readonly segmentBytes?: number
  /** Minimum log growth between snapshots. Default 64 MiB. */
  readonly snapshotThresholdBytes?: number
}

/**
 * Limits for proposals that are not applied yet. Above them, `propose` rejects with
 * `too-many-requests`.
 */
export interface ProposalLimits {
  /** Default 32,768. */
  readonly count: number
  /**
   * Default 128 MiB. A follower that has more committed entries to apply than this accepts no new
   * ones.
   */
  readonly bytes: number
}

export interface RaftNodeOptions {
  readonly memberId: MemberId
  /** The cluster or group that owns the log. Another group's log is rejected. */
  readonly groupId: bigint
  /** The voters of a new group. An existing log has its own configuration. */
  readonly initialVoters: readonly MemberId[]
  readonly stateMachine: StateMachine
  /**
   * If set, removes all other members at startup. Returns the state machine payload for each
   * removal.
   */
  readonly forceNewCluster?: ((removed: MemberId) => Buffer) | undefined
  /** If omitted, nothing survives a restart. */
  readonly storage?: NodeStorage
  /** Omit for a single-member group. */
  readonly transport?: Transport
  readonly clock: Clock
  readonly random: Random
  /** Milliseconds between ticks. Default 100. */
  readonly tickMs?: number
  /** Ticks without a leader before a member starts an election. Default 10. */
  readonly electionTicks?: number
  /**
   * Shortens the time until the first election after a start. When a member reaches a majority, it
   * waits only as long as a heartbeat takes, and not a whole election timeout. In a new group, the
   * voter with the lowest id campaigns immediately. Default true.
   */
  readonly initialElectionTickAdvance?: boolean
  /** Ticks between heartbeats. Default 1. */
  readonly heartbeatTicks?: number
  /** Default timeout for proposals and reads. Default 7,000. */
  readonly requestTimeoutMs?: number
  readonly proposalLimits?: ProposalLimits
  /**
   * How many applied entries are kept, in memory and on disk, for followers that lag behind, up
   * to 64 MiB. A follower that lacks more gets a snapshot. A single member keeps none. Default
   * 10,000.
   */
  readonly catchUpEntries?: number
  /** Called once when the node has failed and cannot continue. It is closed then. */
  readonly onFatal?: (error: Error) => void
  /** Called when a membership change has removed this member. The node is closed then. */
  readonly onRemoved?: () => void
  /** Called when the leader has changed; with 0n when there is none. */
  readonly onLeaderChange?: (leaderId: MemberId, term: number) => void
  /** Called with the latency of each WAL write and fsync. */
  readonly onLogSynced?: (durationMs: number) => void
  /** Called when an invalid peer message is dropped, with the reason. */
  readonly onDropped?: (message: PeerMessage, problem: string) => void
  /** Called on a background failure from which the node recovers automatically. */
  readonly onBackgroundError?: (what: string, error: unknown) => void
  /** Called when the last write before a crash was incomplete, and was removed from the log. */
  readonly onTornTail?: (tail: TornTail) => void
  /** Defers a callback until the end of the current event loop turn. Default `setImmediate`. */
  readonly defer?: (callback: () => void) => void
}

export interface ProposeOptions {
  /**
   * Aborting rejects immediately: with `request-timed-out` if the reason is a deadline, or else with
   * `request-canceled`. The proposal may still take effect.
   */
  readonly signal?: CancelSignal | undefined
  /** Time limit for applying the proposal. Defaults to, and is capped at, `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined
  /**
   * Proposes only if this member leads in this term, and rejects with `not-leader` otherwise.
   * Without it, the proposal goes to whichever member leads.
   */
  readonly onlyInTerm?: number | undefined
}

export interface ReadIndexOptions {
  /** Aborting rejects immediately, with the signal's reason or `context-canceled`. */
  readonly signal?: CancelSignal | undefined
  /** Defaults to, and is capped at, `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined
}

/** How long a caller waits for a leader. */
export interface WaitOptions {
  /** Aborting rejects immediately, with the signal's reason or `context-canceled`. */
  readonly signal?: CancelSignal | undefined
  /** Default `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined
  /** A forwarded request changes state. Once sent, it never fails with `no-leader`, which promises no effect. */
  readonly isWrite?: boolean
}

const mebibyte = 1024 * 1024

/** The options of a node with all defaults filled in. */
export interface NodeSettings {
  readonly tickMs: number
  readonly electionTicks: number
  readonly heartbeatTicks: number
  readonly initialElectionTickAdvance: boolean
  readonly requestTimeoutMs: number
  readonly proposalLimits: ProposalLimits
  readonly snapshotThresholdBytes: number
  readonly catchUpEntries: number
  readonly defer: (callback: () => void) => void
}

export function settingsOf(options: RaftNodeOptions): NodeSettings {
  return {
    tickMs: options.tickMs ?? 100,
    electionTicks: options.electionTicks ?? 10,
    heartbeatTicks: options.heartbeatTicks ?? 1,
    initialElectionTickAdvance: options.initialElectionTickAdvance ?? true,
    requestTimeoutMs: options.requestTimeoutMs ?? 7_000,
    proposalLimits: options.proposalLimits ?? { count: 32_768, bytes: 128 * mebibyte },
    snapshotThresholdBytes: options.storage?.snapshotThresholdBytes ?? 64 * mebibyte,
    catchUpEntries: options.catchUpEntries ?? 10_000,
    defer: options.defer ?? ((callback) => void setImmediate(callback)),
  }
}
