import type { CallOptions, Store } from '../store/store.js'
import type { WatchSink, WatchStream } from '../watch/watch-stream.js'
import type {
  AlarmRequest,
  AlarmResponse,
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
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
  WatchCreateRequest,
} from '../wire/index.js'

/**
 * A message as a program may write it. Fields that are left out get their default, also in nested messages. Bytes may
 * be given as text, which is stored as UTF-8. Ids may be numbers up to 2^53 - 1.
 */
export type MessageInit<Message> = {
  readonly [Field in keyof Message]?: FieldInit<Message[Field]> | undefined
}

type FieldInit<Value> = Value extends Uint8Array
  ? string | Uint8Array
  : Value extends bigint
    ? bigint | number
    : Value extends readonly (infer Element)[]
      ? readonly FieldInit<Element>[]
      : Value extends object
        ? MessageInit<Value>
        : Value

/** The methods of {@link Store} whose arguments are checked here. */
type CheckedMethod =
  | 'range'
  | 'rangeStream'
  | 'changes'
  | 'put'
  | 'deleteRange'
  | 'txn'
  | 'compact'
  | 'leaseGrant'
  | 'leaseRevoke'
  | 'leaseKeepAlive'
  | 'leaseTimeToLive'
  | 'hashKv'
  | 'watch'
  | 'moveLeader'
  | 'alarm'
  | 'downgrade'

/**
 * The replicated key-value store with etcd's semantics, for programs in the same process. A method copies its request
 * when it is called, so the program may change the object afterwards. For a wrong argument a method rejects with a
 * TypeError that names it, and writes nothing. All other errors are of type MetastoreError, with a code.
 */
export interface EmbeddedStore extends Omit<Store, CheckedMethod | 'auth' | 'cluster' | 'leased'> {
  range(request: MessageInit<RangeRequest>, options?: CallOptions): Promise<RangeResponse>
  /**
   * Reads a range in key order, in several responses of about 1 MiB. All of them show the store at the same revision.
   * Header, `more` and `count` come with the last one. Each response is read when the loop asks for it. The store keeps
   * the data of that revision until the loop ends. The first step of the loop throws the errors of {@link range}, and
   * also `unimplemented` for sorts and revision filters, and `too-many-requests` when too many streams are open.
   */
  rangeStream(
    request: MessageInit<RangeRequest>,
    options?: CallOptions,
  ): AsyncIterable<RangeResponse>
  /**
   * Puts and deletions of keys, the newest one first, as far back as they are not compacted. Each call reads a limited
   * part of the history. `nextBefore` is where the next call continues.
   */
  changes(request: MessageInit<ChangesRequest>, options?: CallOptions): Promise<ChangesResponse>
  put(request: MessageInit<PutRequest>, options?: CallOptions): Promise<PutResponse>
  deleteRange(
    request: MessageInit<DeleteRangeRequest>,
    options?: CallOptions,
  ): Promise<DeleteRangeResponse>
  txn(request: MessageInit<TxnRequest>, options?: CallOptions): Promise<TxnResponse>
  /**
   * With `physical`, resolves when this member has deleted the compacted history and freed its space. The other members
   * do that independently.
   */
  compact(
    request: MessageInit<CompactionRequest>,
    options?: CallOptions,
  ): Promise<CompactionResponse>
  leaseGrant(
    request: MessageInit<LeaseGrantRequest>,
    options?: CallOptions,
  ): Promise<LeaseGrantResponse>
  leaseRevoke(
    request: MessageInit<LeaseRevokeRequest>,
    options?: CallOptions,
  ): Promise<LeaseRevokeResponse>
  leaseKeepAlive(
    request: MessageInit<LeaseKeepAliveRequest>,
    options?: CallOptions,
  ): Promise<LeaseKeepAliveResponse>
  leaseTimeToLive(
    request: MessageInit<LeaseTimeToLiveRequest>,
    options?: CallOptions,
  ): Promise<LeaseTimeToLiveResponse>
  /**
   * The CRC-32C of this member's keys and their history up to `revision` (0: the current one). Both engines, and etcd,
   * answer the same for the same history.
   * @throws MetastoreError `future-revision`, `compacted`, `too-many-requests` while 8 other hashes are computed
   */
  hashKv(request: MessageInit<HashKVRequest>, options?: CallOptions): Promise<HashKVResponse>
  /**
   * Opens a stream for any number of watches, whose responses go to `sink`. The sink is never called while a method of
   * the store or the stream runs. The caller has to close the stream. When the sink throws, its stream is closed, and
   * the error is logged.
   */
  watch(sink: WatchSink): EmbeddedWatchStream
  /**
   * Hands leadership to a voting member. Resolves when that member leads.
   * @throws MetastoreError `not-leader` when this member does not lead, `bad-leader-transferee` when
   *   the target is not a voting member, `request-timed-out`
   */
  moveLeader(targetId: bigint | number, options?: CallOptions): Promise<void>
  /**
   * Lists the alarms of one kind (NONE: of all kinds), raises an alarm or deactivates one. While there is an alarm
   * NOSPACE, requests that add data fail with `no-space`. While there is an alarm CORRUPT, all writes fail with
   * `cluster-corrupt`.
   * @throws MetastoreError `unknown-alarm`
   */
  alarm(request: MessageInit<AlarmRequest>, options?: CallOptions): Promise<AlarmResponse>
  /**
   * Checks whether the cluster can be downgraded to an earlier version of etcd's API, enables such a downgrade, or
   * cancels it.
   * @throws MetastoreError `malformed-downgrade-version`, `invalid-downgrade-version`, `downgrade-under-way`,
   *   `no-cluster-version`, `unknown-method`
   */
  downgrade(
    request: MessageInit<DowngradeRequest>,
    options?: CallOptions,
  ): Promise<DowngradeResponse>
}

/** A stream with any number of watches. Their ids are unique within the stream. */
export interface EmbeddedWatchStream extends Omit<WatchStream, 'create' | 'cancel'> {
  /** @throws TypeError naming the field that is wrong */
  create(request: MessageInit<WatchCreateRequest>): void
  /** Does nothing for an unknown id. */
  cancel(watchId: bigint | number): void
}
