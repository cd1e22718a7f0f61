import {
  abortable,
  type CancelSignal,
  CancelSource,
  readCanceledError,
  withLinkedSource,
} from '../../base/cancel-signal.js'
import { keyAfter, prefixRange, toByteString } from '../../base/encoding/bytes.js'
import { hasCode } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { StoreCalls } from '../concurrency/index.js'
import { failsFirstLoad, isOutage, Reloads } from '../live/reloads.js'
import { hasSameContents, type PrefixSnapshot } from './prefix-snapshot.js'
import { PrefixesSession } from './prefixes-session.js'
import { SnapshotCache } from './snapshot-cache.js'

/** How long the first load may take before the cache is used. */
const cacheAfterMs = 2000
/** The same while a server checks the credentials, so that a slow denial is not taken for an outage. */
const admissionWaitMs = 10_000

export interface LivePrefixesOptions {
  readonly calls: StoreCalls
  readonly clock: Clock
  /** Stored prefixes, which include any namespace. */
  readonly prefixes: readonly Buffer[]
  /** Each prefix stands for just that key. */
  readonly exact?: boolean | undefined
  readonly cacheFile?: string | undefined
  /** Aborting cancels the first load, or closes. */
  readonly signal?: CancelSignal | undefined
  /**
   * Receives each snapshot that differs from the one before, never concurrently. It throws to
   * reject the snapshot, which then is not cached.
   * @param fallback what a rejection leaves in use: the last accepted snapshot, or else the cache
   */
  accept(snapshot: PrefixSnapshot, fallback?: PrefixSnapshot): unknown
  /** Called when a snapshot has been accepted, or found unchanged at another revision. */
  onCurrent?(snapshot: PrefixSnapshot): void
  /** Receives rejections, cache failures and failed reloads, but not outages. */
  onError(error: unknown): void
  onSync?(inSync: boolean): void
  onClose?(reason: unknown): void
}

/**
 * Follows several prefixes as one snapshot, and can start from a cache file. It does not keep the
 * process alive.
 */
export class LivePrefixes {
  readonly #options: LivePrefixesOptions
  readonly #closed = new CancelSource()
  readonly #cache: SnapshotCache | undefined
  readonly #cached: Promise<PrefixSnapshot | undefined> | undefined
  #accepted: PrefixSnapshot | undefined
  /** Set while the newest snapshot is one that was rejected. */
  #rejected: { readonly snapshot: PrefixSnapshot; readonly error: unknown } | undefined
  #turns: Promise<unknown> = Promise.resolve()
  #hasTriedCache = false
  #inSync = false
  #onStarted = (): void => {}

  private constructor(options: LivePrefixesOptions) {
    const { cacheFile, prefixes, onError } = options
    this.#options = options
    if (cacheFile !== undefined) this.#cache = new SnapshotCache(cacheFile, prefixes, onError)
    this.#cached = this.#cache?.read()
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

  /** What `accept` threw for the newest snapshot, if anything. */
  get error(): unknown {
    return this.#rejected?.error
  }

  /** Resolves once the cache file is written. Idempotent. */
  async close(): Promise<void> {
    this.#stop(undefined)
    await this.#cache?.flush()
  }

  async #start(): Promise<void> {
    const { signal, clock, calls } = this.#options
    const abort = (): void => this.#stop(readCanceledError(signal?.reason))
    this.#closed.addEventListener('abort', () => signal?.removeEventListener('abort', abort))
    signal?.addEventListener('abort', abort)
    if (signal?.aborted) abort()
    const started = new Promise<void>((resolve) => {
      this.#onStarted = resolve
    })
    this.#follow().catch((error) => this.#stop(error))
    const fallBack = async (waitedMs: number): Promise<void> => {
      if (calls.admission?.() === 'pending' && waitedMs < admissionWaitMs) {
        timer = clock.schedule(cacheAfterMs, () => void fallBack(waitedMs + cacheAfterMs))
      } else if (await this.#inTurn(() => this.#useCache())) this.#onStarted()
    }
    let timer = this.#cache && clock.schedule(cacheAfterMs, () => void fallBack(cacheAfterMs))
    await abortable(started, this.#closed).finally(() => timer?.cancel())
    // A service that exits right after its start must also leave a cache.
    await withLinkedSource(undefined, async (waited) => {
      if (this.#cache) await Promise.race([this.#cache.flush(), pause(clock, cacheAfterMs, waited)])
      waited.abort(undefined)
    })
  }

  /** Runs one session after another until closed. */
  async #follow(): Promise<void> {
    const reloads = new Reloads(this.#options.clock, this.#closed)
    while (!this.#closed.aborted) {
      const error = await this.#runSession(() => reloads.succeeded())
      if (this.#closed.aborted) return
      if (hasCode(error, 'client-closed')) throw error
      if (this.#accepted === undefined && failsFirstLoad(error, reloads.attempts)) {
        if (!(isOutage(error) && (await this.#inTurn(() => this.#useCache())))) throw error
      }
      if (this.#accepted !== undefined) this.#onStarted()
      this.#setInSync(false)
      // A service that runs from its cache would otherwise never hear of a bad certificate.
      const isNotable = !isOutage(error) || hasCode(error, 'tls-failed')
      if (reloads.isNew(error) && isNotable) this.#options.onError(error)
      await reloads.wait(this.#accepted !== undefined)
    }
  }

  #runSession(onInSync: () => void): Promise<unknown> {
    const { calls, clock, prefixes, exact } = this.#options
    const ranges = prefixes.map((key) =>
      exact ? { key, rangeEnd: keyAfter(key) } : prefixRange(toByteString(key)),
    )
    return withLinkedSource(this.#closed, (source) =>
      new PrefixesSession({
        calls,
        clock,
        source,
        ranges,
        deliver: (snapshot) => this.#inTurn(() => this.#offer(snapshot)),
        setInSync: (inSync) => {
          this.#setInSync(inSync)
          if (!inSync) return
          onInSync()
          this.#onStarted()
        },
      }).run(),
    )
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.#turns.then(work)
    this.#turns = turn.catch(() => {})
    return turn
  }

  async #offer(snapshot: PrefixSnapshot): Promise<void> {
    // The old cache is read before it can be replaced.
    const fallback = this.#accepted ?? (await this.#cached)
    if (this.#closed.aborted) return
    if (this.#rejected && hasSameContents(snapshot, this.#rejected.snapshot)) return
    const isNew = this.#accepted === undefined || !hasSameContents(snapshot, this.#accepted)
    const wasRejected = this.#rejected !== undefined
    try {
      if (isNew || wasRejected) await this.#options.accept(snapshot, fallback)
    } catch (error) {
      this.#rejected = { snapshot, error }
      if (!(await this.#useCache())) this.#stop(error)
      else if (!this.#closed.aborted) this.#options.onError(error)
      return
    }
    if (this.#closed.aborted) return
    this.#accepted = snapshot
    this.#rejected = undefined
    if (isNew || this.#cache?.hasFailed) this.#cache?.save(snapshot)
    this.#options.onCurrent?.(snapshot)
  }

  /** Offers the cache, unless a snapshot has been accepted. Returns whether there now is one. */
  async #useCache(): Promise<boolean> {
    if (this.#accepted !== undefined) return true
    const snapshot = await this.#cached
    const admission = this.#options.calls.admission?.()
    if (admission !== undefined && admission !== 'pending') this.#stop(admission)
    if (snapshot === undefined || this.#hasTriedCache || this.#closed.aborted) return false
    this.#hasTriedCache = true
    try {
      await this.#options.accept(snapshot)
    } catch (error) {
      this.#cache?.reportIgnored(error)
      return false
    }
    this.#accepted = snapshot
    this.#options.onCurrent?.(snapshot)
    return true
  }

  #stop(reason: unknown): void {
    if (this.#closed.aborted) return
    this.#closed.abort(reason)
    this.#setInSync(false)
    this.#options.onClose?.(reason)
  }

  #setInSync(inSync: boolean): void {
    if (this.#inSync === inSync) return
    this.#inSync = inSync
    this.#options.onSync?.(inSync)
  }
}
