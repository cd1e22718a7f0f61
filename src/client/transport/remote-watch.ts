import type { MetastoreError } from '../../base/errors/errors.js'
import { WatchCreateRequest, type WatchResponse } from '../../wire/index.js'
import type { WatchControl, WatchListener } from '../concurrency/index.js'

/**
 * How far a listener may fall behind before its watch is suspended, and a compaction can end it.
 * Responses in flight are then discarded, and requested again on resuming.
 */
const suspendAfterBytes = 16 * 1024 * 1024

/** Runs watches on a server. */
export interface WatchHost {
  /** Starts the watch from {@link RemoteWatch.request}, in place of any earlier start. */
  start(watch: RemoteWatch): void
  /** Cancels the watch on the server. */
  suspend(watch: RemoteWatch): void
  requestProgress(watch: RemoteWatch): void
  remove(watch: RemoteWatch): void
}

/**
 * The position of one watch, from which it resumes without gaps or duplicates. Pausing the shared
 * stream would stall other watches, so a watch with a slow listener is suspended instead.
 */
export class RemoteWatch implements WatchControl {
  readonly #host: WatchHost
  readonly #listener: WatchListener
  readonly #onSettled: () => void
  #request = WatchCreateRequest.create()
  /** The next revision to receive, or 0 to start at the creation of the watch. */
  #nextRevision = 0
  #isCreated = false
  #isClosed = false
  /** Bytes sent to the listener since it became full, but no more than it has yet to read. */
  #excessBytes: number | undefined

  /** @param onSettled Called once, when a server has first created the watch or it is closed. */
  constructor(host: WatchHost, listener: WatchListener, onSettled: () => void) {
    this.#host = host
    this.#listener = listener
    this.#onSettled = onSettled
  }

  /** The request for the events that the listener has not received. */
  get request(): WatchCreateRequest {
    return { ...this.#request, startRevision: this.#nextRevision }
  }

  get isSuspended(): boolean {
    return (this.#excessBytes ?? 0) > suspendAfterBytes
  }

  create(request: Partial<WatchCreateRequest>): void {
    if (this.#isClosed) return
    this.#request = WatchCreateRequest.create(request)
    this.#nextRevision = this.#request.startRevision
    this.#host.start(this)
  }

  drained(): void {
    const wasSuspended = this.isSuspended
    this.#excessBytes = undefined
    if (wasSuspended && !this.#isClosed) this.#host.start(this)
  }

  requestProgress(): void {
    if (!this.#isClosed) this.#host.requestProgress(this)
  }

  /** Idempotent. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#host.remove(this)
    if (!this.#isCreated) this.#onSettled()
  }

  /** Closes the watch and reports the error to its listener. */
  end(error: MetastoreError): void {
    if (this.#isClosed) return
    this.close()
    this.#listener.ended(error)
  }

  interrupted(): void {
    if (!this.#isClosed) this.#listener.interrupted?.()
  }

  /** Takes a response of whole revisions, whose encoded size was `bytes`. */
  receive(response: WatchResponse, bytes: number): void {
    if (this.#isClosed) return
    if (response.canceled) {
      this.close()
      this.#listener.send(response)
      return
    }
    if (this.isSuspended) return
    if (response.created) {
      if (this.#isCreated) return
      this.#isCreated = true
      this.#onSettled()
    }
    this.#advance(response)
    this.#deliver(response, bytes)
  }

  /**
   * Takes the response to a progress request. etcd 3.4 sends it ahead of pending events, so it is
   * no position to resume from.
   */
  receiveProgress(response: WatchResponse): void {
    if (!this.#isClosed && !this.isSuspended) this.#deliver(response, 0)
  }

  #deliver(response: WatchResponse, bytes: number): void {
    if (this.#listener.send(response)) {
      // A listener that has room again may never call `drained`.
      this.drained()
      return
    }
    const sentBytes = this.#excessBytes === undefined ? 0 : this.#excessBytes + bytes
    this.#excessBytes = Math.min(sentBytes, this.#listener.unreadBytes ?? sentBytes)
    if (this.isSuspended) this.#host.suspend(this)
  }

  #advance({ created, events, header }: WatchResponse): void {
    if (created && this.#nextRevision !== 0) return
    // An empty response is a progress notification up to the header's revision.
    const reached = events.at(-1)?.kv.modRevision ?? header?.revision ?? 0
    this.#nextRevision = Math.max(this.#nextRevision, reached + 1)
  }
}
