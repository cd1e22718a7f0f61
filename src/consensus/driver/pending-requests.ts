import { type CancelSignal, readCanceledError } from '../../base/async/cancel-signal.js'
import { type Linked, LinkedSet } from '../../base/collections/collections.js'
import { MetastoreError } from '../../base/errors/errors.js'

export interface PendingRequestOwner {
  delete(request: PendingRequest<never>): void
}

/**
 * An outstanding request. It settles exactly once: on a response, timeout, abort or node shutdown.
 */
export class PendingRequest<T> implements Linked {
  readonly #owner: PendingRequestOwner
  #signal: CancelSignal | undefined
  readonly #fulfill: (value: T) => void
  readonly #fail: (error: Error) => void
  linkedBefore: Linked | undefined = undefined
  linkedAfter: Linked | undefined = undefined
  settled = false

  constructor(
    owner: PendingRequestOwner,
    readonly sizeBytes: number,
    /** Measured on the node's clock. */
    public deadlineMs: number,
    signal: CancelSignal | undefined,
    fulfill: (value: T) => void,
    fail: (error: Error) => void,
  ) {
    this.#owner = owner
    this.#signal = signal
    this.#fulfill = fulfill
    this.#fail = fail
    signal?.addEventListener('abort', this)
  }

  /** Called by the signal when it aborts. */
  handleEvent(): void {
    this.reject(this.canceledError(this.#signal?.reason))
  }

  /** Maps an abort reason to the error returned to the caller. */
  protected canceledError(reason: unknown): MetastoreError {
    return readCanceledError(reason)
  }

  /** Called when the deadline has passed. */
  expire(): void {
    this.reject(new MetastoreError('request-timed-out'))
  }

  respond(value: T): void {
    if (this.#release()) this.#fulfill(value)
  }

  reject(error: Error): void {
    if (this.#release()) this.#fail(error)
  }

  #release(): boolean {
    if (this.settled) return false
    this.settled = true
    this.#owner.delete(this)
    this.#signal?.removeEventListener('abort', this)
    // The log retains proposals, and the signal would keep the request and its connection alive.
    this.#signal = undefined
    return true
  }
}

interface PendingRequestLimits {
  readonly count: number
  readonly bytes: number
}

/** A set of pending requests, bounded by count and total size. */
export class PendingRequests<P extends PendingRequest<never>> {
  readonly #limits: PendingRequestLimits
  /** If set, all new requests are rejected with this error. */
  #rejection: MetastoreError | undefined
  readonly #pending = new LinkedSet<P>()
  #bytes = 0

  constructor(limits: PendingRequestLimits) {
    this.#limits = limits
  }

  get count(): number {
    return this.#pending.size
  }

  /** Returns the error to reject a new request with, or undefined to admit it. */
  admissionError(sizeBytes: number): MetastoreError | undefined {
    if (this.#rejection !== undefined) return this.#rejection
    const { count, bytes } = this.#limits
    const fits = this.#pending.size === 0 || this.#bytes + sizeBytes <= bytes
    return this.#pending.size < count && fits ? undefined : new MetastoreError('too-many-requests')
  }

  [Symbol.iterator](): Iterator<P> {
    return this.#pending[Symbol.iterator]()
  }

  add(request: P): void {
    this.#pending.add(request)
    this.#bytes += request.sizeBytes
  }

  delete(request: P): void {
    if (this.#pending.delete(request)) this.#bytes -= request.sizeBytes
  }

  expire(nowMs: number): void {
    for (const request of this.#pending) if (request.deadlineMs <= nowMs) request.expire()
  }

  /** Rejects future requests with this error. */
  rejectFurther(error: MetastoreError): void {
    this.#rejection ??= error
  }

  /** Rejects all pending and future requests with this error. */
  rejectAll(error: MetastoreError): void {
    this.rejectFurther(error)
    for (const request of this.#pending) request.reject(error)
  }
}
