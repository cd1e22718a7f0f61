import { firstIndex } from '../../base/collections/collections.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import type { Event } from '../../wire/index.js'
import type { KeyRange, KeySet } from '../mvcc/key-set.js'
import type { RevisionEvents } from '../mvcc/reads/history.js'
import type { Cohort } from './cohort.js'
import {
  EventBatch,
  type EventBatchOptions,
  lacksPrevious,
  type TurnBudget,
} from './event-batch.js'
import { afterAllKeys, rangeName } from './interval-index.js'
import { rangeOf, type Watcher, wantsPrevKv } from './watcher.js'

/** Events sorted or encoded between yields: about a millisecond of work. */
const eventsPerTurn = 1024
/** Overlapping ranges each have their own batch. Those kept have at most this many copies of the chunk. */
const maxCopies = 16

export interface EventChunkOptions extends EventBatchOptions {
  readonly budget: TurnBudget
}

export interface ChunkContents {
  readonly firstRevision: number
  readonly lastRevision: number
  /** The keys that were read, or undefined for all. */
  readonly keys: KeySet | undefined
  /** Keys whose events include `prevKv`. */
  readonly previousOf: KeySet
  readonly revisions: readonly RevisionEvents[]
}

/** The events from one revision to another, searchable by key. */
export class EventChunk {
  readonly lastRevision: number
  /** The key of each event, in revision order. */
  readonly keys: ByteString[] = []
  readonly #events: Event[] = []
  readonly #eventRevisions: number[] = []
  /** Event indexes, in runs that are each sorted by key. */
  readonly #runs: number[][] = []
  /** By key range, so that watchers share encoded responses. */
  readonly #batches = new Map<string, EventBatch>()
  #batchedEvents = 0
  readonly #contents: ChunkContents
  readonly #options: EventChunkOptions

  private constructor(contents: ChunkContents, options: EventChunkOptions) {
    this.lastRevision = contents.lastRevision
    this.#contents = contents
    this.#options = options
  }

  /** Yields to the event loop if there are many events. */
  static async of(contents: ChunkContents, options: EventChunkOptions): Promise<EventChunk> {
    const chunk = new EventChunk(contents, options)
    let run: number[] = []
    for (const { revision, events } of contents.revisions) {
      for (const event of events) {
        if (run.length === eventsPerTurn) {
          chunk.#addRun(run)
          run = []
          await options.budget.nextTurn()
        }
        run.push(chunk.keys.length)
        chunk.keys.push(event.kv.byteKey)
        chunk.#events.push(event)
        chunk.#eventRevisions.push(revision)
      }
    }
    if (run.length > 0) chunk.#addRun(run)
    return chunk
  }

  /** Whether the chunk has the next events of every member. */
  serves(cohort: Cohort): boolean {
    const { firstRevision, keys } = this.#contents
    if (cohort.rank < firstRevision || cohort.rank > this.lastRevision) return false
    return keys === undefined || cohort.isWithin(keys)
  }

  /** Whether the chunk has the watcher's keys, and the previous values that it wants, if any. */
  suits(watcher: Watcher): boolean {
    if (this.#contents.keys?.covers(rangeOf(watcher)) === false) return false
    return !wantsPrevKv(watcher.filter) || this.#contents.previousOf.covers(rangeOf(watcher))
  }

  /** Returns the events of the watcher's keys, or undefined if there are none. */
  batchFor(watcher: Watcher): EventBatch | Promise<EventBatch | undefined> | undefined {
    const range = rangeOf(watcher)
    const name = rangeName(range.start, range.end ?? afterAllKeys)
    const known = this.#batches.get(name)
    if (known !== undefined) return known
    const indexes = this.#find(range)
    return indexes.length === 0 ? undefined : this.#newBatch(name, indexes)
  }

  /** The events are encoded here, in steps, because a response needs a whole revision at once. */
  async #newBatch(name: string, indexes: number[]): Promise<EventBatch | undefined> {
    let batch: EventBatch | undefined
    let current = { revision: 0, events: [] as Event[] }
    let count = 0
    const encodesAhead =
      indexes.length > eventsPerTurn &&
      !indexes.some((index) => lacksPrevious(this.#events[index] as Event))
    for (const index of Uint32Array.from(indexes).sort()) {
      const revision = this.#eventRevisions[index] as number
      if (revision !== current.revision) {
        current = { revision, events: [] }
        if (batch === undefined) batch = new EventBatch(this.#options, current)
        else batch.add(current)
      }
      const event = this.#events[index] as Event
      current.events.push(event)
      if (!encodesAhead) continue
      void event.encoded
      if (++count % eventsPerTurn === 0) await this.#options.budget.nextTurn()
    }
    batch?.extendTo(this.lastRevision)
    this.#batchedEvents += indexes.length
    if (this.#batchedEvents > maxCopies * this.keys.length) {
      this.#batches.clear()
      this.#batchedEvents = indexes.length
    }
    if (batch !== undefined) this.#batches.set(name, batch)
    return batch
  }

  #find({ start, end = afterAllKeys }: KeyRange): number[] {
    const found: number[] = []
    for (const run of this.#runs) {
      let at = firstIndex(run.length, (place) => this.#keyAt(run, place) >= start)
      while (at < run.length && this.#keyAt(run, at) < end) found.push(run[at++] as number)
    }
    return found
  }

  /** A range deletion's events are already in key order, so they form a single run. */
  #addRun(run: number[]): void {
    const { keys } = this
    run.sort((left, right) => ((keys[left] as ByteString) < (keys[right] as ByteString) ? -1 : 1))
    const last = this.#runs.at(-1)
    if (last && this.#keyAt(last, last.length - 1) <= this.#keyAt(run, 0)) last.push(...run)
    else this.#runs.push(run)
  }

  #keyAt(run: readonly number[], place: number): ByteString {
    return this.keys[run[place] as number] as ByteString
  }
}
