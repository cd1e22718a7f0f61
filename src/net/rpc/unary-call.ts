import { mediumResponseBytes, type ResponseMemory } from '../../base/budgets/response-memory.js'
import { type MetastoreError, messageOf } from '../../base/errors/errors.js'
import { isPromise } from '../../base/runtime/realm.js'
import { type CallStatus, okStatus, statusCodes } from './call-context.js'
import type { CallTransport } from './call-transport.js'
import type { Intercepted, MethodInterceptor } from './interceptor.js'
import { chunkBytes, LargeResponse, type SegmentedMessage } from './large-response.js'
import type { UnaryRoute } from './method.js'
import { type CallRegistry, exceedsLimit, ServerCall } from './server-call.js'

/** Sending a smaller response in chunks would save no memory. */
const minChunkedBytes = 2 * chunkBytes

export class UnaryCall extends ServerCall {
  readonly #route: UnaryRoute & Intercepted
  #handlerStarted = false
  #request: unknown
  #large: LargeResponse | undefined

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

  get isOpenEnded(): boolean {
    return false
  }

  watchUploads(): (() => boolean) | undefined {
    return this.#route.method.limits?.watchUploads?.(this)
  }

  override onSent(bytes: number): void {
    super.onSent(bytes)
    this.#large?.onSent(bytes)
  }

  override onCancel(): void {
    this.#large?.close()
    super.onCancel()
  }

  protected override get isIncremental(): boolean {
    return this.#large !== undefined
  }

  /** A large response ends the transport after its last chunk. */
  protected override endTransport(status: CallStatus): void {
    if (this.#large === undefined) super.endTransport(status)
    else if (status.code !== statusCodes.ok) this.discard()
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
    const encoded = codec.encodeParts?.(response) ?? codec.encode(response)
    const isWhole = Buffer.isBuffer(encoded)
    const mayBeLarge = !isWhole || encoded.length > minChunkedBytes
    if (mayBeLarge && this.#sendsInChunks(response, isWhole ? [encoded] : encoded)) return
    const bytes = isWhole
      ? this.transport.sendMessage(encoded)
      : this.transport.sendMessageParts(encoded)
    this.sent(bytes)
    this.addUnsent(bytes)
  }

  #sendsInChunks(response: unknown, parts: readonly Buffer[]): boolean {
    const { transport, responseMemory: memory } = this
    if (memory === undefined || transport.sendChunk === undefined || this.isLost) return false
    const sizeBytes = parts.reduce((sum, { length }) => sum + length, 0)
    const { method } = this.#route
    // A converted message takes two passes, so evicting a small one costs more than it saves.
    const isConverted = !transport.prefixBytes
    const savesMemory = memory.isScarce && method.segment !== undefined && !isConverted
    if (sizeBytes <= (savesMemory ? minChunkedBytes : mediumResponseBytes)) return false
    if (method.segment === undefined && isConverted && parts.length === 1) return false
    const message = method.segment?.(this.#request, response, parts) ?? {
      segments: parts.map((bytes) => ({ sizeBytes: bytes.length, bytes })),
    }
    this.sent((transport.prefixBytes ?? 0) + sizeBytes)
    this.#startLarge(memory, message, sizeBytes)
    return true
  }

  #startLarge(memory: ResponseMemory, message: SegmentedMessage, sizeBytes: number): void {
    const { transport } = this
    this.#large = new LargeResponse(memory, message, {
      client: this.client,
      converts: !transport.prefixBytes,
      unsentBytes: () => this.unsentBytes,
      send: (chunk) => this.addUnsent(transport.sendChunk?.(chunk, sizeBytes) ?? 0),
      end: () => transport.sendStatus(okStatus),
      reset: (error) => this.dropResponses(error),
    })
    this.#large.start(sizeBytes)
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
