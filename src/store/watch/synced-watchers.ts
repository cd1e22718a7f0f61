import { type Logger, logBackgroundError } from '../../base/logging/logger.js'
import type { KeySet } from '../mvcc/key-set.js'
import type { RevisionEvents } from '../mvcc/reads/history.js'
import {
  EventBatch,
  type EventBatchOptions,
  memoryBytesOf,
  type TurnBudget,
} from './event-batch.js'
import { IntervalIndex } from './interval-index.js'
import { rangeOf, type Watcher } from './watcher.js'

/** Maximum queued events. Beyond this, watchers read from history instead. */
const maxWaitingEvents = 4096
const maxWaitingBytes = 4 * 1024 * 1024
/** Unfinished deliveries that let other key ranges go first. Each keeps its batch in memory. */
const maxYielding = 4

/** A batch being delivered to each watcher of one key range in turn. */
interface Delivery {
  readonly firstRevision: number
  /** Undefined if the events were dropped and must be read from history. */
  batch: EventBatch | undefined
  readonly watchers: Iterator<Watcher>
}

/** Undelivered events for the watchers of one key range. */
interface PendingEvents {
  current: Delivery | undefined
  /** Events that were published since the current delivery began. */
  waiting: EventBatch | undefined
  waitingEvents: number
  waitingBytes: number
  /** The events from this revision on were dropped, because too many were waiting. */
  droppedFrom: number | undefined
}

export interface SyncedWatchersOptions extends EventBatchOptions {
  readonly budget: TurnBudget
  /** The last revision that was published. */
  readonly publishedRevision: () => number
  readonly logger: Logger
  /**
   * Called when a watcher is removed because it must catch up from history, starting at
   * `nextRevision`.
   */
  readonly onUnsynced: (watcher: Watcher) => void
}

/**
 * Watchers that are up to date and receive events as they are published.
 *
 * A large fan-out is spread over several event loop turns so that it does not delay writes. Events
 * published in the meantime go to each watcher together, so that they share a socket write, but
 * as one response per revision. A watcher with a slow client becomes unsynced.
 */
export class SyncedWatchers {
  readonly #index = new IntervalIndex<Watcher>()
  /** Keyed by watcher group. */
  readonly #pending = new Map<ReadonlySet<Watcher>, PendingEvents>()
  readonly #yielding = new Set<PendingEvents>()
  #waitingEvents = 0
  #waitingBytes = 0
  #waitsForTurn = false
  readonly #options: SyncedWatchersOptions

  constructor(options: SyncedWatchersOptions) {
    this.#options = options
  }

  add(watcher: Watcher): void {
    watcher.state = 'synced'
    watcher.mergesRevisions = false
    this.#index.add(watcher)
  }

  delete(watcher: Watcher): void {
    this.#index.delete(watcher)
  }

  /** Starts delivering the events of a revision. */
  publish(published: RevisionEvents): void {
    // With no watchers, `events` is not read: it may have to be computed.
    if (this.#index.size > 0) {
      const { revision } = published
      const evict = (members: ReadonlySet<Watcher>) => this.#evict(members, revision)
      for (const { members, events } of this.#index.match(published.events, evict)) {
        this.#enqueue(members, { revision, events })
      }
    }
    if (!this.#waitsForTurn) this.#sendPending()
  }

  /** Whether the watcher's group has undelivered events. */
  hasPendingEvents(watcher: Watcher): boolean {
    const watchers = this.#index.groupOf(watcher)
    return watchers !== undefined && this.#pending.has(watchers)
  }

  /**
   * Call when revisions `firstRevision` to `lastRevision` will not be published, so that watchers
   * read them from history. If `keys` is given, only watchers of those keys are affected.
   */
  revisionsSkipped(firstRevision: number, lastRevision: number, keys?: KeySet): void {
    for (const [watchers, pending] of this.#pending) this.#drop(watchers, pending)
    for (const watcher of [...this.#index.members()]) {
      if (keys !== undefined && !keys.overlaps(rangeOf(watcher))) continue
      const nextRevision = Math.max(watcher.nextRevision, firstRevision)
      if (nextRevision <= lastRevision) this.#unsync(watcher, nextRevision)
    }
  }

  /** Makes a group read `revision` from history, where clients take turns. */
  #evict(watchers: ReadonlySet<Watcher>, revision: number): void {
    const pending = this.#pending.get(watchers)
    if (pending !== undefined) this.#drop(watchers, pending)
    for (const watcher of watchers) {
      if (watcher.nextRevision <= revision) this.#unsync(watcher, revision)
    }
  }

  #unsync(watcher: Watcher, nextRevision: number): void {
    this.#index.delete(watcher)
    watcher.nextRevision = nextRevision
    this.#options.onUnsynced(watcher)
  }

  #enqueue(watchers: ReadonlySet<Watcher>, revision: RevisionEvents): void {
    let pending = this.#pending.get(watchers)
    if (pending === undefined) {
      pending = nothingPending()
      this.#pending.set(watchers, pending)
    }
    if (pending.droppedFrom !== undefined) return
    if (pending.waiting === undefined) pending.waiting = new EventBatch(this.#options, revision)
    else pending.waiting.add(revision)
    if (this.#waitsForTurn) this.#countWaiting(pending, revision)
  }

  #countWaiting(pending: PendingEvents, revision: RevisionEvents): void {
    const events = revision.events.length
    const bytes = memoryBytesOf(revision)
    pending.waitingEvents += events
    pending.waitingBytes += bytes
    this.#waitingEvents += events
    this.#waitingBytes += bytes
    const isTooMuch = this.#waitingEvents > maxWaitingEvents || this.#waitingBytes > maxWaitingBytes
    if (isTooMuch) this.#dropWaiting()
  }

  #dropWaiting(): void {
    for (const pending of this.#pending.values()) this.#dropWaitingOf(pending)
  }

  #dropWaitingOf(pending: PendingEvents): void {
    pending.droppedFrom ??= pending.waiting?.firstRevision
    this.#takeWaiting(pending)
  }

  /** Drops undelivered events and makes the affected watchers catch up from history. */
  #drop(watchers: ReadonlySet<Watcher>, pending: PendingEvents): void {
    this.#dropWaitingOf(pending)
    if (pending.current !== undefined) pending.current.batch = undefined
    while (this.#beginDelivery(watchers, pending)) this.#deliver(pending, false)
    this.#pending.delete(watchers)
  }

  #takeWaiting(pending: PendingEvents): EventBatch | undefined {
    const { waiting } = pending
    this.#waitingEvents -= pending.waitingEvents
    this.#waitingBytes -= pending.waitingBytes
    pending.waiting = undefined
    pending.waitingEvents = 0
    pending.waitingBytes = 0
    return waiting
  }

  /** Delivers to each interval in round-robin order until done or the budget is exhausted. */
  #sendPending(): void {
    for (const [watchers, pending] of this.#pending) {
      if (this.#beginDelivery(watchers, pending)) this.#deliver(pending, true)
      if (pending.current !== undefined) {
        if (this.#yielding.size < maxYielding) this.#yielding.add(pending)
        if (this.#yielding.has(pending)) {
          this.#pending.delete(watchers)
          this.#pending.set(watchers, pending)
        }
        this.#continueNextTurn()
        return
      }
      this.#pending.delete(watchers)
      const hasMore = pending.waiting !== undefined || pending.droppedFrom !== undefined
      if (hasMore) this.#pending.set(watchers, pending)
    }
  }

  #continueNextTurn(): void {
    this.#waitsForTurn = true
    void this.#options.budget.nextTurn().then(() => {
      this.#waitsForTurn = false
      this.#sendPending()
    })
  }

  /** Returns false if there is nothing to deliver. */
  #beginDelivery(watchers: ReadonlySet<Watcher>, pending: PendingEvents): boolean {
    if (pending.current !== undefined) return true
    const batch = this.#takeWaiting(pending)
    const firstRevision = batch?.firstRevision ?? pending.droppedFrom
    if (firstRevision === undefined) return false
    pending.droppedFrom = undefined
    pending.current = { firstRevision, batch, watchers: watchers.values() }
    return true
  }

  #deliver(pending: PendingEvents, withinBudget: boolean): void {
    const { budget } = this.#options
    const delivery = pending.current as Delivery
    while (!(withinBudget && budget.exhausted)) {
      const next = delivery.watchers.next()
      if (next.done === true) {
        pending.current = undefined
        this.#yielding.delete(pending)
        return
      }
      this.#deliverTo(next.value, delivery)
    }
  }

  #deliverTo(watcher: Watcher, delivery: Delivery): void {
    const { batch, firstRevision } = delivery
    const { budget, publishedRevision, logger } = this.#options
    if (batch === undefined) {
      budget.spend(0)
      const nextRevision = Math.max(firstRevision, watcher.nextRevision)
      if (nextRevision <= publishedRevision()) this.#unsync(watcher, nextRevision)
      return
    }
    let unsentRevision: number | undefined
    try {
      unsentRevision = batch.sendTo(watcher, budget)
    } catch (error) {
      // Lazily loading previous values failed. The watchers retry from history.
      logBackgroundError(logger, 'reading history for a watch', error)
      delivery.batch = undefined
      unsentRevision = Math.max(firstRevision, watcher.nextRevision)
    }
    if (unsentRevision !== undefined) this.#unsync(watcher, unsentRevision)
  }
}

function nothingPending(): PendingEvents {
  return {
    current: undefined,
    waiting: undefined,
    waitingEvents: 0,
    waitingBytes: 0,
    droppedFrom: undefined,
  }
}
