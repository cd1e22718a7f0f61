import { type CancelSignal, CancelSource } from '../base/cancel-signal.js'
import { hasCode, MetastoreError } from '../base/errors.js'
import { quote } from '../base/quoting.js'
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  type Event,
  EventType,
  PutRequest,
  RequestOp,
  type ResponseHeader,
} from '../wire/index.js'
import type { ClusterStatus } from './cluster-status.js'
import {
  defaultTtlSeconds,
  Ownership,
  readFirst,
  type StoreCalls,
  Watch,
  watchFirst,
} from './concurrency/index.js'
import { type ClientConnection, ClientContext, type Entry } from './context.js'
import type { KeyRange } from './keys.js'
import { grantLease, type Lease, type LeaseOptions, sessionOf, writeWithLease } from './lease.js'
import { LiveMap, type LiveOptions } from './live.js'
import { Leadership, Lock } from './lock.js'
import { Registration } from './registration.js'
import { readStatus, type StatusOptions } from './status.js'
import { Subscription } from './subscription.js'
import { byteValues, checkOptions, jsonValues, textValues } from './values.js'

/** A watch event. */
export type Change<Value> =
  | {
      readonly type: 'put'
      readonly key: string
      readonly value: Value
      /** The revision of the change. */
      readonly revision: number
    }
  | {
      readonly type: 'delete'
      readonly key: string
      readonly value: undefined
      readonly revision: number
    }

export interface ClientCallOptions {
  /** Aborting rejects the call. A write that was already sent may still be applied. */
  readonly signal?: CancelSignal | undefined
}

export interface WriteOptions extends ClientCallOptions {
  /**
   * Write only if the key still has this revision, as returned by `getEntry`. Use 0 to require that
   * the key does not exist. Otherwise the call fails with `revision-mismatch` and nothing is
   * written.
   */
  readonly ifRevision?: number | undefined
}

export interface PutOptions extends WriteOptions {
  /**
   * Deletes the key after this time unless it is written again. The server enforces a minimum of 2
   * seconds.
   */
  readonly ttlSeconds?: number | undefined
  /** Deletes the key when this lease expires or is revoked. */
  readonly lease?: Lease | undefined
}

export interface WatchOptions {
  /** The revision to start from, which can be a past one. Defaults to the next revision. */
  readonly from?: number | undefined
  /** Aborting stops the iteration. */
  readonly signal?: CancelSignal | undefined
}

export interface LockOptions {
  /**
   * How long others wait if this process crashes while holding the lock or leadership. Defaults to
   * 15. The server enforces a minimum of 2.
   */
  readonly ttlSeconds?: number | undefined
  /** Aborting cancels the wait. The caller has left the queue by the time the call rejects. */
  readonly signal?: CancelSignal | undefined
}

/**
 * A small client with the same API for embedded and remote stores. Keys are strings, and so are
 * values unless you use {@link json} or {@link bytes}. Failures are MetastoreErrors identified by
 * `code`. Invalid arguments cause a TypeError.
 */
export class Client<Value = string> implements AsyncDisposable {
  readonly #context: ClientContext<Value>
  readonly #calls: StoreCalls

  constructor(context: ClientContext<Value>) {
    this.#context = context
    this.#calls = context.calls
  }

  /**
   * Returns a view of this client that stores values as JSON. Values are not validated against `T`.
   */
  json<T = unknown>(): Client<T> {
    return new Client(this.#context.withValues(jsonValues<T>()))
  }

  /** Returns a view of this client for binary values. */
  bytes(): Client<Uint8Array> {
    return new Client(this.#context.withValues(byteValues))
  }

  /**
   * Returns a view of this client that prepends `prefix` to every key, lock and election name, and
   * removes it from the keys that it returns. Views can be nested, and share one connection.
   */
  namespace(prefix: string): Client<Value> {
    return new Client(this.#context.within(prefix))
  }

  /** Returns the value of a key, or undefined if the key does not exist. */
  async get(key: string, options?: ClientCallOptions): Promise<Value | undefined> {
    return (await this.getEntry(key, options))?.value
  }

  /**
   * Returns a key with its revision, which {@link put} and {@link delete} accept as `ifRevision`.
   */
  async getEntry(key: string, options: ClientCallOptions = {}): Promise<Entry<Value> | undefined> {
    checkOptions(options, 'signal')
    const { kvs } = await this.#calls.range({ key: this.#context.keys.encode(key) }, options)
    return kvs[0] === undefined ? undefined : this.#context.entryOf(kvs[0])
  }

  /**
   * Returns all keys that start with `prefix`, in byte order. An empty prefix matches every key.
   */
  async list(prefix: string, options: ClientCallOptions = {}): Promise<Entry<Value>[]> {
    checkOptions(options, 'signal')
    const { kvs } = await this.#calls.range(this.#context.keys.range(prefix), options)
    return kvs.map((keyValue) => this.#context.entryOf(keyValue))
  }

  /** Returns the new revision. */
  async put(key: string, value: Value, options: PutOptions = {}): Promise<number> {
    checkOptions(options, 'ttlSeconds', 'lease', 'ifRevision', 'signal')
    const { ttlSeconds, lease, signal } = options
    const request = PutRequest.create({
      key: this.#context.keys.encode(key),
      value: this.#context.values.encode(value),
    })
    if (lease !== undefined) {
      if (ttlSeconds !== undefined) throw new TypeError('pass either lease or ttlSeconds, not both')
      return writeWithLease(sessionOf(lease), (id) =>
        this.#put(key, { ...request, lease: id }, options),
      )
    }
    if (ttlSeconds === undefined) return this.#put(key, request, options)
    const { id } = await this.#calls.leaseGrant({ ttl: Math.ceil(ttlSeconds) }, { signal })
    try {
      return await this.#put(key, { ...request, lease: id }, options)
    } catch (error) {
      // After any other error the key may have been written, so keep its lease.
      if (hasCode(error, 'revision-mismatch', 'key-not-provided', 'request-too-large')) {
        await this.#calls.leaseRevoke({ id }, { signal })
      }
      throw error
    }
  }

  /** Returns whether the key existed. */
  async delete(key: string, options: WriteOptions = {}): Promise<boolean> {
    checkOptions(options, 'ifRevision', 'signal')
    const { signal, ifRevision } = options
    const request = DeleteRangeRequest.create({ key: this.#context.keys.encode(key) })
    if (ifRevision === undefined) {
      return (await this.#calls.deleteRange(request, { signal })).deleted > 0
    }
    await this.#writeIf(key, ifRevision, { requestDeleteRange: request }, signal)
    return ifRevision > 0
  }

  /**
   * Watches all keys that start with `prefix`. Changes arrive in order, without gaps or duplicates,
   * even across reconnects and leader changes. The watch starts immediately and sees every write
   * issued after this call returns. It stops when the loop exits, `signal` aborts or the client
   * closes. The loop throws `compacted` if the next changes have been compacted. A slow consumer
   * applies backpressure to the server.
   */
  watch(prefix: string, options?: WatchOptions): Subscription<Change<Value>> {
    return this.#watch(this.#context.keys.range(prefix), options)
  }

  /** Like {@link watch}, for a single key. */
  watchKey(key: string, options?: WatchOptions): Subscription<Change<Value>> {
    return this.#watch({ key: this.#context.keys.encode(key) }, options)
  }

  /** Grants a lease and keeps it alive until it is revoked or lost. */
  lease(options?: LeaseOptions): Promise<Lease> {
    return grantLease(this.#context.connection, options)
  }

  /**
   * Writes a key with its own lease, and writes it again whenever the lease was lost or the key was
   * deleted. The key disappears when the registration is closed, or `ttlSeconds` after a crash.
   */
  register(key: string, value: Value, options?: LeaseOptions): Promise<Registration<Value>> {
    return Registration.open(this.#context, key, value, options)
  }

  /**
   * Loads all keys that start with `prefix` into a local map, and keeps it current across
   * reconnects, leader changes, compactions and restores until it is closed.
   */
  live(prefix: string, options?: LiveOptions): Promise<LiveMap<Value>> {
    return LiveMap.open(this.#context, prefix, options)
  }

  /**
   * Acquires the lock `name` and holds it until it is released, for example at the end of an `await
   * using` block. Waiters are served in FIFO order. Compatible with `etcdctl lock`, the Go client
   * and the Lock service.
   */
  async lock(name: string, options?: LockOptions): Promise<Lock> {
    return new Lock(await this.#acquire(name, Buffer.alloc(0), options), this.#context.keys)
  }

  /**
   * Waits until this client wins the election `name`. Other clients read `value` with
   * {@link leader}.
   */
  async elect(name: string, value: Value, options?: LockOptions): Promise<Leadership<Value>> {
    const ownership = await this.#acquire(name, this.#context.values.encode(value), options)
    return new Leadership(ownership, this.#context.values)
  }

  /** Returns the leader's value, or undefined if the election has no leader. */
  async leader(name: string, options: ClientCallOptions = {}): Promise<Value | undefined> {
    checkOptions(options, 'signal')
    const { first } = await readFirst(
      this.#calls,
      this.#context.keys.encode(name, 'the name'),
      options,
    )
    return first === undefined ? undefined : this.#context.entryOf(first).value
  }

  /**
   * Yields the current leader's value, then again whenever the leader or its value changes. Keeps
   * waiting while there is no leader.
   */
  leaders(name: string, options: ClientCallOptions = {}): Subscription<Value> {
    checkOptions(options, 'signal')
    const { signal } = options
    const source = new CancelSource()
    const first = watchFirst(this.#calls, this.#context.keys.encode(name, 'the name'), {
      signal: source,
    })
    const { processRef } = this.#context.connection
    const stop = (): void => source.abort(undefined)
    return new Subscription(this.#valuesOf(first), { stop, processRef, signal })
  }

  /**
   * Returns each member's Raft status and whether the cluster is healthy. It needs no leader, and
   * reports unreachable members. It fails only if no endpoint returns the member list.
   */
  status(options?: StatusOptions): Promise<ClusterStatus> {
    return readStatus(this.#context.connection, options)
  }

  /**
   * Closes a client created by `connect` and cancels pending calls. An embedded server's client
   * closes with the server. Idempotent.
   */
  close(): Promise<void> {
    return this.#context.connection.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #watch(range: KeyRange, options: WatchOptions = {}): Subscription<Change<Value>> {
    checkOptions(options, 'from', 'signal')
    const { from, signal } = options
    const watch = new Watch(this.#calls, { ...range, startRevision: from ?? 0 })
    const { processRef } = this.#context.connection
    const stop = (): void => watch.close()
    return new Subscription(this.#changesOf(watch), { stop, processRef, signal })
  }

  async *#changesOf(watch: Watch): AsyncGenerator<Change<Value>, void> {
    for (let events = await watch.next(); events !== undefined; events = await watch.next()) {
      for (const event of events) yield this.#changeOf(event)
    }
  }

  async *#valuesOf(firsts: ReturnType<typeof watchFirst>): AsyncGenerator<Value, void> {
    for await (const { keyValue } of firsts) yield this.#context.entryOf(keyValue).value
  }

  #acquire(name: string, value: Buffer, options: LockOptions = {}): Promise<Ownership> {
    checkOptions(options, 'ttlSeconds', 'signal')
    const { ttlSeconds = defaultTtlSeconds, signal } = options
    const { calls, clock, processRef } = this.#context.connection
    const request = {
      name: this.#context.keys.encode(name, 'the name'),
      value,
      ttlSeconds: Math.ceil(ttlSeconds),
    }
    return processRef.during(Ownership.acquire({ ...request, calls, clock, signal }))
  }

  async #put(
    key: string,
    request: PutRequest,
    { signal, ifRevision }: WriteOptions,
  ): Promise<number> {
    const header =
      ifRevision === undefined
        ? (await this.#calls.put(request, { signal })).header
        : await this.#writeIf(key, ifRevision, { requestPut: request }, signal)
    return header?.revision ?? 0
  }

  /** @throws MetastoreError `revision-mismatch` */
  async #writeIf(
    key: string,
    revision: number,
    write: Partial<RequestOp>,
    signal: CancelSignal | undefined,
  ): Promise<ResponseHeader | undefined> {
    const unchanged = Compare.create({
      key: this.#context.keys.encode(key),
      result: CompareResult.EQUAL,
      target: CompareTarget.MOD,
      modRevision: revision,
    })
    const request = { compare: [unchanged], success: [RequestOp.create(write)] }
    const { succeeded, header } = await this.#calls.txn(request, { signal })
    if (succeeded) return header
    throw new MetastoreError(
      'revision-mismatch',
      `${quote(key)} is no longer at revision ${revision}`,
    )
  }

  #changeOf({ type, kv }: Event): Change<Value> {
    const key = this.#context.keys.decode(kv.key)
    const revision = kv.modRevision
    if (type !== EventType.PUT) return { type: 'delete', key, value: undefined, revision }
    return { type: 'put', key, value: this.#context.entryOf(kv).value, revision }
  }
}

export function textClient(connection: ClientConnection): Client {
  return new Client(new ClientContext(connection, textValues))
}
