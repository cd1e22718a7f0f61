import { abortable, type CancelSource } from '../../base/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { turnIfDue } from '../../base/time/time-slice.js'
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
import { LiveFeed } from './live-feed.js'

const checkIntervalMs = 2000
/** How long the cluster may take to confirm its revision, and then the watch to reach it. */
const maxLagMs = 2000
const progressIntervalMs = 100
/** How long progress requests may go unanswered before a read takes their place. */
const progressTimeoutMs = 500

export interface LiveSessionOptions {
  readonly calls: StoreCalls
  readonly clock: Clock
  readonly range: Required<KeyRange>
  /** Stops the session. The session aborts it with the reason when it fails. */
  readonly source: CancelSource
  /** Receives all keys, as of `revision`. */
  replace(keyValues: readonly KeyValue[], revision: number): Promise<void>
  /** Receives the events of one revision. */
  apply(events: readonly Event[], revision: number): Promise<void>
  setInSync(inSync: boolean): void
}

/** Loads a key range and follows it for as long as one watch stream lasts and keeps up. */
export class LiveSession {
  readonly #options: LiveSessionOptions
  readonly #source: CancelSource
  /** All changes up to this revision have been applied. */
  #reached = 0
  /** The number of keys at that revision. */
  #keyCount = 0
  /** A later revision at which a read found the keys unchanged. */
  #verified = 0

  constructor(options: LiveSessionOptions) {
    this.#options = options
    this.#source = options.source
  }

  /**
   * Resolves with the reason why the session stopped.
   * @throws MetastoreError if the store or client is closed
   */
  async run(): Promise<unknown> {
    const { calls, range } = this.#options
    const source = this.#source
    // Unlike a read behind a pending watch, this one says why no server can be reached.
    const reachable = this.#readRevision().catch((error) => source.abort(error))
    // The watch precedes the load, so that a disconnect between two pages also fails the session.
    const feed = new LiveFeed(calls, range, (error) => source.abort(error))
    const reason = await abortable(
      reachable.then(() => this.#follow(feed)),
      source,
    ).catch((error: unknown) => error)
    source.abort(reason)
    feed.close()
    return source.reason
  }

  async #follow(feed: LiveFeed): Promise<void> {
    const source = this.#source
    // A watch waits for a server indefinitely, whereas a read times out.
    await Promise.all([feed.next(), this.#readRevision()])
    const loaded = await this.#load()
    this.#reached = loaded
    this.#setInSync(true)
    this.#checkRegularly(feed).catch((error) => source.abort(error))
    while (!source.aborted) {
      const { events, revision } = await feed.next()
      let addedKeys = 0
      for (const [at, group] of byRevision(events)) {
        const turn = turnIfDue(this.#options.clock)
        if (turn !== undefined) await turn
        if (at <= loaded || source.aborted) continue
        await this.#options.apply(group, at)
        addedKeys += keysAddedBy(group)
      }
      this.#keyCount += addedKeys
      this.#reached = Math.max(this.#reached, revision)
    }
  }

  /** Returns the revision of the loaded keys. */
  async #load(): Promise<number> {
    const { calls, range } = this.#options
    const pages: (readonly KeyValue[])[] = []
    let revision = 0
    const read = (request: Partial<RangeRequest>) => calls.range(request, { signal: this.#source })
    for await (const page of readPages(read, range)) {
      pages.push(page.kvs)
      this.#keyCount += page.kvs.length
      revision = page.revision
    }
    if (!this.#source.aborted) await this.#options.replace(pages.flat(), revision)
    return revision
  }

  /** A silent watch looks the same on an idle cluster as on a partitioned or lagging member. */
  async #checkRegularly(feed: LiveFeed): Promise<void> {
    const { clock } = this.#options
    for (;;) {
      await pause(clock, checkIntervalMs, this.#source)
      if (this.#source.aborted) return
      // The read is left to time out, which is what makes the client fail over.
      const late = clock.schedule(maxLagMs, () => this.#setInSync(false))
      const reached = this.#reached
      const revision = await this.#readRevision().finally(() => late.cancel())
      if (revision < reached) throw new MetastoreError('future-revision')
      await this.#catchUp(feed, revision)
      this.#setInSync(true)
    }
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
    const { calls, range } = this.#options
    const read = (request: Partial<RangeRequest>) =>
      calls.range({ ...request, revision }, { signal: this.#source })
    return isUnchanged(read, range, this.#reached, this.#keyCount)
  }

  /** Returns the cluster's revision, confirmed by a quorum. */
  async #readRevision(): Promise<number> {
    const { calls, range } = this.#options
    const request = { key: range.key, countOnly: true }
    return (await calls.range(request, { signal: this.#source })).header?.revision ?? 0
  }

  #setInSync(inSync: boolean): void {
    if (!this.#source.aborted) this.#options.setInSync(inSync)
  }
}

/** Whether `read` finds the range as it was at revision `since`, when it had `keyCount` keys. */
export async function isUnchanged(
  read: (request: Partial<RangeRequest>) => Promise<RangeResponse>,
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

function keysAddedBy(events: readonly Event[]): number {
  const deleted = events.filter(({ type }) => type === EventType.DELETE)
  const created = events.filter(({ kv }) => kv.version === 1)
  return created.length - deleted.length
}
