import {
  type CancelSignal,
  CancelSource,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { Mutex } from '../../base/async/mutex.js'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { EventType, FilterType } from '../../wire/index.js'
import { untilClosed } from '../closing.js'
import { awaitBriefly, Retries, SingleStreamWatch } from '../concurrency/index.js'
import type { ClientContext } from '../context.js'
import { KeyError } from '../key-error.js'
import { type LeaseOptions, readTtlSeconds } from '../lease.js'
import { encodeChecked } from '../values.js'
import { type Claim, RegisteredKey, type RegisteredKeyOptions } from './registered-key.js'

interface RegistrationOptions extends RegisteredKeyOptions {
  /** The key as the caller wrote it, without the namespace. */
  readonly name: string
  readonly context: ClientContext<unknown>
}

const backoff = { firstMs: 50, maxMs: 2000 }
/** A proxy can hide a restore, after which a watch misses changes, so the key is also polled. */
const recheckMs = 30_000

/**
 * A key that exists for as long as this process is alive and connected. It is written again after
 * its lease was lost or it was deleted. If another client overwrites it, the registration waits
 * until that client's key is gone.
 */
export class Registration<Value> implements AsyncDisposable {
  readonly #options: RegistrationOptions
  readonly #key: RegisteredKey
  readonly #closed = new CancelSource()
  #value: Buffer
  #error: KeyError | undefined
  /** Serializes claims. */
  readonly #queue = new Mutex()
  #closing: Promise<void> | undefined

  private constructor(options: RegistrationOptions, value: Buffer) {
    this.#options = options
    this.#key = new RegisteredKey(options)
    this.#value = value
  }

  /** Overwrites an existing key, which a crashed predecessor may have left behind. */
  static async open<Value>(
    context: ClientContext<unknown>,
    key: string,
    value: Value,
    options: LeaseOptions = {},
  ): Promise<Registration<Value>> {
    const { connection, keys, values } = context
    const { calls, clock, closed, closing } = connection
    const ttlSeconds = readTtlSeconds(options)
    const bytes = await encodeChecked(values, value)
    const settings = { calls, clock, key: keys.encode(key), name: key, ttlSeconds, context }
    const registration = new Registration<Value>(settings, bytes)
    return untilClosed(closing, options.signal, async (signal) => {
      try {
        const claim = await withLinkedSource(signal, (source) =>
          registration.#key.claim(bytes, true, source),
        )
        const maintained = registration.#maintain(claim, closed)
        closing?.waitFor(maintained)
        return registration
      } catch (error) {
        await registration.close().catch(() => {})
        throw error
      }
    })
  }

  /** Whether the key holds this registration's value, as far as this client knows. */
  get registered(): boolean {
    return this.#error === undefined && !this.#closed.aborted
  }

  /** Why {@link registered} is false, such as `unreachable` or `permission-denied`. */
  get error(): KeyError | undefined {
    return this.#closed.aborted ? (this.#closed.reason as KeyError) : this.#error
  }

  /**
   * Changes the value, also for later re-registrations. If this rejects, the registration keeps its
   * previous value.
   * @throws MetastoreError `revision-mismatch` while another client owns the key
   */
  update(value: Value): Promise<void> {
    return this.#options.context.run(async () => {
      const bytes = await encodeChecked(this.#options.context.values, value)
      await this.#enqueue(async () => {
        const { session } = await this.#key.claim(bytes, false, this.#closed)
        if (session === undefined) throw this.#displacedError()
        this.#value = bytes
        this.#error = undefined
      })
    })
  }

  /**
   * Deletes the key immediately, or after `ttlSeconds` if no server is reachable. A key that another
   * client has overwritten is kept. Waits at most 2 s. Idempotent.
   */
  close(): Promise<void> {
    this.#closed.abort(
      this.#named(new MetastoreError('client-closed', 'the registration is closed')),
    )
    this.#closing ??= awaitBriefly(
      this.#options.clock,
      this.#queue.idle.then(() => this.#key.release()),
    )
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    return this.#queue.run(() => {
      if (this.#closed.aborted) throw this.#closed.reason
      return work()
    })
  }

  async #maintain(first: Claim, clientClosed: CancelSignal | undefined): Promise<void> {
    const { clock } = this.#options
    const stop = (): void => this.#closed.abort(this.#named(clientClosed?.reason))
    if (clientClosed?.aborted) stop()
    clientClosed?.addEventListener('abort', stop)
    let claim: Claim | undefined = first
    const retries = new Retries({ clock }, this.#closed, { backoff })
    let wasStable = true
    const onMissing = (): void => {
      this.#error ??= this.#lostError()
    }
    while (!this.#closed.aborted) {
      try {
        claim ??= await this.#enqueue(() =>
          this.#key.claim(this.#value, false, this.#closed, onMissing),
        )
        this.#error = claim.session === undefined ? this.#displacedError() : undefined
        const sinceMs = clock.nowMs()
        await this.#untilChanged(claim)
        if (clock.nowMs() - sinceMs >= backoff.maxMs) wasStable = true
      } catch (error) {
        this.#error = this.#named(error)
        // Only an embedded server reports `server-stopped` here. The network client fails over.
        if (hasCode(error, 'client-closed', 'server-stopped')) this.#closed.abort(this.#error)
      }
      claim = undefined
      // Backs off from errors, and from a client that keeps deleting the key.
      if (wasStable) retries.reset()
      else await retries.pause()
      wasStable = false
    }
    clientClosed?.removeEventListener('abort', stop)
    await this.close().catch(() => {})
  }

  /** Resolves when `claim` may be out of date. */
  #untilChanged({ revision, session }: Claim): Promise<void> {
    const { calls, clock, key } = this.#options
    return withLinkedSource(this.#closed, async (signal) => {
      const filters = session === undefined ? [FilterType.NOPUT] : []
      const watch = new SingleStreamWatch(
        calls,
        { key, startRevision: revision + 1, filters },
        { signal, urgent: true },
      )
      const timer = clock.schedule(recheckMs, () => watch.close())
      const onLost = (): void => {
        this.#error = this.#named(session?.lost.reason)
        watch.close()
      }
      session?.lost.addEventListener('abort', onLost)
      if (session?.lost.aborted) onLost()
      try {
        for (let events = await watch.next(); events !== undefined; events = await watch.next()) {
          const last = events.at(-1)
          if (last?.type === EventType.PUT && last.kv.lease === session?.lease) continue
          this.#error = this.#lostError()
          return
        }
      } catch (error) {
        // The key is probably still in place, and the next claim finds out.
        if (!hasCode(error, 'connection-lost', 'compacted')) throw error
      } finally {
        session?.lost.removeEventListener('abort', onLost)
        timer.cancel()
        watch.close()
      }
    })
  }

  #lostError(): KeyError {
    const message = `${quote(this.#options.name)} was deleted or overwritten, or its lease expired`
    return this.#named(new MetastoreError('session-expired', message))
  }

  #displacedError(): KeyError {
    const message = `${quote(this.#options.name)} was overwritten by another client`
    return this.#named(new MetastoreError('revision-mismatch', message))
  }

  #named(error: unknown): KeyError {
    return error instanceof KeyError ? error : new KeyError(this.#options.name, error)
  }
}
