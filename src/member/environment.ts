import type { ConnectionOptions } from 'node:tls'
import type { AuditLog, MemberActivities, MemberStatuses, WaitingState } from '../api/grpc/index.js'
import type { MemberBackups, WorkCounts } from '../api/http/index.js'
import type { Compress, MergeTuning } from '../archive/format/index.js'
import type { openTarget } from '../archive/target/index.js'
import type { CancelSignal } from '../base/async/cancel-signal.js'
import type { Logger } from '../base/logging/logger.js'
import type { Random } from '../base/random.js'
import type { Clock } from '../base/time/clock.js'
import type { NodeStorage } from '../consensus/driver/index.js'
import type { ClusterDescriber, PeerNetwork, PeerNetworkOptions } from '../consensus/peers/index.js'
import type { ExpiringClients } from '../domain/problems/client-certificates.js'
import type { SchemaChecker, SchemaMemory } from '../domain/rules/schema-checker.js'
import type { NameResolver } from '../net/dns/index.js'
import type { CallStarter } from '../net/rpc/host.js'
import type { ListenerSource, Suspendable } from '../net/rpc/listeners.js'
import type { TlsServerOptions } from '../net/tls/index.js'
import type { ReplicatedStore, SetupStore } from '../store/index.js'
import type { Release } from '../store/mvcc/index.js'
import type { Topics } from '../topics/controller/index.js'
import type { PartitionGroups } from '../topics/partitions/index.js'
import type {
  AuditLogConfiguration,
  HostUrl,
  KeySetSource,
  MemberConfiguration,
  SocketUrl,
} from './configuration/index.js'
import type { MemberDisk } from './data-directory/member-disk.js'

/** Everything outside a member that it uses. The simulator supplies its own. */
export interface MemberEnvironment {
  readonly clock: MemberClock
  /** Clock for lease expiry. Default: {@link clock}. */
  readonly leaseClock?: Clock | undefined
  /** The time of revisions, shared by all members. Default: the members' agreed wall time. */
  readonly revisionClock?: Pick<MemberClock, 'dateMs'> | undefined
  readonly disk: MemberDisk
  readonly network: MemberNetwork
  readonly random: Random
  readonly logger: Logger
  /** The heap size, which bounds the number of partition replicas. Default: 4 GiB. */
  readonly heapBytes?: number | undefined
  /** Reads the memory available to the process, cgroup limits included. Default: unlimited. */
  readonly memoryBytes?: (() => number) | undefined
  /** Returns a checker for one store, which closes it. It must load nothing before its first check. */
  readonly openSchemaChecker?: ((memory: SchemaMemory) => SchemaChecker) | undefined
  readonly tuning?: MemberTuning | undefined
  /** @throws MetastoreError `configuration-invalid` for a file that cannot be written */
  readonly openAuditOutput?: ((options: AuditOutputOptions) => Promise<AuditOutput>) | undefined
  /** Returns the text of a `--login-issuer`'s key set. */
  readonly readKeySet?:
    | ((source: KeySetSource, signal: CancelSignal) => Promise<string>)
    | undefined
  /** Opens `--backup-directory`. Default: a directory on {@link disk}, or S3. */
  readonly openBackupTarget?: typeof openTarget | undefined
  /**
   * Runs before clients are served. If it throws, startup fails. The member has a quorum, and its
   * cluster's state, only once `caughtUp` resolves.
   */
  readonly prepare?: ((store: SetupStore, caughtUp: Promise<void>) => Promise<void>) | undefined
  /** Whether {@link prepare} enables authentication. */
  readonly enablesAuth?: boolean | undefined
  /** Aborts startup and closes everything opened so far. */
  readonly signal?: AbortSignal | undefined
  /** Called once if a running member hits a fatal error, such as a disk failure. */
  readonly onFatal: (error: Error) => void
}

export interface AuditOutputOptions extends AuditLogConfiguration {
  readonly logger: Logger
  /** Formats the line that stands for dropped ones. */
  readonly describeGap: (droppedLines: number) => string
  readonly onDropped: () => void
}

export interface AuditOutput {
  /** Queues one whole line. Never blocks or throws. */
  write(line: string): void
  /** Waits briefly for queued lines to be written. */
  close(): Promise<void>
}

/** Time and the event loop. The function properties are called without `this`. */
export interface MemberClock extends Clock {
  /** Wall time, in milliseconds since the Unix epoch. */
  readonly dateMs: () => number
  /** Calls `callback` at the end of the current event loop turn. */
  readonly defer: (callback: () => void) => void
  /** Resolves after pending I/O callbacks have run. */
  readonly nextTurn: () => Promise<void>
}

/** The network, above the level of sockets. */
export interface MemberNetwork {
  /** @throws MetastoreError `address-unusable` unless all addresses can be bound */
  checkAddresses(configuration: MemberConfiguration): Promise<void>
  /** Returns the addresses of a host name. Rejects if there are none. */
  readonly lookUp: (host: string, signal?: AbortSignal) => Promise<readonly string[]>
  /**
   * Loads or generates certificates. Called only if TLS is configured.
   * @throws MetastoreError `configuration-invalid`
   */
  openTls(configuration: MemberConfiguration, logger: Logger): Promise<MemberTls>
  /** Called only if startup has names to resolve. The caller closes the resolver. */
  openResolver(): MemberResolver
  /** Starts connecting to peers, but does not listen yet. */
  openPeers(options: PeerNetworkOptions, listener: ListenerOptions): PeerConnections
  /** For asking the member that listens at `url` about its cluster. The caller closes it. */
  openDescriber(url: string, tls: () => ConnectionOptions): Describer
  /** @throws MetastoreError `address-unusable` */
  listenForClients(options: ClientListenerOptions): Promise<ClientListener>
  /**
   * Serves probes and status before the member has a store. Unset in a simulation.
   * @throws MetastoreError `address-unusable`
   */
  readonly listenWhileWaiting?: (options: WaitingListenerOptions) => Promise<WaitingListener>
}

export type Describer = Pick<ClusterDescriber, 'describe' | 'close'> & Disposable

export type MemberResolver = Pick<NameResolver, 'addressesOf' | 'servicesOf' | 'close'>

/** A member's TLS options. Each is undefined for plaintext. */
export interface MemberTls {
  readonly clients: TlsServerOptions | undefined
  readonly peers: TlsServerOptions | undefined
  readonly expiringClients?: ExpiringClients
  /** Why new connections to connected peers fail, by member ID. */
  readonly peerFailures?: Map<bigint, string>
}

export interface ListenerOptions {
  readonly configuration: MemberConfiguration
  /** Used for https URLs. */
  readonly tls: TlsServerOptions | undefined
  readonly work: WorkCounts
  readonly logger: Logger
}

/** Connections to and from peers. Closing them also stops listening. */
export interface PeerConnections
  extends Pick<PeerNetwork, 'transport' | 'setPeers' | 'isConnected' | 'versionOf' | 'close'> {
  /**
   * Accepts connections at one more address, and returns the bound port (0 for a Unix socket).
   * @throws MetastoreError `address-unusable`
   */
  listen(url: Pick<HostUrl, 'host' | 'port' | 'isSecure'> | SocketUrl): Promise<number>
}

export interface WaitingListenerOptions extends Omit<ListenerOptions, 'work'> {
  /** Whether the client ports start closed. */
  readonly isSuspended: boolean
  readonly state: () => WaitingState
  readonly audit: AuditLog | undefined
}

/** Suspending it leaves the metrics ports open. */
export interface WaitingListener extends ListenerSource, Suspendable {
  /** Passes the requests that it holds to `successor`, and closes each connection after its last one. */
  retire(successor: CallStarter): void
  /** Drops all connections, and closes the ports that it still has. Idempotent. */
  destroy(): Promise<void>
}

export interface ClientListenerOptions extends ListenerOptions {
  /** Whether the client ports start closed. */
  readonly isSuspended: boolean
  /** Holds the ports, if the member has had to wait. */
  readonly predecessor?: WaitingListener | undefined
  readonly store: ReplicatedStore
  readonly topics: Topics
  readonly statuses: MemberStatuses & MemberActivities & MemberBackups
  readonly audit?: AuditLog | undefined
}

/** Suspending it leaves the metrics ports open. */
export interface ClientListener extends Suspendable {
  /** Bound URLs, in configuration order. */
  readonly urls: readonly string[]
  readonly advertisedUrls: readonly string[]
  /** URLs that serve only metrics and health. */
  readonly metricsUrls: readonly string[]
  /** Runs the gRPC handlers in process. Unset if there are none, as in a simulation. */
  readonly callStarter?: CallStarter
  /** Stops accepting connections and gives in-flight requests `graceMs` to finish. Idempotent. */
  close(graceMs: number): Promise<void>
  /** Drops all connections immediately. */
  destroy(): Promise<void>
}

/** Settings without a flag, which simulations change to reach rare states quickly. */
export interface MemberTuning {
  /** The release to behave as, for mixed-version clusters. */
  readonly release?: Release | undefined
  readonly storage?:
    | Pick<NodeStorage, 'segmentBytes' | 'snapshotThresholdBytes' | 'catchUpBytes'>
    | undefined
  readonly indexSaving?: { readonly intervalMs: number; readonly leastChanges: number } | undefined
  readonly archive?:
    | {
        readonly compress?: Compress
        readonly appliedLogBytes?: number
        readonly runSegments?: number
        readonly merge?: MergeTuning | undefined
      }
    | undefined
  /** Number of keys that a request processes before yielding. */
  readonly keysPerTurn?: number | undefined
  readonly requestTimeoutMs?: number | undefined
  /** The preloaded module, since importing it on first use would take real time. */
  readonly partitions?: typeof import('../topics/partitions/index.js') | undefined
  /** Observes or alters the partitions when they are opened. */
  readonly wrapPartitions?: ((groups: PartitionGroups) => PartitionGroups) | undefined
}
