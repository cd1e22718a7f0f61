import { types } from 'node:util'
import type { MetastoreError } from '../base/errors.js'
import { queueMicrotask } from '../base/timers.js'
import type { RaftStatus } from '../consensus/driver/index.js'
import type { CallOptions, MemberInfo, StorageStatus, Store, WatchStatus } from '../store/index.js'
import type { MembersOptions } from '../store/store.js'
import type { WatchSink, WatchStream } from '../store/watch/index.js'
import {
  alarmRequestFields,
  changesRequestFields,
  compactionRequestFields,
  deleteRangeRequestFields,
  downgradeRequestFields,
  hashKVRequestFields,
  leaseGrantRequestFields,
  leaseKeepAliveRequestFields,
  leaseRevokeRequestFields,
  leaseTimeToLiveRequestFields,
  putRequestFields,
  rangeRequestFields,
  txnRequestFields,
  watchCreateRequestFields,
} from '../wire/generated/request-fields.js'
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
  HashResponse,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  SnapshotResponse,
  TxnRequest,
  TxnResponse,
  WatchCreateRequest,
  WatchResponse,
} from '../wire/index.js'
import type { MessageFields } from '../wire/message-fields.js'
import { ArgumentReader, type CheckedOptions } from './argument-reader.js'
import type { EmbeddedStore, EmbeddedWatchStream, MessageInit } from './embedded-store.js'

export interface CheckedStoreOptions {
  /** Maximum request size, the same as for network requests. */
  readonly maxRequestBytes: number
  /** Called when a sink throws, after its stream has been closed. */
  readonly onSinkFailure: (error: unknown) => void
}

/**
 * Wraps the store for in-process callers, validating and copying their arguments. Network requests
 * skip this, because decoding already guarantees their types.
 */
export class CheckedStore implements EmbeddedStore {
  readonly #store: Store
  readonly #options: CheckedStoreOptions

  constructor(store: Store, options: CheckedStoreOptions) {
    this.#store = store
    this.#options = options
  }

  range(request: MessageInit<RangeRequest>, options?: CallOptions): Promise<RangeResponse> {
    return this.#call('range', rangeRequestFields, request, options, (own, ownOptions) =>
      this.#store.range(own, ownOptions),
    )
  }

  rangeStream(
    request: MessageInit<RangeRequest>,
    options?: CallOptions,
  ): AsyncIterable<RangeResponse> {
    const reader = this.#reader('rangeStream')
    const own = runNow(() => reader.message(request, rangeRequestFields))
    return stream(
      () => reader.options(options),
      (ownOptions) => this.#store.rangeStream(own(), ownOptions),
    )
  }

  snapshot(options?: CallOptions): AsyncIterable<SnapshotResponse> {
    const reader = this.#reader('snapshot')
    return stream(
      () => reader.options(options),
      (ownOptions) => this.#store.snapshot(ownOptions),
    )
  }

  changes(request: MessageInit<ChangesRequest>, options?: CallOptions): Promise<ChangesResponse> {
    return this.#call('changes', changesRequestFields, request, options, (own, ownOptions) =>
      this.#store.changes(own, ownOptions),
    )
  }

  put(request: MessageInit<PutRequest>, options?: CallOptions): Promise<PutResponse> {
    return this.#call('put', putRequestFields, request, options, (own, ownOptions) =>
      this.#store.put(own, ownOptions),
    )
  }

  deleteRange(
    request: MessageInit<DeleteRangeRequest>,
    options?: CallOptions,
  ): Promise<DeleteRangeResponse> {
    return this.#call(
      'deleteRange',
      deleteRangeRequestFields,
      request,
      options,
      (own, ownOptions) => this.#store.deleteRange(own, ownOptions),
    )
  }

  txn(request: MessageInit<TxnRequest>, options?: CallOptions): Promise<TxnResponse> {
    return this.#call('txn', txnRequestFields, request, options, (own, ownOptions) =>
      this.#store.txn(own, ownOptions),
    )
  }

  compact(
    request: MessageInit<CompactionRequest>,
    options?: CallOptions,
  ): Promise<CompactionResponse> {
    return this.#call('compact', compactionRequestFields, request, options, (own, ownOptions) =>
      this.#store.compact(own, ownOptions),
    )
  }

  leaseGrant(
    request: MessageInit<LeaseGrantRequest>,
    options?: CallOptions,
  ): Promise<LeaseGrantResponse> {
    return this.#call('leaseGrant', leaseGrantRequestFields, request, options, (own, ownOptions) =>
      this.#store.leaseGrant(own, ownOptions),
    )
  }

  leaseRevoke(
    request: MessageInit<LeaseRevokeRequest>,
    options?: CallOptions,
  ): Promise<LeaseRevokeResponse> {
    return this.#call(
      'leaseRevoke',
      leaseRevokeRequestFields,
      request,
      options,
      (own, ownOptions) => this.#store.leaseRevoke(own, ownOptions),
    )
  }

  leaseKeepAlive(
    request: MessageInit<LeaseKeepAliveRequest>,
    options?: CallOptions,
  ): Promise<LeaseKeepAliveResponse> {
    return this.#call(
      'leaseKeepAlive',
      leaseKeepAliveRequestFields,
      request,
      options,
      (own, ownOptions) => this.#store.leaseKeepAlive(own, ownOptions),
    )
  }

  leaseTimeToLive(
    request: MessageInit<LeaseTimeToLiveRequest>,
    options?: CallOptions,
  ): Promise<LeaseTimeToLiveResponse> {
    return this.#call(
      'leaseTimeToLive',
      leaseTimeToLiveRequestFields,
      request,
      options,
      (own, ownOptions) => this.#store.leaseTimeToLive(own, ownOptions),
    )
  }

  hashKv(request: MessageInit<HashKVRequest>, options?: CallOptions): Promise<HashKVResponse> {
    return this.#call('hashKv', hashKVRequestFields, request, options, (own, ownOptions) =>
      this.#store.hashKv(own, ownOptions),
    )
  }

  async defragment(options?: CallOptions): Promise<void> {
    return withOptions(this.#reader('defragment').options(options), (own) =>
      this.#store.defragment(own),
    )
  }

  async leaseLeases(options?: CallOptions): Promise<LeaseLeasesResponse> {
    return withOptions(this.#reader('leaseLeases').options(options), (own) =>
      this.#store.leaseLeases(own),
    )
  }

  async hash(options?: CallOptions): Promise<HashResponse> {
    return withOptions(this.#reader('hash').options(options), (own) => this.#store.hash(own))
  }

  async moveLeader(targetId: bigint | number, options?: CallOptions): Promise<void> {
    const reader = this.#reader('moveLeader')
    const id = reader.id('targetId', targetId)
    return withOptions(reader.options(options), (own) => this.#store.moveLeader(id, own))
  }

  alarm(request: MessageInit<AlarmRequest>, options?: CallOptions): Promise<AlarmResponse> {
    return this.#call('alarm', alarmRequestFields, request, options, (own, ownOptions) =>
      this.#store.alarm(own, ownOptions),
    )
  }

  downgrade(
    request: MessageInit<DowngradeRequest>,
    options?: CallOptions,
  ): Promise<DowngradeResponse> {
    return this.#call('downgrade', downgradeRequestFields, request, options, (own, ownOptions) =>
      this.#store.downgrade(own, ownOptions),
    )
  }

  async members(options?: MembersOptions): Promise<readonly MemberInfo[]> {
    const reader = this.#reader('members')
    return withOptions(reader.options(options, ['linearizable']), (own) => this.#store.members(own))
  }

  watch(sink: WatchSink): EmbeddedWatchStream {
    const { onSinkFailure } = this.#options
    const checked = this.#reader('watch').sink(sink)
    const asyncSink = new AsyncSink(checked, (own) => this.#store.watch(own), onSinkFailure)
    return new CheckedWatchStream(asyncSink, (method) => this.#reader(method))
  }

  watchStatus(): WatchStatus {
    return this.#store.watchStatus()
  }

  clusterVersion(): string | undefined {
    return this.#store.clusterVersion()
  }

  header(): ResponseHeader {
    return this.#store.header()
  }

  getRaftStatus(): RaftStatus {
    return this.#store.getRaftStatus()
  }

  storageStatus(): StorageStatus {
    return this.#store.storageStatus()
  }

  close(): Promise<void> {
    return this.#store.close()
  }

  #reader(method: string): ArgumentReader {
    return new ArgumentReader(method, this.#options.maxRequestBytes)
  }

  async #call<Request, Response>(
    method: string,
    fields: MessageFields<Request>,
    request: unknown,
    options: unknown,
    run: (request: Request, options: CallOptions) => Promise<Response>,
  ): Promise<Response> {
    const reader = this.#reader(method)
    const own = reader.message(request, fields)
    return withOptions(reader.options(options), (ownOptions) => run(own, ownOptions))
  }
}

/** Calls `open` on the first iteration, and releases the caller's signal when iteration stops. */
async function* stream<Response>(
  options: () => CheckedOptions,
  open: (options: CallOptions | undefined) => AsyncIterable<Response>,
): AsyncGenerator<Response, void> {
  const { signal } = options()
  try {
    yield* open(signal && { signal: signal.source })
  } finally {
    signal?.release()
  }
}

/** Calls `run` immediately and returns a function that returns its result or rethrows its error. */
function runNow<Result>(run: () => Result): () => Result {
  try {
    const result = run()
    return () => result
  } catch (error) {
    return () => {
      throw error
    }
  }
}

/** Calls `run` with the options, then releases the caller's signal. */
async function withOptions<Response>(
  { values, signal }: CheckedOptions,
  run: (options: MembersOptions) => Promise<Response>,
): Promise<Response> {
  if (signal === undefined) return run(values)
  try {
    return await run({ ...values, signal: signal.source })
  } finally {
    signal.release()
  }
}

/**
 * Delivers responses to the caller's sink in a separate microtask, so the sink can safely call back
 * into the store, and an exception closes only its own stream.
 */
class AsyncSink implements WatchSink {
  readonly stream: WatchStream
  readonly #sink: WatchSink
  readonly #onFailure: (error: unknown) => void
  /**
   * Responses for the next microtask. The queue stays short, because {@link send} applies
   * backpressure.
   */
  #queue: WatchResponse[] = []
  #isDelivering = false
  #isSinkFull = false
  /** Whether the server is waiting for {@link WatchStream.drained}. */
  #isServerWaiting = false
  /** The error that closed the stream, until it is delivered to the sink. */
  #endError: MetastoreError | undefined

  constructor(
    sink: WatchSink,
    open: (sink: WatchSink) => WatchStream,
    onFailure: (error: unknown) => void,
  ) {
    this.#sink = sink
    this.#onFailure = onFailure
    this.stream = open(this)
  }

  send(response: WatchResponse): boolean {
    this.#queue.push(response)
    this.#deliverSoon()
    if (this.#isSinkFull) this.#isServerWaiting = true
    return !this.#isSinkFull
  }

  /**
   * Flushes the queue, even to a full sink, and then delivers the error, because {@link drained}
   * will not be called again.
   */
  ended(error: MetastoreError): void {
    this.#endError = error
    this.drained()
  }

  drained(): void {
    this.#isSinkFull = false
    this.#deliverSoon()
  }

  close(): void {
    this.#queue = []
    this.#endError = undefined
    this.stream.close()
  }

  #deliverSoon(): void {
    if (this.#isDelivering || this.#isSinkFull) return
    this.#isDelivering = true
    queueMicrotask(() => {
      this.#deliver()
      this.#isDelivering = false
      if (this.#isSinkFull || !this.#isServerWaiting) return
      this.#isServerWaiting = false
      this.stream.drained()
    })
  }

  #deliver(): void {
    try {
      while (!this.#isSinkFull || this.#endError !== undefined) {
        const response = this.#queue.shift()
        if (response === undefined) break
        this.#isSinkFull = this.#catchLater(this.#sink.send(response)) === false
      }
      const error = this.#endError
      this.#endError = undefined
      if (error !== undefined) this.#catchLater(this.#sink.ended?.(error))
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Handles the rejection of an async sink method. */
  #catchLater(result: unknown): unknown {
    if (types.isPromise(result)) result.catch(this.#fail)
    return result
  }

  readonly #fail = (error: unknown): void => {
    this.close()
    this.#onFailure(error)
  }
}

/** A watch stream that validates its arguments. */
class CheckedWatchStream implements EmbeddedWatchStream {
  readonly #sink: AsyncSink
  readonly #reader: (method: string) => ArgumentReader

  constructor(sink: AsyncSink, reader: (method: string) => ArgumentReader) {
    this.#sink = sink
    this.#reader = reader
  }

  create(request: MessageInit<WatchCreateRequest>): void {
    const own = this.#reader('watch.create').message(request, watchCreateRequestFields)
    this.#sink.stream.create(own)
  }

  cancel(watchId: bigint | number): void {
    this.#sink.stream.cancel(this.#reader('watch.cancel').id('watchId', watchId))
  }

  requestProgress(): void {
    this.#sink.stream.requestProgress()
  }

  drained(): void {
    this.#sink.drained()
  }

  close(): void {
    this.#sink.close()
  }
}
