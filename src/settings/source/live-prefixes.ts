import {
  abortable,
  type CancelSignal,
  CancelSource,
  readCanceledError,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { Mutex } from '../../base/async/mutex.js'
import { keyAfter, prefixRange, toByteString } from '../../base/encoding/bytes.js'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { StoreCalls } from '../../client/concurrency/index.js'
import { isOutage, keepReloading } from '../../client/live/reloads.js'
import { UnreadableValueError } from '../../client/values.js'
import { stateOf } from '../fleet/instance-report.js'
import { findChangeRevision } from './change-revision.js'
import { hasLostHistory, type ReadAt } from './lost-history.js'
import {
  emptyPrefixes,
  hasDeletions,
  hasSameContents,
  hasSettings,
  isSetting,
  type PrefixSnapshot,
} from './prefix-snapshot.js'
import { PrefixesSession } from './prefixes-session.js'
import { ProvisionalCache } from './provisional-cache.js'
import type { Objection } from './report-tracker.js'
import type { Reporter } from './reporter.js'
import { type CacheStorage, cacheFileAt, SnapshotCache } from './snapshot-cache.js'

/** How long the first load may take before the cache is used. */
const cacheAfterMs = 2000
/** The same while a server checks the credentials, so that a slow denial is not taken for an outage. */
const loginWaitMs = 10_000

export interface LivePrefixesOptions {
  readonly calls: StoreCalls
  readonly clock: Clock
  /** Stored prefixes, which include any namespace. */
  readonly prefixes: readonly Buffer[]
  /** Each prefix stands for just that key. */
  readonly exact?: boolean | undefined
  /** Those of the prefixes without whose keys a snapshot is rejected. */
  readonly required?: readonly Buffer[] | undefined
  /** How the user spells that option, for messages. */
  readonly requiredOption?: string
  /** Rejects the deletion of the last key, for a consumer that has no defaults to return to. */
  readonly keepsLastKeys?: boolean | undefined
  readonly cacheFile?: string | CacheStorage | undefined
  /** The cache is for a fleet's stable keys, even if a process that does not roll shares the file. */
  readonly isRolling?: boolean | undefined
  /** An accepted snapshot is cached only through {@link LivePrefixes.works} or `undecided`. */
  readonly awaitsVerdict?: boolean | undefined
  /** Sets `changedAt` in the snapshots, which costs each load a further read. A reporter implies it. */
  readonly datesChanges?: boolean | undefined
  /** Aborting cancels the first load, or closes. */
  readonly signal?: CancelSignal | undefined
  /** Returns a stored key as the user spells it. */
  nameOf?(key: Buffer): string
  /** Hears of each snapshot from the cluster, ahead of the callbacks below, and of denied reads. */
  readonly reporter?: Pick<Reporter, 'read' | 'responded' | 'run' | 'fail'> | undefined
  /**
   * Reads what `accept` needs, before each snapshot from the cluster. It does not delay a start from
   * the cache, and its failure is that of a read, so the snapshot is loaded again and not rejected.
   */
  readonly prepare?: ((signal: CancelSignal) => Promise<void>) | undefined
  /**
   * Receives each snapshot that differs from the one before, never concurrently. It throws to
   * reject the snapshot, which then is not cached.
   */
  accept(snapshot: PrefixSnapshot): unknown
  /** Returns a snapshot to start with if the stored one is rejected, and the cache cannot serve. */
  standIn?(): Promise<PrefixSnapshot | undefined>
  /** Called when a snapshot has been accepted, or found unchanged at another revision. */
  onCurrent?(snapshot: PrefixSnapshot, live: LivePrefixes): void
  /** Called when the last accepted snapshot stays in use instead of a newer one. */
  onRejected(error: unknown, snapshot: PrefixSnapshot): void
  /** If present, the first load waits out an outage, and passes its errors here. */
  onWaiting?(error: unknown): void
  /** Receives cache failures and failed reloads, but not outages. */
  onError(error: unknown): void
  onSync?(inSync: boolean): void
  onClose?(reason: unknown): void
}

/**
 * Follows several prefixes as one snapshot, and can start from a cache file. A reachable cluster is
 * right, unless it has provably lost its history and has no settings under the prefixes. It does
 * not keep the process alive.
 */
export class LivePrefixes {
  readonly #options: LivePrefixesOptions
  readonly #closed = new CancelSource()
  readonly #cache: SnapshotCache | undefined
  readonly #provisional: ProvisionalCache | undefined
  readonly #cached: Promise<PrefixSnapshot | undefined> | undefined
  #accepted: PrefixSnapshot | undefined
  #lastGood: PrefixSnapshot | undefined
  /** After a load, the same contents may have the revisions of another history. */
  #hasLoadedSinceSave = false
  /** Set while the newest snapshot is one that was rejected. */
  #rejected: { snapshot: PrefixSnapshot; error: unknown; isLoss: boolean } | undefined
  readonly #turns = new Mutex()
  #hasTriedCache = false
  #inSync = false
  readonly #started = Promise.withResolvers<void>()

  private constructor(options: LivePrefixesOptions) {
    const { cacheFile, prefixes, onError, isRolling } = options
    this.#options = options
    const storage = typeof cacheFile === 'string' ? cacheFileAt(cacheFile) : cacheFile
    this.#cache = storage && new SnapshotCache(storage, prefixes, onError, isRolling)
    this.#provisional = this.#cache && new ProvisionalCache(this.#cache, options.clock)
    this.#cached = this.#cache?.read().then((snapshot) => {
      this.#lastGood = snapshot
      return snapshot
    })
  }

  /**
   * Resolves once a snapshot is accepted. The cache stands in if the cluster is unavailable or slow,
   * or if its snapshot is rejected.
   * @throws the error of the first load, or what `accept` threw
   */
  static async open(options: LivePrefixesOptions): Promise<LivePrefixes> {
    const live = new LivePrefixes(options)
    await live.#start()
    return live
  }

  /** The last accepted snapshot. */
  get snapshot(): PrefixSnapshot {
    return this.#accepted as PrefixSnapshot
  }

  get revision(): number {
    return this.snapshot.revision
  }

  get inSync(): boolean {
    return this.#inSync
  }

  /** Why the newest snapshot was rejected, if it was. */
  get error(): unknown {
    return this.#rejected?.error
  }

  /** What was last kept, or else read from the cache file. `accept` may not have seen it. */
  get kept(): PrefixSnapshot | undefined {
    return this.#lastGood
  }

  /** Returns the last accepted snapshot if it has the same contents, or else this one. */
  newest(snapshot: PrefixSnapshot): PrefixSnapshot {
    return hasSameContents(snapshot, this.snapshot) ? this.snapshot : snapshot
  }

  /** The service has applied this snapshot. The failure of a different one stays in the report. */
  works(snapshot: PrefixSnapshot): void {
    this.keep(snapshot)
    this.#options.reporter?.run(snapshot)
  }

  /** The service may never finish this attempt to apply a snapshot, which must not freeze the cache. */
  undecided(snapshot: PrefixSnapshot, attempt: object): void {
    this.#provisional?.add(snapshot, attempt)
    if (this.#closed.aborted) this.#provisional?.saveNow()
  }

  /** The service could not apply this accepted snapshot, and so rejects it. */
  failed(snapshot: PrefixSnapshot, objection: Objection, attempt?: object): void {
    this.#provisional?.revoke(attempt, this.#lastGood)
    this.#options.reporter?.fail(snapshot, objection, this.#lastGood)
  }

  /** Caches a snapshot, without reporting that the service uses it. */
  keep(snapshot: PrefixSnapshot): void {
    const newest = this.newest(snapshot)
    const wasProvisional = this.#provisional?.clear()
    const isNew = this.#lastGood === undefined || !hasSameContents(newest, this.#lastGood)
    const isStale = wasProvisional || this.#hasLoadedSinceSave || this.#cache?.hasFailed
    this.#lastGood = newest
    if (!isNew && (newest.fromCache || !isStale)) return
    this.#hasLoadedSinceSave = false
    this.#cache?.save(newest)
  }

  /** Resolves once the cache file is written. Idempotent. */
  async close(): Promise<void> {
    this.#stop(undefined)
    // A listener that closes has yet to return, and its change is saved only then.
    await Promise.resolve()
    await this.#cache?.flush()
  }

  async #start(): Promise<void> {
    const { signal, clock, calls } = this.#options
    const abort = (): void => this.#stop(readCanceledError(signal?.reason))
    this.#closed.addEventListener('abort', () => signal?.removeEventListener('abort', abort))
    signal?.addEventListener('abort', abort)
    if (signal?.aborted) abort()
    this.#follow().catch((error) => this.#stop(error))
    const fallBack = async (waitedMs: number): Promise<void> => {
      if (calls.admission?.() === 'pending' && waitedMs < loginWaitMs) {
        timer = clock.schedule(cacheAfterMs, () => void fallBack(waitedMs + cacheAfterMs))
      } else if (await this.#turns.run(() => this.#useCache())) this.#started.resolve()
    }
    let timer = this.#cache && clock.schedule(cacheAfterMs, () => void fallBack(cacheAfterMs))
    await abortable(this.#started.promise, this.#closed).finally(() => timer?.cancel())
    // A service that exits right after its start must also leave a cache.
    await withLinkedSource(undefined, async (waited) => {
      if (this.#cache) await Promise.race([this.#cache.flush(), pause(clock, cacheAfterMs, waited)])
      waited.abort(undefined)
    })
  }

  #follow(): Promise<void> {
    const { clock, onError, onWaiting, reporter } = this.#options
    return keepReloading({
      clock,
      onError: (error) => {
        if (!isOutage(error)) reporter?.responded()
        onError(error)
      },
      closed: this.#closed,
      runSession: (source, onInSync) => this.#runSession(source, onInSync),
      hasLoaded: () => this.#accepted !== undefined,
      outlasts: async (error) => {
        if (!isOutage(error)) return false
        if (onWaiting === undefined) return this.#turns.run(() => this.#useCache())
        if (hasCode(error, 'tls-failed')) return false
        onWaiting(error)
        return true
      },
      onInterrupted: () => {
        if (this.#accepted !== undefined) this.#started.resolve()
        this.#setInSync(false)
      },
    })
  }

  #runSession(source: CancelSource, onInSync: () => void): Promise<unknown> {
    const { calls, clock, prefixes, exact, reporter, prepare } = this.#options
    const { datesChanges = reporter !== undefined } = this.#options
    const ranges = prefixes.map((key) =>
      exact ? { key, rangeEnd: keyAfter(key) } : prefixRange(toByteString(key)),
    )
    const readAt: ReadAt = async (key, revision) =>
      (await calls.range({ key, revision }, { signal: source })).kvs[0]
    const dateLoad = (snapshot: PrefixSnapshot, known: PrefixSnapshot | undefined) =>
      findChangeRevision(stateOf(snapshot), {
        ranges,
        read: (request) => calls.range(request, { signal: source }),
        isThorough: known !== undefined && hasDeletions(known, snapshot),
        earlier: known && stateOf(known),
      })
    let delivered = 0
    const deliver = async (snapshot: PrefixSnapshot): Promise<void> => {
      const isLoad = delivered++ === 0
      // The old cache is read before it can be replaced.
      const cached = await this.#cached
      const known = this.#accepted ?? cached
      const hasVanished = known !== undefined && hasSettings(known) && !hasSettings(snapshot)
      // Only a load can come from another history. The read is outside the turn, so that it does not
      // delay a start from the cache.
      const proof =
        hasVanished && isLoad ? await hasLostHistory(known, snapshot.revision, readAt) : undefined
      const isLost = hasVanished && (proof ?? this.#rejected?.isLoss ?? false)
      let dated = snapshot
      if (datesChanges) {
        // After the load, each snapshot is at the revision of an event.
        const changedAt = isLoad ? await dateLoad(snapshot, known) : snapshot.revision
        dated = { ...snapshot, changedAt }
      }
      if (prepare) await prepare(source)
      await this.#turns.run(() => this.#offer(dated, isLost, isLoad))
    }
    return new PrefixesSession({
      calls,
      clock,
      source,
      ranges,
      deliver,
      setInSync: (inSync) => {
        this.#setInSync(inSync && !this.#rejected?.isLoss)
        if (!inSync) return
        onInSync()
        this.#started.resolve()
      },
    }).run()
  }

  async #offer(snapshot: PrefixSnapshot, isLost: boolean, isLoad: boolean): Promise<void> {
    // A cache that cannot be used leaves nothing to protect.
    const isLoss = isLost && (await this.#useCache())
    const previous = this.#accepted ?? (this.#hasTriedCache ? undefined : await this.#cached)
    const rejected = this.#rejected
    if (this.#closed.aborted) return
    this.#options.reporter?.read(snapshot)
    if (rejected?.isLoss === isLoss && hasSameContents(snapshot, rejected.snapshot)) return
    const isNew = this.#accepted === undefined || !hasSameContents(snapshot, this.#accepted)
    try {
      if (isLoss) throw this.#lossError(snapshot)
      if (isNew || rejected) await this.#accept(snapshot, previous)
    } catch (error) {
      this.#rejected = { snapshot, error, isLoss }
      if (!(await this.#useCache()) && !(await this.#useStandIn())) this.#stop(error)
      else if (!this.#closed.aborted) this.#options.onRejected(error, snapshot)
      return
    }
    if (this.#closed.aborted) return
    this.#accepted = snapshot
    this.#rejected = undefined
    this.#hasLoadedSinceSave ||= isLoad
    const hasWorked = this.#lastGood !== undefined && hasSameContents(snapshot, this.#lastGood)
    if (hasWorked || !this.#options.awaitsVerdict) this.keep(snapshot)
    this.#options.onCurrent?.(snapshot, this)
  }

  /** @throws UnreadableValueError if a required prefix has no keys */
  requireKeys(snapshot: PrefixSnapshot): void {
    const { prefixes, required = [], requiredOption = 'required' } = this.#options
    const empty = emptyPrefixes(snapshot, prefixes)
    const absent = required.find((prefix) => empty.some((each) => each.equals(prefix)))
    if (absent !== undefined) {
      const reason = `the prefix has no keys; check its spelling, or if it may be empty, set ${requiredOption} to the other prefixes, or to false`
      throw new UnreadableValueError(this.#nameOf(absent), snapshot.revision, reason)
    }
  }

  /** @throws if the snapshot must not be used */
  async #accept(snapshot: PrefixSnapshot, previous?: PrefixSnapshot): Promise<void> {
    const { prefixes, keepsLastKeys } = this.#options
    this.requireKeys(snapshot)
    const isBlank = emptyPrefixes(snapshot, prefixes).length === prefixes.length
    if (keepsLastKeys && isBlank && this.#emptied(snapshot, previous).length > 0) {
      throw new Error(`no keys under ${this.#list(prefixes)}`)
    }
    await this.#options.accept(snapshot)
  }

  #emptied(snapshot: PrefixSnapshot, previous: PrefixSnapshot | undefined): Buffer[] {
    if (previous === undefined) return []
    const { prefixes } = this.#options
    const before = emptyPrefixes(previous, prefixes)
    return emptyPrefixes(snapshot, prefixes).filter((prefix) => !before.includes(prefix))
  }

  #lossError({ revision }: PrefixSnapshot): UnreadableValueError {
    const first = this.snapshot.layers.flat().find(isSetting)?.key ?? Buffer.alloc(0)
    const reset = this.#cache ? 'delete the cache file and restart' : 'restart'
    const reason = `this key and all others are missing, and the cluster's history shows no deletion; import the keys again, or ${reset} to do without them`
    return new UnreadableValueError(this.#nameOf(first), revision, reason)
  }

  #nameOf(key: Buffer): string {
    return this.#options.nameOf?.(key) ?? key.toString()
  }

  #list(keys: readonly Buffer[]): string {
    return keys.map((key) => quote(this.#nameOf(key))).join(', ')
  }

  /** Offers the cache, unless a snapshot has been accepted. Returns whether there now is one. */
  async #useCache(): Promise<boolean> {
    if (this.#accepted !== undefined) return true
    const snapshot = await this.#cached
    const loginState = this.#options.calls.admission?.()
    if (loginState !== undefined && loginState !== 'pending') this.#stop(loginState)
    if (snapshot === undefined || this.#hasTriedCache || this.#closed.aborted) return false
    this.#hasTriedCache = true
    try {
      await this.#accept(snapshot)
    } catch (error) {
      this.#cache?.reportIgnored(error)
      return false
    }
    this.#accepted = snapshot
    this.#options.onCurrent?.(snapshot, this)
    return true
  }

  async #useStandIn(): Promise<boolean> {
    if (this.#closed.aborted) return false
    const snapshot = await this.#options.standIn?.()
    if (snapshot === undefined) return false
    try {
      await this.#accept(snapshot)
    } catch {
      return false
    }
    this.#accepted = snapshot
    this.#options.onCurrent?.(snapshot, this)
    return true
  }

  #stop(reason: unknown): void {
    if (this.#closed.aborted) return
    this.#closed.abort(reason)
    this.#provisional?.saveNow()
    this.#setInSync(false)
    this.#options.onClose?.(reason)
  }

  #setInSync(inSync: boolean): void {
    if (this.#inSync === inSync) return
    this.#inSync = inSync
    this.#options.onSync?.(inSync)
  }
}
