import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { ClientId } from '../../base/budgets/fair-queue.js'
import type { SpaceGuard } from '../../base/disk/disk-guard.js'
import type { FileSystem } from '../../base/disk/file-system.js'
import { type Logger, silentLogger } from '../../base/logging/logger.js'
import type { Random } from '../../base/random.js'
import type { Clock } from '../../base/time/clock.js'
import type { MemberOffset } from '../../base/time/member-offset.js'
import { setImmediate } from '../../base/time/timers.js'
import type { MemberId } from '../raft/index.js'
import { nodeDefaults } from './defaults.js'
import type { ForceNewClusterOptions } from './force-new-cluster.js'
import type { StateStorage } from './proposals/write-throttle.js'
import type { StateMachine } from './state-machine.js'
import type { PeerMessage, Transport } from './transport.js'

/** Storage for a member's log and, with an in-memory state machine, its snapshots. */
export interface NodeStorage {
  readonly fileSystem: FileSystem
  /** The log is in `<directory>/log`, snapshots are in `<directory>/snapshots`. */
  readonly directory: string
  /** Names the files of a state machine that is on disk, for error messages. */
  readonly stateFiles?: string | undefined
  /** Keeps a file in `directory` that reveals the loss of the newest segment. Default false. */
  readonly marksNewestSegment?: boolean
  /** The size of a log segment. Default 64 MiB. */
  readonly segmentBytes?: number
  /** Minimum log growth between snapshots. Default 64 MiB. */
  readonly snapshotThresholdBytes?: number
  /**
   * Total size of the full log segments kept for followers that are behind the in-memory log. Default
   * 256 MiB, or 0 if `catchUpEntries` is below 5,000.
   */
  readonly catchUpBytes?: number
  /** Watches the disk that holds `directory`. */
  readonly space?: SpaceGuard | undefined
}

/** Limits on unapplied proposals. When exceeded, proposals wait. */
export interface ProposalLimits {
  /** Default 32,768. */
  readonly count: number
  /** Default 128 MiB. A follower whose apply backlog exceeds this stops accepting entries. */
  readonly bytes: number
}

/** See {@link nodeDefaults} for the defaults that are not given here. */
export interface RaftNodeOptions {
  /** Shifts the preparation of log segments. Default 0. */
  readonly offset?: MemberOffset | undefined
  readonly memberId: MemberId
  /** The cluster or group that owns the log. Another group's log is rejected. */
  readonly groupId: bigint
  /** The voters of a new group. An existing log has its own configuration. */
  readonly initialVoters: readonly MemberId[]
  readonly stateMachine: StateMachine
  /** Local proposals wait while it is congested. */
  readonly stateStorage?: StateStorage
  /** If set, removes all other members at startup. */
  readonly forceNewCluster?: Omit<ForceNewClusterOptions, 'memberId'> | undefined
  /** If omitted, nothing survives a restart. */
  readonly storage?: NodeStorage
  /** Omit for a single-member group. */
  readonly transport?: Transport
  readonly clock: Clock
  readonly random: Random
  /** By default, nothing is logged. */
  readonly logger?: Logger | undefined
  /** Milliseconds between ticks. */
  readonly tickMs?: number
  /** Ticks without a leader before a member starts an election. */
  readonly electionTicks?: number
  /**
   * Speeds up the first election after startup. Once a member can reach a majority, it waits one
   * heartbeat interval instead of a full election timeout. In a new group, the voter with the
   * lowest ID campaigns immediately.
   */
  readonly initialElectionTickAdvance?: boolean
  /** Whether all other logs are empty. This member alone can win, so it campaigns immediately. */
  readonly isLoader?: boolean
  /** Ticks between heartbeats. Default 1. */
  readonly heartbeatTicks?: number
  /** Default timeout for proposals and reads. */
  readonly requestTimeoutMs?: number
  readonly proposalLimits?: ProposalLimits
  /**
   * Number of applied entries retained for lagging followers, up to 64 MiB. A
   * follower that is further behind is served from {@link NodeStorage.catchUpBytes}, or receives a
   * snapshot. A single-member group retains none.
   */
  readonly catchUpEntries?: number
  /** Called once on a fatal error. The node is then closed. */
  readonly onFatal?: (error: Error) => void
  /** Called when this member is removed from the group. The node is then closed. */
  readonly onRemoved?: () => void
  /** Called on every leader change. `leaderId` is 0n if there is no leader. */
  readonly onLeaderChange?: (leaderId: MemberId, term: number) => void
  /** Called with the latency of each WAL write and fsync. */
  readonly onLogSynced?: (durationMs: number) => void
  /** Called when an invalid peer message is dropped, with the reason. */
  readonly onDropped?: (message: PeerMessage, problem: string) => void
  /** Defers a callback until the end of the current event loop turn. Default `setImmediate`. */
  readonly defer?: (callback: () => void) => void
}

export interface ProposeOptions {
  /**
   * Aborting rejects immediately: with `request-timed-out` if the reason is a deadline, or else with
   * `request-canceled`. The proposal may still take effect.
   */
  readonly signal?: CancelSignal | undefined
  /**
   * Time limit for applying the proposal, including its wait for other writes. `requestTimeoutMs`
   * applies too, but excludes that wait as long as entries are being applied.
   */
  readonly timeoutMs?: number | undefined
  /**
   * Rejects with `not-leader` unless this member is the leader in the given term. By default, the
   * proposal is forwarded to the current leader.
   */
  readonly onlyInTerm?: number | undefined
  /** `signal` withdraws the proposal only while it is not submitted, so that its caller learns when it has left the log. */
  readonly outlastsCancel?: boolean | undefined
  /** Whose turn the proposal takes if it has to wait. Defaults to the embedding program. */
  readonly client?: ClientId | undefined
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
  /**
   * Whether the forwarded request changes state. Once sent, a write never fails with `no-leader`,
   * since that error guarantees it had no effect.
   */
  readonly isWrite?: boolean
}

const mebibyte = 1024 * 1024

/** Node options with defaults applied. */
export interface NodeSettings {
  readonly tickMs: number
  readonly electionTicks: number
  readonly heartbeatTicks: number
  readonly initialElectionTickAdvance: boolean
  readonly isLoader: boolean
  readonly requestTimeoutMs: number
  readonly proposalLimits: ProposalLimits
  readonly snapshotThresholdBytes: number
  readonly catchUpEntries: number
  readonly catchUpBytes: number
  readonly logger: Logger
  readonly defer: (callback: () => void) => void
}

/** etcd's default. A lower setting also turns off WAL retention for lagging followers. */
const shortLogEntries = 5000

function catchUpBytesOf({ storage, catchUpEntries = shortLogEntries }: RaftNodeOptions): number {
  if (storage === undefined) return 0
  return storage.catchUpBytes ?? (catchUpEntries < shortLogEntries ? 0 : 256 * mebibyte)
}

export function settingsOf(options: RaftNodeOptions): NodeSettings {
  return {
    tickMs: options.tickMs ?? nodeDefaults.tickMs,
    electionTicks: options.electionTicks ?? nodeDefaults.electionTicks,
    heartbeatTicks: options.heartbeatTicks ?? 1,
    initialElectionTickAdvance:
      options.initialElectionTickAdvance ?? nodeDefaults.initialElectionTickAdvance,
    isLoader: options.isLoader ?? false,
    requestTimeoutMs: options.requestTimeoutMs ?? nodeDefaults.requestTimeoutMs,
    proposalLimits: options.proposalLimits ?? { count: 32_768, bytes: 128 * mebibyte },
    snapshotThresholdBytes: options.storage?.snapshotThresholdBytes ?? 64 * mebibyte,
    catchUpEntries: options.catchUpEntries ?? nodeDefaults.catchUpEntries,
    catchUpBytes: catchUpBytesOf(options),
    logger: options.logger ?? silentLogger,
    defer: options.defer ?? ((callback) => void setImmediate(callback)),
  }
}
