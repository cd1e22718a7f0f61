import type { Caller } from '../base/caller.js'
import type { CancelSignal } from '../base/cancel-signal.js'
import type { RequestTiming } from '../base/request-timing.js'
import type { Right } from '../mvcc/index.js'
import type { RaftStatus } from '../node/raft-node.js'
import type { WatchSink, WatchStream } from '../watch/watch-stream.js'
import type {
  AlarmMember,
  AlarmRequest,
  AlarmResponse,
  AuthenticateRequest,
  AuthenticateResponse,
  AuthRoleGetResponse,
  AuthRoleListResponse,
  AuthStatusResponse,
  AuthUserGetResponse,
  AuthUserListResponse,
  ChangeAuth,
  ChangeAuthResponse,
  ChangesRequest,
  ChangesResponse,
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  DowngradeRequest,
  DowngradeResponse,
  HashKVRequest,
  HashKVResponse,
  HashResponse,
  LeasedResponse,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  MemberAddRequest,
  MemberAddResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  SnapshotResponse,
  TxnRequest,
  TxnResponse,
} from '../wire/index.js'
import type { MemberInfo } from './members.js'

export interface CallOptions {
  /** Aborting gives the caller its answer at once; a write that was proposed may still take place. */
  readonly signal?: CancelSignal
  /**
   * On whose behalf. Default: the program that the store runs in, which may do everything.
   * @internal
   */
  readonly caller?: Caller
  /** @internal */
  readonly timing?: RequestTiming | undefined
}

/** What a client shows of who it is. */
export interface Credentials {
  readonly token: string | undefined
  /** The common name of its certificate, where certificates are checked. */
  readonly commonName?: string | undefined
}

/** Users, roles, and who calls. */
export interface Auth {
  /** Turns authentication on or off, or changes a user or a role. @throws MetastoreError as etcd's calls do */
  change(request: Partial<ChangeAuth>, options?: CallOptions): Promise<ChangeAuthResponse>
  /** Checks a password, and answers a token. @throws MetastoreError `login-failed`, `auth-not-enabled` */
  authenticate(
    request: Partial<AuthenticateRequest>,
    options?: CallOptions,
  ): Promise<AuthenticateResponse>
  /** Anybody may ask, but not with a token that does not hold. */
  status(options?: CallOptions): AuthStatusResponse
  user(name: string, options?: CallOptions): Promise<AuthUserGetResponse>
  users(options?: CallOptions): Promise<AuthUserListResponse>
  role(name: string, options?: CallOptions): Promise<AuthRoleGetResponse>
  roles(options?: CallOptions): Promise<AuthRoleListResponse>
  /**
   * Who a client is by what it shows, which is asked for only while authentication is on. What does not hold is said
   * when the caller needs a right.
   */
  identify(credentials: () => Credentials): Caller
  /**
   * If the caller's token was issued after the last entry that this member applied, returns a promise that resolves when the
   * member has caught up, or has failed to within the timeout of a linearizable read. Identify the caller again then.
   */
  catchUp(
    caller: Caller,
    token: () => string | undefined,
    options: Pick<CallOptions, 'signal'>,
  ): Promise<void> | undefined
  /** @throws MetastoreError unless the caller has the right, for example to be some user, or to have the role root */
  require(right: Right, options: CallOptions | undefined): void
}

/** Changes of the members. Each call resolves with all members after the change. */
export interface Cluster {
  /**
   * Makes room for a member that is to join. A learner has no vote until it is promoted.
   * @throws MetastoreError `member-urls-invalid`, `peer-url-exists`, `too-many-learners`; `too-few-started-members` and
   *   `unhealthy-cluster` when too few members would be up afterwards
   */
  addMember(request: Partial<MemberAddRequest>, options?: CallOptions): Promise<MemberAddResponse>
  /**
   * The removed member stops, and never comes back.
   * @throws MetastoreError `member-not-found`, `too-few-started-members`, `unhealthy-cluster`
   */
  removeMember(
    request: Partial<MemberRemoveRequest>,
    options?: CallOptions,
  ): Promise<MemberRemoveResponse>
  /**
   * Changes where the others reach a member.
   * @throws MetastoreError `member-not-found`, `peer-url-exists`
   */
  updateMember(
    request: Partial<MemberUpdateRequest>,
    options?: CallOptions,
  ): Promise<MemberUpdateResponse>
  /**
   * Gives a learner its vote. If it joined to replace a member, that one is removed in the same step.
   * @throws MetastoreError `member-not-found`, `not-a-learner`, `learner-not-ready`, `too-few-started-members`
   */
  promoteMember(
    request: Partial<MemberPromoteRequest>,
    options?: CallOptions,
  ): Promise<MemberPromoteResponse>
}

/** Sizes, quota, leases, alarms and downgrade of this member: what Maintenance.Status, health and metrics need beside the Raft status. */
export interface StorageStatus {
  readonly totalBytes: number
  readonly inUseBytes: number
  /** 0: none. */
  readonly quotaBytes: number
  /**
   * What counts against the quota; 0 without one. 256 bytes, key and value for each version of a key that can be read,
   * and 64 bytes for each lease: the same on every member.
   */
  readonly quotaUsedBytes: number
  readonly leases: number
  /** Those that stand, as applied here, but for those that only name a member that was stopped as corrupt. */
  readonly alarms: readonly AlarmMember[]
  /** The earlier level of etcd's API that the cluster is to go down to, such as 3.6.0; undefined: it is not. */
  readonly downgradeTarget: string | undefined
}

/** What is open of watches just now; all zero when every stream has ended. */
export interface WatchStatus {
  readonly streams: number
  readonly watchers: number
  /** Those of the watchers that are owed events of the past. */
  readonly behind: number
}

export interface MembersOptions extends CallOptions {
  /** Waits until all that was acknowledged before the call is applied here; default: false. */
  readonly linearizable?: boolean
}

/**
 * The replicated key-value store with etcd's semantics. Fields left out of a request have their
 * proto default. Every method rejects with a MetastoreError whose code names the error.
 */
export interface Store {
  range(request: Partial<RangeRequest>, options?: CallOptions): Promise<RangeResponse>
  /**
   * A range as a stream of pieces of about 1 MiB that all show the same moment. Header, `more` and
   * `count` come with the last one. The next piece is read when it is asked for; what is read from is
   * held until the loop over it ends. A range in another order than that of its keys is read as a whole
   * and held in memory. The first step throws what {@link range} rejects with, `unimplemented` for
   * revision filters, and `too-many-requests` when too many streams are open.
   */
  rangeStream(request: Partial<RangeRequest>, options?: CallOptions): AsyncIterable<RangeResponse>
  /**
   * Puts and deletions of keys, the newest one first, as far back as they are not compacted. A call reads a bounded
   * part of the history, and says where the next one goes on.
   */
  changes(request: Partial<ChangesRequest>, options?: CallOptions): Promise<ChangesResponse>
  /** Up to `limit` leases with their keys, and as many names of locks and elections, without what the caller may not read. */
  leased(limit: number, options?: CallOptions): Promise<LeasedResponse>
  put(request: Partial<PutRequest>, options?: CallOptions): Promise<PutResponse>
  deleteRange(
    request: Partial<DeleteRangeRequest>,
    options?: CallOptions,
  ): Promise<DeleteRangeResponse>
  txn(request: Partial<TxnRequest>, options?: CallOptions): Promise<TxnResponse>
  /**
   * A `physical` one is answered when what it made unreadable is gone from this member and its space
   * given back; the others do so in their own time. It waits for older reads for a minute at most;
   * then the space follows later.
   */
  compact(request: Partial<CompactionRequest>, options?: CallOptions): Promise<CompactionResponse>
  /**
   * Gives unused space back to the disk, of this member only. Reads and writes go on beside it.
   * @throws MetastoreError `request-timed-out` if a read that began before it goes on for another 30 s
   */
  defragment(options?: CallOptions): Promise<void>
  leaseGrant(
    request: Partial<LeaseGrantRequest>,
    options?: CallOptions,
  ): Promise<LeaseGrantResponse>
  leaseRevoke(
    request: Partial<LeaseRevokeRequest>,
    options?: CallOptions,
  ): Promise<LeaseRevokeResponse>
  leaseKeepAlive(
    request: Partial<LeaseKeepAliveRequest>,
    options?: CallOptions,
  ): Promise<LeaseKeepAliveResponse>
  leaseTimeToLive(
    request: Partial<LeaseTimeToLiveRequest>,
    options?: CallOptions,
  ): Promise<LeaseTimeToLiveResponse>
  leaseLeases(options?: CallOptions): Promise<LeaseLeasesResponse>
  /**
   * The CRC-32C that etcd answers for the same history at `revision` (0: the current one), of this
   * member's own state, whatever its engine.
   * @throws MetastoreError `future-revision`, `compacted`, `too-many-requests` beside 8 others
   */
  hashKv(request: Partial<HashKVRequest>, options?: CallOptions): Promise<HashKVResponse>
  /**
   * A CRC-32C over all replicated rows as they are now: what {@link hashKv} covers, then the current
   * and the compacted revision, then every lease. Equal on members with the same history, whatever
   * their engine; not comparable with etcd's, which is over its own file.
   * @throws MetastoreError `too-many-requests` beside 8 others
   */
  hash(options?: CallOptions): Promise<HashResponse>
  /**
   * A backup of this member's state as it is at the first step, which etcd's tools can read: the pieces of a file, and at
   * last its SHA-256. Writes go on meanwhile. What is read from is held until the loop over it ends.
   * @throws MetastoreError `too-many-requests` beside 4 others
   */
  snapshot(options?: CallOptions): AsyncIterable<SnapshotResponse>
  /** Users and roles, and who calls. */
  readonly auth: Auth
  readonly cluster: Cluster
  /** A stream of watches whose responses go to `sink`; its owner closes it. */
  watch(sink: WatchSink, options?: { readonly caller?: Caller }): WatchStream
  watchStatus(): WatchStatus
  /**
   * Hands leadership to a voter; resolves when that one leads.
   * @throws MetastoreError `not-leader` when this member does not lead, `bad-leader-transferee` when
   *   the target has no vote here, `request-timed-out`
   */
  moveLeader(targetId: bigint, options?: CallOptions): Promise<void>
  /**
   * Lists the alarms of a kind (NONE: of every kind), raises one or takes one back; the last two answer the alarm
   * that was meant. While one of NOSPACE stands, what would add data fails with `no-space`; with one of CORRUPT,
   * every change of data does with `cluster-corrupt`.
   * @throws MetastoreError `unknown-alarm`
   */
  alarm(request: Partial<AlarmRequest>, options?: CallOptions): Promise<AlarmResponse>
  /**
   * Checks whether the cluster could go down to an earlier level of etcd's API; notes that it is to, or that it is not.
   * @throws MetastoreError `malformed-downgrade-version`, `invalid-downgrade-version`, `downgrade-under-way`,
   *   `no-cluster-version`, `unknown-method`
   */
  downgrade(request: Partial<DowngradeRequest>, options?: CallOptions): Promise<DowngradeResponse>
  /** The members of the cluster by id, learners too. @throws MetastoreError as linearizable reads do */
  members(options?: MembersOptions): Promise<readonly MemberInfo[]>
  /**
   * What etcd calls the cluster's version: the lowest level of etcd's API among its members, such as 3.7.0, as
   * applied here. It never goes down. Undefined: not all members have said theirs yet; etcd says `not_decided` then.
   */
  clusterVersion(): string | undefined
  /** The header a response made now would carry. */
  header(): ResponseHeader
  getRaftStatus(): RaftStatus
  storageStatus(): StorageStatus
  /** Idempotent. Pending calls are answered with `server-stopped`. */
  close(): Promise<void>
}
