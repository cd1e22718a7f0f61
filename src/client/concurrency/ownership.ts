import { abortable, readCanceledError, withLinkedSource } from '../../base/async/cancel-signal.js'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError, messageOf } from '../../base/errors/errors.js'
import {
  isAtRevision,
  type KeyValue,
  putOp,
  type ResponseHeader,
  type TxnRequest,
  type TxnResponse,
} from '../../wire/index.js'
import {
  enqueue,
  enqueueIfEmpty,
  proclaim,
  type QueueKey,
  txnIfFirst,
  waitUntilFirst,
  waitUntilNotFirst,
} from './queue.js'
import { Retries, type RetryOptions } from './retries.js'
import { awaitCleanup, Session, type SessionOptions } from './session.js'
import type { CallOptions, StoreCalls } from './store-calls.js'

/** Follows the progress of a waiter. */
export interface WaitObserver {
  /** The waiter cannot continue until a server responds. `error` is why it retries. */
  needsServer(error?: MetastoreError): void
  /** A server has responded, and the waiter is queued behind this key. */
  waitsFor(predecessor: KeyValue): void
}

const lostMessage =
  'the lock or election key was deleted, or its lease expired, or a recovery undid its acquisition'

export interface OwnershipOptions extends SessionOptions, RetryOptions {
  readonly name: Buffer
  readonly value: Buffer
  readonly observer: WaitObserver
}

/** A held lock or leadership, with its own session. */
export class Ownership {
  readonly key: Buffer
  readonly #calls: StoreCalls
  readonly #session: Session
  readonly #own: QueueKey
  /** The last acknowledged {@link proclaim}. */
  #proclaimed: { readonly value: Buffer; readonly revision: number } | undefined

  private constructor(options: OwnershipOptions, session: Session, own: QueueKey) {
    this.#calls = options.calls
    this.#session = session
    this.#own = own
    this.key = own.key
    void this.#watchKey(options)
  }

  /**
   * Resolves once acquired. A waiter whose lease does not survive an outage joins the queue again.
   * On failure or abort, deletes the key before rejecting, unless no server responds in time.
   * @throws MetastoreError `session-expired` if another client removed the waiter's key or lease
   */
  static async acquire(options: OwnershipOptions): Promise<Ownership> {
    const { signal } = options
    const retries = new Retries(options, signal)
    let session: Session | undefined
    try {
      for (;;) {
        options.observer.needsServer()
        session = await retries.run(() => Session.open(options))
        const own = await untilFirst(session, options)
        if (own !== undefined) return new Ownership(options, session, own)
        // The server may still have the old key, which would block the queue for another TTL.
        session.close().catch(() => {})
        await retries.wait()
      }
    } catch (error) {
      if (session !== undefined) await awaitCleanup(options.clock, session.close())
      throw signal?.aborted ? gaveUpError(options.name, signal.reason) : error
    }
  }

  /**
   * Resolves with undefined if there is another owner, and rejects in an outage. In both cases it
   * first revokes its lease, unless no server responds in time.
   */
  static async tryAcquire(options: OwnershipOptions): Promise<Ownership | undefined> {
    const { calls, clock, name, value, observer, signal } = options
    // Omit the signal: a canceled grant could still be applied and orphan the lease.
    const opening = Session.open({ ...options, signal: undefined })
    let ownership: Ownership | undefined
    try {
      const session = await abortable(opening, signal, readCanceledError)
      const request = { name, value, lease: session.lease }
      const own = await enqueueIfEmpty(calls, request, { signal }, (key) => observer.waitsFor(key))
      if (own === undefined) return undefined
      await session.refresh(signal)
      session.lost.throwIfAborted()
      ownership = new Ownership(options, session, own)
      return ownership
    } finally {
      if (ownership === undefined)
        await awaitCleanup(
          clock,
          opening.then((session) => session.close()),
        )
    }
  }

  /** Aborts when another client is or might be the owner, but not on {@link release}. */
  get lost(): AbortSignal {
    return this.#session.lost
  }

  /**
   * Updates the key's value.
   * @throws MetastoreError `not-elected` if ownership was lost
   */
  async proclaim(value: Buffer, options?: CallOptions): Promise<ResponseHeader | undefined> {
    const header = await proclaim(this.#calls, this.#own, value, options)
    this.#proclaimed = { value, revision: header?.revision ?? 0 }
    return header
  }

  /** @throws MetastoreError `session-expired` if ownership was lost or released */
  checkHeld(): void {
    if (this.#session.isEnded) throw this.#notHeldError()
  }

  /**
   * Runs a transaction that the server applies only while this is the owner. `calls` can belong to
   * another client.
   * @throws MetastoreError `session-expired` if ownership was lost or released
   */
  async txnIfHeld(
    calls: StoreCalls,
    request: Pick<TxnRequest, 'compare' | 'success'>,
    options: CallOptions,
  ): Promise<TxnResponse> {
    this.checkHeld()
    const response = await txnIfFirst(calls, this.#own, request, options)
    if (response !== undefined) return response
    // Another client may be connected to another cluster, which never had the key.
    if (calls === this.#calls) this.#session.lose(lostMessage)
    throw this.#notHeldError()
  }

  /** Idempotent. */
  release(): Promise<void> {
    return this.#session.close()
  }

  #notHeldError(): MetastoreError {
    const message = `the lock or leadership ${quote(this.#own.name.toString())} is no longer held; nothing was written`
    return new MetastoreError('session-expired', message)
  }

  /** The lease can outlive the ownership: another client deletes the key, or a recovery loses writes. */
  async #watchKey({ clock }: RetryOptions): Promise<void> {
    const signal = this.#session.ended
    // Even a denial can pass, as when a recovery has taken the permissions back.
    const mayRetry = (error: unknown): boolean => !hasCode(error, 'client-closed', 'server-stopped')
    const onFirst = (stored: KeyValue): Promise<void> => this.#repeatLostProclaim(stored)
    try {
      await new Retries({ clock, mayRetry }, signal).run(() =>
        waitUntilNotFirst(this.#calls, this.#own, { signal }, onFirst),
      )
      this.#session.lose(lostMessage)
    } catch {
      // The session has ended, or will expire because its client is closed.
    }
  }

  /** Writes the proclaimed value again if a recovery has undone it, unless a newer one comes first. */
  async #repeatLostProclaim(stored: KeyValue): Promise<void> {
    if (this.#proclaimed === undefined) return
    const { value, revision } = this.#proclaimed
    if (stored.modRevision >= revision || stored.value.equals(value)) return
    const { key, lease } = this.#own
    const request = {
      compare: [isAtRevision(key, stored.modRevision)],
      success: [putOp({ key, value, lease })],
    }
    await this.#calls.txn(request, { signal: this.#session.ended })
  }
}

/** Resolves when the session's key is first, or with undefined if an outage cost it its place. */
function untilFirst(session: Session, options: OwnershipOptions): Promise<QueueKey | undefined> {
  const { calls, name, value, observer } = options
  return withLinkedSource(options.signal, async (signal) => {
    session.lost.addEventListener('abort', () => signal.abort(session.lost.reason))
    const retries = new Retries(options, signal)
    const request = { name, value, lease: session.lease }
    let own: QueueKey | undefined
    let attempts = 0
    try {
      return await retries.run(async () => {
        attempts++
        own ??= (await enqueue(calls, request, { signal })).own
        await waitUntilFirst(calls, own, { signal }, (predecessor) =>
          observer.waitsFor(predecessor),
        )
        await session.refresh(signal)
        if (signal.aborted) throw readCanceledError(signal.reason)
        return own
      })
    } catch (error) {
      if (!session.isEnded && !hasCode(error, 'session-expired', 'lease-not-found')) throw error
      if (attempts > 1 || own === undefined || session.hasLapsed) return undefined
      throw session.lost.reason ?? error
    }
  })
}

function gaveUpError(name: Buffer, reason: unknown): MetastoreError {
  const message = `gave up waiting for ${quote(name.toString())}: ${messageOf(reason)}`
  return new MetastoreError(readCanceledError(reason).code, message, { cause: reason })
}
