import { type ResponseMemory, UnsentResponses } from '../../base/budgets/response-memory.js'
import type { Caller } from '../../base/caller.js'
import { type CancelSignal, CancelSource } from '../../base/cancel-signal.js'
import type { Linked } from '../../base/collections.js'
import { abridge } from '../../base/encoding/quoting.js'
import { hasCode, invariant, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { isPromise } from '../../base/realm.js'
import type { RequestTiming } from '../../base/time/request-timing.js'
import { monotonicMs } from '../../base/time/timers.js'
import {
  type CallContext,
  type CallEndListener,
  type CallStatus,
  type ErrorToStatus,
  okStatus,
  type Peer,
  statusCodes,
} from './call-context.js'
import type { CallCounts } from './call-counts.js'
import type { CallTransport, TransportCall } from './call-transport.js'
import { clientOf } from './client-id.js'
import { inProcessPeer } from './in-process-peer.js'
import type { Intercepted, MethodInterceptor, StreamObserver } from './interceptor.js'
import type { ResponseSink, StreamRoute, UnaryRoute } from './method.js'
import type { RequestLimits } from './requests/request-limits.js'

/** The host's registry of running calls. */
export interface CallRegistry {
  readonly errorToStatus: ErrorToStatus
  readonly responseMemory?: ResponseMemory | undefined
  isRunning(call: ServerCall): boolean
  /** The call's handler has settled, or will never run. */
  remove(call: ServerCall): void
}

/**
 * An incoming call, independent of the host. It serves as its own context, listener and signal to
 * avoid per-call allocations.
 */
export abstract class ServerCall
  extends CancelSource
  implements CallContext, TransportCall, Linked
{
  linkedBefore: Linked | undefined = undefined
  linkedAfter: Linked | undefined = undefined
  timing: RequestTiming | undefined = undefined
  receivedBytes = 0
  sentBytes = 0
  protected readonly registry: CallRegistry
  protected readonly transport: CallTransport
  protected readonly counts: CallCounts
  readonly #startedMs: number
  #statusSent = false
  #caller: Caller | undefined
  #endListeners: CallEndListener[] | undefined
  /** Negative while the transport reports a message as sent before it returns its size. */
  protected unsentBytes = 0
  /** Created when a response first has to wait for the socket. */
  #unsent: UnsentResponses | undefined
  #isLost = false

  constructor(transport: CallTransport, registry: CallRegistry, counts: CallCounts) {
    super()
    this.transport = transport
    this.registry = registry
    this.counts = counts
    counts.started++
    this.#startedMs = counts.seconds === undefined ? 0 : monotonicMs()
  }

  get signal(): CancelSignal {
    return this
  }

  get timeoutMs(): number | undefined {
    return this.transport.timeoutMs
  }

  get peer(): Peer {
    return this.transport.peer
  }

  get caller(): Caller {
    invariant(this.#caller !== undefined, 'an interceptor has identified the caller')
    return this.#caller
  }

  set caller(caller: Caller) {
    this.#caller = caller
  }

  metadata(key: string): string | undefined {
    return this.transport.metadata(key)
  }

  override abort(reason: MetastoreError): void {
    if (this.aborted || !this.registry.isRunning(this)) return
    super.abort(reason)
    this.onAbort(reason)
  }

  onEnd(listener: CallEndListener): void {
    this.#endListeners ??= []
    this.#endListeners.push(listener)
  }

  get responseMemory(): ResponseMemory | undefined {
    return this.transport.peer === inProcessPeer ? undefined : this.registry.responseMemory
  }

  discard(): void {
    this.transport.reset()
    this.onCancel()
  }

  onCancel(): void {
    this.#isLost = true
    this.#unsent?.set(0)
    this.abort(new MetastoreError('context-canceled'))
  }

  /** Sends no status, because only the handler knows whether its write may still commit. */
  onDeadline(): void {
    this.abort(new MetastoreError('deadline-exceeded'))
  }

  onRejected(status: CallStatus): void {
    this.sendStatus(status)
    this.abort(new MetastoreError('context-canceled', status.message))
  }

  onSent(bytes: number): void {
    this.unsentBytes -= bytes
    if (!this.#isLost) this.#unsent?.set(this.unsentBytes)
  }

  senderRejection(limits: RequestLimits): CallStatus | undefined {
    const error = limits.rejection(this)
    return error && this.registry.errorToStatus(error)
  }

  /**
   * Fails the call and returns true if the client is not allowed to send a message of this size.
   */
  protected rejectsSender(limits: RequestLimits | undefined, bytes: number): boolean {
    if (limits === undefined || bytes <= limits.anonymousBytes) return false
    const status = this.senderRejection(limits)
    if (status !== undefined) this.onRejected(status)
    return status !== undefined
  }

  abstract start(): void
  abstract onMessage(bytes: Buffer): void
  abstract onHalfClose(): void
  protected abstract onAbort(reason: MetastoreError): void

  protected get statusSent(): boolean {
    return this.#statusSent
  }

  protected received(bytes: number): void {
    this.receivedBytes += bytes
    this.counts.received(bytes)
  }

  protected sent(bytes: number): void {
    this.sentBytes += bytes
    this.counts.sent(bytes)
    this.addUnsent(bytes)
  }

  /** Also for a transport that has reported bytes as sent, and then finds that they have to wait. */
  addUnsent(bytes: number): void {
    this.unsentBytes += bytes
    if (this.#isLost) return
    if (this.unsentBytes > 0) this.#unsent ??= this.#countUnsent(bytes)
    this.#unsent?.set(this.unsentBytes)
  }

  #countUnsent(messageBytes: number): UnsentResponses | undefined {
    const memory = this.responseMemory
    if (memory === undefined) return undefined
    const client = clientOf(this.peer, this.#caller?.user)
    const totalBytes = this instanceof StreamCall ? Number.POSITIVE_INFINITY : messageBytes
    return new UnsentResponses(memory, client, totalBytes, () => this.discard())
  }

  /** Sends the final status, unless one has already been sent. */
  protected sendStatus(status: CallStatus): void {
    if (this.#statusSent) return
    this.#statusSent = true
    // Truncate here for all hosts, because clients stall or disconnect on oversized trailers.
    this.transport.sendStatus(
      status.code === statusCodes.ok ? status : { ...status, message: abridge(status.message) },
    )
    const { ended, seconds } = this.counts
    ended[status.code] = (ended[status.code] ?? 0) + 1
    seconds?.add((monotonicMs() - this.#startedMs) / 1000)
    if (this.#endListeners !== undefined)
      for (const listener of this.#endListeners) listener(status)
  }
}

/** Whether decoding stopped at a limit, as opposed to malformed input. */
function exceedsLimit(thrown: unknown): boolean {
  return hasCode(thrown, 'too-many-operations', 'request-too-large')
}

export class UnaryCall extends ServerCall {
  readonly #route: UnaryRoute & Intercepted
  #handlerStarted = false
  #request: unknown

  constructor(transport: CallTransport, registry: CallRegistry, route: UnaryRoute & Intercepted) {
    super(transport, registry, route.counts)
    this.#route = route
  }

  override start(): void {
    this.transport.startRead()
  }

  /** Runs the handler immediately, without waiting for the half-close. */
  override onMessage(bytes: Buffer): void {
    if (this.#handlerStarted || this.statusSent) return
    this.received(bytes.length)
    if (this.rejectsSender(this.#route.method.limits, bytes.length)) return
    let request: unknown
    try {
      request = this.#route.method.request.decode(bytes)
    } catch (thrown) {
      const message = `grpc: error unmarshalling request: ${messageOf(thrown)}`
      if (exceedsLimit(thrown)) this.#fail(thrown)
      else this.#end({ code: statusCodes.internal, message })
      return
    }
    this.#runHandler(request)
  }

  override onHalfClose(): void {
    if (this.#handlerStarted) return
    const message = 'the call ended without a request message'
    this.#end({ code: statusCodes.internal, message })
  }

  protected override onAbort(reason: MetastoreError): void {
    if (!this.#handlerStarted) this.#fail(reason)
  }

  /** `waitedFor` is the index of the interceptor whose `onCall` has just resolved. */
  #runHandler(request: unknown, waitedFor = -1): void {
    this.#handlerStarted = true
    this.#request = request
    try {
      if (waitedFor >= 0 && this.aborted) throw this.reason
      const { interceptors, unary } = this.#route
      for (let at = Math.max(waitedFor, 0); at < interceptors.length; at++) {
        const interceptor = interceptors[at] as MethodInterceptor
        const waiting = at === waitedFor ? undefined : interceptor.onCall?.(this)
        if (waiting !== undefined && isPromise(waiting)) {
          this.#resumeAfter(waiting, request, at)
          return
        }
        interceptor.onRequest?.(request, this)
      }
      const response = unary(request, this)
      if (isPromise(response)) this.#respondLater(response)
      else this.#respond(response)
    } catch (thrown) {
      this.#fail(thrown)
    }
  }

  #resumeAfter(waiting: Promise<unknown>, request: unknown, at: number): void {
    waiting.then(
      () => this.#runHandler(request, at),
      (thrown) => this.#fail(thrown),
    )
  }

  /** Uses `then`, which is cheaper than `await` on this hot path. */
  #respondLater(pending: Promise<unknown>): void {
    pending.then(
      (response) => {
        try {
          this.#respond(response)
        } catch (thrown) {
          this.#fail(thrown)
        }
      },
      (thrown) => this.#fail(thrown),
    )
  }

  #respond(response: unknown): void {
    if (!this.statusSent) this.#sendMessage(response)
    this.#end(okStatus, response)
  }

  #sendMessage(response: unknown): void {
    const codec = this.#route.method.response
    const parts = codec.encodeParts?.(response)
    const bytes =
      parts === undefined
        ? this.transport.sendMessage(codec.encode(response))
        : this.transport.sendMessageParts(parts)
    this.sent(bytes)
  }

  #fail(thrown: unknown): void {
    const call = { path: this.#route.method.path, reason: this.reason }
    this.#end(this.registry.errorToStatus(thrown, call))
  }

  #end(status: CallStatus, response?: unknown): void {
    this.sendStatus(status)
    this.registry.remove(this)
    if (!this.#handlerStarted) return
    for (const interceptor of this.#route.interceptors) {
      interceptor.onEnd?.(this, status, response, this.#request)
    }
    // The call lives until its response is sent, which a stalled client can delay.
    this.#request = undefined
  }
}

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

  send(response: unknown): boolean {
    if (this.statusSent || this.aborted) return true
    const bytes = this.#encode(response)
    if (bytes === undefined) return true
    this.#observer?.sent(response, bytes.length)
    this.sent(this.transport.sendMessage(bytes))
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
  #encode(response: unknown): Buffer | undefined {
    try {
      return this.#route.method.response.encode(response)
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
