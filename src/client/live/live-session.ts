import { abortable, type CancelSource } from '../../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import {
  type Event,
  EventType,
  type KeyValue,
  type RangeRequest,
  type RangeResponse,
} from '../../wire/index.js'
import { byRevision } from '../by-revision.js'
import type { StoreCalls } from '../concurrency/index.js'
import { readPages } from '../concurrency/index.js'
import type { KeyRange } from '../keys.js'
import { turnIfDue } from '../time-slice.js'
import { type FeedBatch, LiveFeed } from './live-feed.js'

const checkIntervalMs = 2000
/** How long the cluster may take to confirm its revision, and then the watch to reach it. */
const maxLagMs = 2000
const progressIntervalMs = 100
/** How long progress requests may go unanswered before a read takes their place. */
const progressTimeoutMs = 500
/** After a scan, a replica waits this many times as long before the next one. */
const scanPauseFactor = 4
/** How long a replica's watch may stay silent about changes that a scan has found. */
const maxSilenceMs = 30_000

export type Read = (request: Partial<RangeRequest>) => Promise<RangeResponse>

/** All changes up to `revision` have been applied, which leaves `keyCount` keys. */
export interface Position {
  readonly revision: number
  readonly keyCount: number
}

/**
 * A copy that is too costly to reload. Its session continues from a position, however far behind,
 * and ignores progress responses, which etcd 3.4 sends ahead of pending events.
 */
export interface Replica {
  readonly from: Position
  readonly clusterId: bigint | undefined
  /** Rejects if the server has another history up to `from`. Called once the watch exists. */
  verify(): Promise<void>
  /** Stores the changes that `apply` has buffered. */
  flush(): Promise<void>
  /** Rejects if the copy has lost changes, or the server that reported `revision` has another history. */
  confirm(revision: number): Promise<void>
  /** Receives an upper bound on the number of missing revisions, which is at least 1. */
  onLag(revisions: number): void
}

export type LiveSessionOptions = FollowOptions &
  (
    | {
        /** Receives all keys, as of `revision`. */
        replace(keyValues: readonly KeyValue[], revision: number): Promise<void>
        readonly replica?: undefined
      }
    | { readonly replica: Replica }
  )

interface FollowOptions {
  readonly calls: StoreCalls
  readonly clock: Clock
  readonly range: Required<KeyRange>
  /** Stops the session. The session aborts it with the reason when it fails. */
  readonly source: CancelSource
  /** Receives the events of one revision. */
  apply(events: readonly Event[], revision: number): Promise<void>
  setInSync(inSync: boolean): void
}

/**
 * Loads a key range and follows it for as long as one watch stream lasts and keeps up. For a
 * {@link Replica}, it neither loads nor gives up because of lag.
 */
export class LiveSession {
  readonly #options: LiveSessionOptions
  readonly #source: CancelSource
  /** All changes up to this revision have been applied. */
  #reached = 0
  /** The number of keys at that revision. */
  #keyCount = 0
  /** A later revision at which a read found the keys unchanged. */
  #verified = 0
  /** A read has covered the changes up to this revision, so their events are skipped. */
  #loaded = 0
  /** A replica has stored all changes up to this revision. */
  #flushed = 0
  /** A check waits for a replica to store this revision. */
  #awaited = 0
  /** The batch that is being applied. */
  #applying: Promise<void> | undefined
  #nextScanMs = 0
  /** When a scan found changes of which the watch has said nothing since. */
  #silentSinceMs: number | undefined

  constructor(options: LiveSessionOptions) {
    this.#options = options
    this.#source = options.source
    if (options.replica !== undefined) this.#moveTo(options.replica.from)
  }

  /** Where a replica's next session continues, once {@link run} has resolved. */
  get position(): Position {
    return { revision: this.#reached, keyCount: this.#keyCount }
  }

  /**
   * Resolves with the reason why the session stopped.
   * @throws MetastoreError if the store or client is closed, or a replica's own error
   */
  async run(): Promise<unknown> {
    const { calls, range, replica } = this.#options
    const source = this.#source
    // Unlike a read behind a pending watch, this one says why no server can be reached.
    const reachable = this.#readRevision().catch((error) => source.abort(error))
    const startRevision = replica === undefined ? 0 : replica.from.revision + 1
    // The watch precedes the load, so that a disconnect between two pages also fails the session.
    const feed = new LiveFeed(calls, { ...range, startRevision }, (error) => source.abort(error))
    const reason = await abortable(
      reachable.then(() => this.#follow(feed)),
      source,
    ).catch((error: unknown) => error)
    source.abort(reason)
    feed.close()
    if (replica !== undefined) await this.#applying
    return source.reason
  }

  async #follow(feed: LiveFeed): Promise<void> {
    const options = this.#options
    const source = this.#source
    // A watch waits for a server indefinitely, whereas a read times out.
    await Promise.all([feed.next(), this.#readRevision()])
    if (options.replica === undefined) await this.#load(options.replace)
    else await options.replica.verify()
    this.#checkRegularly(feed).catch((error) => source.abort(error))
    while (!source.aborted) {
      this.#applying = this.#apply(await feed.next(), feed)
      await this.#applying
      this.#applying = undefined
    }
  }

  async #apply({ events, revision }: FeedBatch, feed: LiveFeed): Promise<void> {
    const { clock, replica } = this.#options
    this.#silentSinceMs = undefined
    for (const [at, group] of byRevision(events)) {
      const turn = turnIfDue(clock)
      if (turn !== undefined) await turn
      if (this.#source.aborted) return
      if (at <= this.#loaded) continue
      await this.#options.apply(group, at)
      this.#keyCount += keysAddedBy(group)
      this.#reached = Math.max(this.#reached, at)
    }
    if (replica === undefined) {
      this.#reached = Math.max(this.#reached, revision)
      return
    }
    const isAwaited = this.#flushed < this.#awaited && this.#awaited <= this.#reached
    if ((feed.hasWaiting && !isAwaited) || this.#source.aborted) return
    await replica.flush()
    this.#flushed = this.#reached
  }

  async #load(
    replace: (keyValues: readonly KeyValue[], revision: number) => Promise<void>,
  ): Promise<void> {
    const pages: (readonly KeyValue[])[] = []
    let revision = 0
    for await (const page of readPages(this.#read, this.#options.range)) {
      pages.push(page.kvs)
      revision = page.revision
    }
    const keyValues = pages.flat()
    if (!this.#source.aborted) await replace(keyValues, revision)
    this.#moveTo({ revision, keyCount: keyValues.length })
    this.#setInSync(true)
  }

  #moveTo({ revision, keyCount }: Position): void {
    this.#reached = revision
    this.#loaded = revision
    this.#flushed = revision
    this.#keyCount = keyCount
  }

  /** A silent watch looks the same on an idle cluster as on a partitioned or lagging member. */
  async #checkRegularly(feed: LiveFeed): Promise<void> {
    const { clock, replica } = this.#options
    let isInSync = replica === undefined
    for (;;) {
      if (isInSync) await pause(clock, checkIntervalMs, this.#source)
      if (this.#source.aborted) return
      // The read is left to time out, which is what makes the client fail over.
      const late = clock.schedule(maxLagMs, () => this.#setInSync(false))
      const reached = this.#reached
      const revision = await this.#readRevision().finally(() => late.cancel())
      if (revision < reached) throw new MetastoreError('future-revision')
      if (replica === undefined) await this.#catchUp(feed, revision)
      else isInSync = await this.#confirm(replica, revision)
      if (isInSync) this.#setInSync(true)
    }
  }

  /** Whether the replica stores everything up to `revision` before that reading is out of date. */
  async #confirm(replica: Replica, revision: number): Promise<boolean> {
    const { clock } = this.#options
    const endMs = clock.nowMs() + maxLagMs
    this.#awaited = revision
    const late = clock.schedule(maxLagMs / 2, () => {
      if (!this.#source.aborted) replica.onLag(Math.max(revision - this.#reached, 1))
    })
    try {
      for (let quietMs = 0; !this.#source.aborted && clock.nowMs() <= endMs;) {
        const flushed = this.#flushed
        const isStored =
          flushed >= revision ||
          (quietMs >= progressTimeoutMs && (await this.#skipIfUnchanged(revision)))
        if (isStored) {
          const storedMs = clock.nowMs()
          await replica.confirm(revision)
          return clock.nowMs() - storedMs <= maxLagMs
        }
        await pause(clock, progressIntervalMs, this.#source)
        quietMs = this.#isIdleAt(flushed) ? quietMs + progressIntervalMs : 0
      }
      return false
    } finally {
      late.cancel()
    }
  }

  /** Moves a replica past the revisions that only changed keys outside its range. */
  async #skipIfUnchanged(revision: number): Promise<boolean> {
    const { clock, range } = this.#options
    const startMs = clock.nowMs()
    if (startMs < this.#nextScanMs) return false
    const { revision: since, keyCount } = this.position
    const isSame = await isUnchangedInPages(this.#readAt(revision), range, since, keyCount).catch(
      (error: unknown) => {
        // Only this read needed that history. The watch is still intact.
        if (!hasCode(error, 'compacted')) throw error
      },
    )
    const endMs = clock.nowMs()
    this.#nextScanMs = endMs + scanPauseFactor * (endMs - startMs)
    if (isSame === undefined || !this.#isIdleAt(since)) return false
    if (isSame) {
      this.#moveTo({ revision, keyCount })
      return true
    }
    this.#silentSinceMs ??= endMs
    if (endMs - this.#silentSinceMs < maxSilenceMs) return false
    throw new MetastoreError('deadline-exceeded', 'the watch has stopped delivering changes')
  }

  #isIdleAt(revision: number): boolean {
    return this.#applying === undefined && this.#reached === revision && this.#flushed === revision
  }

  async #catchUp(feed: LiveFeed, revision: number): Promise<void> {
    for (let waitedMs = 0; this.#reached < revision; waitedMs += progressIntervalMs) {
      if (this.#source.aborted || revision === this.#verified) return
      if (waitedMs >= maxLagMs) throw new MetastoreError('deadline-exceeded')
      if (waitedMs === progressTimeoutMs && (await this.#isUnchangedAt(revision))) {
        this.#verified = revision
        return
      }
      feed.requestProgress()
      await pause(this.#options.clock, progressIntervalMs, this.#source)
    }
  }

  /**
   * Whether the copy equals the range at `revision`. Costs a scan, but works behind
   * `etcd grpc-proxy`, and while another watch on the stream is behind or starts in the future.
   */
  #isUnchangedAt(revision: number): Promise<boolean> {
    return isUnchanged(this.#readAt(revision), this.#options.range, this.#reached, this.#keyCount)
  }

  /** Returns the cluster's revision, confirmed by a quorum. */
  async #readRevision(): Promise<number> {
    const { range, replica } = this.#options
    const { header } = await this.#read({ key: range.key, countOnly: true })
    if (replica !== undefined && header?.clusterId !== replica.clusterId) {
      throw new MetastoreError('cluster-mismatch')
    }
    return header?.revision ?? 0
  }

  readonly #read: Read = (request) => this.#options.calls.range(request, { signal: this.#source })

  #readAt(revision: number): Read {
    return (request) => this.#read({ ...request, revision })
  }

  #setInSync(inSync: boolean): void {
    if (!this.#source.aborted) this.#options.setInSync(inSync)
  }
}

/** Whether `read` finds the range as it was at revision `since`, when it had `keyCount` keys. */
export async function isUnchanged(
  read: Read,
  range: Required<KeyRange>,
  since: number,
  keyCount: number,
): Promise<boolean> {
  // `count` ignores the revision filter, so it reveals deletions.
  const { kvs, count } = await read({
    ...range,
    minModRevision: since + 1,
    keysOnly: true,
    limit: 1,
  })
  return kvs.length === 0 && count === keyCount
}

/**
 * {@link isUnchanged} for a range of any size: etcd loads all values of a range into memory before
 * it filters by revision.
 */
async function isUnchangedInPages(
  read: Read,
  range: Required<KeyRange>,
  since: number,
  keyCount: number,
): Promise<boolean> {
  let count = 0
  for await (const { kvs } of readPages((page) => read({ ...page, keysOnly: true }), range)) {
    if (kvs.some(({ modRevision }) => modRevision > since)) return false
    count += kvs.length
  }
  return count === keyCount
}

function keysAddedBy(events: readonly Event[]): number {
  const deleted = events.filter(({ type }) => type === EventType.DELETE)
  const created = events.filter(({ kv }) => kv.version === 1)
  return created.length - deleted.length
}
