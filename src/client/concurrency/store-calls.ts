import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { Caller } from '../../base/caller.js'
import type { MetastoreError } from '../../base/errors/errors.js'
import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
  WatchCreateRequest,
  WatchResponse,
} from '../../wire/index.js'

export interface CallOptions {
  readonly signal?: CancelSignal | undefined
  /** Recorded with the revision that the request creates. */
  readonly reason?: string | undefined
  /** The request is idempotent, so it can be retried if the response is lost. */
  readonly repeatable?: boolean
  /** Overrides the identity given to `callsAs`. Remote stores ignore it. */
  readonly caller?: Caller | undefined
}

export interface PriorityOptions extends CallOptions {
  /** It guards a lock, leadership or registration, and must not queue behind other watches. */
  readonly urgent?: boolean | undefined
}

/** Receives watch responses. */
export interface WatchListener {
  /** Returns false if the sender has to wait until {@link WatchControl.drained} is called. */
  send(response: WatchResponse): boolean
  /** How far the reader is behind. Without it, all that was sent to a full listener counts. */
  readonly unreadBytes?: number
  /** Called when a remote watch has lost its stream, before it tries to resume. */
  interrupted?(): void
  /** Called when the watch terminates. No responses follow. */
  ended(error: MetastoreError): void
}

/** A stream for one watch; its owner closes it. */
export interface WatchControl {
  /** Called once. */
  create(request: Partial<WatchCreateRequest>): void
  drained(): void
  /** Asks for a progress notification. There may be none, for example during a disconnect. */
  requestProgress(): void
  close(): void
}

/** The store operations used by locks, elections and clients, in-process or remote. */
export interface StoreCalls {
  /**
   * What is known about the credentials before a request has ended: `pending` while they are with a
   * server that has not failed, or the error if the client certificate was rejected.
   */
  admission?(): 'pending' | Error | undefined
  // Properties are checked strictly, so a store that requires a caller must go through `callsAs`.
  readonly range: (request: Partial<RangeRequest>, options?: CallOptions) => Promise<RangeResponse>
  /** For stores whose `range` waits until earlier watches are created: one that does not. */
  urgentRange?(request: Partial<RangeRequest>, options?: CallOptions): Promise<RangeResponse>
  put(request: Partial<PutRequest>, options?: CallOptions): Promise<PutResponse>
  deleteRange(
    request: Partial<DeleteRangeRequest>,
    options?: CallOptions,
  ): Promise<DeleteRangeResponse>
  txn(request: Partial<TxnRequest>, options?: CallOptions): Promise<TxnResponse>
  leaseGrant(
    request: Partial<LeaseGrantRequest>,
    options?: CallOptions,
  ): Promise<LeaseGrantResponse>
  leaseRevoke(
    request: Partial<LeaseRevokeRequest>,
    options?: CallOptions,
  ): Promise<LeaseRevokeResponse>
  /** For stores that outlive their server: revokes the lease again if a recovery brings it back. */
  keepRevoked?(lease: bigint): void
  leaseKeepAlive(
    request: Partial<LeaseKeepAliveRequest>,
    options?: CallOptions,
  ): Promise<LeaseKeepAliveResponse>
  /**
   * The watch sees every write issued after `create`, and resumes after a disconnect without gaps
   * or duplicates.
   * @throws MetastoreError if the store or client is closed
   */
  watch(listener: WatchListener, options?: Pick<PriorityOptions, 'caller' | 'urgent'>): WatchControl
}

/** Reads without waiting for the application's watches. */
export function readUrgently(
  calls: StoreCalls,
  request: Partial<RangeRequest>,
  options: CallOptions,
): Promise<RangeResponse> {
  return calls.urgentRange?.(request, options) ?? calls.range(request, options)
}
