import '../base/runtime/missing-globals.js'
import { type CancelSignal, CancelSource } from '../base/async/cancel-signal.js'
import type { MetastoreError } from '../base/errors/errors.js'
import { Config, type ConfigOptions } from '../settings/config/config.js'
import type { KeyValue } from '../wire/index.js'
import { type Change, type WatchOptions, watchChanges } from './changes.js'
import { untilClosed } from './closing.js'
import {
  defaultTtlSeconds,
  Ownership,
  type OwnershipOptions,
  type RetryOptions,
  readFirst,
  type StoreCalls,
} from './concurrency/index.js'
import {
  type ClientCallOptions,
  type ClientConnection,
  ClientContext,
  type Entry,
  type MalformedValueOptions,
} from './context.js'
import { type CampaignOptions, type CampaignWork, campaign } from './coordination/campaign.js'
import { watchLeaders } from './coordination/leaders.js'
import { Leadership, Lock } from './coordination/lock.js'
import { Registration } from './coordination/registration.js'
import { WaitWarnings } from './coordination/wait-warnings.js'
import {
  type CompareOptions,
  type CompareResult,
  type CopyOptions,
  type CopyResult,
  compare,
  copy,
  type MoveOptions,
} from './copy.js'
import { type FollowHistoryOptions, followHistory, type HistoryRevision } from './follow-history.js'
import {
  type DiffOptions,
  type DiffResult,
  diff,
  type HistoryEntry,
  type HistoryOptions,
  history,
  lastChange,
  type RevisionInfo,
  type RollbackOptions,
  type RollbackResult,
  revisionAt,
  rollback,
} from './history.js'
import type { PointInTime } from './history-calls.js'
import { grantLease, type Lease, type LeaseOptions } from './lease.js'
import { callListener } from './listeners.js'
import { LiveMap, type LiveOptions } from './live/live.js'
import { Subscription } from './live/subscription.js'
import type { ClusterStatus } from './operations/cluster-status.js'
import { readStatus, type StatusOptions } from './operations/status.js'
import {
  type RangeOptions,
  type RangeResult,
  type ReadOptions,
  rangeAfter,
  readRange,
  type ScanOptions,
  scan,
} from './reads.js'
import { type StandardSchema, schemaValues } from './schema.js'
import { Topics } from './topics/index.js'
import { type Transaction, type TransactOptions, transact } from './transaction.js'
import { type UndoOptions, type UndoResult, undo } from './undo.js'
import {
  andThen,
  byteValues,
  checkOptions,
  encodeChecked,
  jsonValues,
  textValues,
} from './values.js'
import {
  type DeletePrefixOptions,
  type DeletePrefixResult,
  type DeleteResult,
  deleteKey,
  deletePrefix,
  type PutOptions,
  type PutResult,
  putKey,
  type WithPrevious,
  type WriteOptions,
} from './writes.js'

export interface LockOptions {
  /**
   * How long others wait if this process crashes while holding the lock or leadership. Defaults to
   * 15. The server enforces a minimum of 2.
   */
  readonly ttlSeconds?: number | undefined
  /**
   * Aborting cancels the wait. The caller has left the queue by the time the call rejects, unless no
   * server responds within 2 s.
   */
  readonly signal?: CancelSignal | undefined
}

/**
 * A small client with the same API for embedded and remote stores. Keys are strings, and so are
 * values unless you use {@link json} or {@link bytes}. Failures are MetastoreErrors identified by
 * `code`. Invalid arguments cause a TypeError. Reads return `Value` and writes take `Input`, which
 * differ for a schema with defaults or transformations.
 */
export class Client<Value = string, Input = Value> implements AsyncDisposable {
  /** Topic administration, producers and consumers. Records use this view's value type. */
  readonly topics: Topics<Value, Input>
  readonly #context: ClientContext<Value>
  readonly #calls: StoreCalls

  constructor(context: ClientContext<Value>) {
    this.topics = new Topics(context)
    this.#context = context
    this.#calls = context.calls
  }

  /**
   * Returns a view of this client that stores values as JSON. Values are not validated against `T`.
   */
  json<T = unknown>(): Client<T>
  /**
   * Returns a view of this client for JSON values that match a Standard Schema, such as zod's or
   * valibot's. Reads and writes are validated, and watches skip malformed values.
   */
  json<Output, In = Output>(schema: StandardSchema<In, Output>): Client<Output, In>
  json(schema?: StandardSchema): Client<unknown> {
    const values = schema === undefined ? jsonValues() : schemaValues(schema)
    return new Client(this.#context.withValues(values))
  }

  /** Returns a view of this client for binary values. */
  bytes(): Client<Uint8Array> {
    return new Client(this.#context.withValues(byteValues))
  }

  /**
   * Returns a view of this client that prepends `prefix` to every key, lock and election name, and
   * removes it from the keys that it returns. Views can be nested, and share one connection.
   */
  namespace(prefix: string): Client<Value, Input> {
    return new Client(this.#context.within(prefix))
  }

  /** Returns the value of a key, or undefined if the key does not exist. */
  get(key: string, options?: ReadOptions): Promise<Value | undefined> {
    return this.#context.run(async () => (await this.getEntry(key, options))?.value)
  }

  /**
   * Returns a key with its revision, which {@link put} and {@link delete} accept as `ifRevision`.
   */
  getEntry(key: string, options: ReadOptions = {}): Promise<Entry<Value> | undefined> {
    return this.#context.run(async () => {
      checkOptions(options, 'revision', 'at', 'signal')
      const range = { key: this.#context.keys.encode(key) }
      return (await readRange(this.#context, range, options)).entries[0]
    })
  }

  /**
   * Returns all keys that start with `prefix`, in byte order. An empty prefix matches every key.
   */
  list(prefix: string, options: ReadOptions = {}): Promise<Entry<Value>[]> {
    return this.#context.run(async () => {
      checkOptions(options, 'revision', 'at', 'signal')
      return (await readRange(this.#context, this.#context.keys.range(prefix), options)).entries
    })
  }

  /** Like {@link list}, for one page, with the revision that was read and the number of keys. */
  range(prefix: string, options: RangeOptions = {}): Promise<RangeResult<Value>> {
    return this.#context.run(async () => {
      checkOptions(options, 'limit', 'after', 'revision', 'at', 'signal')
      return readRange(
        this.#context,
        rangeAfter(this.#context.keys, prefix, options.after),
        options,
      )
    })
  }

  /**
   * Yields all keys that start with `prefix`, in byte order. They are read page by page, all at the
   * revision of the first page. The loop throws `compacted` if that revision is compacted meanwhile.
   */
  scan(prefix: string, options: ScanOptions = {}): AsyncIterableIterator<Entry<Value>> {
    return scan(this.#context, prefix, options)
  }

  /** Returns the new revision and the replaced entry. */
  put(key: string, value: Input, options: PutOptions & WithPrevious): Promise<PutResult<Value>>
  /** Returns the new revision. */
  put(key: string, value: Input, options?: PutOptions): Promise<number>
  put(key: string, value: Input, options: PutOptions = {}): Promise<number | PutResult<Value>> {
    return this.#context.run(() => putKey(this.#context, key, value, options))
  }

  /** Returns whether the key existed, and the deleted entry. */
  delete(key: string, options: WriteOptions & WithPrevious): Promise<DeleteResult<Value>>
  /** Returns whether the key existed. */
  delete(key: string, options?: WriteOptions): Promise<boolean>
  delete(key: string, options: WriteOptions = {}): Promise<boolean | DeleteResult<Value>> {
    return this.#context.run(() => deleteKey(this.#context, key, options))
  }

  /** Atomically deletes all keys that start with `prefix`, and returns their entries. */
  deletePrefix(
    prefix: string,
    options: DeletePrefixOptions & WithPrevious,
  ): Promise<DeletePrefixResult<Value>>
  /**
   * Atomically deletes all keys that start with `prefix`, and returns their number. Outside a
   * namespace, an empty prefix needs `all`.
   */
  deletePrefix(prefix: string, options?: DeletePrefixOptions): Promise<number>
  deletePrefix(
    prefix: string,
    options: DeletePrefixOptions = {},
  ): Promise<number | DeletePrefixResult<Value>> {
    return this.#context.run(() => deletePrefix(this.#context, prefix, options))
  }

  /**
   * Runs `work` as a serializable transaction and returns its result. If a key that it read changes
   * before the commit, `work` runs again, so it should have no other side effects. If it throws,
   * nothing is written. A commit with an unknown outcome is reported, and never retried.
   * @throws MetastoreError `revision-mismatch` after `maxAttempts` conflicts
   */
  transact<Result>(
    work: (transaction: Transaction<Value, Input>) => Result | PromiseLike<Result>,
    options: TransactOptions = {},
  ): Promise<Result> {
    return this.#context.run(() => transact(this.#context, work, options))
  }

  /**
   * Yields the changes of a key or prefix with their time and author, newest revision first. Before
   * the compacted revision, only the last change of each key that existed then is known. Leaves out
   * rollout state keys, unless the target is one or its `.rollout/` folder.
   */
  history(
    target: string | { readonly prefix: string },
    options: HistoryOptions = {},
  ): AsyncIterableIterator<HistoryEntry<Value>> {
    return history(this.#context, target, options)
  }

  /** Yields each new revision of a key, prefix or `folder/`, without leased keys and rollout state. */
  followHistory(
    target: string | { readonly prefix: string },
    options?: FollowHistoryOptions,
  ): Subscription<HistoryRevision<Value>> {
    return followHistory(this.#context, target, options)
  }

  /** Returns when a key was last changed and by whom, or undefined if it does not exist. */
  lastChange(key: string, options: ClientCallOptions = {}): Promise<RevisionInfo | undefined> {
    return this.#context.run(() => lastChange(this.#context, key, options))
  }

  /**
   * Returns the last revision at or before a time.
   * @throws MetastoreError `compacted` if the history does not reach back that far, `future-revision`
   */
  revisionAt(time: PointInTime, options: ClientCallOptions = {}): Promise<number> {
    return this.#context.run(() => revisionAt(this.#context, time, options))
  }

  /** Returns the keys under a prefix that were added, changed or deleted since an earlier point. */
  diff(prefix: string, options: DiffOptions): Promise<DiffResult<Value>>
  /** Compares the decoded values under two prefixes. A prefix without keys is `key-not-found`. */
  diff(first: string, second: string, options?: CompareOptions): Promise<CompareResult<Value>>
  diff(prefix: string, other: string | DiffOptions, options: CompareOptions = {}): Promise<object> {
    return typeof other === 'string'
      ? this.#context.run(() => compare(this.#context, [prefix, other], options))
      : this.#context.run(() => diff(this.#context, prefix, other))
  }

  /** Copies a prefix or a key in one revision, byte for byte. Skips keys that are leased. */
  copy(source: string, destination: string, options: CopyOptions = {}): Promise<CopyResult> {
    return this.#context.run(() => copy(this.#context, 'copy', [source, destination], options))
  }

  /** Like {@link copy}, and deletes the source's keys. Overwrites only with `force`. */
  move(source: string, destination: string, options: MoveOptions = {}): Promise<CopyResult> {
    return this.#context.run(() => copy(this.#context, 'move', [source, destination], options))
  }

  /**
   * Rolls back a prefix or a single key to an earlier point, in one new revision. Skips keys that are
   * attached to a lease. The earlier values are not validated against a schema.
   */
  rollback(prefix: string, options: RollbackOptions): Promise<RollbackResult> {
    return this.#context.run(() => rollback(this.#context, prefix, options))
  }

  /**
   * Returns the keys of one revision to their previous values, in one new revision. Skips keys that
   * are attached to a lease. Fails with `invalid-revision` if the revision is too large, or changed
   * topic metadata or keys outside the namespace.
   */
  undo(revision: number, options: UndoOptions = {}): Promise<UndoResult> {
    return this.#context.run(() => undo(this.#context, revision, options))
  }

  /**
   * Watches all keys that start with `prefix`. Changes arrive in order, without gaps or duplicates,
   * even across reconnects and leader changes. The watch starts immediately and sees every write
   * issued after this call returns. It stops when the loop exits, `signal` aborts or the client
   * closes. The loop throws `compacted` if the next changes have been compacted. A slow consumer
   * applies backpressure to the server.
   */
  watch(prefix: string, options?: WatchOptions): Subscription<Change<Value>> {
    return watchChanges(this.#context, this.#context.keys.range(prefix), options)
  }

  /** Like {@link watch}, for a single key. */
  watchKey(key: string, options?: WatchOptions): Subscription<Change<Value>> {
    return watchChanges(this.#context, { key: this.#context.keys.encode(key) }, options)
  }

  /** Grants a lease and keeps it alive until it is revoked or lost. */
  lease(options?: LeaseOptions): Promise<Lease> {
    return this.#context.run(() => grantLease(this.#context.connection, options))
  }

  /**
   * Writes a key with its own lease, and writes it again whenever the lease was lost or the key was
   * deleted. The key disappears when the registration or the client is closed, or `ttlSeconds` after a crash.
   */
  register(key: string, value: Input, options?: LeaseOptions): Promise<Registration<Input>> {
    return this.#context.run(() => Registration.open(this.#context, key, value, options))
  }

  /**
   * Loads all keys that start with `prefix` into a local map, and keeps it current across
   * reconnects, leader changes, compactions and restores until it is closed.
   */
  live(prefix: string, options?: LiveOptions): Promise<LiveMap<Value>> {
    return this.#context.run(() => LiveMap.open(this.#context, prefix, options))
  }

  /**
   * Returns the keys with a prefix as one nested object that matches `schema`, and keeps it current.
   * Keys are split at `/`. A value that is valid JSON is parsed, and any other is text. Several
   * prefixes are merged in order. A change that fails the schema keeps the last good object.
   */
  config<Output>(
    prefix: string | readonly string[],
    schema: StandardSchema<unknown, Output>,
    options?: ConfigOptions<NoInfer<Output>>,
  ): Promise<Config<Output>> {
    return this.#context.run(() => Config.open(this.#context, prefix, schema, options))
  }

  /**
   * Acquires the lock `name` and holds it until it is released, for example at the end of an `await
   * using` block. Waiters are served in FIFO order. Compatible with `etcdctl lock`, the Go client
   * and the Lock service. The wait outlasts outages, once the client has reached a server, and
   * emits a process warning when one lasts longer than `timeoutMs`.
   */
  lock(name: string, options?: LockOptions): Promise<Lock> {
    return this.#context.run(async () => {
      const ownership = await this.#acquire(Ownership.acquire, name, Buffer.alloc(0), options)
      return new Lock(ownership, this.#context.keys)
    })
  }

  /**
   * Like {@link lock}, but returns undefined instead of waiting if the lock is held, even by this
   * client. In an outage, it throws like any other request.
   */
  tryLock(name: string, options?: LockOptions): Promise<Lock | undefined> {
    return this.#context.run(async () => {
      const ownership = await this.#acquire(Ownership.tryAcquire, name, Buffer.alloc(0), options)
      return ownership && new Lock(ownership, this.#context.keys)
    })
  }

  /**
   * Waits until this client wins the election `name`. Other clients read `value` with
   * {@link leader}.
   */
  elect(name: string, value: Input, options?: LockOptions): Promise<Leadership<Input>> {
    return this.#context.run(async () => {
      const bytes = encodeChecked(this.#context.values, value)
      const ownership = await andThen(bytes, (checked) =>
        this.#acquire(Ownership.acquire, name, checked, options),
      )
      return new Leadership(ownership, this.#context)
    })
  }

  /**
   * Runs `work` whenever this client leads the election `name`. The signal of `work` aborts when
   * leadership may be lost; once `work` has stopped, the client campaigns again. It also does so
   * after a temporary error, including one that `work` throws. If `work` returns or throws anything
   * else while it leads, the client resigns and the call settles in the same way. Closing the
   * client aborts `work`, resigns if it stops within 2 s, and rejects the call.
   */
  campaign<Result>(
    name: string,
    value: Input,
    work: CampaignWork<Result, Input>,
    options: CampaignOptions = {},
  ): Promise<Result> {
    return this.#context.run(async () => {
      checkOptions(options, 'ttlSeconds', 'onError', 'signal')
      if (typeof work !== 'function') throw new TypeError('work must be a function')
      const { values, connection } = this.#context
      const { onError, ...lockOptions } = options
      const bytes = await encodeChecked(values, value)
      const elect = async (): Promise<Leadership<Input>> => {
        const ownership = await this.#acquire(Ownership.acquire, name, bytes, lockOptions, {
          onRetry: onError && ((error) => callListener(onError, error)),
        })
        return new Leadership(ownership, this.#context)
      }
      const { clock, closed, closing, processRef } = connection
      const { signal } = options
      const running = campaign({ signal, onError, clock, closed, closing, elect, work })
      closing?.waitFor(running)
      return processRef.during(running)
    })
  }

  /** Returns the leader's value, or undefined if the election has no leader. */
  leader(name: string, options: ClientCallOptions = {}): Promise<Value | undefined> {
    return this.#context.run(async () => {
      checkOptions(options, 'signal')
      const { first } = await readFirst(
        this.#calls,
        this.#context.keys.encode(name, 'the name'),
        options,
      )
      return first === undefined ? undefined : (await this.#context.entryOf(first)).value
    })
  }

  /**
   * Yields the current leader's value, then again whenever the leader or its value changes. Keeps
   * waiting while there is no leader.
   */
  leaders(
    name: string,
    options: ClientCallOptions & MalformedValueOptions = {},
  ): Subscription<Value> {
    checkOptions(options, 'onError', 'signal')
    const { signal } = options
    const source = new CancelSource()
    const { connection, keys } = this.#context
    const first = watchLeaders(connection, keys.encode(name, 'the name'), source)
    const { clock, processRef } = connection
    const stop = (): void => source.abort(undefined)
    return new Subscription(this.#valuesOf(first, options), { stop, clock, processRef, signal })
  }

  /**
   * Returns each member's Raft status and whether the cluster is healthy. It needs no leader, and
   * reports unreachable members. It fails only if no endpoint returns the member list.
   */
  status(options?: StatusOptions): Promise<ClusterStatus> {
    return this.#context.run(() => readStatus(this.#context.connection, options))
  }

  /**
   * Closes a client created by `connect` and cancels pending calls. It first gives up its
   * registrations, its places in queues, and each campaign once its work has stopped, which takes at
   * most 2 s. Other locks, leaderships and leases stay until they expire. An embedded server's client
   * closes with the server. Idempotent.
   */
  close(): Promise<void> {
    return this.#context.connection.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async *#valuesOf(
    firsts: AsyncIterable<KeyValue>,
    options: MalformedValueOptions,
  ): AsyncGenerator<Value, void> {
    for await (const keyValue of firsts) {
      const entry = await this.#context.entryOrReport(keyValue, options)
      if (entry !== undefined) yield entry.value
    }
  }

  #acquire<Result>(
    acquire: (options: OwnershipOptions) => Promise<Result>,
    name: string,
    value: Buffer,
    options: LockOptions = {},
    retry: Omit<RetryOptions, 'clock'> = { wasReached: this.#context.connection.wasReached },
  ): Promise<Result> {
    checkOptions(options, 'ttlSeconds', 'signal')
    const { ttlSeconds = defaultTtlSeconds, signal } = options
    const { calls, clock, closing, processRef, timeoutMs } = this.#context.connection
    const request = {
      name: this.#context.keys.encode(name, 'the name'),
      value,
      ttlSeconds: Math.ceil(ttlSeconds),
    }
    const { wasReached } = retry
    const observer = new WaitWarnings({
      clock,
      name: request.name,
      wasReached,
      timeoutMs: retry.onRetry === undefined ? timeoutMs : undefined,
    })
    const onRetry = retry.onRetry ?? ((error: MetastoreError) => observer.needsServer(error))
    const waiter = { ...request, calls, clock, wasReached, onRetry, observer }
    const acquired = untilClosed(closing, signal, (signal) => acquire({ ...waiter, signal }))
    return processRef.during(acquired.finally(() => observer.stop()))
  }
}

export function textClient(connection: ClientConnection): Client {
  return new Client(new ClientContext(connection, textValues))
}
