import { hasCode } from '../../base/errors/errors.js'
import { systemRandom } from '../../base/random.js'
import { WatchService } from '../../wire/generated/services.js'
import { type Event, WatchRequest, WatchResponse } from '../../wire/index.js'
import type { Link } from './channel.js'
import type { GrpcCall } from './grpc-call.js'
import { errorOf, errorOfRejection } from './open-call.js'
import type { RemoteWatch } from './remote-watch.js'
import { isPastEnd, unsharedEnd } from './unshared-range.js'

const { path } = WatchService.watch
/** The watch ID of a response to a progress request. */
const noWatchId = -1n
const maxUnansweredCreates = 256
/** A server accepts messages of at least this size on a stream. */
const safeRequestBytes = 64 * 1024

export interface WatchCallListener {
  /** Every watch that was started has been created or rejected. */
  onEstablished(): void
  /** The server rejected or canceled a watch. */
  onCanceled(watch: RemoteWatch, response: WatchResponse): void
  /** Called at most once, and not after `close`. */
  onEnd(error: unknown): void
}

/** One start of a watch on the stream. */
interface Slot {
  readonly watch: RemoteWatch
  readonly requestedId: bigint
  readonly requestBytes: number
  /** Whether the request has an {@link unsharedEnd}. */
  readonly isWidened: boolean
  /** Known once the server has created the watch. */
  id?: bigint
  isCanceled: boolean
  fragments: (readonly Event[])[]
  receivedBytes: number
}

/** One Watch stream, which carries any number of watches. It opens with the first of them. */
export class WatchCall {
  readonly link: Link
  readonly #listener: WatchCallListener
  readonly #unsent = new Set<RemoteWatch>()
  /** In the order of their create requests, which is the order of the responses. */
  readonly #unanswered: Slot[] = []
  readonly #slots = new Map<RemoteWatch, Slot>()
  readonly #slotsById = new Map<bigint, Slot>()
  readonly #awaitingProgress = new Set<RemoteWatch>()
  /** Watches whose user may read no more than their exact range. */
  readonly #exactOnly = new WeakSet<RemoteWatch>()
  #call: GrpcCall | undefined
  #lastId = 0n
  /**
   * Whether the server uses the watch IDs that we request. `etcd grpc-proxy` numbers watches from
   * 0 instead. It also answers create requests out of order, and does not support progress requests.
   */
  #isMember: boolean | undefined
  #isClosed = false

  constructor(link: Link, listener: WatchCallListener) {
    this.link = link
    this.#listener = listener
  }

  /** A watch whose create request may have ended the stream by its size. */
  get oversizedWatch(): RemoteWatch | undefined {
    return this.#unanswered.find(({ requestBytes }) => requestBytes > safeRequestBytes)?.watch
  }

  /** Whether a create request is waiting for its response. */
  get isCreating(): boolean {
    return this.#unanswered.length > 0
  }

  /** Whether no watch is left on the stream. */
  get isEmpty(): boolean {
    return this.#slots.size + this.#unsent.size === 0
  }

  /** Whether the server has created the watch and still sends its events. */
  isRunning(watch: RemoteWatch): boolean {
    const slot = this.#slots.get(watch)
    return slot?.id !== undefined && !slot.isCanceled
  }

  start(watch: RemoteWatch): void {
    this.remove(watch)
    this.#unsent.add(watch)
    this.#sendCreates()
  }

  suspend(watch: RemoteWatch): void {
    const slot = this.#slots.get(watch)
    if (slot !== undefined) this.#cancel(slot)
  }

  /** The watch gets no further responses. */
  remove(watch: RemoteWatch): void {
    this.#unsent.delete(watch)
    this.#awaitingProgress.delete(watch)
    const slot = this.#slots.get(watch)
    if (slot === undefined) return
    this.#slots.delete(watch)
    if (slot.id !== undefined) this.#slotsById.delete(slot.id)
    this.#cancel(slot)
  }

  /** The server ignores the request while any watch on the stream is behind. */
  requestProgress(watch: RemoteWatch): void {
    if (!this.#isMember || this.#slots.get(watch)?.id === undefined) return
    // One response serves all who wait. A watch that asks twice has found the request ignored.
    if (this.#awaitingProgress.has(watch)) this.#awaitingProgress.clear()
    if (this.#awaitingProgress.add(watch).size === 1) this.#send(encode({ progressRequest: {} }))
  }

  close(): void {
    this.#isClosed = true
    this.#call?.cancel()
  }

  #cancel(slot: Slot): void {
    if (slot.isCanceled) return
    slot.isCanceled = true
    if (slot.id !== undefined) this.#send(encode({ cancelRequest: { watchId: slot.id } }))
  }

  #sendCreates(): void {
    for (const watch of this.#unsent) {
      if (this.#unanswered.length >= (this.#isMember ? maxUnansweredCreates : 1)) return
      this.#unsent.delete(watch)
      const requestedId = ++this.#lastId
      const { request } = watch
      const widens = this.#isMember === false && !this.#exactOnly.has(watch)
      const widenedEnd = widens ? unsharedEnd(request, systemRandom) : undefined
      const rangeEnd = widenedEnd ?? request.rangeEnd
      const message = encode({ createRequest: { ...request, rangeEnd, watchId: requestedId } })
      const slot: Slot = {
        watch,
        requestedId,
        requestBytes: message.length,
        isWidened: widenedEnd !== undefined,
        isCanceled: false,
        fragments: [],
        receivedBytes: 0,
      }
      this.#slots.set(watch, slot)
      this.#unanswered.push(slot)
      this.#send(message)
    }
  }

  #send(message: Buffer): void {
    if (this.#isClosed) return
    if (this.#call !== undefined) {
      this.#call.send(message)
      return
    }
    const { connection, metadata } = this.link
    try {
      this.#call = connection.call(
        { path, metadata, message, staysOpen: true },
        { onMessage: (bytes) => this.#receive(bytes), onEnd: (end) => this.#end(errorOf(end)) },
      )
    } catch (error) {
      this.#end(error)
    }
  }

  #end(error: unknown): void {
    this.close()
    this.#listener.onEnd(error)
  }

  #receive(bytes: Buffer): void {
    const response = WatchResponse.decode(bytes)
    if (response.created) this.#onCreated(response)
    else if (response.watchId === noWatchId) this.#onProgress(response)
    else this.#onResponse(response, bytes.length)
  }

  #onCreated(response: WatchResponse): void {
    const slot = this.#unanswered.shift()
    if (slot === undefined) return
    const { watchId, canceled } = response
    if (!canceled && this.#isMember === undefined) {
      this.#isMember = watchId === slot.requestedId
      // This request was sent before we knew that it needs an unshared range.
      if (!this.#isMember && !slot.isCanceled) this.start(slot.watch)
    }
    if (slot.isCanceled) {
      if (!canceled) this.#send(encode({ cancelRequest: { watchId } }))
    } else if (canceled && slot.isWidened && mayBeDenial(response)) {
      this.#exactOnly.add(slot.watch)
      this.start(slot.watch)
    } else if (canceled) {
      this.#listener.onCanceled(slot.watch, response)
    } else {
      slot.id = watchId
      this.#slotsById.set(watchId, slot)
      slot.watch.receive(response, 0)
    }
    this.#sendCreates()
    if (this.#unanswered.length === 0 && !this.#isClosed) this.#listener.onEstablished()
  }

  #onProgress(response: WatchResponse): void {
    const watches = [...this.#awaitingProgress]
    this.#awaitingProgress.clear()
    if (!response.canceled) for (const watch of watches) watch.receiveProgress(response)
  }

  #onResponse(response: WatchResponse, bytes: number): void {
    const slot = this.#slotsById.get(response.watchId)
    if (slot === undefined) return
    if (response.canceled || response.compactRevision !== 0) {
      // A suspended watch learns of a compaction or a lost permission when it resumes.
      if (!slot.isCanceled) this.#listener.onCanceled(slot.watch, { ...response, canceled: true })
      return
    }
    slot.fragments.push(response.events)
    slot.receivedBytes += bytes
    // A watch cannot resume within a revision, so it gets all fragments or none.
    if (response.fragment) return
    const { fragments, receivedBytes } = slot
    slot.fragments = []
    slot.receivedBytes = 0
    const whole = fragments.length === 1 ? response : { ...response, events: fragments.flat() }
    if (!slot.isWidened || whole.events.length === 0) {
      slot.watch.receive(whole, receivedBytes)
      return
    }
    const { request } = slot.watch
    const events = whole.events.filter(({ kv }) => !isPastEnd(request, kv.key))
    // Without events, the response would pass for a progress notification.
    if (events.length > 0) slot.watch.receive({ ...whole, events }, receivedBytes)
  }
}

/** Some versions of `etcd grpc-proxy` give no reason for a rejection. */
export function mayBeDenial({ cancelReason }: WatchResponse): boolean {
  return hasCode(errorOfRejection(cancelReason), 'permission-denied', 'watch-canceled')
}

function encode(request: Partial<WatchRequest>): Buffer {
  return WatchRequest.encode(WatchRequest.create(request))
}
