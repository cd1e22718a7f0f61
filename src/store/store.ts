import type { CancelSignal } from '../base/async/cancel-signal.js'
import type { Claimant } from '../base/budgets/fair-budget.js'
import type { ClientId } from '../base/budgets/fair-queue.js'
import type { Caller, Credentials } from '../base/caller.js'
import type { RequestTiming } from '../base/time/request-timing.js'
import type { RaftStatus } from '../consensus/driver/raft-node.js'
import type { LeasedSettings } from '../domain/problems/leased-settings.js'
import type {
  Admission,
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
  ChangeRuleRequest,
  ChangeRuleResponse,
  ChangesRequest,
  ChangesResponse,
  ChangeUserRequest,
  ChangeUserResponse,
  CheckUserNameResponse,
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  DiffRequest,
  DiffResponse,
  DowngradeRequest,
  DowngradeResponse,
  GetLeaseUsageRequest,
  GetLeaseUsageResponse,
  GetPrefixSizesRequest,
  GetPrefixSizesResponse,
  GetSchemaRequest,
  GetSchemaResponse,
  HashKVRequest,
  HashKVResponse,
  HashResponse,
  ImportKeysRequest,
  ImportKeysResponse,
  ImportLimitsResponse,
  KeyInfoRequest,
  KeyInfoResponse,
  LeasedRequest,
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
  ListHistoryRequest,
  ListHistoryResponse,
  ListRulesRequest,
  ListRulesResponse,
  ListUsersResponse,
  LogOutResponse,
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
  ResolveTimeRequest,
  ResolveTimeResponse,
  ResponseHeader,
  RevisionRequest,
  RevisionResponse,
  RevokeUserLeasesRequest,
  RevokeUserLeasesResponse,
  RollbackRequest,
  RollbackResponse,
  SnapshotResponse,
  TxnRequest,
  TxnResponse,
  WhoAmIResponse,
} from '../wire/index.js'
import type { MemberInfo } from './membership/members.js'
import type { RequiredPermission } from './mvcc/index.js'
import type { WatchSink, WatchStream } from './watch/watch-stream.js'

export interface CallOptions {
  /**
   * Aborting rejects the request immediately. A write that was already proposed may still be
   * applied.
   */
  readonly signal?: CancelSignal
  /** Why a write is made. Recorded with its revision; at most 1 KiB. */
  readonly reason?: string | undefined
  /** @internal */
  readonly timing?: RequestTiming | undefined
  /**
   * Whose turn the request takes wherever it waits. Defaults to the embedding program.
   * @internal
   */
  readonly client?: ClientId | undefined
}

/** Required by every method that checks permissions. */
export interface CallerOptions extends CallOptions {
  /** The identity to authorize. It has no default, so that forgetting it grants nothing. */
  readonly caller: Caller
}

/** Authentication, users and roles. */
export interface Auth {
  readonly isEnabled: boolean
  /** Calls `listener` when authentication is turned off, and possibly again while it is off. */
  onDisabled(listener: () => void): void
  /** Calls `listener` when a user is deleted, or its password or token binding changes. */
  onLoginChanged(listener: (user: string) => void): void
  /** Whether the user has the root role, as far as this member knows. */
  isRoot(user: string | undefined): boolean
  /**
   * Enables or disables authentication, or changes a user or role.
   * @throws MetastoreError the same errors as etcd
   */
  change(request: Partial<ChangeAuth>, options: CallerOptions): Promise<ChangeAuthResponse>
  /**
   * Adds, changes or removes a user, as root or as an owner.
   * @throws MetastoreError `permission-denied`, `invalid-user-change`, `team-not-trusted`, `owner-limit`
   */
  changeUser(
    request: Partial<ChangeUserRequest>,
    options: CallerOptions,
  ): Promise<ChangeUserResponse>
  /** The users and access that the caller may see. */
  listUsers(options: CallerOptions): Promise<ListUsersResponse>
  /** The issuers that this member lacks, each with the users that are bound to it. */
  unknownIssuers(): ReadonlyMap<string, readonly string[]>
  /**
   * Waits until the team of `prefix` may make another change. Root never waits. Authorize first.
   * @throws MetastoreError `too-many-requests`
   */
  paceOwner(options: CallerOptions, prefix: Uint8Array, sizeBytes: number): Promise<void>
  /**
   * Verifies a password and returns a token.
   * @throws MetastoreError `login-failed`, `login-keys-unavailable`, `auth-not-enabled`
   */
  authenticate(
    request: Partial<AuthenticateRequest>,
    options: CallerOptions,
  ): Promise<AuthenticateResponse>
  /**
   * Revokes a simple token on every member, and ignores any other token. After an error, such as
   * `not-capable`, it may be revoked only on this member.
   */
  logOut(token: string | undefined, options: CallerOptions): Promise<LogOutResponse>
  /** Requires no login, but rejects an invalid token. */
  status(options: CallerOptions): AuthStatusResponse
  /** Like {@link status}, with the caller's identity. */
  whoAmI(options: CallerOptions): WhoAmIResponse
  user(name: string, options: CallerOptions): Promise<AuthUserGetResponse>
  /** Whether a removed user's certificate could log in under this name. The API requires the root role. */
  checkUserName(name: string): CheckUserNameResponse
  readonly leases: LeaseUsers
  users(options: CallerOptions): Promise<AuthUserListResponse>
  role(name: string, options: CallerOptions): Promise<AuthRoleGetResponse>
  roles(options: CallerOptions): Promise<AuthRoleListResponse>
  /**
   * Identifies a client. `credentials` is only called while authentication is enabled. Invalid
   * credentials are reported later, when a permission is required.
   */
  identify(credentials: () => Credentials): Caller
  /**
   * Like {@link identify}, for a stream. If the token is valid now, the caller outlives it, until the
   * user is deleted, its login changes or `Caller.notAfterMs` passes.
   */
  identifyStream(credentials: () => Credentials): Caller
  /** The time until `Caller.notAfterMs` by this member's date. Infinity if the session has none. */
  sessionLeftMs(caller: Caller): number
  /**
   * If the caller's token was issued after the last entry that this member applied, returns a promise that resolves when the
   * member has caught up, or has failed to within the timeout of a linearizable read. Identify the caller again then.
   */
  catchUp(
    caller: Caller,
    token: () => string | undefined,
    options: Pick<CallOptions, 'signal'>,
  ): Promise<void> | undefined
  /**
   * Resolves once this member knows every acknowledged change to users and roles. With
   * `withoutQuorum`, it waits only briefly and never fails.
   * @throws MetastoreError `no-leader`, and the errors of a linearizable read
   */
  untilCurrent(options: Pick<CallOptions, 'signal'> & { withoutQuorum: boolean }): Promise<void>
  /**
   * @throws MetastoreError unless the caller has the permission, such as being logged in or having
   * the root role
   */
  require(permission: RequiredPermission, options: CallerOptions): void
  /**
   * Describes a caller that has just passed {@link require}, for the member that serves its request.
   * Undefined if the caller bypasses authorization.
   */
  admissionOf(caller: Caller): Admission | undefined
  /**
   * Authorizes a caller again if this member knows changes that its admission did not consider.
   * A member that lags behind the admitting one accepts its decision.
   * @throws MetastoreError like {@link require}
   */
  confirm(admission: Admission, permission: RequiredPermission): void
}

/** Membership changes. Each method resolves with the resulting member list. */
export interface Cluster {
  /**
   * Adds a member, which can then join. A learner does not vote until it is promoted.
   * @throws MetastoreError `member-urls-invalid`, `peer-url-exists`, `too-many-learners`;
   * `too-few-started-members` or `unhealthy-cluster` if the change would cause quorum loss
   */
  addMember(request: Partial<MemberAddRequest>, options: CallerOptions): Promise<MemberAddResponse>
  /**
   * Removes a member permanently. If it is running, its partitions move first, and it shuts down.
   * @throws MetastoreError `member-not-found`, `too-few-started-members`, `unhealthy-cluster`,
   * `broker-in-use`
   */
  removeMember(
    request: Partial<MemberRemoveRequest>,
    options: CallerOptions,
  ): Promise<MemberRemoveResponse>
  /**
   * Updates a member's peer URLs.
   * @throws MetastoreError `member-not-found`, `peer-url-exists`
   */
  updateMember(
    request: Partial<MemberUpdateRequest>,
    options: CallerOptions,
  ): Promise<MemberUpdateResponse>
  /**
   * Promotes a learner to a voter. If it joined as a replacement, the old member is removed in the
   * same step.
   * @throws MetastoreError `member-not-found`, `not-a-learner`, `learner-not-ready`,
   * `too-few-started-members`
   */
  promoteMember(
    request: Partial<MemberPromoteRequest>,
    options: CallerOptions,
  ): Promise<MemberPromoteResponse>
}

/**
 * Who changed what and when. Callers need read permission on the keys, and only root sees addresses.
 */
export interface StoreHistory {
  /**
   * Lists changes with their revision info, newest revision first. Each request does bounded work;
   * continue from `nextBefore` and `nextResumeAt`.
   */
  list(request: Partial<ListHistoryRequest>, options: CallerOptions): Promise<ListHistoryResponse>
  /** Returns the info of each key's last change, even if that revision has been compacted. */
  info(request: Partial<KeyInfoRequest>, options: CallerOptions): Promise<KeyInfoResponse>
  /**
   * Returns the last revision at or before a time.
   * @throws MetastoreError `compacted`, `time-not-recorded`, `future-revision`, `invalid-revision`
   */
  resolve(
    request: Partial<ResolveTimeRequest>,
    options: CallerOptions,
  ): Promise<ResolveTimeResponse>
  /**
   * Returns one page of the keys that differ between two revisions, in key order.
   * @throws MetastoreError `compacted`, `future-revision`, `invalid-revision`
   */
  diff(request: Partial<DiffRequest>, options: CallerOptions): Promise<DiffResponse>
  /**
   * Returns the keys that one revision changed, as they were before it, after it and now.
   * @throws MetastoreError `permission-denied` unless the caller can read all of them; `compacted`,
   * `future-revision`, `invalid-revision`, `rollback-too-large`
   * @internal
   */
  revision(request: RevisionRequest, options: CallerOptions): Promise<RevisionResponse>
  /**
   * Restores a range to an earlier revision, in one new revision. Skips leased keys (unless one replaced a setting), rollout
   * state, existing consumer offsets and topic metadata. Needs write permission on the whole range.
   * @throws MetastoreError `rollback-conflict`, `rollback-too-large`, and the errors of {@link diff}
   * and of other writes
   */
  rollback(request: Partial<RollbackRequest>, options: CallerOptions): Promise<RollbackResponse>
}

/** @internal Writes that exceed the limits of a transaction. */
export interface StoreImports {
  limits(): ImportLimitsResponse
  /** @throws MetastoreError `not-capable`, and the errors of {@link Store.txn} */
  apply(request: ImportKeysRequest, options: CallerOptions): Promise<ImportKeysResponse>
  /** Changes nothing, but waits for rate limits and fails for a schema as {@link apply} does. */
  check(request: Pick<ImportKeysRequest, 'changes'>, options: CallerOptions): Promise<void>
}

/**
 * Whether clients may use the store yet. `ServingGate` has the rule.
 * @internal
 */
export interface Gate {
  readonly isOpen: boolean
  requireOpen(): void
  untilOpen(signal?: CancelSignal): Promise<void>
  whenOpen(listener: () => void): void
}

/** This member's storage state, as reported by Maintenance.Status, health checks and metrics. */
export interface StorageStatus {
  readonly totalBytes: number
  readonly inUseBytes: number
  /** 0 if there is no quota. */
  readonly quotaBytes: number
  /**
   * Usage counted against the quota, or 0 if there is none. Each retained key version counts as its
   * key and value plus 256 bytes, and each lease as 64 bytes. Identical on all members.
   */
  readonly quotaUsedBytes: number
  readonly leases: number
  /**
   * Active alarms as applied locally, excluding those that only name a member stopped for
   * corruption.
   */
  readonly alarms: readonly AlarmMember[]
  /** The etcd API version that the cluster is being downgraded to, such as 3.6.0, if any. */
  readonly downgradeTarget: string | undefined
}

/** The leases of each user. */
export interface LeaseUsers {
  /** Needs no quorum unless it names a user. Empty unless some lease has a user. */
  usage(request: GetLeaseUsageRequest, options: CallerOptions): Promise<GetLeaseUsageResponse>
  /** Revokes some of a user's leases, each in its own entry. An owner of its name skips those with keys that it may not write. */
  revoke(
    request: RevokeUserLeasesRequest,
    options: CallerOptions,
  ): Promise<RevokeUserLeasesResponse>
}

/** This member's estimate of the memory that grows with the data, in bytes. */
export interface MemoryStatus {
  /** The memory available to the process. Infinity if unknown. */
  readonly availableBytes: number
  /** NOSPACE is raised when {@link usedBytes} reaches this. */
  readonly budgetBytes: number
  /** The key index and the leases, and on the memory engine the rows. */
  readonly usedBytes: number
  /** The part of {@link usedBytes} that a compaction would free. */
  readonly historyBytes: number
  /** Whether history dominates and is not compacted, or not enough. */
  readonly needsCompaction: boolean
  /** The number of members that have raised NOSPACE for lack of memory. */
  readonly alarms: number
}

/** Counts of open watch streams and watchers. */
export interface WatchStatus {
  readonly streams: number
  readonly watchers: number
  /** Watchers that are still catching up on history. */
  readonly behind: number
}

export interface SnapshotCallOptions extends CallOptions {
  /**
   * Whether to skip the linearizable read, so that a member without a quorum returns what it has.
   * Defaults to false.
   */
  readonly allowStale?: boolean
}

export interface MembersOptions extends CallOptions {
  /** Whether to first apply all previously acknowledged changes locally. Defaults to false. */
  readonly linearizable?: boolean
}

/**
 * The replicated key-value store with etcd's semantics. Omitted request fields take their protobuf
 * defaults. Methods reject with a MetastoreError.
 */
export interface Store {
  /**
   * Reads one key, or the keys from `key` up to but excluding `rangeEnd`. The read is linearizable
   * unless `serializable` is set, and returns the current state unless `revision` is set.
   * @throws MetastoreError `key-not-provided`, `invalid-sort-option`, `compacted`, `future-revision`
   */
  range(request: Partial<RangeRequest>, options: CallerOptions): Promise<RangeResponse>
  /**
   * Streams a range in chunks of up to 1 MiB, all at the same revision. The last chunk carries the
   * header, `more` and `count`. Chunks are read on demand. A range that is not in key order is
   * fully buffered in memory. The first iteration throws the errors of {@link range}, and
   * `unimplemented` for revision filters. A later one throws `compacted` if the stream was idle for
   * 5 s and its revision has been compacted.
   */
  rangeStream(request: Partial<RangeRequest>, options: CallerOptions): AsyncIterable<RangeResponse>
  revisionReader(revision: number): RevisionReader
  /**
   * Lists puts and deletes, newest first, back to the compacted revision. Each request scans a
   * bounded part of the history and returns where to continue.
   */
  changes(request: Partial<ChangesRequest>, options: CallerOptions): Promise<ChangesResponse>
  /**
   * Lists up to `limit` leases with their keys, and up to `limit` lock and election names. Omits
   * anything that the caller cannot read.
   */
  leased(request: Partial<LeasedRequest>, options: CallerOptions): Promise<LeasedResponse>
  /**
   * Sets a key's value in a new revision, and resolves once a quorum has stored the write and this
   * member has applied it. The key is attached to `lease`, or detached if that is 0, unless
   * `ignoreLease` is set.
   * @throws MetastoreError `key-not-provided`, `lease-not-found`, `request-too-large`, `no-space`;
   * `key-not-found` if `ignoreValue` or `ignoreLease` is set and the key does not exist
   */
  put(request: Partial<PutRequest>, options: CallerOptions): Promise<PutResponse>
  /**
   * Deletes one key, or the keys from `key` up to but excluding `rangeEnd`, in one revision. Creates
   * no revision if there are none.
   * @throws MetastoreError `key-not-provided`
   */
  deleteRange(
    request: Partial<DeleteRangeRequest>,
    options: CallerOptions,
  ): Promise<DeleteRangeResponse>
  /**
   * Atomically runs the `success` operations if every comparison holds, and the `failure` operations
   * otherwise. All of its writes share one revision.
   * @throws MetastoreError `too-many-operations`, `duplicate-key`, and the errors of its operations
   */
  txn(request: Partial<TxnRequest>, options: CallerOptions): Promise<TxnResponse>
  /**
   * With `physical`, resolves once this member has removed the compacted data and reclaimed its
   * space; other members do so independently. Space that a long read still needs is reclaimed after
   * that read.
   */
  compact(request: Partial<CompactionRequest>, options: CallerOptions): Promise<CompactionResponse>
  /**
   * Releases this member's unused disk space, without blocking reads or writes.
   * During a long read, such as a backup, it resolves early and the space is released afterwards.
   */
  defragment(options?: CallOptions): Promise<void>
  leaseGrant(
    request: Partial<LeaseGrantRequest>,
    options: CallerOptions,
  ): Promise<LeaseGrantResponse>
  leaseRevoke(
    request: Partial<LeaseRevokeRequest>,
    options: CallerOptions,
  ): Promise<LeaseRevokeResponse>
  leaseKeepAlive(
    request: Partial<LeaseKeepAliveRequest>,
    options: CallerOptions,
  ): Promise<LeaseKeepAliveResponse>
  leaseTimeToLive(
    request: Partial<LeaseTimeToLiveRequest>,
    options: CallerOptions,
  ): Promise<LeaseTimeToLiveResponse>
  leaseLeases(options: CallerOptions): Promise<LeaseLeasesResponse>
  /**
   * Returns the CRC-32C of this member's history at `revision` (0 for the current one). It matches
   * etcd's for the same history, on either engine.
   * @throws MetastoreError `future-revision`, `compacted`
   */
  hashKv(request: Partial<HashKVRequest>, options?: CallOptions): Promise<HashKVResponse>
  /**
   * Returns a CRC-32C of all replicated rows: those covered by {@link hashKv}, the current and
   * compacted revisions, and all leases. Equal on members with the same history, on either engine.
   * Not comparable with etcd's, which hashes its database file.
   */
  hash(options?: CallOptions): Promise<HashResponse>
  /**
   * Returns the largest children of a prefix in this member's state, at the header's revision. A
   * result that took long is reused for up to 30 s. Checks no permissions.
   */
  prefixSizes(
    request: Partial<GetPrefixSizesRequest>,
    options?: CallOptions,
  ): Promise<GetPrefixSizesResponse>
  /**
   * Streams an etcd-compatible backup of this member: the file's chunks, then its SHA-256. The
   * state is captured at the first iteration, after a linearizable read, and pinned until iteration
   * ends. Writes are not blocked. Without a quorum, pass `allowStale: true`.
   * @throws MetastoreError the errors of a linearizable read, or `too-many-requests` if the reader
   * stalls while other snapshots wait
   */
  snapshot(options?: SnapshotCallOptions): AsyncIterable<SnapshotResponse>
  readonly auth: Auth
  readonly cluster: Cluster
  /** Each probe rejects if a linearizable read, or a write, would fail. */
  readonly health: { read(): Promise<void>; write(): Promise<void>; isJoining(): boolean }
  /** @internal */
  readonly gate: Gate
  readonly history: StoreHistory
  /** @internal */
  readonly imports: StoreImports
  readonly rules: StoreRules
  /** Opens a watch stream that sends its responses to `sink`. The caller must close it. */
  watch(sink: WatchSink, options: CallerOptions): WatchStream
  watchStatus(): WatchStatus
  /** @internal */
  isDiskFull(): boolean
  /**
   * Transfers leadership to a voter, and resolves when it has become the leader.
   * @throws MetastoreError `not-leader` if this member is not the leader, `bad-leader-transferee`
   * if the target is not a voter, `request-timed-out`
   */
  moveLeader(targetId: bigint, options?: CallOptions): Promise<void>
  /**
   * Waits for the successor of a leader that was lost less than an election timeout ago.
   * @throws MetastoreError `no-leader`, `server-stopped`
   * @internal
   */
  untilElected(options?: CallOptions): Promise<void>
  /**
   * Lists alarms of one type (NONE for all), or activates or deactivates an alarm and returns it.
   * Under NOSPACE, writes that add data fail with `no-space`. Under CORRUPT, all writes fail with
   * `cluster-corrupt`.
   * @throws MetastoreError `unknown-alarm`
   */
  alarm(request: Partial<AlarmRequest>, options: CallerOptions): Promise<AlarmResponse>
  /**
   * Validates, enables or cancels a downgrade to an earlier etcd API version.
   * @throws MetastoreError `malformed-downgrade-version`, `invalid-downgrade-version`,
   * `downgrade-under-way`, `no-cluster-version`, `unknown-method`
   */
  downgrade(request: Partial<DowngradeRequest>, options: CallerOptions): Promise<DowngradeResponse>
  /**
   * Lists all members, including learners, sorted by ID.
   * @throws MetastoreError the same errors as a linearizable read
   */
  members(options?: MembersOptions): Promise<readonly MemberInfo[]>
  /**
   * Returns etcd's cluster version as applied locally: the lowest etcd API version among the
   * members, such as 3.7.0. It never decreases. Undefined (`not_decided` in etcd) until all members
   * have published their version.
   */
  clusterVersion(): string | undefined
  /** Returns a response header for the current state. */
  header(): ResponseHeader
  getRaftStatus(): RaftStatus
  storageStatus(): StorageStatus
  /** Idempotent. Pending requests fail with `server-stopped`. */
  close(): Promise<void>
}

/** Reads parts of a range again, at its revision. Checks no permissions, because the first read did. */
export interface RevisionReader {
  /** Keeps the revision readable across compactions. Returns false if it is already compacted. */
  pin(): boolean
  unpin(): void
  /**
   * Returns the encoded `kvs` fields of the response. Pins the revision.
   * @throws MetastoreError `compacted`, or the error of the signal
   */
  read(request: RangeRequest, claimant: Claimant): Promise<Buffer>
}

/** The schemas and quotas of prefixes. */
export interface StoreRules {
  /** Linearizable. Omits the prefixes that the caller may not read entirely. */
  list(request: Partial<ListRulesRequest>, options: CallerOptions): Promise<ListRulesResponse>
  /** @throws MetastoreError `permission-denied`, `rule-not-found` */
  schema(request: Partial<GetSchemaRequest>, options: CallerOptions): Promise<GetSchemaResponse>
  /**
   * Needs the root role.
   * @throws MetastoreError `invalid-rule`, `rule-not-found`, `schema-violation`,
   * `schema-check-failed`, `schema-conflict`, `not-capable`, and the errors of other writes
   */
  change(request: Partial<ChangeRuleRequest>, options: CallerOptions): Promise<ChangeRuleResponse>
  /** Those under schemas, as last found. Like {@link quotas}, it never waits. */
  leasedSettings(): readonly LeasedSettings[]
  /** This member's view, for metrics and `status`. Never waits, and checks no permissions. */
  quotas(): readonly QuotaStatus[]
  /** The prefixes whose schemas would be rejected as new ones. Like {@link quotas}, it never waits. */
  laxSchemas(): readonly Buffer[]
}

export interface QuotaStatus {
  readonly prefix: Buffer
  /** 0 means unlimited, as does `writesPerSecond`. */
  readonly bytes: number
  readonly writesPerSecond: number
  /** The latest count. Undefined before the first one, and without a limit on bytes. */
  readonly usedBytes: number | undefined
  /** The writes that wait for `writesPerSecond` on this member. */
  readonly waitingWrites: number
}
