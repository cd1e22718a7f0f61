import type { ClientId } from '../../base/budgets/fair-queue.js'
import { emptyBuffer, toByteString } from '../../base/encoding/bytes.js'
import { errorCatalogue } from '../../base/errors/error-catalogue.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import type { ResponseHeader, WatchCreateRequest, WatchResponse } from '../../wire/index.js'
import { HeldRequests } from './held-requests.js'
import { afterAllKeys, type KeyInterval } from './interval-index.js'
import { eventFilter, keysOf, Watcher, type WatcherStream, type WatchKeys } from './watcher.js'

const emptyRangeReason = 'mvcc: watcher range is empty'
const duplicateIdReason = 'mvcc: duplicate watch ID provided on the WatchStream'
export const tooManyWatchesReason =
  'too many watches: cancel unused ones, or give the member more memory'
const zeroByte = '\0'
/** Delay before checking again on watchers that were still receiving events at a compaction. */
const compactionRetryMs = 100

/** Receives the responses of a watch stream. */
export interface WatchSink {
  /** Returns false if no more events should be sent until {@link WatchStream.drained} is called. */
  send(response: WatchResponse): boolean
  /** Called if server shutdown closes the stream. */
  ended?(error: MetastoreError): void
}

/**
 * Throws a MetastoreError if the client cannot read these keys. Called on watch creation, and for
 * each running watch when permissions change.
 */
export type WatchAccess = (
  keys: Pick<WatchCreateRequest, 'key' | 'rangeEnd'>,
  watch: 'created' | 'running',
) => void

/** One client's watches. Watch IDs are unique within the stream. */
export interface WatchStream {
  create(request: Partial<WatchCreateRequest>): void
  /** Unknown ids are ignored. */
  cancel(watchId: bigint): void
  /**
   * If all watches have received all events, sends one response with id -1 and the current revision. Otherwise the
   * request is ignored.
   */
  requestProgress(): void
  /** Call when the sink is writable again after {@link WatchSink.send} returned false. */
  drained(): void
  /**
   * Set while too many requests wait for the member to catch up. Await it before the next request.
   * @internal
   */
  readonly backlog?: Promise<void> | undefined
  /** Cancels all watches and sends no further responses. Idempotent. */
  close(): void
}

/** The hub's interface to its streams. */
export interface StreamHost {
  readonly clock: Clock
  readonly progressIntervalMs: number
  /** The last revision that was published. */
  readonly revision: number
  readonly compactedRevision: number
  /** Whether the watcher has received all of its events. */
  isSynced(watcher: Watcher): boolean
  header(revision: number): ResponseHeader
  /**
   * Returns false if its owner has no memory left for it. No event is sent before it returns, so
   * that the `created` response can come first.
   */
  register(watcher: Watcher): boolean
  unregister(watcher: Watcher): void
  drained(stream: HubStream): void
  closed(stream: HubStream): void
}

/** A {@link WatchHub} stream. Handles client requests and sends progress notifications. */
export class HubStream implements WatchStream, WatcherStream {
  readonly #watchers = new Map<bigint, Watcher>()
  #nextId = 0n
  #isPaused = false
  #isClosed = false
  #progressTimer: Timer | undefined
  /** The revision of a compaction that some watchers have yet to be notified past. */
  #compactedRevision: number | undefined
  #compactionTimer: Timer | undefined
  readonly #host: StreamHost
  readonly #sink: WatchSink
  readonly #access: WatchAccess
  readonly #catchUp: (() => Promise<void>) | undefined
  /** Created on demand, because most streams never see a denial. */
  #held: HeldRequests | undefined

  constructor(
    host: StreamHost,
    sink: WatchSink,
    access: WatchAccess,
    readonly client: ClientId,
    catchUp?: () => Promise<void>,
  ) {
    this.#host = host
    this.#sink = sink
    this.#access = access
    this.#catchUp = catchUp
  }

  get backlog(): Promise<void> | undefined {
    return this.#held?.backlog
  }

  get paused(): boolean {
    return this.#isPaused
  }

  send(response: WatchResponse): void {
    if (this.#isClosed) return
    if (!this.#sink.send(response)) this.#isPaused = true
  }

  create(request: Partial<WatchCreateRequest>): void {
    if (this.#isClosed) return
    const { revision } = this.#host
    const rejection = this.#rejectionOf(request, 'created')
    // Even the leader may not have applied a grant that the client has seen acknowledged.
    const caughtUp = rejection === undefined ? undefined : this.#catchUp?.()
    if (caughtUp === undefined && this.#held?.isEmpty !== false) {
      this.#create(request, rejection, revision)
      return
    }
    const bytes = (request.key?.length ?? 0) + (request.rangeEnd?.length ?? 0)
    this.#held ??= new HeldRequests()
    this.#held.add(() => this.#createHeld(request, revision), bytes, caughtUp)
  }

  /** The wait costs the watch no event, unless those events have been compacted meanwhile. */
  #createHeld(request: Partial<WatchCreateRequest>, arrivalRevision: number): void {
    if (this.#isClosed) return
    const revision = Math.max(arrivalRevision, this.#host.compactedRevision)
    this.#create(request, this.#rejectionOf(request, 'created'), revision)
  }

  /** A watch without a start revision gets the events after `revision`. */
  #create(
    request: Partial<WatchCreateRequest>,
    rejection: string | undefined,
    revision: number,
  ): void {
    const startRevision = request.startRevision ?? 0
    const interval = intervalOf(request)
    if (rejection !== undefined) {
      this.#reject(rejection)
    } else if (startRevision < 0) {
      this.#reject(errorCatalogue.compacted.message)
    } else if (interval === undefined) {
      this.#reject(emptyRangeReason)
    } else if (this.#isTaken(request.watchId)) {
      this.#reject(duplicateIdReason)
    } else {
      this.#accept(request, interval, startRevision, revision)
    }
  }

  #inOrder(serve: () => void): void {
    if (this.#held?.isEmpty === false) this.#held.add(serve)
    else serve()
  }

  cancel(watchId: bigint): void {
    this.#inOrder(() => this.#cancel(watchId))
  }

  #cancel(watchId: bigint): void {
    const watcher = this.#watchers.get(watchId)
    if (watcher !== undefined) this.endWatch(watcher)
  }

  endWatch(watcher: Watcher, reason?: string): void {
    this.#watchers.delete(watcher.id)
    this.#host.unregister(watcher)
    this.send(canceledResponse(this.#currentHeader(), watcher.id, reason))
  }

  /** Cancels watches for which the client has lost read permission. */
  permissionsChanged(): void {
    for (const watcher of this.#watchers.values()) {
      const rejection = this.#rejectionOf(keysOf(watcher), 'running')
      if (rejection !== undefined) this.endWatch(watcher, rejection)
    }
  }

  requestProgress(): void {
    this.#inOrder(() => this.#reportProgress())
  }

  #reportProgress(): void {
    if (this.#watchers.size === 0 || this.#isPaused) return
    for (const watcher of this.#watchers.values()) if (!this.canSendProgress(watcher)) return
    this.send(progressResponse(this.#currentHeader(), noWatchId))
  }

  /**
   * Sends progress to the watches that want it and could not resume after a compaction at
   * `revision`. Those with undelivered events, or a slow client, get it later.
   */
  compacting(revision: number): void {
    // The periodic timer runs whenever a watch wants notifications.
    if (this.#progressTimer === undefined) return
    this.#compactedRevision = revision
    this.#notifyPastCompaction()
  }

  drained(): void {
    this.#isPaused = false
    this.#host.drained(this)
    if (this.#compactionTimer === undefined) this.#notifyPastCompaction()
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#progressTimer?.cancel()
    this.#compactionTimer?.cancel()
    for (const watcher of this.#watchers.values()) this.#host.unregister(watcher)
    this.#watchers.clear()
    this.#host.closed(this)
  }

  /** Closes the stream on server shutdown. */
  end(error: MetastoreError): void {
    this.close()
    this.#sink.ended?.(error)
  }

  /** Returns the cancel reason in etcd's format, or undefined if the watch is permitted. */
  #rejectionOf(
    { key = emptyBuffer, rangeEnd = emptyBuffer }: WatchKeys,
    watch: 'created' | 'running',
  ): string | undefined {
    try {
      this.#access({ key: key.length === 0 ? Buffer.alloc(1) : key, rangeEnd }, watch)
      return undefined
    } catch (error) {
      if (!(error instanceof MetastoreError)) throw error
      return `rpc error: code = ${error.status} desc = ${error.message}`
    }
  }

  #accept(
    request: Partial<WatchCreateRequest>,
    interval: KeyInterval,
    startRevision: number,
    revision: number,
  ): void {
    const watcher = new Watcher(this, request.watchId || this.#freeId(), {
      interval,
      filter: eventFilter(request.prevKv ?? false, request.filters),
      fragment: request.fragment ?? false,
      progressNotify: request.progressNotify ?? false,
      startRevision,
      nextRevision: startRevision === 0 ? revision + 1 : startRevision,
    })
    if (!this.#host.register(watcher)) {
      this.#reject(tooManyWatchesReason)
      return
    }
    this.#watchers.set(watcher.id, watcher)
    // Clients resume from this header's revision.
    this.send(createdResponse(this.#host.header(revision), watcher.id))
    if (watcher.progressNotify) this.#scheduleProgress()
  }

  /** Id 0 means that the server chooses one. */
  #isTaken(watchId: bigint | undefined): boolean {
    return watchId !== undefined && watchId !== 0n && this.#watchers.has(watchId)
  }

  #reject(reason: string): void {
    this.send(rejectedResponse(this.#currentHeader(), reason))
  }

  #currentHeader(): ResponseHeader {
    return this.#host.header(this.#host.revision)
  }

  #freeId(): bigint {
    while (this.#watchers.has(this.#nextId)) this.#nextId++
    return this.#nextId++
  }

  /** All watches of the stream share a timer. It runs only while one of them wants progress notifications. */
  #scheduleProgress(): void {
    if (this.#progressTimer !== undefined || this.#isClosed) return
    const { clock, progressIntervalMs } = this.#host
    this.#progressTimer = clock.schedule(progressIntervalMs, () => {
      this.#progressTimer = undefined
      if (this.#notifyProgress()) this.#scheduleProgress()
    })
  }

  /**
   * A progress notification promises that all earlier events were sent, so none is sent before the
   * start revision.
   */
  canSendProgress(watcher: Watcher): boolean {
    return watcher.startRevision <= this.#host.revision && this.#host.isSynced(watcher)
  }

  /** Returns whether any watch wants progress notifications. */
  #notifyProgress(): boolean {
    let isWanted = false
    const header = this.#currentHeader()
    for (const watcher of this.#watchers.values()) {
      if (!watcher.progressNotify) continue
      isWanted = true
      const isDue = watcher.isIdle && this.canSendProgress(watcher) && !this.#isPaused
      watcher.isIdle = true
      if (isDue) this.#sendProgress(watcher, header)
    }
    return isWanted
  }

  #notifyPastCompaction(): void {
    const revision = this.#compactedRevision
    if (revision === undefined) return
    const header = this.#currentHeader()
    let isDone = true
    for (const watcher of this.#watchers.values()) {
      // `drained` continues from here.
      if (this.#isPaused) return
      const { progressNotify, reportedRevision, state } = watcher
      if (!progressNotify || reportedRevision >= revision || state === 'ended') continue
      if (this.canSendProgress(watcher)) this.#sendProgress(watcher, header)
      else isDone = false
    }
    if (isDone || this.#isClosed) {
      this.#compactedRevision = undefined
      return
    }
    this.#compactionTimer ??= this.#host.clock.schedule(compactionRetryMs, () => {
      this.#compactionTimer = undefined
      this.#notifyPastCompaction()
    })
  }

  #sendProgress(watcher: Watcher, header: ResponseHeader): void {
    watcher.reportedRevision = header.revision
    this.send(progressResponse(header, watcher.id))
  }
}

/** Returns `undefined` if the range is empty. */
function intervalOf(request: Partial<WatchCreateRequest>): KeyInterval | undefined {
  const start = toByteString(request.key ?? new Uint8Array()) || zeroByte
  const end = toByteString(request.rangeEnd ?? new Uint8Array())
  if (end === '') return { start, end: undefined }
  if (end === zeroByte) return { start, end: afterAllKeys }
  return start < end ? { start, end } : undefined
}

/** The watch ID for rejected requests and requested progress notifications. */
const noWatchId = -1n

function createdResponse(header: ResponseHeader, watchId: bigint): WatchResponse {
  return response(header, watchId, { created: true })
}

function rejectedResponse(header: ResponseHeader, reason: string): WatchResponse {
  return response(header, noWatchId, { created: true, canceled: true, cancelReason: reason })
}

function canceledResponse(
  header: ResponseHeader,
  watchId: bigint,
  cancelReason = '',
): WatchResponse {
  return response(header, watchId, { canceled: true, cancelReason })
}

export function compactedResponse(
  header: ResponseHeader,
  watchId: bigint,
  compactRevision: number,
): WatchResponse {
  return response(header, watchId, { canceled: true, compactRevision })
}

function progressResponse(header: ResponseHeader, watchId: bigint): WatchResponse {
  return response(header, watchId, {})
}

function response(
  header: ResponseHeader,
  watchId: bigint,
  fields: Partial<WatchResponse>,
): WatchResponse {
  return {
    header,
    watchId,
    created: false,
    canceled: false,
    compactRevision: 0,
    cancelReason: '',
    fragment: false,
    events: [],
    ...fields,
  }
}
