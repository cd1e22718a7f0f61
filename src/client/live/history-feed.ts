import { abortable, CancelSource } from '../../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { pause } from '../../base/time/clock.js'
import { HistoryService } from '../../wire/generated/services.js'
import type { Event, ListHistoryRequest, RevisionInfo } from '../../wire/index.js'
import { Retries } from '../concurrency/index.js'
import type { ClientConnection } from '../context.js'
import { findSkipped } from '../find-skipped.js'
import { callHistory, historyPages } from '../history-calls.js'
import { LiveFeed } from './live-feed.js'

const checkIntervalMs = 1000
/** Used once the last revision exists, when only a progress response is missing. */
const finishIntervalMs = 50
const pageSize = 1000
const maxChanges = 20_000
const maxBytes = 16 * 1024 * 1024

/** Revisions that a feed could not deliver. */
export interface HistoryGap {
  /**
   * `restored` means that delivered changes may be undone. A restore that discards the history is
   * reported as `compacted`.
   */
  readonly cause: 'compacted' | 'restored'
  /** The feed was complete up to this revision. */
  readonly after: number
  /** The feed continues with this revision. */
  readonly next: number
}

export interface FeedRevision {
  readonly info: RevisionInfo
  readonly events: Event[]
  /** The number of changes that exceeded the limits. */
  omitted: number
}

export interface HistoryFeedOptions {
  readonly connection: Pick<
    ClientConnection,
    'calls' | 'rpc' | 'clock' | 'wallTimeMs' | 'wasReached'
  >
  /** The keys, the author and the bounds. */
  readonly request: ListHistoryRequest
  /** If false, the feed has every write that is issued after its construction. */
  readonly hasSince: boolean
  /** Throwing stops the feed. */
  onGap(gap: HistoryGap): void
  onStart?(revision: number): void
  /** Called once per outage, when reconnecting has failed. */
  onOutage?(error: MetastoreError): void
}

/** One watch, which lasts until its first disconnect. */
interface Session {
  readonly source: CancelSource
  readonly watch: LiveFeed
  readonly created: Promise<void>
}

/**
 * Follows the history, oldest revision first. A watch says which revisions changed the keys, and
 * how far they are unchanged. History.List then filters those revisions and adds their info.
 */
export class HistoryFeed {
  readonly #options: HistoryFeedOptions
  readonly #stopped = new CancelSource()
  #filter: ListHistoryRequest
  #session: Session | undefined
  #position: number | undefined
  #until: number
  /** The last delivered revision, by which a reconnect recognizes the same timeline. */
  #last: RevisionInfo | undefined
  /** Where the history continues, if the server no longer has the watch's next revision. */
  #resumable: number | undefined
  #isConnected = false

  constructor(options: HistoryFeedOptions) {
    const { request } = options
    this.#options = options
    this.#filter = { ...request, skipLeased: true }
    this.#until = request.untilRevision || Number.POSITIVE_INFINITY
    if (!options.hasSince) this.#session = this.#open(0)
  }

  /**
   * The revision after which another feed would resume. It passes a revision when the loop asks for
   * the next one. Undefined until the feed has started.
   */
  get position(): number | undefined {
    return this.#position
  }

  /** Idempotent. */
  close(): void {
    this.#stopped.abort(undefined)
    this.#endSession()
  }

  /** Call once. Returns at the upper bound, or when the feed is closed. */
  async *revisions(): AsyncGenerator<FeedRevision, void> {
    const { connection, onOutage } = this.#options
    const retries = new Retries(connection, this.#stopped)
    let failures = 0
    try {
      while (!this.#stopped.aborted) {
        try {
          return yield* this.#follow()
        } catch (error) {
          if (this.#stopped.aborted || this.#isFinished) return
          const resumable = this.#resumable
          this.#resumable = undefined
          // The first watch marks the start, so it is kept while it works.
          if (this.#position !== undefined || this.#session?.source.aborted) this.#endSession()
          if (this.#isConnected) failures = 0
          this.#isConnected = false
          if (resumable !== undefined) await this.#skipTo(resumable)
          else {
            await retries.after(error)
            if (++failures === 2) onOutage?.(error as MetastoreError)
          }
        }
      }
    } catch (error) {
      if (!this.#stopped.aborted) throw error
    } finally {
      this.close()
    }
  }

  async *#follow(): AsyncGenerator<FeedRevision, void> {
    const current = await this.#readRevision(this.#stopped)
    await this.#resolveUntil(this.#stopped)
    if (this.#position === undefined) {
      if (this.#options.hasSince) this.#start(await this.#resolveSince(current))
    } else if (this.#session === undefined) await this.#verify(this.#position, current)
    if (this.#isFinished || this.#stopped.aborted) return
    this.#session ??= this.#open(this.#position === undefined ? 0 : this.#position + 1)
    const session = this.#session
    const { source, created } = session
    await abortable(created, source)
    this.#isConnected = true
    this.#checkRegularly(session).catch((error) => source.abort(error))
    while (!this.#isFinished) {
      const { first, last } = await this.#nextSpan(session)
      this.#advance(first - 1)
      for (const revision of first > last ? [] : await this.#read(first, last, source)) {
        if (this.#stopped.aborted) return
        this.#advance(revision.info.revision - 1)
        yield revision
        this.#advance(revision.info.revision)
        this.#last = revision.info
      }
      this.#advance(last)
      if (source.aborted && !this.#isFinished) throw source.reason
    }
  }

  get #isFinished(): boolean {
    return this.#position !== undefined && this.#position >= this.#until
  }

  #start(revision: number): void {
    this.#position = revision
    this.#options.onStart?.(revision)
  }

  #advance(revision: number): void {
    this.#position = Math.max(this.#position ?? 0, Math.min(revision, this.#until))
  }

  #open(startRevision: number): Session {
    const { key, rangeEnd } = this.#filter
    const source = new CancelSource()
    // Progress notifications move a quiet watch past each compaction.
    const request = { key, rangeEnd, startRevision, progressNotify: true }
    const watch = new LiveFeed(this.#options.connection.calls, request, (error, resumable) => {
      if (resumable && !source.aborted) this.#resumable = resumable
      source.abort(error)
    })
    const created = watch.next().then(({ revision }) => {
      if (this.#position === undefined) this.#start(revision)
    })
    return { source, watch, created }
  }

  #endSession(): void {
    this.#session?.source.abort(new MetastoreError('request-canceled'))
    this.#session?.watch.close()
    this.#session = undefined
  }

  /** The keys changed in no revision before `first`. The span is empty for a progress response. */
  async #nextSpan({ source, watch }: Session): Promise<{ first: number; last: number }> {
    const { events, revision } = await abortable(watch.next(), source)
    const first = events[0]?.kv.modRevision ?? revision + 1
    return { first, last: Math.min(revision, this.#until) }
  }

  async #read(first: number, last: number, signal: CancelSource): Promise<FeedRevision[]> {
    const span = { sinceRevision: first - 1, untilRevision: last, limit: pageSize }
    const revisions: FeedRevision[] = []
    let bytes = 0
    const pages = historyPages((cursor) =>
      this.#list({ ...this.#filter, ...span, ...cursor }, signal),
    )
    for await (const page of pages) {
      const infos = new Map(page.infos.map((info) => [info.revision, info]))
      for (const event of page.events) {
        const info = infos.get(event.kv.modRevision) as RevisionInfo
        let revision = revisions.at(-1)
        if (revision?.info.revision !== info.revision) {
          revision = { info, events: [], omitted: 0 }
          revisions.push(revision)
          bytes = 0
        }
        if (revision.events.length >= maxChanges || bytes >= maxBytes) revision.omitted++
        else revision.events.push(event)
        bytes += event.sizeBytes
      }
    }
    // A list silently leaves out what has been compacted. The next watch finds out how much that is.
    if (!(await this.#isRetained(first, signal))) throw new MetastoreError('request-canceled')
    return revisions.reverse()
  }

  /** A silent watch looks the same on an idle cluster as on a partitioned member. */
  async #checkRegularly({ source, watch }: Session): Promise<void> {
    while (!source.aborted) {
      const current = await this.#readRevision(source)
      await this.#resolveUntil(source)
      // The loop is waiting for a response, which a watch that starts in the future does not get.
      if (this.#isFinished) return source.abort(new MetastoreError('request-canceled'))
      if (current > (this.#position ?? 0) && !watch.hasWaiting) watch.requestProgress()
      const isEnding = current >= this.#until && !watch.hasWaiting
      await pause(
        this.#options.connection.clock,
        isEnding ? finishIntervalMs : checkIntervalMs,
        source,
      )
    }
  }

  async #resolveSince(current: number): Promise<number> {
    const { sinceRevision, sinceTimeMs } = this.#filter
    if (sinceRevision > current) {
      const message = `revision ${sinceRevision} is in the future: the current one is ${current}. If the cluster was restored, start from an earlier revision`
      throw new MetastoreError('future-revision', message)
    }
    // Revision 1 is the empty store.
    if (sinceTimeMs === 0) return Math.max(sinceRevision, 1)
    try {
      const revision = await this.#resolve(sinceTimeMs, this.#stopped)
      this.#filter = { ...this.#filter, sinceTimeMs: 0 }
      return revision
    } catch (error) {
      if (!hasCode(error, 'compacted', 'time-not-recorded')) throw error
      // Starts with the empty store, and leaves the time to the filter.
      return 1
    }
  }

  async #resolveUntil(signal: CancelSource): Promise<void> {
    const { wallTimeMs = Date.now } = this.#options.connection
    const { untilTimeMs } = this.#filter
    if (untilTimeMs === 0 || Number.isFinite(this.#until) || wallTimeMs() <= untilTimeMs) return
    try {
      this.#until = await this.#resolve(untilTimeMs, signal)
    } catch (error) {
      if (!hasCode(error, 'future-revision')) throw error
    }
  }

  /** Detects a restore that reuses revisions. One that skips them cancels the watch instead. */
  async #verify(position: number, current: number): Promise<void> {
    if (current >= position && (await this.#hasLastRevision())) return
    this.#reportGap({ cause: 'restored', after: position, next: Math.min(position, current) + 1 })
  }

  async #hasLastRevision(): Promise<boolean> {
    if (this.#last === undefined) return true
    const { revision, timeMs } = this.#last
    const { key, rangeEnd } = this.#filter
    const span = { sinceRevision: revision - 1, untilRevision: revision }
    const { infos } = await this.#list({ key, rangeEnd, ...span, keysOnly: true }, this.#stopped)
    return infos[0]?.timeMs === timeMs || !(await this.#isRetained(revision, this.#stopped))
  }

  async #skipTo(next: number): Promise<void> {
    const after = this.#position
    if (after === undefined) return
    const { connection } = this.#options
    const skipped = await new Retries(connection, this.#stopped).run(() =>
      abortable(findSkipped(connection.rpc, this.#filter.key, next - 1), this.#stopped),
    )
    this.#reportGap({ cause: skipped ? 'restored' : 'compacted', after, next })
  }

  #reportGap(gap: HistoryGap): void {
    this.#options.onGap(gap)
    this.#position = gap.next - 1
    this.#last = undefined
  }

  /** Also proves that there is a quorum, a History service and the permission to read the keys. */
  async #readRevision(signal: CancelSource): Promise<number> {
    const { key, rangeEnd } = this.#filter
    const { header } = await this.#list({ key, rangeEnd, untilRevision: 1 }, signal)
    return header?.revision ?? 0
  }

  async #isRetained(revision: number, signal: CancelSource): Promise<boolean> {
    const request = { key: this.#filter.key, revision, countOnly: true }
    try {
      await this.#options.connection.calls.range(request, { signal })
      return true
    } catch (error) {
      if (hasCode(error, 'compacted')) return false
      throw error
    }
  }

  async #resolve(timeMs: number, signal: CancelSource): Promise<number> {
    const { connection } = this.#options
    return (await callHistory(connection, HistoryService.resolve, { timeMs }, { signal })).revision
  }

  #list(request: Partial<ListHistoryRequest>, signal: CancelSource) {
    return callHistory(this.#options.connection, HistoryService.list, request, { signal })
  }
}

export function describeGap({ cause, after, next }: HistoryGap): string {
  return cause === 'restored'
    ? `the cluster was restored to an earlier state: changes up to revision ${after} may be undone, and those before revision ${next} may be missing`
    : `the history before revision ${next} has been compacted or lost in a restore: changes between revision ${after} and that one may be missing`
}
