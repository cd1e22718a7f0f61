import { fromByteString } from '../../base/encoding/bytes.js'
import { hasCode } from '../../base/errors/errors.js'
import { type Logger, logBackgroundError } from '../../base/logging/logger.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import type { HistoryChunk, KeyHistory, RevisionEvents } from '../mvcc/reads/history.js'
import { EventBatch, memoryBytesOf } from './event-batch.js'
import { type ChunkContents, EventChunk, type EventChunkOptions } from './event-chunk.js'
import { KeySelection } from './key-selection.js'
import { type Lane, type Step, UnsyncedQueue } from './unsynced-queue.js'
import { compactedResponse } from './watch-stream.js'
import type { Watcher, WatcherStream } from './watcher.js'

/**
 * Bounds on rows per read. The limit is halved after a large read and doubled after a small one.
 */
const minRows = 16
const maxRows = 2048
const largeReadBytes = 4 * 1024 * 1024
const smallReadBytes = 1024 * 1024
const retryDelayMs = 100
/** Maximum time to run without yielding to the event loop. */
const maxTurnMs = 2
/** Limits on events buffered during a read. Beyond them, the events are read from history. */
const maxNewEvents = 1024
const maxNewBytes = 4 * 1024 * 1024
/** Watchers visited in one step. A step that reads more events than this may visit as many. */
const visitsPerStep = 256
/** A watcher that is still behind after receiving this much counts as a replay. */
const maxLiveBytes = 1024 * 1024
/** Flow control briefly pauses even a prompt reader. Up to this lag, its revisions are not merged. */
const maxSeparateRevisions = 1000

export interface UnsyncedWatchersOptions extends EventChunkOptions {
  readonly history: KeyHistory
  readonly clock: Clock
  /** The last revision that was published. */
  readonly publishedRevision: () => number
  readonly logger: Logger
  /** Called when a watcher is removed because it has caught up. */
  readonly onSynced: (watcher: Watcher) => void
}

/**
 * Watchers that are catching up. Each step serves one cohort from one chunk of history.
 */
export class UnsyncedWatchers {
  readonly #queue = new UnsyncedQueue()
  readonly #selection = new KeySelection(this.#queue.cohorts)
  /** The chunks last read for the lowest revision and for a client's turn. All streams share them. */
  #lowestChunk: EventChunk | undefined
  #turnChunk: EventChunk | undefined
  /** Only the last, because each may hold a revision's whole allowance of previous values. */
  #reloaded: { readonly original: EventBatch; readonly batch: EventBatch } | undefined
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

  add(watcher: Watcher, lane: Lane): void {
    watcher.catchUpBytes = 0
    this.#queue.add(watcher, lane)
    this.#start()
  }

  delete(watcher: Watcher): void {
    this.#queue.delete(watcher)
    this.#releaseIfEmpty()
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
    if (this.#running || this.#closed || this.#queue.size === 0) return
    this.#running = true
    void this.#run()
  }

  async #run(): Promise<void> {
    // Let watchers created in the same tick share the first read.
    await Promise.resolve()
    const { budget, clock } = this.#options
    let turnStartMs = clock.nowMs()
    while (!this.#closed) {
      const step = this.#queue.next()
      if (step === undefined) break
      this.#queue.finish(step, 1 + (await this.#serve(step)))
      // The memory engine never waits for I/O, so yield explicitly.
      if (!budget.exhausted && clock.nowMs() - turnStartMs < maxTurnMs) continue
      await budget.nextTurn()
      turnStartMs = clock.nowMs()
    }
    this.#running = false
    this.#releaseIfEmpty()
  }

  /** Returns the number of events read and watchers visited. */
  async #serve(step: Step): Promise<number> {
    const revision = step.cohort.rank
    const { compactedRevision, gaps } = this.#options.history
    if (revision < compactedRevision || gaps.followsLost(revision)) {
      return this.#endCompacted(step, gaps.resumable(Math.max(revision, compactedRevision)))
    }
    const cached = [this.#lowestChunk, this.#turnChunk].find((each) => each?.serves(step.cohort))
    const chunk = cached ?? (await this.#load(step))
    if (chunk === undefined) return 0
    if (step.isLowest) this.#lowestChunk = chunk
    else if (cached === undefined) this.#turnChunk = chunk
    const eventsRead = cached === undefined ? Math.max(chunk.keys.length, minRows) : 0
    try {
      return eventsRead + (await this.#send(step, chunk, Math.max(visitsPerStep, eventsRead)))
    } catch (error) {
      // Loading previous values can fail for events published during the read.
      this.#dropChunks()
      await this.#retryLater(error)
      return eventsRead
    }
  }

  #releaseIfEmpty(): void {
    if (this.#queue.size > 0) return
    this.#dropChunks()
    this.#selection.clear()
  }

  #dropChunks(): void {
    this.#lowestChunk = undefined
    this.#turnChunk = undefined
    this.#reloaded = undefined
  }

  async #load(step: Step): Promise<EventChunk | undefined> {
    const contents = await this.#read(step)
    return contents && EventChunk.of(contents, this.#options)
  }

  /** Returns undefined if the read must be retried. */
  async #read(step: Step): Promise<ChunkContents | undefined> {
    const { budget, history, publishedRevision } = this.#options
    const keys = await this.#selection.keysFor(step, budget)
    if (this.#closed) return undefined
    const { previousOf } = this.#queue
    const fromRevision = step.cohort.rank
    const toRevision = publishedRevision()
    const newEvents = new NewEvents()
    this.#newEvents = newEvents
    try {
      const chunk = await history.read(fromRevision, toRevision, {
        keys,
        previousOf,
        maxRows: this.#rowsPerRead,
        maxBytes: largeReadBytes,
      })
      this.#countRead(chunk)
      const { revisions } = newEvents
      const isUpToDate = chunk.nextRevision > toRevision && revisions !== undefined
      return {
        firstRevision: fromRevision,
        lastRevision: isUpToDate ? publishedRevision() : chunk.nextRevision - 1,
        keys,
        previousOf,
        revisions: isUpToDate ? [...chunk.batches, ...revisions] : chunk.batches,
      }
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

  /** Returns the number of visits. */
  async #send(step: Step, chunk: EventChunk, maxVisits: number): Promise<number> {
    const { budget, publishedRevision } = this.#options
    const { cohort, backlog } = step
    // At the end of the history, watchers without events are visited too, to become synced.
    const isAtEnd = chunk.lastRevision >= publishedRevision()
    const watchers = isAtEnd
      ? cohort.members
      : await this.#queue.cohorts.candidates(cohort, chunk.keys, budget)
    let visits = 0
    for (const watcher of watchers) {
      if (backlog.stream.paused || visits === maxVisits) return visits
      visits++
      if (!chunk.suits(watcher)) {
        this.#dropChunks()
        return visits
      }
      let batch = chunk.batchFor(watcher)
      if (batch !== undefined && !(batch instanceof EventBatch)) batch = await batch
      if (batch === undefined) budget.spend(0)
      if (watcher.state === 'unsynced') {
        watcher.nextRevision = cohort.rank
        watcher.mergesRevisions ||= publishedRevision() - cohort.rank >= maxSeparateRevisions
        if (batch?.isIncompleteFor(watcher)) {
          batch = await this.#reload(batch)
          if (watcher.state === 'unsynced') this.#sendTo(step, watcher, batch, chunk.lastRevision)
          // This may have taken as long as a read, so other clients get their turn.
          return visits + minRows
        }
        this.#sendTo(step, watcher, batch, chunk.lastRevision)
      }
      if (backlog.stream.paused) return visits
      if (!budget.exhausted) continue
      await budget.nextTurn()
      if (isAtEnd && chunk.lastRevision < publishedRevision()) return visits
    }
    // Watchers that were added in the meantime have yet to be visited.
    if (!isAtEnd && !cohort.newcomers?.size) this.#queue.advance(step, chunk.lastRevision + 1)
    return visits
  }

  /**
   * Loads the previous values of one key range again, so that those of other ranges do not count
   * towards its limit.
   */
  async #reload(original: EventBatch): Promise<EventBatch> {
    if (this.#reloaded?.original === original) return this.#reloaded.batch
    this.#reloaded = undefined
    const batch = original.with(await this.#options.history.reloadPrevious(original.revisions))
    this.#reloaded = { original, batch }
    return batch
  }

  #sendTo(step: Step, watcher: Watcher, batch: EventBatch | undefined, lastRevision: number): void {
    const { budget, onSynced, publishedRevision } = this.#options
    const unsentRevision = batch?.sendTo(watcher, budget)
    // It may have been canceled.
    if (watcher.state !== 'unsynced') return
    watcher.nextRevision = unsentRevision ?? lastRevision + 1
    if (this.#missesNothing(watcher)) watcher.nextRevision = publishedRevision() + 1
    if (watcher.nextRevision > publishedRevision()) {
      this.#queue.delete(watcher)
      onSynced(watcher)
    } else if (step.backlog.lane === 'live' && watcher.catchUpBytes > maxLiveBytes) {
      this.#queue.delete(watcher)
      this.#queue.add(watcher, 'replay')
    } else if (watcher.nextRevision > step.cohort.rank) {
      this.#queue.move(step, watcher)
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

  /** Cancels watchers whose next revision is gone. As in etcd, the header revision is 0. */
  #endCompacted({ cohort }: Step, compactRevision: number): number {
    const { budget, header } = this.#options
    let visits = 0
    for (const watcher of cohort.members) {
      this.#queue.delete(watcher)
      watcher.state = 'ended'
      budget.spend(0)
      watcher.stream.send(compactedResponse(header(0), watcher.id, compactRevision))
      if (++visits === visitsPerStep) break
    }
    return visits
  }

  #countRead({ batches }: HistoryChunk): void {
    const bytes = batches.reduce((sum, revision) => sum + memoryBytesOf(revision), 0)
    const events = batches.reduce((sum, revision) => sum + revision.events.length, 0)
    this.#selection.countRead(events, bytes)
    if (bytes > largeReadBytes) this.#rowsPerRead = Math.max(minRows, this.#rowsPerRead >>> 1)
    if (bytes < smallReadBytes) this.#rowsPerRead = Math.min(maxRows, this.#rowsPerRead << 1)
  }

  async #retryLater(error: unknown): Promise<void> {
    logBackgroundError(this.#options.logger, 'reading history for a watch', error)
    if (this.#closed) return
    await new Promise<void>((resolve) => {
      this.#retryTimer = this.#options.clock.schedule(retryDelayMs, resolve)
    })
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
