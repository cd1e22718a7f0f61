import { fromByteString } from '../../base/bytes.js'
import type { Clock, Timer } from '../../base/clock.js'
import { hasCode } from '../../base/errors.js'
import type { Event } from '../../wire/index.js'
import { type KeyRange, KeySet } from '../mvcc/key-set.js'
import type { History, HistoryChunk, RevisionEvents } from '../mvcc/reads/history.js'
import {
  EventBatch,
  type EventBatchOptions,
  memoryBytesOf,
  type TurnBudget,
} from './event-batch.js'
import { IntervalIndex, type Matched } from './interval-index.js'
import { compactedResponse } from './watch-stream.js'
import { rangeOf, type Watcher, type WatcherStream, wantsPrevKv } from './watcher.js'

/**
 * Bounds on rows per read. The limit is halved after a large read and doubled after a small one.
 */
const minRows = 16
const maxRows = 512
const largeReadBytes = 4 * 1024 * 1024
const smallReadBytes = 1024 * 1024
const retryDelayMs = 100
/** Maximum time to run without yielding to the event loop. */
const maxTurnMs = 5
/** Limits on events buffered during a read. Beyond them, the events are read from history. */
const maxNewEvents = 1024
const maxNewBytes = 4 * 1024 * 1024
/** Events of one revision matched and encoded between yields: about a millisecond of work. */
const eventsPerTurn = 1024

export interface UnsyncedWatchersOptions extends EventBatchOptions {
  readonly history: History
  readonly clock: Clock
  readonly budget: TurnBudget
  /** The last revision that was published. */
  readonly publishedRevision: () => number
  readonly onReadError: (error: unknown) => void
  /** Called when a watcher is removed because it has caught up. */
  readonly onSynced: (watcher: Watcher) => void
}

/**
 * Watchers that are catching up. History is read one chunk at a time, and each chunk is shared by
 * all watchers that need it.
 */
export class UnsyncedWatchers {
  readonly #queue = new UnsyncedQueue()
  /**
   * Cached for the stream's other watchers, since a slow client accepts only a few responses at a
   * time.
   */
  #lastChunk: EventChunk | undefined
  #newEvents: NewEvents | undefined
  #retryTimer: Timer | undefined
  #rowsPerRead = 128
  #running = false
  #closed = false
  readonly #options: UnsyncedWatchersOptions

  constructor(options: UnsyncedWatchersOptions) {
    this.#options = options
  }

  get size(): number {
    return this.#queue.size
  }

  add(watcher: Watcher): void {
    this.#queue.add(watcher)
    this.#start()
  }

  delete(watcher: Watcher): void {
    this.#queue.delete(watcher)
    if (this.#queue.size === 0) this.#lastChunk = undefined
  }

  /** Call when the stream is writable again. */
  resume(stream: WatcherStream): void {
    this.#queue.resume(stream)
    this.#start()
  }

  /** Call for every published revision. */
  published(events: RevisionEvents): void {
    this.#newEvents?.add(events)
  }

  /** Call when revisions were applied without being published. */
  revisionsSkipped(): void {
    this.#newEvents?.drop()
  }

  close(): void {
    this.#closed = true
    this.#retryTimer?.cancel()
  }

  #start(): void {
    if (this.#running || this.#closed || !this.#queue.hasReady) return
    this.#running = true
    void this.#run()
  }

  async #run(): Promise<void> {
    // Let watchers created in the same tick share the first read.
    await Promise.resolve()
    const { budget, clock } = this.#options
    let turnStartMs = clock.nowMs()
    while (!this.#closed) {
      do {
        this.#queue.readyResumed()
        this.#endCompacted()
      } while (!this.#queue.hasReady && this.#queue.hasResumed)
      const next = this.#queue.nextRead()
      if (next === undefined) break
      if (this.#lastChunk?.serves(next) !== true) this.#lastChunk = await this.#read(next)
      if (this.#lastChunk !== undefined) await this.#send(this.#lastChunk)
      // The memory engine never waits for I/O, so yield explicitly.
      if (clock.nowMs() - turnStartMs < maxTurnMs) continue
      await budget.nextTurn()
      turnStartMs = clock.nowMs()
    }
    this.#running = false
    if (this.#queue.size === 0) this.#lastChunk = undefined
  }

  /** Returns undefined if the read must be retried. */
  async #read({ fromRevision, previousOf }: NextRead): Promise<EventChunk | undefined> {
    const { history, publishedRevision } = this.#options
    const toRevision = publishedRevision()
    const newEvents = new NewEvents()
    this.#newEvents = newEvents
    try {
      const chunk = await history.read(fromRevision, toRevision, {
        previousOf,
        maxRows: this.#rowsPerRead,
        maxBytes: largeReadBytes,
      })
      this.#adjustRows(chunk)
      const { revisions } = newEvents
      const isUpToDate = chunk.nextRevision > toRevision && revisions !== undefined
      return isUpToDate
        ? new EventChunk(fromRevision, publishedRevision(), previousOf, [
            ...chunk.batches,
            ...revisions,
          ])
        : new EventChunk(fromRevision, chunk.nextRevision - 1, previousOf, chunk.batches)
    } catch (error) {
      // If the revision was compacted during the read, its watchers are canceled before the next
      // one.
      const wasCompacted = hasCode(error, 'compacted') && fromRevision < history.compactedRevision
      if (!wasCompacted) await this.#retryLater(error)
      return undefined
    } finally {
      this.#newEvents = undefined
    }
  }

  async #send(chunk: EventChunk): Promise<void> {
    const { budget } = this.#options
    const { index, readyWatchers } = this.#queue
    try {
      for (const { watcher, batch } of await chunk.batchesFor(
        index,
        readyWatchers,
        this.#options,
      )) {
        if (budget.exhausted) await budget.nextTurn()
        if (this.#queue.isReady(watcher)) this.#sendTo(watcher, batch, chunk.lastRevision)
      }
    } catch (error) {
      // Loading previous values can fail for events published during the read.
      this.#lastChunk = undefined
      await this.#retryLater(error)
    }
  }

  #sendTo(watcher: Watcher, batch: EventBatch | undefined, lastRevision: number): void {
    const { budget, onSynced, publishedRevision } = this.#options
    if (batch === undefined) budget.spend(0)
    const unsentRevision = batch?.sendTo(watcher, budget)
    if (unsentRevision !== undefined) {
      this.#queue.delete(watcher)
      watcher.nextRevision = unsentRevision
      this.#queue.add(watcher)
      return
    }
    // It may have been cancelled.
    if (!this.#queue.isReady(watcher)) return
    watcher.nextRevision = lastRevision + 1
    if (this.#missesNothing(watcher)) watcher.nextRevision = publishedRevision() + 1
    if (watcher.nextRevision > publishedRevision()) {
      this.#queue.delete(watcher)
      onSynced(watcher)
    } else {
      this.#queue.moveToEnd(watcher)
    }
  }

  /**
   * Whether the key index shows that the rest of the history has no event for a single key. Without
   * this, every watcher of a slow stream would follow the history to its end.
   */
  #missesNothing(watcher: Watcher): boolean {
    const { history, publishedRevision } = this.#options
    const { interval, nextRevision } = watcher
    if (interval.end !== undefined || nextRevision > publishedRevision()) return false
    if (nextRevision <= Math.max(watcher.knownChange, history.compactedRevision)) return false
    watcher.knownChange = history.lastChange(
      fromByteString(interval.start),
      Number.MAX_SAFE_INTEGER,
    )
    return watcher.knownChange < nextRevision
  }

  /** Cancels watchers whose next revision is compacted. As in etcd, the header revision is 0. */
  #endCompacted(): void {
    const { history, header } = this.#options
    const { compactedRevision } = history
    for (const watcher of this.#queue.readyWatchers) {
      if (watcher.nextRevision >= compactedRevision) continue
      this.#queue.delete(watcher)
      watcher.state = 'ended'
      watcher.stream.send(compactedResponse(header(0), watcher.id, compactedRevision))
    }
  }

  #adjustRows({ batches }: HistoryChunk): void {
    const bytes = batches.reduce((sum, revision) => sum + memoryBytesOf(revision), 0)
    if (bytes > largeReadBytes) this.#rowsPerRead = Math.max(minRows, this.#rowsPerRead >>> 1)
    if (bytes < smallReadBytes) this.#rowsPerRead = Math.min(maxRows, this.#rowsPerRead << 1)
  }

  async #retryLater(error: unknown): Promise<void> {
    this.#options.onReadError(error)
    if (this.#closed) return
    await new Promise<void>((resolve) => {
      this.#retryTimer = this.#options.clock.schedule(retryDelayMs, resolve)
    })
  }
}

/** As {@link IntervalIndex.match}. The events are encoded too, because a response needs all of them at once. */
async function matchInSteps(
  index: IntervalIndex<Watcher>,
  events: readonly Event[],
  budget: TurnBudget,
): Promise<readonly Matched<Watcher>[]> {
  const found = new Map<ReadonlySet<Watcher>, Event[]>()
  for (let from = 0; from < events.length; from += eventsPerTurn) {
    await budget.nextTurn()
    for (const { members, events: some } of index.match(events.slice(from, from + eventsPerTurn))) {
      const before = found.get(members) ?? []
      found.set(members, before)
      for (const event of some) {
        void event.encoded
        before.push(event)
      }
    }
  }
  return [...found].map(([members, matched]) => ({ members, events: matched }))
}

/** A watcher's events from one chunk, if any. */
interface WatcherBatch {
  readonly watcher: Watcher
  readonly batch: EventBatch | undefined
}

/** All events from one revision to another. */
class EventChunk {
  readonly #previousOf: KeySet
  readonly #revisions: readonly RevisionEvents[]

  constructor(
    readonly firstRevision: number,
    readonly lastRevision: number,
    previousOf: KeySet,
    revisions: readonly RevisionEvents[],
  ) {
    this.#previousOf = previousOf
    this.#revisions = revisions
  }

  serves({ fromRevision, previousOf }: NextRead): boolean {
    return this.#includes(fromRevision) && this.#previousOf.coversAll(previousOf)
  }

  #hasEventsFor(watcher: Watcher): boolean {
    if (!this.#includes(watcher.nextRevision)) return false
    return !wantsPrevKv(watcher.filter) || this.#previousOf.covers(rangeOf(watcher))
  }

  #includes(revision: number): boolean {
    return this.firstRevision <= revision && revision <= this.lastRevision
  }

  /**
   * Returns a batch for each watcher whose next events are in this chunk. `index` must contain the
   * same watchers. Yields during large revisions; watchers added in the meantime are served later.
   */
  async batchesFor(
    index: IntervalIndex<Watcher>,
    watchers: Iterable<Watcher>,
    options: EventBatchOptions & { readonly budget: TurnBudget },
  ): Promise<readonly WatcherBatch[]> {
    const present = [...watchers]
    const batches = new Map<ReadonlySet<Watcher>, EventBatch>()
    for (const { revision, events } of this.#revisions) {
      const isSmall = events.length <= eventsPerTurn
      const found = isSmall
        ? index.match(events)
        : await matchInSteps(index, events, options.budget)
      for (const matched of found) {
        const matchedEvents = { revision, events: matched.events }
        const batch = batches.get(matched.members)
        if (batch === undefined) {
          batches.set(matched.members, new EventBatch(options, matchedEvents))
        } else {
          batch.add(matchedEvents)
        }
      }
    }
    for (const batch of batches.values()) batch.extendTo(this.lastRevision)
    const found: WatcherBatch[] = []
    for (const watcher of present) {
      if (!this.#hasEventsFor(watcher)) continue
      const group = index.groupOf(watcher)
      found.push({ watcher, batch: group && batches.get(group) })
    }
    return found
  }
}

/**
 * Events published during a history read. Appending them to the result lets a watcher catch up
 * under continuous writes.
 */
class NewEvents {
  #kept: RevisionEvents[] | undefined = []
  #eventCount = 0
  #sizeBytes = 0

  /** Undefined if the buffer overflowed or was dropped. */
  get revisions(): readonly RevisionEvents[] | undefined {
    return this.#kept
  }

  add(published: RevisionEvents): void {
    if (this.#kept === undefined) return
    this.#eventCount += published.events.length
    if (this.#eventCount <= maxNewEvents) this.#sizeBytes += memoryBytesOf(published)
    if (this.#eventCount > maxNewEvents || this.#sizeBytes > maxNewBytes) this.#kept = undefined
    else this.#kept.push(published)
  }

  drop(): void {
    this.#kept = undefined
  }
}

/** Maximum watchers readied at once when a stream resumes. */
const maxReadyTogether = 256
/**
 * Above this many watchers with `prevKv`, reading it for all keys is faster than merging their
 * ranges.
 */
const maxPrevKvRanges = 200
const allKeys: KeyRange = { start: '', end: undefined }

/** The part of the history that should be read next. */
export interface NextRead {
  readonly fromRevision: number
  /** Keys for which a watcher requested `prevKv`. */
  readonly previousOf: KeySet
}

/**
 * Unsynced watchers in service order. Watchers of paused streams are kept separately so that they
 * do not slow down the rest.
 */
class UnsyncedQueue {
  /** Watchers that can be served, least recently served first. */
  readonly #ready = new Set<Watcher>()
  readonly #readyIndex = new IntervalIndex<Watcher>()
  /** Watchers whose stream is paused or has only just resumed. */
  readonly #waiting = new Map<WatcherStream, Set<Watcher>>()
  #waitingCount = 0
  /** Streams that are no longer paused, but still have waiting watchers. */
  readonly #resumed = new Set<WatcherStream>()
  #readSmallest = false

  get size(): number {
    return this.#ready.size + this.#waitingCount
  }

  /** The watchers that can be served, by their keys. */
  get index(): IntervalIndex<Watcher> {
    return this.#readyIndex
  }

  get readyWatchers(): ReadonlySet<Watcher> {
    return this.#ready
  }

  get hasReady(): boolean {
    return this.#ready.size > 0
  }

  /** Whether any resumed stream still has waiting watchers. */
  get hasResumed(): boolean {
    return this.#resumed.size > 0
  }

  isReady(watcher: Watcher): boolean {
    return this.#ready.has(watcher)
  }

  add(watcher: Watcher): void {
    watcher.state = 'unsynced'
    if (watcher.stream.paused) {
      this.#wait(watcher)
    } else {
      this.#ready.add(watcher)
      this.#readyIndex.add(watcher)
    }
  }

  delete(watcher: Watcher): void {
    if (this.#ready.delete(watcher)) {
      this.#readyIndex.delete(watcher)
      return
    }
    const waiting = this.#waiting.get(watcher.stream)
    if (!waiting?.delete(watcher)) return
    this.#waitingCount--
    if (waiting.size > 0) return
    this.#waiting.delete(watcher.stream)
    this.#resumed.delete(watcher.stream)
  }

  /** Call after serving the watcher. */
  moveToEnd(watcher: Watcher): void {
    this.#ready.delete(watcher)
    this.#ready.add(watcher)
  }

  /** Call when the stream is writable again. */
  resume(stream: WatcherStream): void {
    if (!this.#waiting.has(stream)) return
    this.#resumed.add(stream)
    this.readyResumed()
  }

  /**
   * Readies a limited number of watchers per resumed stream, since a client with thousands of
   * watches is likely to stall again.
   */
  readyResumed(): void {
    for (const stream of this.#resumed) {
      const waiting = this.#waiting.get(stream)
      if (waiting === undefined || stream.paused) {
        this.#resumed.delete(stream)
        continue
      }
      let count = 0
      for (const watcher of waiting) {
        if (count++ >= maxReadyTogether) break
        this.delete(watcher)
        this.add(watcher)
      }
    }
  }

  /**
   * Picks the next read, or returns undefined if no watcher is ready. Alternates between the lowest
   * needed revision, so that watchers converge and share reads, and the longest-waiting watcher, so
   * that a full replay cannot starve one that is nearly caught up.
   */
  nextRead(): NextRead | undefined {
    this.#readSmallest = !this.#readSmallest
    let fromRevision: number | undefined
    const withPrevKv: Watcher[] = []
    for (const watcher of this.#ready) {
      if (wantsPrevKv(watcher.filter)) withPrevKv.push(watcher)
      if (
        fromRevision === undefined ||
        (this.#readSmallest && watcher.nextRevision < fromRevision)
      ) {
        fromRevision = watcher.nextRevision
      }
    }
    if (fromRevision === undefined) return undefined
    const ranges = withPrevKv.length > maxPrevKvRanges ? [allKeys] : withPrevKv.map(rangeOf)
    return { fromRevision, previousOf: new KeySet(ranges) }
  }

  #wait(watcher: Watcher): void {
    this.#waitingCount++
    const waiting = this.#waiting.get(watcher.stream)
    if (waiting === undefined) this.#waiting.set(watcher.stream, new Set([watcher]))
    else waiting.add(watcher)
  }
}
