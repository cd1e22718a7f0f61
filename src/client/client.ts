import { prefixRange, toByteString } from '../base/bytes.js'
import { type CancelSignal, CancelSource } from '../base/cancel-signal.js'
import type { Clock } from '../base/clock.js'
import { hasCode, MetastoreError } from '../base/errors.js'
import type { ProcessRef } from '../base/process-ref.js'
import { quote } from '../base/quoting.js'
import { Ownership, readFirst, type StoreCalls, Watch, watchFirst } from '../concurrency/index.js'
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  type Event,
  EventType,
  type KeyValue,
  PutRequest,
  RequestOp,
  type ResponseHeader,
} from '../wire/index.js'
import { Leadership, Lock } from './lock.js'
import {
  byteValues,
  checkOptions,
  jsonValues,
  textBytes,
  textValues,
  type ValueCodec,
} from './values.js'

/** A key, what it holds, and the revision of the store at which it was last put. */
export interface Entry<Value> {
  readonly key: string
  readonly value: Value
  readonly revision: number
}

/** What happened to a key. */
export type Change<Value> =
  | {
      readonly type: 'put'
      readonly key: string
      readonly value: Value
      /** The revision of the store that the change made. */
      readonly revision: number
    }
  | {
      readonly type: 'delete'
      readonly key: string
      readonly value: undefined
      readonly revision: number
    }

export interface ClientCallOptions {
  /** Aborting rejects the call; a write that has been sent may still take place. */
  readonly signal?: CancelSignal | undefined
}

export interface WriteOptions extends ClientCallOptions {
  /**
   * Write only if the key's revision is still this one, as `getEntry` told it; 0: if there is no such key.
   * Otherwise the call fails with the code `revision-mismatch`, and nothing is written.
   */
  readonly ifRevision?: number | undefined
}

export interface PutOptions extends WriteOptions {
  /** The key is deleted after this time, unless it is put again. The server makes it 2 s at least. */
  readonly ttlSeconds?: number | undefined
}

export interface WatchOptions {
  /** The first revision of interest, which may lie in the past. Default: from now on. */
  readonly from?: number | undefined
  /** Aborting ends the loop over the changes. */
  readonly signal?: CancelSignal | undefined
}

export interface LockOptions {
  /**
   * How long others wait when this process crashes while it owns the lock or leads. Default: 15. The server makes it
   * 2 at least.
   */
  readonly ttlSeconds?: number | undefined
  /** Aborting ends the wait. The next in the queue no longer waits for this call when it rejects. */
  readonly signal?: CancelSignal | undefined
}

/** What a {@link Client} needs. */
export interface ClientConnection {
  readonly calls: StoreCalls
  readonly clock: Clock
  /** Keeps the process alive while a call is under way. */
  readonly processRef: ProcessRef
  /** Idempotent. */
  close(): Promise<void>
}

const defaultTtlSeconds = 15

/**
 * A small client, the same on an embedded store and over the network. Keys are texts, and so are values
 * unless {@link json} or {@link bytes} say otherwise. What fails, fails with a MetastoreError, whose `code` names
 * the error; arguments of the wrong kind with a TypeError.
 */
export class Client<Value = string> implements AsyncDisposable {
  readonly #connection: ClientConnection
  readonly #calls: StoreCalls
  readonly #values: ValueCodec<Value>

  constructor(connection: ClientConnection, values: ValueCodec<Value>) {
    this.#connection = connection
    this.#calls = connection.calls
    this.#values = values
  }

  /** The same client for values that are kept as JSON. What others have put is not checked against `T`. */
  json<T = unknown>(): Client<T> {
    return new Client(this.#connection, jsonValues<T>())
  }

  /** The same client for values that are bytes. */
  bytes(): Client<Uint8Array> {
    return new Client(this.#connection, byteValues)
  }

  /** The value of a key; undefined: there is no such key. */
  async get(key: string, options?: ClientCallOptions): Promise<Value | undefined> {
    return (await this.getEntry(key, options))?.value
  }

  /** A key with its revision, which {@link put} and {@link delete} take as `ifRevision`. */
  async getEntry(key: string, options: ClientCallOptions = {}): Promise<Entry<Value> | undefined> {
    checkOptions(options, 'signal')
    const { kvs } = await this.#calls.range({ key: textBytes(key, 'the key') }, options)
    return kvs[0] === undefined ? undefined : this.#entryOf(kvs[0])
  }

  /** Every key that starts with `prefix`, in byte order; an empty prefix: all keys. */
  async list(prefix: string, options: ClientCallOptions = {}): Promise<Entry<Value>[]> {
    checkOptions(options, 'signal')
    const { kvs } = await this.#calls.range(keysWith(prefix), options)
    return kvs.map((keyValue) => this.#entryOf(keyValue))
  }

  /** Answers the revision that the put made, which is now that of the key. */
  async put(key: string, value: Value, options: PutOptions = {}): Promise<number> {
    checkOptions(options, 'ttlSeconds', 'ifRevision', 'signal')
    const { ttlSeconds, signal } = options
    const request = PutRequest.create({
      key: textBytes(key, 'the key'),
      value: this.#values.encode(value),
    })
    if (ttlSeconds === undefined) return this.#put(key, request, options)
    const { id } = await this.#calls.leaseGrant({ ttl: Math.ceil(ttlSeconds) }, { signal })
    try {
      return await this.#put(key, { ...request, lease: id }, options)
    } catch (error) {
      // After other errors the key may be there, and needs its lease.
      if (hasCode(error, 'revision-mismatch', 'key-not-provided', 'request-too-large')) {
        await this.#calls.leaseRevoke({ id }, { signal })
      }
      throw error
    }
  }

  /** Answers whether there was such a key. */
  async delete(key: string, options: WriteOptions = {}): Promise<boolean> {
    checkOptions(options, 'ifRevision', 'signal')
    const { signal, ifRevision } = options
    const request = DeleteRangeRequest.create({ key: textBytes(key, 'the key') })
    if (ifRevision === undefined) {
      return (await this.#calls.deleteRange(request, { signal })).deleted > 0
    }
    await this.#writeIf(key, ifRevision, { requestDeleteRange: request }, signal)
    return ifRevision > 0
  }

  /**
   * The changes of every key that starts with `prefix`, in order, none left out and none repeated, also when
   * the connection is lost or the leader changes. The watch begins now: it sees whatever is written by calls
   * that begin after this one has returned. It ends when the loop over it is left, by `signal`, or with the
   * client. The loop throws an error with the code `compacted` when the store no longer has the changes that
   * come next. When the loop is slow, the server waits, and changes do not pile up in this process.
   */
  watch(prefix: string, options?: WatchOptions): Subscription<Change<Value>> {
    return this.#watch(keysWith(prefix), options)
  }

  /** The same for one key alone. */
  watchKey(key: string, options?: WatchOptions): Subscription<Change<Value>> {
    return this.#watch({ key: textBytes(key, 'the key') }, options)
  }

  /**
   * Waits for the lock `name` and owns it until it is released, which the end of an `await using` block does.
   * Clients get it in the order in which they came, those of etcd too: `etcdctl lock`, the Go client and the Lock service
   * use the same keys.
   */
  async lock(name: string, options?: LockOptions): Promise<Lock> {
    return new Lock(await this.#acquire(name, Buffer.alloc(0), options))
  }

  /** Waits until this client leads the election `name`. `value` is what {@link leader} then answers to others. */
  async elect(name: string, value: Value, options?: LockOptions): Promise<Leadership<Value>> {
    const ownership = await this.#acquire(name, this.#values.encode(value), options)
    return new Leadership(ownership, this.#values)
  }

  /** The value of the leader of an election. Undefined: there is no leader. */
  async leader(name: string, options: ClientCallOptions = {}): Promise<Value | undefined> {
    checkOptions(options, 'signal')
    const { first } = await readFirst(this.#calls, textBytes(name, 'the name'), options)
    return first === undefined ? undefined : this.#entryOf(first).value
  }

  /**
   * The value of the leader now, and each time that the leader or its value changes. The loop goes on while there is
   * no leader.
   */
  leaders(name: string, options: ClientCallOptions = {}): Subscription<Value> {
    checkOptions(options, 'signal')
    const { signal } = options
    const source = new CancelSource()
    const first = watchFirst(this.#calls, textBytes(name, 'the name'), { signal: source })
    const stop = (): void => source.abort(undefined)
    return new Subscription(this.#valuesOf(first), {
      stop,
      processRef: this.#connection.processRef,
      signal,
    })
  }

  /**
   * Closes a client that `connect` made, and ends its calls. The client of an embedded server ends with the server.
   * Idempotent.
   */
  close(): Promise<void> {
    return this.#connection.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #watch(range: KeyRange, options: WatchOptions = {}): Subscription<Change<Value>> {
    checkOptions(options, 'from', 'signal')
    const { from, signal } = options
    const watch = new Watch(this.#calls, { ...range, startRevision: from ?? 0 })
    const stop = (): void => watch.close()
    return new Subscription(this.#changesOf(watch), {
      stop,
      processRef: this.#connection.processRef,
      signal,
    })
  }

  async *#changesOf(watch: Watch): AsyncGenerator<Change<Value>, void> {
    for (let events = await watch.next(); events !== undefined; events = await watch.next()) {
      for (const event of events) yield this.#changeOf(event)
    }
  }

  async *#valuesOf(firsts: ReturnType<typeof watchFirst>): AsyncGenerator<Value, void> {
    for await (const { keyValue } of firsts) yield this.#entryOf(keyValue).value
  }

  #acquire(name: string, value: Buffer, options: LockOptions = {}): Promise<Ownership> {
    checkOptions(options, 'ttlSeconds', 'signal')
    const { ttlSeconds = defaultTtlSeconds, signal } = options
    const { calls, clock, processRef } = this.#connection
    const request = { name: textBytes(name, 'the name'), value, ttlSeconds: Math.ceil(ttlSeconds) }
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
      key: textBytes(key, 'the key'),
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

  #entryOf(keyValue: KeyValue): Entry<Value> {
    const key = keyValue.key.toString()
    return { key, value: this.#valueOf(key, keyValue), revision: keyValue.modRevision }
  }

  #changeOf({ type, kv }: Event): Change<Value> {
    const key = kv.key.toString()
    const revision = kv.modRevision
    if (type !== EventType.PUT) return { type: 'delete', key, value: undefined, revision }
    return { type: 'put', key, value: this.#valueOf(key, kv), revision }
  }

  #valueOf(key: string, { value }: KeyValue): Value {
    try {
      return this.#values.decode(value)
    } catch (error) {
      if (!hasCode(error, 'value-unreadable')) throw error
      throw new MetastoreError(error.code, `${quote(key)}: ${error.message}`)
    }
  }
}

export function textClient(connection: ClientConnection): Client {
  return new Client(connection, textValues)
}

interface KeyRange {
  readonly key: Buffer
  readonly rangeEnd?: Buffer
}

function keysWith(prefix: string): KeyRange {
  return prefixRange(toByteString(textBytes(prefix, 'the prefix')))
}

export interface SubscriptionOptions {
  /** Ends the source of the items. Idempotent. */
  readonly stop: () => void
  /** Keeps the process alive while somebody waits for the next item. */
  readonly processRef: ProcessRef
  readonly signal: CancelSignal | undefined
}

/** Items for a `for await` loop, as they come. Leaving the loop ends the subscription. */
export class Subscription<T> implements AsyncIterableIterator<T>, AsyncDisposable {
  readonly #items: AsyncGenerator<T, undefined>
  readonly #options: SubscriptionOptions
  readonly #end = (): void => {
    this.#isEnded = true
    this.#options.signal?.removeEventListener('abort', this.#end)
    this.#options.stop()
  }
  #isEnded = false

  constructor(items: AsyncIterable<T>, options: SubscriptionOptions) {
    this.#options = options
    this.#items = this.#untilOver(items)
    options.signal?.addEventListener('abort', this.#end)
    if (options.signal?.aborted) this.#end()
  }

  next(): Promise<IteratorResult<T, undefined>> {
    return this.#options.processRef.during(this.#items.next())
  }

  /** Ends the subscription; a loop that waits for the next item ends too. Idempotent. */
  return(): Promise<IteratorResult<T, undefined>> {
    this.#end()
    return this.#items.return(undefined)
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return()
  }

  async *#untilOver(items: AsyncIterable<T>): AsyncGenerator<T, undefined> {
    try {
      for await (const item of items) {
        if (this.#isEnded) break
        yield item
      }
    } catch (error) {
      // To close the server, the client or the subscription is no error of the loop.
      if (!this.#isEnded && !hasCode(error, 'server-stopped', 'client-closed')) throw error
    } finally {
      this.#end()
    }
    return undefined
  }
}
