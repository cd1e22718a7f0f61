import {
  abortable,
  type CancelSignal,
  CancelSource,
  readCanceledError,
} from '../../base/async/cancel-signal.js'
import { program } from '../../base/caller.js'
import { type ByteString, emptyBuffer, toByteString } from '../../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Event, EventType, type ResponseHeader } from '../../wire/index.js'
import { dequeue, enqueue, keyOf, oldest, proclaim, type QueueKey, queueRange } from './queue.js'
import type { CallOptions, StoreCalls } from './store-calls.js'
import { Watch } from './watch.js'

/** Only a queue's oldest keys are cached. Newer ones are read once those are deleted. */
const defaultMaxKeys = 10_000

/** TTL of the lease granted to a caller without one, as in etcd. The caller must keep it alive. */
const leaseTtlSeconds = 60

export interface AcquireRequest {
  readonly name: Buffer
  /** If 0, the server grants a lease. */
  readonly lease: bigint
  /** If undefined and the lease is already queued, the existing value is kept. */
  readonly value: Buffer | undefined
}

export interface Acquired {
  readonly own: QueueKey
  /** The header of the enqueue response. */
  readonly enqueuedHeader: ResponseHeader | undefined
  /** The header of the response that shows that the key is first. */
  readonly header: ResponseHeader | undefined
}

/**
 * Concurrent requests for one key: a client may cancel and retry before the server has finished the
 * first request.
 */
interface SharedKey {
  calls: number
  /**
   * The key to delete if the last request fails. Undefined if there is none or it already holds the
   * lock.
   */
  pending: QueueKey | undefined
}

/**
 * Acquires locks and leaderships for a server's clients. All waiters share one read and watch per
 * queue, because looking up each predecessor would read O(n²) keys.
 */
export class LocalQueues {
  readonly #calls: StoreCalls
  readonly #maxKeys: number
  readonly #keys = new Map<ByteString, SharedKey>()
  readonly #queues = new Map<ByteString, WatchedQueue>()

  constructor(calls: StoreCalls, maxKeys = defaultMaxKeys) {
    this.#calls = calls
    this.#maxKeys = maxKeys
  }

  /**
   * Resolves when the lease holds the lock or leadership. Deletes the key before rejecting.
   * @throws MetastoreError `lease-not-found`, `session-expired` if the lease expires or the key is
   * deleted, the signal's reason, or a store error
   */
  async acquire(request: AcquireRequest, options: CallOptions = {}): Promise<Acquired> {
    if (request.lease !== 0n) return this.#acquire(request, options)
    const { id: lease } = await this.#calls.leaseGrant({ ttl: leaseTtlSeconds }, options)
    try {
      return await this.#acquire({ ...request, lease }, options)
    } catch (error) {
      await this.#calls.leaseRevoke({ id: lease }, cleanupOptions(options)).catch(leftToLease)
      throw error
    }
  }

  async #acquire(request: AcquireRequest, options: CallOptions): Promise<Acquired> {
    const id = toByteString(keyOf(request))
    const shared = this.#keys.getOrInsert(id, { calls: 0, pending: undefined })
    shared.calls++
    try {
      return await this.#enqueueAndWait(request, shared, options)
    } catch (error) {
      const { calls, pending } = shared
      if (calls === 1 && pending !== undefined && !hasCode(error, 'session-expired')) {
        await dequeue(this.#calls, pending, cleanupOptions(options)).catch(leftToLease)
      }
      throw error
    } finally {
      if (--shared.calls === 0) this.#keys.delete(id)
    }
  }

  async #enqueueAndWait(
    request: AcquireRequest,
    shared: SharedKey,
    { signal, ...options }: CallOptions,
  ): Promise<Acquired> {
    const { value } = request
    const put = { ...request, value: value ?? emptyBuffer }
    // Omit the signal: a canceled put could still be applied and orphan the key.
    const { own, isNew, value: held, header } = await enqueue(this.#calls, put, options)
    if (isNew) shared.pending = own
    if (value !== undefined && !held.equals(value)) {
      await proclaim(this.#calls, own, value, options)
    }
    const waiter = new Waiter(own)
    try {
      await this.#untilFirst(waiter, signal)
    } finally {
      if (waiter.hasWaited) shared.pending = own
    }
    // This member may be lagging, and the lease may have expired.
    const current = waiter.hasWaited ? await this.#confirm(own, { ...options, signal }) : header
    shared.pending = undefined
    return { own, enqueuedHeader: header, header: current }
  }

  async #untilFirst(waiter: Waiter, signal: CancelSignal | undefined): Promise<void> {
    const name = toByteString(waiter.own.name)
    let queue = this.#queues.get(name)
    if (queue === undefined || queue.isClosed) {
      queue = new WatchedQueue(this.#calls, waiter.own.name, this.#maxKeys)
      this.#queues.set(name, queue)
    }
    queue.add(waiter)
    try {
      await abortable(waiter.turn.promise, signal, readCanceledError)
    } finally {
      queue.delete(waiter)
      if (queue.isClosed && this.#queues.get(name) === queue) this.#queues.delete(name)
    }
  }

  /** @throws MetastoreError `session-expired` when the key is gone */
  async #confirm(own: QueueKey, options: CallOptions): Promise<ResponseHeader | undefined> {
    const { header, kvs } = await this.#calls.range({ key: own.key, keysOnly: true }, options)
    if (kvs[0]?.createRevision !== own.createRevision) throw new MetastoreError('session-expired')
    return header
  }
}

/** Cleanup is recorded under the caller's name, but must work after its token has expired. */
function cleanupOptions({ caller }: CallOptions): CallOptions {
  return { caller: caller && { ...caller, bypassesAuth: true } }
}

/** A key that cannot be deleted now is removed when its lease expires. */
function leftToLease(): void {}

class Waiter {
  readonly own: QueueKey
  readonly key: ByteString
  readonly turn = Promise.withResolvers<void>()
  /** There were older keys in the queue. */
  hasWaited = false

  constructor(own: QueueKey) {
    this.own = own
    this.key = toByteString(own.key)
  }

  expire(): void {
    this.turn.reject(new MetastoreError('session-expired'))
  }
}

/** The state of a queue that has waiters. */
class WatchedQueue {
  readonly #calls: StoreCalls
  readonly #name: Buffer
  readonly #maxKeys: number
  readonly #closed = new CancelSource()
  /** All waiters share these reads. Each proved its read permission when it enqueued. */
  readonly #options: CallOptions = { signal: this.#closed, caller: program }
  readonly #waiters = new Map<ByteString, Set<Waiter>>()
  /** The oldest keys with their create revisions, in that order. */
  #keys = new Map<ByteString, number>()
  /** False if newer keys are not cached. */
  #isComplete = false
  /** An uncached key created at or before this revision has been deleted. */
  #knownRevision = 0

  constructor(calls: StoreCalls, name: Buffer, maxKeys: number) {
    this.#calls = calls
    this.#name = name
    this.#maxKeys = maxKeys
    void this.#follow()
  }

  get isClosed(): boolean {
    return this.#closed.aborted
  }

  add(waiter: Waiter): void {
    this.#waiters.getOrInsertComputed(waiter.key, () => new Set()).add(waiter)
    this.#settle(waiter.key)
  }

  /** Removing the last waiter closes the queue. */
  delete(waiter: Waiter): void {
    const others = this.#waiters.get(waiter.key)
    others?.delete(waiter)
    if (others?.size === 0) this.#waiters.delete(waiter.key)
    if (this.#waiters.size === 0) this.#closed.abort(undefined)
  }

  async #follow(): Promise<void> {
    try {
      while (!this.isClosed) await this.#watchFrom((await this.#read()) + 1)
    } catch (error) {
      this.#closed.abort(undefined)
      for (const waiters of this.#waiters.values())
        for (const waiter of waiters) waiter.turn.reject(error)
    }
  }

  /** Returns the revision of the read. */
  async #read(): Promise<number> {
    const range = { ...queueRange(this.#name), ...oldest, limit: this.#maxKeys, keysOnly: true }
    // A serializable read suffices: this member has applied its own waiters' keys.
    const request = { ...range, serializable: true }
    const { header, kvs, more } = await this.#calls.range(request, this.#options)
    const revision = header?.revision ?? 0
    this.#keys = new Map(kvs.map(({ key, createRevision }) => [toByteString(key), createRevision]))
    this.#isComplete = !more
    this.#knownRevision = more ? (kvs.at(-1)?.createRevision ?? 0) - 1 : revision
    for (const key of this.#waiters.keys()) this.#settle(key)
    return revision
  }

  /** Returns when the queue must be reloaded. */
  async #watchFrom(startRevision: number): Promise<void> {
    using watch = new Watch(
      this.#calls,
      { ...queueRange(this.#name), startRevision },
      this.#options,
    )
    try {
      while (this.#isComplete || this.#keys.size > 0) {
        const events = await watch.next()
        if (events === undefined) return
        for (const event of events) this.#apply(event)
        const [first] = this.#keys.keys()
        if (first !== undefined) this.#settle(first)
      }
    } catch (error) {
      if (!hasCode(error, 'compacted')) throw error
    }
  }

  #apply({ type, kv }: Event): void {
    const key = toByteString(kv.key)
    if (type === EventType.DELETE) {
      this.#keys.delete(key)
      for (const waiter of this.#waiters.get(key) ?? []) {
        if (waiter.own.createRevision < kv.modRevision) waiter.expire()
      }
    } else if (this.#isComplete && kv.createRevision === kv.modRevision) {
      this.#isComplete = this.#keys.size < this.#maxKeys
      if (this.#isComplete) this.#keys.set(key, kv.createRevision)
    }
    if (this.#isComplete) this.#knownRevision = kv.modRevision - 1
  }

  /** Settles this key's waiters if it is first or was deleted. */
  #settle(key: ByteString): void {
    const [firstRevision = Number.POSITIVE_INFINITY] = this.#keys.values()
    for (const waiter of this.#waiters.get(key) ?? []) {
      const { createRevision } = waiter.own
      const isKnown = this.#keys.get(key) === createRevision
      if (firstRevision < createRevision) waiter.hasWaited = true
      else if (isKnown) waiter.turn.resolve()
      if (!isKnown && createRevision <= this.#knownRevision) waiter.expire()
    }
  }
}
