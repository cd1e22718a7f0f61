import type { ProgramHistory, ProgramStore } from '../store/serving/wrap-store.js'
import type { CallOptions } from '../store/store.js'
import type { WatchSink, WatchStream } from '../store/watch/watch-stream.js'
import type {
  AlarmRequest,
  AlarmResponse,
  ChangesRequest,
  ChangesResponse,
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  DiffRequest,
  DiffResponse,
  DowngradeRequest,
  DowngradeResponse,
  HashKVRequest,
  HashKVResponse,
  KeyInfoRequest,
  KeyInfoResponse,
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
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  ResolveTimeRequest,
  ResolveTimeResponse,
  RollbackRequest,
  RollbackResponse,
  TxnRequest,
  TxnResponse,
  WatchCreateRequest,
} from '../wire/index.js'

/**
 * A message literal. Omitted fields take their defaults, including in nested messages. Bytes can be
 * given as strings (stored as UTF-8), and IDs as safe integers.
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

// The signatures are written out, because a mapped type cannot carry the TSDoc of each method, which
// differs from the store's. Extending `ProgramStore` makes the compiler check each against the original.

/**
 * The in-process API of the key-value store, with etcd's semantics. Methods copy their request, so
 * it can be modified afterwards. An invalid argument rejects with a TypeError and writes nothing.
 * All other errors are MetastoreErrors.
 */
export interface EmbeddedStore extends ProgramStore {
  range(request: MessageInit<RangeRequest>, options?: CallOptions): Promise<RangeResponse>
  /**
   * Streams a range in key order, in responses of about 1 MiB, all at the same revision. The last
   * response carries the header, `more` and `count`. Responses are read on demand. The first
   * iteration throws the errors of {@link range}, and `unimplemented` for revision filters. A later
   * one throws `compacted` if the stream was idle for 5 s and its revision has been compacted.
   */
  rangeStream(
    request: MessageInit<RangeRequest>,
    options?: CallOptions,
  ): AsyncIterable<RangeResponse>
  /**
   * Lists puts and deletes, newest first, back to the compacted revision. Each request scans a
   * bounded part of the history; continue from `nextBefore`.
   */
  changes(request: MessageInit<ChangesRequest>, options?: CallOptions): Promise<ChangesResponse>
  readonly history: EmbeddedHistory
  put(request: MessageInit<PutRequest>, options?: CallOptions): Promise<PutResponse>
  deleteRange(
    request: MessageInit<DeleteRangeRequest>,
    options?: CallOptions,
  ): Promise<DeleteRangeResponse>
  txn(request: MessageInit<TxnRequest>, options?: CallOptions): Promise<TxnResponse>
  /**
   * With `physical`, resolves when this member has deleted the compacted history and freed its space. The other members
   * do that independently. Space that a long read still needs is freed after that read.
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
  leaseLeases(options?: CallOptions): Promise<LeaseLeasesResponse>
  /**
   * Returns the CRC-32C of this member's history up to `revision` (0 for the current one). It
   * matches etcd's for the same history, on either engine.
   * @throws MetastoreError `future-revision`, `compacted`
   */
  hashKv(request: MessageInit<HashKVRequest>, options?: CallOptions): Promise<HashKVResponse>
  /**
   * Opens a watch stream that sends its responses to `sink`. The sink is never called synchronously
   * from a store or stream method. The caller must close the stream. If the sink throws, the stream
   * is closed and the error is logged.
   */
  watch(sink: WatchSink): EmbeddedWatchStream
  /**
   * Transfers leadership to a voter, and resolves when it has become the leader.
   * @throws MetastoreError `not-leader` if this member is not the leader, `bad-leader-transferee`
   * if the target is not a voter, `request-timed-out`
   */
  moveLeader(targetId: bigint | number, options?: CallOptions): Promise<void>
  /**
   * Lists alarms of one type (NONE for all), or activates or deactivates one. Under NOSPACE, writes
   * that add data fail with `no-space`. Under CORRUPT, all writes fail with `cluster-corrupt`.
   * @throws MetastoreError `unknown-alarm`
   */
  alarm(request: MessageInit<AlarmRequest>, options?: CallOptions): Promise<AlarmResponse>
  /**
   * Validates, enables or cancels a downgrade to an earlier etcd API version.
   * @throws MetastoreError `malformed-downgrade-version`, `invalid-downgrade-version`,
   * `downgrade-under-way`, `no-cluster-version`, `unknown-method`
   */
  downgrade(
    request: MessageInit<DowngradeRequest>,
    options?: CallOptions,
  ): Promise<DowngradeResponse>
}

/** Who changed what and when. */
export interface EmbeddedHistory extends ProgramHistory {
  /**
   * Lists changes with their revision info, newest revision first. Each request does bounded work;
   * continue from `nextBefore` and `nextResumeAt`.
   */
  list(
    request: MessageInit<ListHistoryRequest>,
    options?: CallOptions,
  ): Promise<ListHistoryResponse>
  /** Returns the info of each key's last change, even if that revision has been compacted. */
  info(request: MessageInit<KeyInfoRequest>, options?: CallOptions): Promise<KeyInfoResponse>
  /**
   * Returns the last revision at or before a time.
   * @throws MetastoreError `compacted`, `time-not-recorded`, `future-revision`, `invalid-revision`
   */
  resolve(
    request: MessageInit<ResolveTimeRequest>,
    options?: CallOptions,
  ): Promise<ResolveTimeResponse>
  /**
   * Returns one page of the keys that differ between two revisions, in key order.
   * @throws MetastoreError `compacted`, `future-revision`, `invalid-revision`
   */
  diff(request: MessageInit<DiffRequest>, options?: CallOptions): Promise<DiffResponse>
  /**
   * Restores a range to an earlier revision, in one new revision. Skips leased keys (unless one replaced a setting), rollout
   * state, existing consumer offsets and topic metadata.
   * @throws MetastoreError `rollback-conflict`, `rollback-too-large`, and the errors of {@link diff}
   * and of other writes
   */
  rollback(request: MessageInit<RollbackRequest>, options?: CallOptions): Promise<RollbackResponse>
}

/** A stream that multiplexes watches. Watch IDs are unique within the stream. */
export interface EmbeddedWatchStream extends Omit<WatchStream, 'create' | 'cancel'> {
  /** @throws TypeError naming the invalid field */
  create(request: MessageInit<WatchCreateRequest>): void
  /** Ignores unknown IDs. */
  cancel(watchId: bigint | number): void
}
