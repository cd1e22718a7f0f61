import type { CancelSignal } from '../../base/cancel-signal.js'
import { keyAfter } from '../../base/encoding/bytes.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { isTemporary } from '../../base/errors/error-kinds.js'
import { configurationError, hasCode, MetastoreError } from '../../base/errors/errors.js'
import { systemRandom } from '../../base/random.js'
import { isReservedKey } from '../../base/reserved-keys.js'
import { backoffMs } from '../../base/time/backoff.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { TopicsService } from '../../wire/generated/services.js'
import {
  DeleteRangeRequest,
  deleteOp,
  type Event,
  EventType,
  type KeyValue,
  putOp,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
} from '../../wire/index.js'
import { byRevision } from '../by-revision.js'
import { readPages, type StoreCalls, Watch } from '../concurrency/index.js'
import type { RemoteStore } from '../transport/remote-store.js'
import { LeasedKeys } from './leased-keys.js'

export interface KeyRange {
  readonly key: Buffer
  readonly rangeEnd: Buffer
}

export interface MirrorOptions {
  readonly source: RemoteStore
  readonly destination: RemoteStore
  /** The range to copy. Other destination keys are left untouched. */
  readonly range: KeyRange
  /**
   * Whether the destination may already have keys in the range. Keys missing from the source are
   * deleted.
   */
  readonly mayOverwrite: boolean
  /** The destination's limit on operations per transaction. */
  readonly maxOperations: number
  readonly clock: Clock
  /** Stops the mirror. */
  readonly signal: CancelSignal
  readonly onProgress: (progress: MirrorProgress) => void
}

export type MirrorProgress =
  | { readonly kind: 'copying'; readonly keys: number }
  /** `behind` is the number of source revisions not yet copied. */
  | { readonly kind: 'following'; readonly behind: number }
  /** A server is not responding, and the request is being retried. */
  | { readonly kind: 'waiting'; readonly error: Error }
  /** The full comparison and copy is restarting. */
  | { readonly kind: 'restarting'; readonly error: Error }

type Difference = 'added' | 'changed' | 'deleted'

/** Per transaction. Servers accept 1.5 MiB by default. */
const maxBatchBytes = 1024 * 1024
const backoff = { firstMs: 50, maxMs: 1000 }
const sourceCheckIntervalMs = 1000

/**
 * Replicates keys from one store to another: a full comparison first, then a watch. Source
 * transactions are never split if they fit the destination's limits, but may be merged when the
 * mirror lags.
 */
export class Mirror {
  readonly #options: MirrorOptions
  readonly #batch: Batch
  /** The clusters whose keys under `__metastore/` are known to be topic metadata. */
  readonly #withTopics = new Set<RemoteStore>()
  #leased = new LeasedKeys()
  #sourceCluster: bigint | undefined
  /** The latest known source revision. */
  #sourceRevision = 0
  /** Changes up to this source revision are copied or batched. */
  #copiedRevision = 0

  constructor(options: MirrorOptions) {
    this.#options = options
    this.#batch = new Batch(options.maxOperations, (operations) => this.#write(operations))
  }

  /** The copied keys that have a lease at the source. After a preview, those that would be copied. */
  get leased(): Pick<LeasedKeys, 'count' | 'example'> {
    return this.#leased
  }

  /**
   * Resolves after the signal aborts.
   * @throws MetastoreError `unreachable` if a server is down at startup, `configuration-invalid` if
   * the destination has keys, or any server error
   */
  async run(): Promise<void> {
    const { signal, onProgress } = this.#options
    try {
      await this.#requireRoom()
      for (;;) {
        try {
          const leased = await this.#compare((operation) => this.#batch.add([operation]))
          await this.#batch.flush()
          this.#leased = leased
          return await this.#follow()
        } catch (error) {
          if (!hasCode(error, 'compacted', 'cluster-mismatch')) throw error
          this.#batch.clear()
          onProgress({ kind: 'restarting', error })
        }
      }
    } catch (error) {
      if (!signal.aborted) throw error
    }
  }

  /** Counts what the first copy would change in the destination, and writes nothing. */
  async preview(): Promise<Record<Difference, number>> {
    const counts = { added: 0, changed: 0, deleted: 0 }
    await this.#requireRoom()
    await this.#compare((_, difference) => counts[difference]++)
    return counts
  }

  async #requireRoom(): Promise<void> {
    const { destination, source, range, mayOverwrite, signal } = this.#options
    await source.range({ ...range, limit: 1, keysOnly: true }, { signal })
    const { kvs } = await destination.range({ ...range, limit: 1, keysOnly: true }, { signal })
    if (kvs[0] !== undefined && !mayOverwrite) {
      throw configurationError(
        `the destination already has keys, such as ${excerpt(kvs[0].key.toString())}; pass --overwrite to replace them`,
      )
    }
  }

  /**
   * Passes on the operations that sync the destination to a single source revision. Returns the keys
   * that have a lease at that revision.
   */
  async #compare(
    apply: (operation: RequestOp, difference: Difference) => unknown,
  ): Promise<LeasedKeys> {
    const { source, destination, range, onProgress } = this.#options
    const { header } = await this.#read(source, { ...range, countOnly: true })
    const revision = header?.revision ?? 0
    this.#withTopics.clear()
    this.#sourceCluster = header?.clusterId
    this.#sourceRevision = revision
    this.#copiedRevision = revision
    const present = this.#keys(destination, 0)
    let other = await present.next()
    let keys = 0
    const leased = new LeasedKeys()
    for await (const { key, value, lease } of this.#keys(source, revision)) {
      if (lease !== 0n) {
        leased.add(key)
        this.#leased.add(key)
      }
      while (!other.done && Buffer.compare(other.value.key, key) < 0) {
        await apply(deleteOp({ key: other.value.key }), 'deleted')
        other = await present.next()
      }
      const isPresent = !other.done && other.value.key.equals(key)
      if (!isPresent) await apply(putOp({ key, value }), 'added')
      else if (!other.value?.value.equals(value)) await apply(putOp({ key, value }), 'changed')
      if (isPresent) other = await present.next()
      if (++keys % 1000 === 0) onProgress({ kind: 'copying', keys })
    }
    for (; !other.done; other = await present.next()) {
      await apply(deleteOp({ key: other.value.key }), 'deleted')
    }
    return leased
  }

  /** Yields keys in order. Revision 0 reads each page at the latest revision. */
  async *#keys(store: RemoteStore, revision: number): AsyncGenerator<KeyValue, void> {
    const read = (request: Partial<RangeRequest>) => this.#read(store, { ...request, revision })
    for await (const { kvs } of readPages(read, this.#options.range)) {
      const hasMetadata =
        kvs.some(({ key }) => isReservedKey(key)) && (await this.#hasTopics(store))
      yield* hasMetadata ? kvs.filter(({ key }) => !isReservedKey(key)) : kvs
    }
  }

  /** Applies subsequent changes until the signal aborts. */
  async #follow(): Promise<void> {
    const { source, range, signal, onProgress } = this.#options
    const startRevision = this.#copiedRevision + 1
    const watch = new Watch(source, { ...range, startRevision }, { signal })
    const checks = this.#checkSource(watch)
    try {
      onProgress({ kind: 'following', behind: 0 })
      for (;;) {
        const events = await watch.next()
        if (events === undefined) return
        for (const changes of byRevision(events).values()) await this.#queue(changes)
        this.#copiedRevision = events.at(-1)?.kv.modRevision ?? this.#copiedRevision
        if (!watch.hasWaiting) {
          await this.#batch.flush()
          this.#leased.confirm()
        }
        const behind = Math.max(this.#sourceRevision - this.#copiedRevision, 1)
        onProgress({ kind: 'following', behind: watch.hasWaiting ? behind : 0 })
      }
    } finally {
      watch.close()
      checks.close()
    }
  }

  /** Adds one revision's events to the batch. */
  async #queue(events: readonly Event[]): Promise<void> {
    const changes = await this.#withoutMetadata(events)
    for (const change of changes) if (isLeased(change)) this.#leased.add(change.kv.key)
    await this.#batch.add(await this.#changing(changes))
    for (const change of changes) if (!isLeased(change)) this.#leased.release(change.kv.key)
  }

  /**
   * Converts one revision's events to operations. If there are too many, adjacent deletions are
   * merged into range deletions, since the source can delete any number of keys at once.
   */
  async #changing(changes: readonly Event[]): Promise<RequestOp[]> {
    const { maxOperations, source } = this.#options
    if (changes.length <= maxOperations) return changes.map(operationOf)
    const operations: RequestOp[] = []
    for (const run of runsOf(changes)) {
      const [first, last] = [run[0] as Event, run.at(-1) as Event]
      const range = { key: first.kv.key, rangeEnd: keyAfter(last.kv.key) }
      const revision = first.kv.modRevision
      const left =
        run.length > 1 && (await this.#read(source, { ...range, revision, countOnly: true }))
      if (left && left.count === 0) operations.push(deleteOp(range))
      else operations.push(...run.map(operationOf))
    }
    return operations
  }

  /** The source's topic metadata is not copied, and the destination's is not deleted. */
  async #withoutMetadata(events: readonly Event[]): Promise<readonly Event[]> {
    if (!events.some(({ kv }) => isReservedKey(kv.key))) return events
    const skipsPuts = await this.#hasTopics(this.#options.source)
    const skipsDeletions = await this.#hasTopics(this.#options.destination)
    return events.filter(({ type, kv }) => {
      return !isReservedKey(kv.key) || !(type === EventType.PUT ? skipsPuts : skipsDeletions)
    })
  }

  /** Whether the keys under `__metastore/` are topic metadata. On etcd they never are. */
  async #hasTopics(store: RemoteStore): Promise<boolean> {
    if (this.#withTopics.has(store)) return true
    const options = { signal: this.#options.signal, repeatable: true }
    try {
      const list = () => store.call(TopicsService.listBrokers, { linearizable: true }, options)
      if ((await this.#retry(list)).brokers.length > 0) this.#withTopics.add(store)
    } catch (error) {
      if (!hasCode(error, 'unimplemented')) throw error
    }
    return this.#withTopics.has(store)
  }

  /**
   * Polls the source's revision and stops the watch after a restore, when it would otherwise wait
   * for far-future revisions.
   */
  #checkSource(watch: Watch): { close(): void } {
    const { clock, source, range, signal } = this.#options
    const check = async (): Promise<void> => {
      const request = { key: range.key, keysOnly: true }
      const header = await source.range(request, { signal }).then(
        (response) => response.header,
        // The watch reports the error if it is affected too.
        () => undefined,
      )
      if (header !== undefined && !this.#isSameSource(header)) {
        watch.ended(new MetastoreError('cluster-mismatch', 'the source was restored or replaced'))
      }
      if (!isClosed) timer = clock.schedule(sourceCheckIntervalMs, check)
    }
    let isClosed = false
    let timer = clock.schedule(sourceCheckIntervalMs, check)
    return {
      close() {
        isClosed = true
        timer.cancel()
      },
    }
  }

  #isSameSource({ clusterId, revision }: ResponseHeader): boolean {
    if (clusterId !== this.#sourceCluster || revision < this.#copiedRevision) return false
    this.#sourceRevision = Math.max(this.#sourceRevision, revision)
    return true
  }

  #read(store: StoreCalls, request: Partial<RangeRequest>): Promise<RangeResponse> {
    return this.#retry(() => store.range(request, { signal: this.#options.signal }))
  }

  /** Safe to retry, because the mirror is the only writer. */
  async #write(success: readonly RequestOp[]): Promise<void> {
    const { destination, signal } = this.#options
    await this.#retry(() => destination.txn({ success }, { signal, repeatable: true }))
    this.#leased.confirm()
  }

  /** Retries while the server is unreachable or overloaded. */
  async #retry<T>(call: () => Promise<T>): Promise<T> {
    const { clock, signal, onProgress } = this.#options
    for (let retries = 0; ; retries++) {
      try {
        return await call()
      } catch (error) {
        if (signal.aborted || !isTemporary(error)) throw error
        onProgress({ kind: 'waiting', error: error as Error })
      }
      await pause(clock, backoffMs(backoff, retries, systemRandom), signal)
    }
  }
}

/** Batches operations into transactions. */
class Batch {
  readonly #maxOperations: number
  readonly #write: (operations: readonly RequestOp[]) => Promise<void>
  #operations: RequestOp[] = []
  #bytes = 0
  /** A transaction can modify each key only once. */
  readonly #keys = new Set<string>()

  constructor(maxOperations: number, write: (operations: readonly RequestOp[]) => Promise<void>) {
    this.#maxOperations = maxOperations
    this.#write = write
  }

  /** Adds a group of related operations, preserving write order. */
  async add(operations: readonly RequestOp[]): Promise<void> {
    const bytes = operations.reduce((sum, operation) => sum + sizeOf(operation), 0)
    const keys = operations.map(keyOf)
    const isFull =
      this.#operations.length + operations.length > this.#maxOperations ||
      this.#bytes + bytes > maxBatchBytes ||
      keys.some((key) => key === undefined || this.#keys.has(key))
    if (isFull) await this.flush()
    for (const [at, operation] of operations.entries()) {
      if (this.#operations.length === this.#maxOperations) await this.flush()
      this.#operations.push(operation)
      this.#keys.add(keys[at] ?? '')
    }
    this.#bytes += bytes
    // A later operation could overlap the deleted range.
    if (keys.includes(undefined)) await this.flush()
  }

  async flush(): Promise<void> {
    if (this.#operations.length === 0) return
    await this.#write(this.#operations)
    this.clear()
  }

  clear(): void {
    this.#operations = []
    this.#bytes = 0
    this.#keys.clear()
  }
}

function isLeased({ type, kv }: Event): boolean {
  return type === EventType.PUT && kv.lease !== 0n
}

function operationOf({ type, kv }: Event): RequestOp {
  return type === EventType.PUT
    ? putOp({ key: kv.key, value: kv.value })
    : deleteOp({ key: kv.key })
}

/** Returns the key an operation modifies, or undefined for a range. */
function keyOf({ requestPut, requestDeleteRange }: RequestOp): string | undefined {
  if (requestDeleteRange !== undefined && requestDeleteRange.rangeEnd.length > 0) return undefined
  return (requestPut ?? requestDeleteRange)?.key.toString('latin1')
}

function sizeOf({ requestPut, requestDeleteRange }: RequestOp): number {
  const { key } = requestPut ?? requestDeleteRange ?? DeleteRangeRequest.create()
  return 32 + key.length + (requestPut?.value.length ?? requestDeleteRange?.rangeEnd.length ?? 0)
}

/** Sorts changes by key and groups consecutive deletions. Each put is its own group. */
function runsOf(changes: readonly Event[]): Event[][] {
  const runs: Event[][] = []
  const sorted = changes.toSorted((left, right) => Buffer.compare(left.kv.key, right.kv.key))
  for (const change of sorted) {
    const last = runs.at(-1)
    const isNext = change.type === EventType.DELETE && last?.[0]?.type === EventType.DELETE
    if (isNext) last?.push(change)
    else runs.push([change])
  }
  return runs
}
