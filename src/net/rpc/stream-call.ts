import { invariant, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { isPromise } from '../../base/runtime/realm.js'
import { okStatus, statusCodes } from './call-context.js'
import type { CallTransport } from './call-transport.js'
import type { Intercepted, StreamObserver } from './interceptor.js'
import type { ResponseSink, StreamRoute } from './method.js'
import { type CallRegistry, exceedsLimit, ServerCall } from './server-call.js'

/** `send` returns false once this many response bytes are unsent. */
const highWaterMarkBytes = 128 * 1024
/** Takes its place while memory is scarce. */
const scarceWaterMarkBytes = 16 * 1024
/** The drain listener is called once unsent bytes fall to this level. */
const lowWaterMarkBytes = highWaterMarkBytes / 2

/** A call that streams in at least one direction. */
export class StreamCall extends ServerCall implements ResponseSink<unknown> {
  readonly #route: StreamRoute & Intercepted
  readonly #requests: RequestStream<unknown>
  protected override readonly isIncremental = true
  #needsDrain = false
  #observer: StreamObserver | undefined
  #drainListener: () => void = () => {}

  constructor(transport: CallTransport, registry: CallRegistry, route: StreamRoute & Intercepted) {
    super(transport, registry, route.counts)
    this.#route = route
    this.#requests = new RequestStream(() => transport.startRead())
  }

  override start(): void {
    void this.#runHandler()
  }

  override onMessage(bytes: Buffer): void {
    this.received(bytes.length)
    if (this.rejectsSender(this.#route.method.limits, bytes.length)) return
    let request: unknown
    try {
      request = this.#route.method.request.decode(bytes)
    } catch (thrown) {
      if (exceedsLimit(thrown)) {
        this.#fail(thrown)
        return
      }
      const message = `grpc: failed to unmarshal the received message: ${messageOf(thrown)}`
      this.sendStatus({ code: statusCodes.internal, message })
      this.abort(new MetastoreError('malformed-message', message))
      return
    }
    try {
      for (const interceptor of this.#route.interceptors) interceptor.onRequest?.(request, this)
    } catch (thrown) {
      this.#fail(thrown)
      return
    }
    this.#observer?.received(request, bytes.length)
    this.#requests.push(request)
  }

  override onHalfClose(): void {
    this.#requests.end()
  }

  get isOpenEnded(): boolean {
    return this.#route.method.isBrief !== true
  }

  watchUploads(): (() => boolean) | undefined {
    return this.#route.method.limits?.watchUploads?.(this)
  }

  send(response: unknown): boolean {
    if (this.statusSent || this.aborted) return true
    const { transport } = this
    const isShared =
      transport.maxCopiedBytes !== undefined && this.#route.method.encodeShared !== undefined
    const parts = this.#encode(response, isShared)
    if (parts === undefined) return true
    this.#observer?.sent(
      response,
      parts.reduce((sum, { length }) => sum + length, 0),
    )
    const bytes =
      parts.length === 1
        ? transport.sendMessage(parts[0] as Buffer)
        : transport.sendMessageParts(parts)
    this.sent(bytes)
    this.addUnsent(bytes, isShared ? parts : undefined)
    if (this.unsentBytes >= highWaterMarkBytes) this.#needsDrain = true
    else if (this.unsentBytes >= scarceWaterMarkBytes && this.responseMemory?.isScarce) {
      this.#needsDrain = true
    }
    return !this.#needsDrain
  }

  onDrain(listener: () => void): void {
    this.#drainListener = listener
  }

  override onSent(bytes: number): void {
    super.onSent(bytes)
    if (!this.#needsDrain || this.unsentBytes > lowWaterMarkBytes) return
    this.#needsDrain = false
    if (!this.statusSent) this.#drainListener()
  }

  protected override onAbort(reason: MetastoreError): void {
    this.#requests.fail(reason)
  }

  async #runHandler(): Promise<void> {
    try {
      const { interceptors, stream } = this.#route
      for (const interceptor of interceptors) {
        const waiting = interceptor.onCall?.(this)
        if (!isPromise(waiting)) continue
        await waiting
        if (this.aborted) throw this.reason
      }
      for (const each of interceptors) this.#observer ??= each.observeStream?.(this)
      await stream(this.#requests, this, this)
      this.sendStatus(this.aborted ? this.registry.errorToStatus(this.reason) : okStatus)
    } catch (thrown) {
      const call = { path: this.#route.method.path, reason: this.reason }
      this.sendStatus(this.registry.errorToStatus(thrown, call))
    }
    this.#requests.end()
    this.registry.remove(this)
  }

  /**
   * An encoding error fails this call instead of being thrown, because the sender may serve many
   * calls, as with a watch event.
   */
  #encode(response: unknown, isShared: boolean): readonly Buffer[] | undefined {
    const { method } = this.#route
    try {
      return isShared ? method.encodeShared?.(response) : [method.response.encode(response)]
    } catch (thrown) {
      this.#fail(thrown)
      return undefined
    }
  }

  /** Fails the call after an error outside its handler, and aborts the handler. */
  #fail(thrown: unknown): void {
    this.sendStatus(this.registry.errorToStatus(thrown))
    this.abort(new MetastoreError('context-canceled', messageOf(thrown)))
  }
}

const done: IteratorReturnResult<undefined> = { done: true, value: undefined }

interface PendingRead<T> {
  resolve(result: IteratorResult<T, undefined>): void
  reject(reason: unknown): void
}

/**
 * The requests of a streaming call. Messages are read only on demand, so flow control stops the
 * client when the handler is not reading and requests cannot pile up in memory.
 */
class RequestStream<T> implements AsyncIterable<T>, AsyncIterator<T, undefined> {
  readonly #startRead: () => void
  #pendingRead: PendingRead<T> | undefined
  #state: 'open' | 'ended' | 'failed' = 'open'
  #failure: unknown

  /** Each call of `startRead` must be followed by {@link push} or {@link end}. */
  constructor(startRead: () => void) {
    this.#startRead = startRead
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  next(): Promise<IteratorResult<T, undefined>> {
    invariant(this.#pendingRead === undefined, 'stream requests are read one at a time')
    if (this.#state === 'failed') return Promise.reject(this.#failure)
    if (this.#state === 'ended') return Promise.resolve(done)
    return new Promise((resolve, reject) => {
      this.#pendingRead = { resolve, reject }
      this.#startRead()
    })
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.end()
    return Promise.resolve(done)
  }

  /** Does nothing once the stream has ended. */
  push(message: T): void {
    this.#takePendingRead()?.resolve({ done: false, value: message })
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ended'
    this.#takePendingRead()?.resolve(done)
  }

  /** Rejects the pending or next read with `reason`. */
  fail(reason: unknown): void {
    if (this.#state !== 'open') return
    this.#state = 'failed'
    this.#failure = reason
    this.#takePendingRead()?.reject(reason)
  }

  #takePendingRead(): PendingRead<T> | undefined {
    const pending = this.#pendingRead
    this.#pendingRead = undefined
    return pending
  }
}
