import {
  type CancelSignal,
  CancelSource,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { keyAfter } from '../../base/encoding/bytes.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { isTemporary } from '../../base/errors/error-kinds.js'
import { configurationError, hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import { isReservedKey } from '../../domain/keys/reserved-keys.js'
import { MaintenanceService, TopicsService } from '../../wire/generated/services.js'
import {
  deleteOp,
  type Event,
  EventType,
  type KeyValue,
  type RangeRequest,
  type RangeResponse,
  type StatusResponse,
  type TxnRequest,
  type TxnResponse,
} from '../../wire/index.js'
import { readPages, type StoreCalls } from '../concurrency/index.js'
import { Retries } from '../concurrency/retries.js'
import { LiveSession, type Position, type Read } from '../live/live-session.js'
import type { RemoteStore } from '../transport/remote-store.js'
import { CopyRecord } from './copy-record.js'
import { DestinationCheck, DestinationLostError } from './destination-check.js'
import { type Comparison, comparisonOf, isEqual, type KeyPair, pairsOf } from './key-pairs.js'
import { type LogMark, markOf, relationOf, statusIfAllowed } from './log-mark.js'
import { MirrorBatch } from './mirror-batch.js'
import { MirrorLeases } from './mirror-leases.js'
import { type MirrorOperation, operationOf, putOf, runsOf } from './mirror-operations.js'
import { OwnWrites } from './own-writes.js'
import { RecentWrites } from './recent-writes.js'
import { OverwriteNeededError, WriteGuard } from './write-guard.js'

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
   * deleted, even if the source has lost them or another client wrote them.
   */
  readonly mayOverwrite: boolean
  /** Like `mayOverwrite`, but only for the keys that the destination has at the start. */
  readonly mayOverwriteOnce?: boolean
  /** The destination's limit on operations per transaction. */
  readonly maxOperations: number
  readonly clock: Clock
  /**
   * Stops the mirror, which first catches up for a limited time. A full copy stops
   * immediately, because it may be deleting the keys of the wrong destination.
   */
  readonly signal: CancelSignal
  /** Stops the mirror without catching up. */
  readonly forceSignal?: CancelSignal
  readonly onProgress: (progress: MirrorProgress) => void
}

export type MirrorProgress =
  | { readonly kind: 'copying'; readonly keys: number }
  /** At most `behind` revisions are missing. It is 0 only if both sides have just confirmed that. */
  | { readonly kind: 'following'; readonly behind: number }
  /** A server is not responding, and the request is being retried. */
  | { readonly kind: 'waiting'; readonly error: Error }
  /** The full comparison and copy is restarting. */
  | { readonly kind: 'restarting'; readonly error: Error }
  /** The mirror has stopped without confirming that the destination has everything. */
  | { readonly kind: 'incomplete'; readonly error: Error }

/**
 * The time limit for catching up after a stop. It starts below the 10 seconds after which Docker
 * kills a container, and grows because verifying the source takes a scan of its keys.
 */
function finalCopyMs(keyCount: number): number {
  return 8000 + 1000 * Math.floor(keyCount / 25_000)
}

/**
 * Replicates keys from one store to another: a full comparison first, then a watch. Source
 * transactions are never split if they fit the destination's limits, but may be merged when the
 * mirror lags.
 */
export class Mirror {
  readonly #options: MirrorOptions
  readonly #batch: MirrorBatch
  /** The clusters whose keys under `__metastore/` are known to be topic metadata. */
  readonly #withTopics = new Set<RemoteStore>()
  readonly #leases: MirrorLeases
  #sourceCluster: bigint | undefined
  /** The source's log when it was last known to have the copied changes. */
  #sourceMark: LogMark | undefined
  /** The source's changes up to here are copied or batched. */
  #position: Position = { revision: 0, keyCount: 0 }
  #session: LiveSession | undefined
  #recent = new RecentWrites()
  readonly #own = new OwnWrites()
  readonly #record = new CopyRecord(this.#own)
  readonly #guard: WriteGuard
  #destinationCheck = new DestinationCheck()
  /** Cancels all requests. */
  readonly #halted = new CancelSource()
  #isFollowing = false
  /** Whether a request is being retried, which says more than the lag does. */
  #isRetrying = false
  #lastProgress: MirrorProgress | undefined

  constructor(options: MirrorOptions) {
    this.#options = options
    this.#batch = new MirrorBatch({
      maxOperations: options.maxOperations,
      write: (operations) => this.#write(operations),
    })
    this.#leases = new MirrorLeases({
      ...options,
      signal: this.#halted,
      retry: (call) => this.#retry(call),
    })
    this.#guard = new WriteGuard({
      range: options.range,
      own: this.#own,
      read: this.#readDestination,
      txn: (request, onRetry) => this.#txn(request, onRetry),
      verify: () => this.#destinationCheck.confirm(this.#readDestination, options.range.key),
      hasLostLeases: () => this.#leases.hasLostKeys(),
    })
  }

  /**
   * Resolves after the signal aborts, with whether the destination has everything that the source
   * had at that moment. If not, the last progress is `incomplete`.
   * @throws MetastoreError `unreachable` if a server is down at startup, `configuration-invalid` if
   * the destination has keys, `cluster-mismatch` if continuing needs `mayOverwrite`, or any server error
   */
  run(): Promise<boolean> {
    return this.#untilHalted(async () => {
      let hasStarted = false
      try {
        await this.#requireRoom()
        hasStarted = true
        await this.#replicate()
        // A write that began after the final check may have been retried since.
        if (this.#lastProgress?.kind === 'waiting') this.#report({ kind: 'following', behind: 0 })
        return true
      } catch (error) {
        const isStopped = this.#halted.aborted || this.#options.signal.aborted
        const cause = (this.#halted.reason ?? error) as Error
        if (hasStarted || isStopped) this.#report({ kind: 'incomplete', error: cause })
        if (!isStopped) throw error
        return false
      }
    })
  }

  /** Finds what the first copy would change in the destination, and writes nothing. */
  preview(): Promise<Comparison> {
    return this.#untilHalted(async () => {
      await this.#requireRoom()
      const { header } = await this.#countSource()
      return comparisonOf(this.#pairs(header?.revision ?? 0))
    })
  }

  /** Cancels the requests of `work` when the signals call for it. */
  async #untilHalted<T>(work: () => Promise<T>): Promise<T> {
    const { clock, signal, forceSignal } = this.#options
    const halt = (): void => this.#halted.abort(this.#stoppedError())
    let deadline: { cancel(): void } | undefined
    const stop = (): void => {
      const { keyCount } = this.#session?.position ?? this.#position
      if (this.#isFollowing) deadline = clock.schedule(finalCopyMs(keyCount), halt)
      else halt()
    }
    if (signal.aborted || forceSignal?.aborted) halt()
    signal.addEventListener('abort', stop)
    forceSignal?.addEventListener('abort', halt)
    try {
      return await work()
    } finally {
      deadline?.cancel()
      this.#leases.close()
      signal.removeEventListener('abort', stop)
      forceSignal?.removeEventListener('abort', halt)
    }
  }

  #stoppedError(): MetastoreError {
    const last = this.#lastProgress
    const state = this.#isFollowing ? 'before catching up' : 'before all keys were compared'
    const cause = last?.kind === 'waiting' ? `: ${last.error.message}` : ''
    return new MetastoreError('request-canceled', `stopped ${state}${cause}`)
  }

  /** Resolves when the mirror has caught up after the signal. */
  async #replicate(): Promise<void> {
    const { mayOverwrite, signal } = this.#options
    const retries = this.#retries()
    let restart: Error | undefined
    for (;;) {
      try {
        const status = await this.#retry(() => this.#sourceStatus())
        const counted = await this.#countSource()
        if (restart && !mayOverwrite) await this.#requireSafeCopy(counted, restart)
        restart = undefined
        this.#sourceMark = markOf(status, counted.header?.revision ?? 0)
        await this.#copy(counted)
        this.#isFollowing = true
        return await this.#follow()
      } catch (cause) {
        if (cause instanceof OverwriteNeededError) throw cause
        const isLost = cause instanceof DestinationLostError
        // It may now be another cluster, with keys of its own.
        if (isLost && !mayOverwrite) {
          throw new OverwriteNeededError(`${cause.message}; mirror again with --overwrite-once`)
        }
        const isReplaced = !isLost && hasCode(cause, 'cluster-mismatch', 'future-revision')
        const error = isReplaced
          ? new MetastoreError('cluster-mismatch', 'the source was restored or replaced')
          : cause
        const needsCopy = hasCode(error, 'compacted', 'cluster-mismatch', 'lease-not-found')
        if (!needsCopy || signal.aborted) throw error
        // A compaction during the comparison must not hide a restore.
        if (!hasCode(restart, 'cluster-mismatch')) restart = error
        if (this.#isFollowing) this.#record.revision = this.#position.revision
        this.#isFollowing = false
        if (mayOverwrite) this.#batch.clear()
        this.#report({ kind: 'restarting', error })
        await retries.wait()
      }
    }
  }

  async #requireRoom(): Promise<void> {
    const { destination, source, range, mayOverwrite, mayOverwriteOnce } = this.#options
    const signal = this.#halted
    const firstKey = { ...range, limit: 1, keysOnly: true }
    await source.range(firstKey, { signal })
    const { header, kvs } = await destination.range(firstKey, { signal })
    if (mayOverwriteOnce) this.#own.adopt(header?.revision ?? 0)
    else if (kvs[0] !== undefined && !mayOverwrite) {
      throw configurationError(
        `the destination already has keys, such as ${excerpt(kvs[0].key.toString())}. --overwrite-once replaces them, and deletes those that the source lacks, so preview it with --dry-run: after a restore of the source, they may be the only copy`,
      )
    }
  }

  /** The destination may have the only copy of what the source has lost, or of its own writes. */
  async #requireSafeCopy({ header, count }: RangeResponse, restart: Error): Promise<void> {
    await this.#batch.flush()
    const revision = header?.revision ?? 0
    const hasSameId = header?.clusterId === this.#sourceCluster
    const hasGoneBack = hasSameId && hasCode(restart, 'cluster-mismatch')
    const mark = markOf(await this.#retry(() => this.#sourceStatus()), revision)
    const mayBeSame = hasSameId && !hasGoneBack && count > 0
    const log = mayBeSame ? relationOf(this.#sourceMark, mark) : 'replaced'
    const state = { revision, hasGoneBack, log }
    const risk = await this.#record.findRisk(this.#pairs(revision), state)
    if (risk === undefined) return
    throw new OverwriteNeededError(
      `${count === 0 ? 'the source is now empty' : risk}; to discard what only the destination has, mirror again with --overwrite-once`,
    )
  }

  #countSource(): Promise<RangeResponse> {
    return this.#read(this.#options.source, { ...this.#options.range, countOnly: true })
  }

  #sourceStatus(signal: CancelSignal = this.#halted): Promise<StatusResponse | undefined> {
    const options = { signal, repeatable: true }
    return statusIfAllowed(this.#options.source.call(MaintenanceService.status, {}, options))
  }

  /** Requires the source's history up to `position` to be the copied one. */
  async #verifySource(read: Read, position: Position, signal: CancelSignal): Promise<void> {
    const { range } = this.#options
    const status = await this.#sourceStatus(signal)
    const { header } = await read({ key: range.key, countOnly: true, revision: position.revision })
    const isSame = await this.#recent.matches(read, range, position)
    if (!isSame) throw new MetastoreError('cluster-mismatch')
    if (status && !signal.aborted) this.#sourceMark = markOf(status, header?.revision ?? 0)
  }

  /**
   * Requires the source that has just reported `revision` to be the verified one. An open watch
   * does not show that: a proxy can resume it elsewhere, and reads can use another connection.
   */
  async #confirmSource(read: Read, revision: number, signal: CancelSignal): Promise<void> {
    const status = await this.#sourceStatus(signal)
    // A lagging member's log says nothing about that revision.
    const isCurrent = status !== undefined && (status.header?.revision ?? 0) >= revision
    const log = isCurrent ? relationOf(this.#sourceMark, markOf(status, revision)) : undefined
    if (log === 'replaced') throw new MetastoreError('cluster-mismatch')
    // The next session verifies the history.
    if (log === 'unknown')
      throw new MetastoreError('leader-changed', 'the source has held an election')
    const current = await this.#recent.confirmLatest(read, this.#options.range.key, revision)
    if (isCurrent && current && !signal.aborted) this.#sourceMark = markOf(status, current)
  }

  /** Syncs the destination to the revision of a count. */
  async #copy({ header, count }: RangeResponse): Promise<void> {
    const revision = header?.revision ?? 0
    this.#withTopics.clear()
    this.#sourceCluster = header?.clusterId
    this.#position = { revision, keyCount: count }
    this.#recent = new RecentWrites()
    this.#destinationCheck = new DestinationCheck()
    this.#leases.beginCopy()
    let keys = 0
    for await (const pair of this.#pairs(revision)) {
      const { key, original, copy } = pair
      const isExpiring =
        copy !== undefined && copy.lease !== 0n && !this.#leases.isRenewing(copy.lease)
      if (isExpiring || !isEqual(pair)) {
        const replacesCopy = this.#record.expectsCopy(pair)
        await this.#batch.add([original ? putOf(original, replacesCopy) : deleteOp({ key })])
      }
      this.#record.addSourceKey(key, original)
      if (original && ++keys % 1000 === 0) this.#report({ kind: 'copying', keys })
    }
    await this.#batch.flush()
  }

  /** Pairs the source's keys at `revision` with the destination's. */
  #pairs(revision: number): AsyncGenerator<KeyPair, void> {
    const { source, destination } = this.#options
    return pairsOf(this.#keys(source, revision), this.#keys(destination, 0))
  }

  /** Yields keys in order. Revision 0 reads each page at the latest revision. */
  async *#keys(store: RemoteStore, revision: number): AsyncGenerator<KeyValue, void> {
    const read = (request: Partial<RangeRequest>) => this.#read(store, { ...request, revision })
    for await (const { kvs } of readPages(read, this.#options.range)) {
      if (store === this.#options.source) for (const kv of kvs) this.#recent.addRead(kv)
      const hasMetadata =
        kvs.some(({ key }) => isReservedKey(key)) && (await this.#hasTopics(store))
      const keys = hasMetadata ? kvs.filter(({ key }) => !isReservedKey(key)) : kvs
      if (store !== this.#options.source) for (const kv of keys) this.#destinationCheck.add(kv)
      yield* keys
    }
  }

  /** Applies subsequent changes, until a session that began after the signal has caught up. */
  async #follow(): Promise<void> {
    const { signal } = this.#options
    const retries = this.#retries()
    for (;;) {
      const isFinal = signal.aborted
      const reason = await withLinkedSource(this.#halted, async (source) => {
        const interrupt = (): void => source.abort(undefined)
        signal.addEventListener('abort', interrupt)
        return this.#runSession(source, isFinal ? interrupt : () => {}).finally(() =>
          signal.removeEventListener('abort', interrupt),
        )
      })
      // It may be a denial that gives no reason.
      if (hasCode(reason, 'watch-canceled')) throw reason
      if (reason !== undefined) await retries.after(reason)
      else if (isFinal) return
    }
  }

  /** Resolves with the reason why `source` was aborted. */
  async #runSession(source: CancelSource, onCaughtUp: () => void): Promise<unknown> {
    const { source: calls, destination, range, clock } = this.#options
    const read: Read = (request) => calls.range(request, { signal: source })
    const from = this.#position
    await this.#batch.flush()
    // A session ends only after its last write, which can take long.
    source.addEventListener('abort', () => {
      if (this.#halted.aborted || !isTemporary(source.reason)) return
      this.#report({ kind: 'waiting', error: source.reason as Error })
    })
    const session = new LiveSession({
      calls,
      clock,
      range,
      source,
      replica: {
        from,
        clusterId: this.#sourceCluster,
        verify: () => this.#verifySource(read, from, source),
        flush: () => this.#batch.flush(),
        confirm: async (revision) => {
          await Promise.all([
            this.#confirmSource(read, revision, source),
            this.#destinationCheck.confirm(
              (request) => this.#read(destination, request, source),
              range.key,
            ),
          ])
          await this.#retry(() => this.#leases.confirm(source), source)
        },
        onLag: (behind) => {
          if (!this.#isRetrying) this.#report({ kind: 'following', behind })
        },
      },
      apply: (events) => this.#queue(events),
      setInSync: (inSync) => {
        if (inSync) {
          this.#report({ kind: 'following', behind: 0 })
          onCaughtUp()
        } else {
          const error = new MetastoreError('deadline-exceeded', 'the source is not responding')
          this.#report({ kind: 'waiting', error })
        }
      },
    })
    this.#session = session
    return session.run().finally(() => {
      this.#position = session.position
    })
  }

  /** Adds one revision's events to the batch. */
  async #queue(events: readonly Event[]): Promise<void> {
    for (const { kv } of events) this.#recent.addChange(kv)
    const changes = await this.#withoutMetadata(events)
    await this.#batch.add(await this.#changing(changes))
    for (const { kv } of changes) this.#record.addSourceKey(kv.key, kv)
  }

  /**
   * Converts one revision's events to operations. If there are too many, adjacent deletions are
   * merged into range deletions, since the source can delete any number of keys at once.
   */
  async #changing(changes: readonly Event[]): Promise<MirrorOperation[]> {
    const { maxOperations, source, destination } = this.#options
    if (changes.length <= maxOperations) return changes.map(operationOf)
    await this.#batch.flush()
    const operations: MirrorOperation[] = []
    for (const run of runsOf(changes)) {
      const first = run[0] as Event
      const last = run.at(-1) as Event
      const range = { key: first.kv.key, rangeEnd: keyAfter(last.kv.key) }
      const revision = first.kv.modRevision
      const count = async (store: RemoteStore, at: number) =>
        (await this.#read(store, { ...range, revision: at, countOnly: true })).count
      // Another client may have written in between at the destination.
      const isWhole =
        run.length > 1 &&
        (await count(source, revision)) === 0 &&
        (await count(destination, 0)) === run.length
      if (isWhole) operations.push(deleteOp(range))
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
    const options = { signal: this.#halted, repeatable: true }
    try {
      const list = () => store.call(TopicsService.listBrokers, { linearizable: true }, options)
      if ((await this.#retry(list)).brokers.length > 0) this.#withTopics.add(store)
    } catch (error) {
      if (!hasCode(error, 'unimplemented')) throw error
    }
    return this.#withTopics.has(store)
  }

  #write(operations: readonly MirrorOperation[]): Promise<void> {
    // With `mayOverwrite`, repeating a transaction is harmless.
    const commit = (success: readonly MirrorOperation[]) =>
      this.#options.mayOverwrite ? this.#txn({ success }) : this.#guard.commit(success)
    return this.#destinationCheck.write(
      operations,
      async () => {
        const { header } = await this.#leases.write(operations, commit).catch(explainViolation)
        return header?.revision
      },
      this.#readDestination,
    )
  }

  #txn(request: Partial<TxnRequest>, onRetry?: () => void): Promise<TxnResponse> {
    const options = { signal: this.#halted, repeatable: true, ...(onRetry && { onRetry }) }
    let attempts = 0
    return this.#retry(() => {
      if (attempts++ > 0) onRetry?.()
      return this.#options.destination.txn(request, options)
    })
  }

  readonly #readDestination: Read = (request) => this.#read(this.#options.destination, request)

  #read(
    store: StoreCalls,
    request: Partial<RangeRequest>,
    signal: CancelSignal = this.#halted,
  ): Promise<RangeResponse> {
    return this.#retry(() => store.range(request, { signal }), signal)
  }

  /** Retries while the server is unreachable or overloaded. */
  #retry<T>(call: () => Promise<T>, signal?: CancelSignal): Promise<T> {
    const retries = this.#retries(() => {
      this.#isRetrying = true
    }, signal)
    return retries.run(call).finally(() => {
      this.#isRetrying = false
    })
  }

  #retries(onWaiting?: () => void, signal: CancelSignal = this.#halted): Retries {
    const onRetry = (error: Error): void => {
      onWaiting?.()
      this.#report({ kind: 'waiting', error })
    }
    return new Retries({ clock: this.#options.clock, onRetry }, signal)
  }

  #report(progress: MirrorProgress): void {
    this.#lastProgress = progress
    this.#options.onProgress(progress)
  }
}

/** A copy in several transactions can violate a schema that the source's keys match. */
function explainViolation(error: unknown): never {
  if (!hasCode(error, 'schema-violation')) throw error
  const advice =
    'remove that schema from the destination (metastore schema remove PREFIX), and mirror again with --overwrite-once'
  const message = `the destination rejected a write: ${error.message}; ${advice}`
  throw new MetastoreError(error.code, message, { cause: error })
}
