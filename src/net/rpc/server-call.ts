import { type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import type { ClientId } from '../../base/budgets/fair-queue.js'
import type { ResponseMemory } from '../../base/budgets/response-memory.js'
import { UnsentResponses } from '../../base/budgets/unsent-responses.js'
import type { Caller } from '../../base/caller.js'
import type { Linked } from '../../base/collections/collections.js'
import { abridge } from '../../base/encoding/quoting.js'
import { hasCode, invariant, MetastoreError, messageOf } from '../../base/errors/errors.js'
import type { RequestTiming } from '../../base/time/request-timing.js'
import { monotonicMs } from '../../base/time/timers.js'
import {
  type CallContext,
  type CallEndListener,
  type CallStatus,
  type ErrorToStatus,
  type Peer,
  statusCodes,
} from './call-context.js'
import type { CallCounts } from './call-counts.js'
import type { CallTransport, TransportCall } from './call-transport.js'
import { clientOf } from './client-id.js'
import { inProcessPeer } from './in-process-peer.js'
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
  /** Whether it may run indefinitely, so that a shutdown does not wait for it. */
  abstract readonly isOpenEnded: boolean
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

  get sendsWithoutCopy(): boolean {
    return this.transport.maxCopiedBytes === 0
  }

  protected get client(): ClientId {
    return clientOf(this.peer, this.#caller)
  }

  protected get isLost(): boolean {
    return this.#isLost
  }

  /** Resets the call for lack of memory, or because `error` keeps its response from continuing. */
  protected dropResponses(error?: unknown): void {
    if (this.#isLost) return
    this.responseMemory?.reportReset(this.client, error === undefined ? error : messageOf(error))
    this.discard()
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
  }

  /** Also for a transport that has reported bytes as sent, and then finds that they have to wait. */
  addUnsent(bytes: number, shared?: readonly Buffer[]): void {
    this.unsentBytes += bytes
    if (this.#isLost) return
    if (this.unsentBytes > 0) this.#unsent ??= this.#countUnsent(bytes, shared !== undefined)
    this.#unsent?.set(this.unsentBytes, shared)
  }

  #countUnsent(messageBytes: number, isShared: boolean): UnsentResponses | undefined {
    const memory = this.responseMemory
    if (memory === undefined) return undefined
    return new UnsentResponses(memory, {
      client: this.client,
      pool: this.isIncremental ? memory.medium : memory.poolFor(messageBytes),
      maxOwnBytes: isShared ? this.transport.maxCopiedBytes : undefined,
      reset: () => this.dropResponses(),
    })
  }

  /** Whether the transport gets a series of messages or chunks. */
  protected abstract readonly isIncremental: boolean

  protected endTransport(status: CallStatus): void {
    this.transport.sendStatus(status)
  }

  /** Sends the final status, unless one has already been sent. */
  protected sendStatus(status: CallStatus): void {
    if (this.#statusSent) return
    this.#statusSent = true
    // Truncate here for all hosts, because clients stall or disconnect on oversized trailers.
    this.endTransport(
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
export function exceedsLimit(thrown: unknown): boolean {
  return hasCode(thrown, 'too-many-operations', 'request-too-large')
}
