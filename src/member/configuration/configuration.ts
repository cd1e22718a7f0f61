import type { CompactionRetention, MemberLimits } from '../../store/index.js'
import type { BackupConfiguration } from './backup-settings.js'
import type { DiscoveryConfiguration } from './discovery-settings.js'
import type { InitialClusterProblem } from './initial-cluster.js'
import type { ListenerConfiguration } from './listeners.js'
import type { LogRotation } from './log-rotation.js'
import type { PlainFields } from './settings/plain-fields.js'
import type { InitialMember, ListenUrl } from './syntax/urls.js'
import type { JwtConfiguration } from './syntax/values.js'
import type { TlsConfiguration } from './tls-settings.js'

/**
 * A member's validated configuration. Only computed fields are listed here. The others are named
 * and described by their rows in `settings/`.
 */
export interface Configuration extends PlainFields, ListenerConfiguration {
  /** Absolute path. */
  readonly dataDirectory: string
  /** Absolute path. Undefined if the log is in the data directory. */
  readonly walDirectory: string | undefined
  /** Defaults to the listen URLs, with wildcard hosts replaced by a routable address. */
  readonly advertiseClientUrls: readonly string[] | undefined
  /** Undefined if client TLS is not configured. */
  readonly clientTls: TlsConfiguration | undefined
  /** Used for incoming and outgoing https peer connections. */
  readonly peerTls: TlsConfiguration | undefined
  readonly initialAdvertisePeerUrls: readonly string[]
  /** Includes this member. */
  readonly initialCluster: readonly InitialMember[]
  /** Set if {@link initialCluster} must be checked before a member without data uses it. */
  readonly initialClusterProblem: InitialClusterProblem | undefined
  /** If set, replaces {@link initialCluster} when the member starts without data. */
  readonly discovery: DiscoveryConfiguration | undefined
  /** Set by discovery: the name that peer certificates must have, instead of the peer's host. */
  readonly peerServerName?: string | undefined
  /** `--initial-advertise-peer-urls`, even where `--initial-cluster` has other URLs for this member. */
  readonly givenPeerUrls: readonly string[]
  /** Whether a member bootstraps a new cluster or joins an existing one. */
  readonly initialClusterState: 'new' | 'existing'
  /** Whether the member's identity was configured explicitly, so that a mismatch is worth a warning. */
  readonly identityGiven: boolean
  /** Absolute path of the configuration file, if it alone has the settings that `recover` needs. */
  readonly identityFile?: string | undefined
  /** Policy for rejecting membership changes and promoting learners. */
  readonly memberLimits: MemberLimits
  readonly corruptionChecks: CorruptionCheckConfiguration
  /** Undefined if auto-compaction is disabled. */
  readonly autoCompaction: CompactionRetention | undefined
  /** Whether `--auto-compaction-retention` is explicitly 0. */
  readonly keepsAllHistory: boolean
  /** 0 if there is none, or if `--auto-compaction-retention` is set, even to 0. */
  readonly initialRetentionMs: number
  /** Undefined if scheduled backups are disabled. */
  readonly backups: BackupConfiguration | undefined
  /** False without a backup directory. */
  readonly restoreIfEmpty: boolean
  /** Whether leases keep their remaining time when the leader changes. */
  readonly leaseCheckpoints: boolean
  /** Undefined for simple tokens. */
  readonly jwt: JwtConfiguration | undefined
  readonly authTokenTtlMs: number
  /** Additional URLs that serve only metrics and health. */
  readonly listenMetricsUrls: readonly ListenUrl[]
  /** Whether to record request latency. */
  readonly timesCalls: boolean
  /** Origins allowed by CORS; `*` allows all. */
  readonly corsOrigins: readonly string[]
  readonly logRotation: LogRotation | undefined
  readonly auditLog?: AuditLogConfiguration | undefined
}

/** Schedule for comparing data across members. */
export interface CorruptionCheckConfiguration {
  /** Whether a member compares its data with its peers before serving clients. */
  readonly beforeServing: boolean
  /** How often the leader checks for a new compaction to compare; 0 disables the check. */
  readonly compactionMs: number
  /** How often the leader compares all data; 0 disables this and the check after startup. */
  readonly everythingMs: number
}

export interface AuditLogConfiguration {
  /** Absolute path. */
  readonly path: string
  /** Whether to log only administrative changes. */
  readonly onlyAdmin: boolean
  readonly rotation: LogRotation | undefined
}

/**
 * The configuration that a member needs. Without a data directory, its data is lost when it stops.
 */
export interface MemberConfiguration
  extends Omit<
    Configuration,
    'dataDirectory' | 'logLevel' | 'logOutputs' | 'logRotation' | 'logFormat'
  > {
  readonly dataDirectory: string | undefined
}

/** Where the member is now. Its entry in `--initial-cluster` may be outdated, and counts only in place of the default. */
export function advertisedPeerUrls({
  givenPeerUrls,
  initialAdvertisePeerUrls,
}: MemberConfiguration): readonly string[] {
  return givenPeerUrls.join() === 'http://localhost:2380' ? initialAdvertisePeerUrls : givenPeerUrls
}
