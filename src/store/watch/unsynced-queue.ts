import { FairQueue, type Ticket } from '../../base/budgets/fair-queue.js'
import { LinkedSet } from '../../base/collections/collections.js'
import { type HeapItem, MinHeap } from '../../base/collections/min-heap.js'
import { type KeyRange, KeySet } from '../mvcc/key-set.js'
import { Cohort, Cohorts } from './cohort.js'
import { rangeOf, type Watcher, type WatcherStream, wantsPrevKv } from './watcher.js'

/** With more `prevKv` watchers, reading it for all keys is faster than merging their ranges. */
const maxPrevKvRanges = 200
const allKeys: KeyRange = { start: '', end: undefined }
/** The assumed cost of a stream's first step: one read. */
const firstStepCost = 512
/** How often live watchers may fill their stream before its replays get a step. */
const maxLiveFills = 32

/**
 * A watcher's priority on its stream. `live` watchers are only just behind, usually because the
 * stream was full when their event was published. They go ahead of `replay` watchers.
 */
export type Lane = 'live' | 'replay'

/** A stream's unsynced watchers in one lane. Its rank is the lowest revision that they need. */
class Backlog implements HeapItem {
  rank = 0
  place = -1
  ticket: Ticket<Backlog> | undefined
  /** A step's cost is known only afterwards, so it delays the next one. */
  lastCost = firstStepCost
  /** For replays: how often live watchers have filled the stream since the last step. */
  liveFills = 0
  readonly byRevision = new Map<number, Cohort>()
  readonly lowestFirst = new MinHeap<Cohort>()
  readonly longestWaitingFirst = new LinkedSet<Cohort>()

  constructor(
    readonly stream: WatcherStream,
    readonly lane: Lane,
  ) {}

  cohortAt(revision: number): Cohort {
    return this.byRevision.get(revision) ?? this.insert(new Cohort(), revision)
  }

  insert(cohort: Cohort, revision: number): Cohort {
    this.byRevision.set(revision, cohort)
    this.lowestFirst.add(cohort, revision)
    this.longestWaitingFirst.add(cohort)
    return cohort
  }

  remove(cohort: Cohort): void {
    this.byRevision.delete(cohort.rank)
    this.lowestFirst.remove(cohort)
    this.longestWaitingFirst.delete(cohort)
  }
}

/** The cohort to serve next. */
export interface Step {
  readonly backlog: Backlog
  readonly cohort: Cohort
  /** Whether it was chosen for needing the lowest revision, rather than in its client's turn. */
  readonly isLowest: boolean
}

/**
 * Unsynced watchers in service order. Half of the work goes to the lowest needed revision, so that
 * watchers converge and share reads. The other half goes to clients in turn, so that a replay
 * cannot starve a watcher that is nearly caught up. Paused streams are left out, and so are replays
 * while live watchers wait on the same stream.
 */
export class UnsyncedQueue {
  readonly cohorts = new Cohorts()
  readonly #backlogs: Record<Lane, Map<WatcherStream, Backlog>> = {
    live: new Map(),
    replay: new Map(),
  }
  readonly #withPrevKv = new Set<Watcher>()
  readonly #turns = new FairQueue<Backlog>()
  readonly #lowestFirst = new MinHeap<Backlog>()
  /** The cost of steps for the lowest revision, less that of steps in turn. */
  #balance = 0

  get size(): number {
    return this.cohorts.size
  }

  /** The keys for which a watcher wants `prevKv`. */
  get previousOf(): KeySet {
    const watchers = this.#withPrevKv
    return new KeySet(watchers.size > maxPrevKvRanges ? [allKeys] : [...watchers].map(rangeOf))
  }

  add(watcher: Watcher, lane: Lane): void {
    const { stream } = watcher
    watcher.state = 'unsynced'
    if (wantsPrevKv(watcher.filter)) this.#withPrevKv.add(watcher)
    const backlog = this.#backlogs[lane].get(stream) ?? new Backlog(stream, lane)
    this.#backlogs[lane].set(stream, backlog)
    this.cohorts.add(watcher, backlog.cohortAt(watcher.nextRevision))
    this.resume(stream)
  }

  delete(watcher: Watcher): void {
    const { stream } = watcher
    const cohort = this.cohorts.delete(watcher)
    const backlog = cohort && this.#backlogOf(stream, cohort)
    if (backlog === undefined || cohort === undefined) return
    if (cohort.members.size === 0) backlog.remove(cohort)
    this.#withPrevKv.delete(watcher)
    if (backlog.byRevision.size > 0) return
    this.#backlogs[backlog.lane].delete(stream)
    this.#unschedule(backlog)
    this.resume(stream)
  }

  /** Call after a visit has set the watcher's `nextRevision`. */
  move({ backlog, cohort }: Step, watcher: Watcher): void {
    this.cohorts.move(watcher, backlog.cohortAt(watcher.nextRevision))
    if (cohort.members.size === 0) backlog.remove(cohort)
  }

  /** Moves the remaining members of the step's cohort to `revision`. */
  advance({ backlog, cohort }: Step, revision: number): void {
    if (cohort.members.size === 0) return
    backlog.remove(cohort)
    const other = backlog.byRevision.get(revision)
    if (other !== undefined) backlog.remove(other)
    const isOtherLarger = other !== undefined && other.members.size > cohort.members.size
    const [larger, smaller] = isOtherLarger ? [other, cohort] : [cohort, other]
    backlog.insert(larger, revision)
    for (const watcher of smaller?.members ?? []) this.cohorts.move(watcher, larger)
  }

  /** Call when the stream is writable again. */
  resume(stream: WatcherStream): void {
    const backlog = this.#dueOn(stream)
    if (backlog !== undefined) this.#schedule(backlog)
  }

  /** Returns undefined if no stream can be served. Call {@link finish} after the step. */
  next(): Step | undefined {
    const isLowest = this.#balance <= 0
    for (;;) {
      const backlog = isLowest ? this.#lowestFirst.first() : this.#turns.shift()
      if (backlog === undefined) {
        // A slow stream pauses after every step, so a reset would serve only its lowest revision.
        if (this.size === 0) this.#balance = 0
        return undefined
      }
      const cohort = isLowest ? backlog.lowestFirst.first() : backlog.longestWaitingFirst.first
      const isDue = backlog === this.#dueOn(backlog.stream)
      if (cohort !== undefined && isDue) return { backlog, cohort, isLowest }
      this.#unschedule(backlog)
    }
  }

  /** `cost` counts the events read and the watchers visited. */
  finish({ backlog, cohort, isLowest }: Step, cost: number): void {
    this.#balance += isLowest ? cost : -cost
    backlog.lastCost = cost
    if (backlog.longestWaitingFirst.delete(cohort)) backlog.longestWaitingFirst.add(cohort)
    // A stream keeps its turn if other cohorts are waiting for it.
    if (!isLowest || backlog.byRevision.size === 1) this.#unschedule(backlog)
    const replays = this.#backlogs.replay.get(backlog.stream)
    if (replays === backlog) replays.liveFills = 0
    else if (replays !== undefined && backlog.stream.paused) replays.liveFills++
    this.resume(backlog.stream)
  }

  #backlogOf(stream: WatcherStream, cohort: Cohort): Backlog | undefined {
    const live = this.#backlogs.live.get(stream)
    return live?.byRevision.get(cohort.rank) === cohort ? live : this.#backlogs.replay.get(stream)
  }

  /** Returns the backlog that may send on the stream now. */
  #dueOn(stream: WatcherStream): Backlog | undefined {
    if (stream.paused) return undefined
    const replays = this.#backlogs.replay.get(stream)
    if (replays !== undefined && replays.liveFills >= maxLiveFills) return replays
    return this.#backlogs.live.get(stream) ?? replays
  }

  #schedule(backlog: Backlog): void {
    const lowest = backlog.lowestFirst.first()
    if (lowest === undefined) return
    backlog.ticket ??= this.#turns.push(backlog.stream.client, backlog.lastCost, backlog)
    this.#lowestFirst.remove(backlog)
    this.#lowestFirst.add(backlog, lowest.rank)
  }

  #unschedule(backlog: Backlog): void {
    if (backlog.ticket !== undefined) this.#turns.remove(backlog.ticket)
    backlog.ticket = undefined
    this.#lowestFirst.remove(backlog)
  }
}
