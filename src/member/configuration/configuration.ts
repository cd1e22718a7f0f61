import type { CompactionRetention, MemberLimits } from '../../store/index.js'
import type { BackupConfiguration } from './backup-settings.js'
import type { DiscoveryConfiguration } from './discovery-settings.js'
import type { InitialClusterProblem } from './initial-cluster.js'
import type { ListenerConfiguration } from './listeners.js'
import type { LogRotation } from './log-rotation.js'
import type {
  GrpcServerKind,
  InitialClusterState,
  LogLevel,
  LogOutput,
} from './settings/settings.js'
import type { InitialMember, ListenUrl } from './syntax/urls.js'
import type { JwtConfiguration } from './syntax/values.js'
import type { TlsConfiguration } from './tls-settings.js'

/** A member's validated configuration. */
export interface Configuration extends ListenerConfiguration {
  readonly name: string
  readonly engine: 'memory' | 'level'
  /** Absolute path. */
  readonly dataDirectory: string
  /** Absolute path. Undefined if the log is in the data directory. */
  readonly walDirectory: string | undefined
  readonly listenClientUrls: readonly ListenUrl[]
  /** Defaults to the listen URLs, with wildcard hosts replaced by a routable address. */
  readonly advertiseClientUrls: readonly string[] | undefined
  /** Undefined if client TLS is not configured. */
  readonly clientTls: TlsConfiguration | undefined
  /** Undefined for the default, which depends on whether there are other members. */
  readonly listenPeerUrls: readonly ListenUrl[] | undefined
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
  readonly initialClusterState: InitialClusterState
  readonly initialClusterToken: string
  /** Whether the member's identity was configured explicitly, so that a mismatch is worth a warning. */
  readonly identityGiven: boolean
  /** Absolute path of the configuration file, if it alone says which member this is and where its data is. */
  readonly identityFile?: string | undefined
  readonly initialElectionTickAdvance: boolean
  /** Name of the member to replace when starting without data. Empty for none. */
  readonly replacedMember: string
  /** Whether to rejoin as a new member if local data is lost or corrupt. */
  readonly autoReplace: boolean
  /** How long a member that lost its data must have been unreachable before it is replaced. */
  readonly autoReplaceAfterMs: number
  /** Whether to remove all other members at startup. */
  readonly forceNewCluster: boolean
  /** Whether the operator has confirmed that the member has never run. */
  readonly confirmFirstStart: boolean
  readonly restoreIfEmpty: boolean
  readonly migrateFromEtcd: boolean
  /** Policy for rejecting membership changes and promoting learners. */
  readonly memberLimits: MemberLimits
  /** How long to wait for a leader before serving clients anyway. */
  readonly waitClusterReadyTimeoutMs: number
  /**
   * Log entries retained for slow followers. A follower that is further behind receives a snapshot.
   */
  readonly snapshotCatchUpEntries: number
  readonly corruptionChecks: CorruptionCheckConfiguration
  readonly heartbeatIntervalMs: number
  /** At least five heartbeat intervals, at most 50 s. */
  readonly electionTimeoutMs: number
  readonly watchProgressIntervalMs: number
  /** Undefined if auto-compaction is disabled. */
  readonly autoCompaction: CompactionRetention | undefined
  /** 0 if there is none, or if `--auto-compaction-retention` is set, even to 0. */
  readonly initialRetentionMs: number
  readonly earlyCompaction: 'off' | 'on' | 'new-cluster'
  /** Undefined if scheduled backups are disabled. */
  readonly backups: BackupConfiguration | undefined
  /** Whether leases keep their remaining time when the leader changes. */
  readonly leaseCheckpoints: boolean
  readonly initialAuth: boolean
  /** Undefined for simple tokens. */
  readonly jwt: JwtConfiguration | undefined
  readonly authTokenTtlMs: number
  readonly bcryptCost: number
  readonly maxTxnOps: number
  readonly maxRequestBytes: number
  /** Storage quota, or 0 for no limit. */
  readonly quotaBytes: number
  /** Whether the NOSPACE alarm clears automatically once space is freed. */
  readonly quotaAlarmClears: boolean
  /** 0 means the memory available to the process. */
  readonly memoryLimitBytes: number
  /** Size of the cache for recently used keys and values; 0 disables it. Undefined if automatic. */
  readonly rowCacheBytes: number | undefined
  readonly maxConcurrentStreams: number
  /** 0 means as many as the file descriptor limit allows. */
  readonly maxClientConnections: number
  /** 0 derives the limit from the heap size. */
  readonly maxPartitionReplicas: number
  /** Additional URLs that serve only metrics and health. */
  readonly listenMetricsUrls: readonly ListenUrl[]
  /** Whether to record request latency. */
  readonly timesCalls: boolean
  /** Unary requests that take longer are logged. */
  readonly slowCallMs: number
  /** Requests that take longer to apply or to read their keys are logged. */
  readonly slowApplyMs: number
  /** Whether to serve the HTTP/JSON API. */
  readonly hasGateway: boolean
  /** Whether to serve the web UI. */
  readonly hasWebUi: boolean
  /** Origins allowed by CORS; `*` allows all. */
  readonly corsOrigins: readonly string[]
  /** Host names accepted in HTTP requests without TLS; `*` allows all. */
  readonly allowedHosts: readonly string[]
  readonly grpcServer: GrpcServerKind
  /** Default: 0. */
  readonly ioThreads?: number | undefined
  readonly logLevel: LogLevel
  readonly logOutputs: readonly LogOutput[]
  readonly logRotation: LogRotation | undefined
  readonly auditLog?: AuditLogConfiguration | undefined
  /** Defaults to `console` on a terminal, otherwise `json`. */
  readonly logFormat: 'json' | 'console' | undefined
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
