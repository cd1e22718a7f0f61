import {
  abortable,
  type CancelSignal,
  CancelSource,
  readCanceledError,
  writeCanceledError,
} from '../../base/async/cancel-signal.js'
import { type Credentials, isStaleAuth, isUnavailable } from '../../base/errors/error-kinds.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause, withDeadline } from '../../base/time/clock.js'
import { authenticateMethod } from '../../wire/generated/auth-service.js'
import { KvService, LeaseService } from '../../wire/generated/services.js'
import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type LeaseGrantRequest,
  type LeaseGrantResponse,
  type LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  type LeaseRevokeRequest,
  type LeaseRevokeResponse,
  onlyReads,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type TxnRequest,
  type TxnResponse,
} from '../../wire/index.js'
import {
  type CallOptions,
  type PriorityOptions,
  RevokedLeases,
  type StoreCalls,
  type WatchControl,
  type WatchListener,
} from '../concurrency/index.js'
import {
  Channel,
  type ChannelOptions,
  callOn,
  hadNoEffect,
  type Link,
  withOrigin,
} from './channel.js'
import { FullDisks } from './full-disks.js'
import { KeepAliveStream } from './keep-alive-stream.js'
import { responseOf, type StartCall } from './open-call.js'
import type { Method, Rpc, RpcOptions } from './rpc.js'
import { WatchStream, type WatchStreamOptions } from './watch-stream.js'

export interface RemoteStoreOptions extends ChannelOptions {
  /** Timeout for each request, including retries. */
  readonly timeoutMs: number
  /** The addresses as the caller wrote them. */
  readonly endpoints: readonly string[]
  /** Returns the options for another endpoint, with the same credentials. */
  readonly optionsFor: (endpoint: string) => RemoteStoreOptions
  /** Receives each lease revocation as it starts. */
  readonly onRevoke?: (revocation: Promise<unknown>) => void
}

interface RequestOptions extends RpcOptions {
  readonly isRevocation?: boolean
}

/** The errors that tell why no server took a request. */
const notTaken = ['unreachable', 'learner-refuses', 'login-keys-unavailable', 'no-space'] as const

/** The two steps of each attempt at a request. */
interface Attempt {
  connect(signal: CancelSignal): Promise<Link>
  startOn(link: Link): StartCall
}

/**
 * Store operations over the network. Reads, and writes known to have had no effect, are retried on
 * the next server until they succeed or time out.
 */
export class RemoteStore implements StoreCalls, Rpc {
  readonly endpoints: readonly string[]
  /** Sent with each request that has no reason of its own. */
  defaultReason: string | undefined
  readonly #optionsFor: RemoteStoreOptions['optionsFor']
  readonly #clock: Clock
  readonly #timeoutMs: number
  readonly #channel: Channel
  readonly #credentials: Credentials
  readonly #closing = new CancelSource()
  readonly #closed = new CancelSource()
  /** Each request, with whichever of the two signals above cancels it. */
  readonly #pending = new Map<CancelSource, CancelSignal>()
  readonly #onRevoke: RemoteStoreOptions['onRevoke']
  readonly #watches: WatchStream
  /** A stream delivers in order, so a backlog on the other one would hide the loss of a lock. */
  readonly #urgentWatches: WatchStream
  readonly #keepAlives: KeepAliveStream
  readonly #revoked: RevokedLeases
  readonly #fullDisks: FullDisks

  constructor(options: RemoteStoreOptions) {
    this.endpoints = options.endpoints
    this.#optionsFor = options.optionsFor
    this.#onRevoke = options.onRevoke
    this.#clock = options.clock
    this.#timeoutMs = options.timeoutMs
    this.#credentials = credentialsOf(options)
    this.#revoked = new RevokedLeases(this, options.clock)
    this.#channel = new Channel({ ...options, onDisconnect: () => this.#revoked.recheck() })
    this.#fullDisks = new FullDisks(options.clock)
    this.#keepAlives = new KeepAliveStream(options.clock)
    const watchOptions: WatchStreamOptions = {
      channel: this.#channel,
      clock: options.clock,
      credentials: this.#credentials,
      failOver: (link, error) => this.#failOver(link, error),
    }
    this.#watches = new WatchStream(watchOptions)
    this.#urgentWatches = new WatchStream(watchOptions)
  }

  /** Whether any server has ever accepted a connection. */
  get wasReached(): boolean {
    return this.#channel.wasReached
  }

  admission(): 'pending' | Error | undefined {
    return this.#channel.loginState()
  }

  range(request: Partial<RangeRequest>, options?: CallOptions): Promise<RangeResponse> {
    return this.#read(KvService.range, request, options)
  }

  urgentRange(request: Partial<RangeRequest>, options?: CallOptions): Promise<RangeResponse> {
    return this.#read(KvService.range, request, { ...options, urgent: true })
  }

  put(request: Partial<PutRequest>, options?: CallOptions): Promise<PutResponse> {
    return this.call(KvService.put, request, options)
  }

  deleteRange(
    request: Partial<DeleteRangeRequest>,
    options?: CallOptions,
  ): Promise<DeleteRangeResponse> {
    return this.call(KvService.deleteRange, request, options)
  }

  txn(
    request: Partial<TxnRequest>,
    options?: CallOptions & Pick<RpcOptions, 'isImport'>,
  ): Promise<TxnResponse> {
    const asRead = onlyReads(request) && { repeatable: true, isRead: true }
    return this.call(KvService.txn, request, { ...options, ...asRead })
  }

  /** Retried if the response is lost; an orphaned lease simply expires. */
  leaseGrant(
    request: Partial<LeaseGrantRequest>,
    options?: CallOptions,
  ): Promise<LeaseGrantResponse> {
    const prepare = (link: Link): void => this.#keepAlives.prepare(link, request.ttl ?? 0)
    const retried = { ...options, repeatable: true }
    return this.#call(LeaseService.leaseGrant, request, retried, writeCanceledError, prepare)
  }

  /** Retried if the response is lost, so it may fail with `lease-not-found`. */
  leaseRevoke(
    request: Partial<LeaseRevokeRequest>,
    options?: CallOptions,
  ): Promise<LeaseRevokeResponse> {
    const retried = { ...options, repeatable: true, isRevocation: true }
    const revocation = this.#call(LeaseService.leaseRevoke, request, retried, writeCanceledError)
    this.#onRevoke?.(revocation)
    return revocation
  }

  keepRevoked(lease: bigint): void {
    this.#revoked.add(lease)
  }

  /** Renews once. Unlike other requests, it does not wait for watches to be created. */
  async leaseKeepAlive(
    request: Partial<LeaseKeepAliveRequest>,
    options?: CallOptions,
  ): Promise<LeaseKeepAliveResponse> {
    const attempt: Attempt = {
      connect: (signal) => this.#channel.connect(signal),
      startOn: (link) => this.#keepAlives.renewalOn(link, request.id ?? 0n),
    }
    const retried = { ...options, repeatable: true }
    const bytes = await this.#send(attempt, request, retried, readCanceledError)
    return LeaseKeepAliveResponse.decode(bytes)
  }

  watch(listener: WatchListener, { urgent }: PriorityOptions = {}): WatchControl {
    if (this.#closing.aborted) throw new MetastoreError('client-closed')
    return (urgent ? this.#urgentWatches : this.#watches).watch(listener)
  }

  /** Fails pending requests with `client-closed` and stops all watches. Idempotent. */
  close(): void {
    this.#closed.abort(new MetastoreError('client-closed'))
    this.allowOnlyRevocations()
    this.#channel.close()
  }

  /** Like {@link close}, but stays connected so that leases can still be revoked. */
  allowOnlyRevocations(): void {
    const error = new MetastoreError('client-closed')
    this.#closing.abort(error)
    for (const [source, end] of [...this.#pending]) if (end.aborted) source.abort(error)
    this.#watches.end(error)
    this.#urgentWatches.end(error)
    this.#keepAlives.close()
  }

  #read<Request, Response>(
    method: Method<Request, Response>,
    request: Partial<Request>,
    options: PriorityOptions = {},
  ): Promise<Response> {
    return this.#call(method, request, { ...options, repeatable: true }, readCanceledError)
  }

  /** Makes any unary request, which is treated as a write. */
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Partial<Request>,
    options: RpcOptions = {},
  ): Promise<Response> {
    return this.#call(method, request, options, writeCanceledError)
  }

  at(endpoint: string): RemoteStore {
    if (this.#closing.aborted) throw new MetastoreError('client-closed')
    return new RemoteStore({
      ...this.#optionsFor(endpoint),
      isProbe: true,
      authenticateElsewhere: (request) => this.#read(authenticateMethod, request),
    })
  }

  /** Aborts `source` when `signal` aborts or the store closes, until the result is called. */
  #link(
    source: CancelSource,
    { signal, isRevocation }: RequestOptions,
    errorOfAbort: (reason: unknown) => MetastoreError,
  ): () => void {
    const abort = (): void => source.abort(errorOfAbort(signal?.reason))
    if (signal?.aborted) abort()
    const end = isRevocation ? this.#closed : this.#closing
    if (end.aborted) source.abort(end.reason)
    signal?.addEventListener('abort', abort)
    this.#pending.set(source, end)
    return () => {
      signal?.removeEventListener('abort', abort)
      this.#pending.delete(source)
    }
  }

  async #call<Request, Response>(
    method: Method<Request, Response>,
    init: Partial<Request>,
    options: RequestOptions,
    errorOfAbort: (reason: unknown) => MetastoreError,
    beforeSend?: (link: Link) => void,
  ): Promise<Response> {
    const request = method.request.encode(method.request.create(init))
    const attempt: Attempt = {
      connect: (signal) => this.#connect(signal, options),
      startOn: (link) => {
        this.#keepAlives.follow(link)
        beforeSend?.(link)
        const reason = options.reason ?? this.defaultReason
        return callOn(
          withOrigin(link, { reason, isImport: options.isImport }),
          method.path,
          request,
          options,
        )
      },
    }
    return method.response.decode(await this.#send(attempt, init, options, errorOfAbort))
  }

  /** Returns the response, unless the timeout or the caller's signal comes first. */
  #send(
    attempt: Attempt,
    init: object,
    options: RequestOptions,
    errorOfAbort: (reason: unknown) => MetastoreError,
  ): Promise<Buffer> {
    const timeoutMs = this.#timeoutMs + (options.waitMs ?? 0)
    const timeoutError = () => errorOfAbort(new MetastoreError('deadline-exceeded'))
    return withDeadline({ clock: this.#clock, timeoutMs, timeoutError }, async (source) => {
      const unlink = this.#link(source, options, errorOfAbort)
      try {
        return await this.#retry(attempt, source, options)
      } catch (error) {
        throw this.#channel.explain(error, init)
      } finally {
        unlink()
      }
    })
  }

  /** Retries until the request succeeds or fails with a non-retryable error. */
  async #retry(
    attempt: Attempt,
    signal: CancelSignal,
    { repeatable = false, onRetry, onMessage }: RpcOptions,
  ): Promise<Buffer> {
    const startMs = this.#clock.nowMs()
    let unreachable: MetastoreError | undefined
    for (let failures = 1; ; failures++) {
      if (signal.aborted) throw errorOfTimeout(signal.reason, unreachable)
      let link: Link | undefined
      try {
        link = await attempt.connect(signal)
        // From here on the request may take effect, so a timeout must not claim that it was never sent.
        unreachable = undefined
        return await responseOf(attempt.startOn(link), signal, onMessage)
      } catch (error) {
        const hasMoved = link !== undefined && this.#leaveFullDisk(link, error)
        if (link !== undefined) this.#failOver(link, error)
        if (signal.aborted) throw errorOfTimeout(signal.reason, unreachable)
        // Without a link, it was the login that failed, and the request was never sent.
        if (!hasMoved && !this.#canBeSentAgain(error, repeatable || link === undefined)) throw error
        if (this.#channel.shouldGiveUp(error, startMs)) throw error
        unreachable = hasCode(error, ...notTaken) ? error : undefined
        onRetry?.(error)
      }
      await pause(this.#clock, this.#channel.retryDelayMs(failures), signal)
    }
  }

  async #connect(signal: CancelSignal, { urgent }: PriorityOptions): Promise<Link> {
    // Wait for pending watches to be created, so they see this write. Urgent ones name a start revision.
    const created = urgent ? undefined : this.#watches.pendingCreation
    if (created !== undefined) await abortable(created, signal)
    return this.#channel.connect(signal)
  }

  #canBeSentAgain(error: unknown, isSafeToRepeat: boolean): boolean {
    if (isSafeToRepeat && isUnavailable(error)) return true
    return (
      hadNoEffect(error) || isStaleAuth(error, this.#credentials) || this.#channel.needsVoter(error)
    )
  }

  /** Returns whether the write had no effect, and another member may have room for it. */
  #leaveFullDisk(link: Link, error: unknown): boolean {
    if (!this.#fullDisks.leaves(link.connection, error, this.#channel.serverCount)) return false
    this.#channel.retire(link.connection)
    this.#watches.leave(link)
    this.#urgentWatches.leave(link)
    return true
  }

  /** Leaves a server that has no leader, is a learner or is not responding. Drops a stale token. */
  #failOver(link: Link, error: unknown): void {
    const channel = this.#channel
    if (channel.needsLogin(error)) channel.dropLogin(link)
    // Creating many watches delays other requests, and each new connection would start over.
    const isCreating = this.#watches.isCreatingOn(link) || this.#urgentWatches.isCreatingOn(link)
    const isBusy = isCreating && !link.connection.isStalled
    const isLate = hasCode(error, 'deadline-exceeded', 'request-timed-out') && !isBusy
    const isRejected = hasCode(error, 'no-leader') || channel.needsVoter(error)
    if (!isLate && !isRejected) return
    if (isRejected || link.connection.isStalled) {
      channel.retire(link.connection)
      this.#watches.leave(link)
    } else void this.#watches.retireAfterTimeout(link)
    // Their owners read again after a compaction, so moving them is always safe.
    this.#urgentWatches.leave(link)
  }
}

/** If no server took the request, reports why instead of a timeout. */
function errorOfTimeout(reason: unknown, unreachable: MetastoreError | undefined): unknown {
  const isLate = hasCode(reason, 'deadline-exceeded', 'request-timed-out')
  return isLate && unreachable !== undefined ? unreachable : reason
}

function credentialsOf({ login, token, certificateUser }: ChannelOptions): Credentials {
  if (login !== undefined) return 'password'
  if (token) return 'token'
  return certificateUser === undefined ? 'none' : 'certificate'
}
