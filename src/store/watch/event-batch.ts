import {
  type Event,
  type ResponseHeader,
  SharedEvents,
  SharedWatchResponse,
} from '../../wire/index.js'
import type { RevisionEvents } from '../mvcc/reads/history.js'
import { withheldValue } from '../mvcc/reads/previous-values.js'
import { filterEvents, type Watcher, wantsPrevKv } from './watcher.js'

/** Size reserved for a response's fields other than events. */
const responseOverheadBytes = 64
/** Space for a tag and a length before each event. */
const eventOverheadBytes = 6

export interface EventBatchOptions {
  /** The size of a fragment, for watches that asked for fragments. */
  readonly fragmentBytes: number
  /** The size of a response with events of several revisions. */
  readonly responseBytes: number
  readonly header: (revision: number) => ResponseHeader
}

/** A possibly fragmented response with the events of one or more whole revisions. */
interface PreparedResponse {
  /** Whether a previous value was withheld. */
  readonly isIncomplete: boolean
  readonly firstRevision: number
  readonly sizeBytes: number
  readonly fragments: readonly SharedEvents[]
}

/**
 * A batch of events for the watchers of one key range. Watchers with the same options share encoded
 * responses.
 */
export class EventBatch {
  readonly #revisions: RevisionEvents[]
  /** The batch is complete up to this revision, which may have no matching events. */
  #lastRevision: number
  /** Responses of one revision each, by watcher options. */
  readonly #separate: (readonly PreparedResponse[] | undefined)[] = []
  /** Responses that span revisions, by watcher options. They start at index `mergedFrom`. */
  #merged: (readonly PreparedResponse[] | undefined)[] = []
  #mergedFrom = 0
  readonly #options: EventBatchOptions

  constructor(options: EventBatchOptions, first: RevisionEvents) {
    this.#options = options
    this.#revisions = [first]
    this.#lastRevision = first.revision
  }

  get firstRevision(): number {
    return (this.#revisions[0] as RevisionEvents).revision
  }

  get revisions(): readonly RevisionEvents[] {
    return this.#revisions
  }

  /** Returns a batch with other events for the same revisions. */
  with([first, ...later]: readonly RevisionEvents[]): EventBatch {
    const batch = new EventBatch(this.#options, first as RevisionEvents)
    for (const events of later) batch.add(events)
    batch.extendTo(this.#lastRevision)
    return batch
  }

  /** Adds a later revision. Do not call it after {@link sendTo}. */
  add(events: RevisionEvents): void {
    this.#revisions.push(events)
    this.#lastRevision = events.revision
  }

  /** Marks the batch complete up to `revision`. Do not call after {@link sendTo}. */
  extendTo(revision: number): void {
    this.#lastRevision = revision
  }

  /**
   * Sends the watcher its outstanding events. If the stream is paused, or the watcher has to read
   * previous values from history, stops and returns the first unsent revision.
   *
   * A response's fragments are always sent together, because clients cannot handle interleaved
   * responses.
   */
  sendTo(watcher: Watcher, budget: TurnBudget): number | undefined {
    const { stream, id } = watcher
    const responses = this.#responsesFor(watcher)
    if (responses.length === 0 || stream.paused) budget.spend(0)
    for (const { firstRevision, sizeBytes, fragments, isIncomplete } of responses) {
      // The client may have closed the stream during the previous send.
      if (watcher.state === 'ended') return undefined
      if (stream.paused) return firstRevision
      if (isIncomplete) {
        // Other watchers may have used up the allowance. From history, it gets its own.
        if (watcher.state === 'synced') return firstRevision
        stream.endWatch(watcher, previousTooLarge(firstRevision))
        return undefined
      }
      watcher.isIdle = false
      watcher.reportedRevision = firstRevision
      if (watcher.state === 'unsynced') watcher.catchUpBytes += sizeBytes
      budget.spend(sizeBytes)
      for (const fragment of fragments) stream.send(new SharedWatchResponse(fragment, id))
    }
    return undefined
  }

  /** Whether a previous value that the watcher needs was withheld. */
  isIncompleteFor(watcher: Watcher): boolean {
    return (
      wantsPrevKv(watcher.filter) && this.#responsesFor(watcher).some((each) => each.isIncomplete)
    )
  }

  #responsesFor(watcher: Watcher): readonly PreparedResponse[] {
    if (watcher.nextRevision > this.#lastRevision) return []
    const options = watcher.filter * 2 + (watcher.fragment ? 1 : 0)
    if (!watcher.mergesRevisions) {
      this.#separate[options] ??= this.#prepare(0, watcher)
      return this.#separate[options].filter((each) => each.firstRevision >= watcher.nextRevision)
    }
    const from = this.#indexOf(watcher.nextRevision)
    if (from !== this.#mergedFrom) {
      this.#mergedFrom = from
      this.#merged = []
    }
    this.#merged[options] ??= this.#prepare(from, watcher)
    return this.#merged[options]
  }

  #indexOf(revision: number): number {
    if (revision <= this.firstRevision) return 0
    const index = this.#revisions.findIndex((each) => each.revision >= revision)
    return index < 0 ? this.#revisions.length : index
  }

  #prepare(
    from: number,
    { filter, fragment, mergesRevisions }: Watcher,
  ): readonly PreparedResponse[] {
    const { fragmentBytes, responseBytes, header } = this.#options
    const wanted: RevisionEvents[] = []
    const incomplete: PreparedResponse[] = []
    for (let index = from; index < this.#revisions.length; index++) {
      const { revision, events } = this.#revisions[index] as RevisionEvents
      const filtered = filterEvents(events, filter)
      if (wantsPrevKv(filter) && filtered.some(lacksPrevious)) {
        // Never sent, so it is not encoded either.
        incomplete.push({
          firstRevision: revision,
          sizeBytes: 0,
          fragments: [],
          isIncomplete: true,
        })
        // The watchers that share separate responses may start after this revision.
        if (mergesRevisions) break
      } else if (filtered.length > 0) wanted.push({ revision, events: filtered })
    }
    const responses = splitBetweenRevisions(wanted, mergesRevisions ? responseBytes : 0)
    const prepared = responses.map(({ firstRevision, lastRevision, events }, index) => {
      // Some clients resume after the header revision, so it must not exceed the last one they
      // received.
      const endsBatch = mergesRevisions && incomplete.length === 0 && index === responses.length - 1
      const ownHeader = header(endsBatch ? this.#lastRevision : lastRevision)
      const parts = fragment ? splitIntoFragments(events, fragmentBytes) : [events]
      const fragments = parts.map(
        (part, number) => new SharedEvents(ownHeader, part, number < parts.length - 1),
      )
      return { firstRevision, sizeBytes: responseBytesOf(events), fragments, isIncomplete: false }
    })
    if (incomplete.length === 0) return prepared
    return [...prepared, ...incomplete].sort(
      (left, right) => left.firstRevision - right.firstRevision,
    )
  }
}

export function lacksPrevious({ prevKv }: Event): boolean {
  return prevKv === withheldValue
}

function previousTooLarge(revision: number): string {
  return `the previous values of one revision are too large for this member's memory; watch again from revision ${revision} without prev_kv`
}

/** Estimated memory use of the events, including previous values. */
export function memoryBytesOf({ events }: RevisionEvents): number {
  let bytes = 0
  for (const event of events) bytes += event.sizeBytes
  return bytes
}

function responseBytesOf(events: readonly Event[]): number {
  let bytes = 0
  for (const event of events) bytes += event.encoded.length + eventOverheadBytes
  return bytes
}

interface RevisionRange {
  readonly firstRevision: number
  readonly lastRevision: number
  readonly events: readonly Event[]
}

/** Splits events into responses. Each is below `maxBytes`, unless a single revision is larger. */
function splitBetweenRevisions(
  revisions: readonly RevisionEvents[],
  maxBytes: number,
): readonly RevisionRange[] {
  const [only] = revisions
  if (revisions.length === 1 && only !== undefined) {
    return [{ firstRevision: only.revision, lastRevision: only.revision, events: only.events }]
  }
  const ranges: { firstRevision: number; lastRevision: number; events: Event[] }[] = []
  let rangeBytes = 0
  for (const { revision, events } of revisions) {
    const bytes = responseBytesOf(events)
    const current = ranges.at(-1)
    if (current === undefined || rangeBytes + bytes >= maxBytes) {
      ranges.push({ firstRevision: revision, lastRevision: revision, events: [...events] })
      rangeBytes = bytes
    } else {
      for (const event of events) current.events.push(event)
      current.lastRevision = revision
      rangeBytes += bytes
    }
  }
  return ranges
}

/** Splits events into fragments. Each is below `maxBytes`, unless a single event is larger. */
function splitIntoFragments(
  events: readonly Event[],
  maxBytes: number,
): readonly (readonly Event[])[] {
  const fragments: (readonly Event[])[] = []
  let first = 0
  let fragmentBytes = responseOverheadBytes
  for (const [index, event] of events.entries()) {
    const eventBytes = event.encoded.length + eventOverheadBytes
    if (index > first && fragmentBytes + eventBytes >= maxBytes) {
      fragments.push(events.slice(first, index))
      first = index
      fragmentBytes = responseOverheadBytes
    }
    fragmentBytes += eventBytes
  }
  fragments.push(first === 0 ? events : events.slice(first))
  return fragments
}

/** Work budget per event loop turn, in units of one small response. */
const defaultCostPerTurn = 512
/** Response bytes that count as one more unit of cost. */
const bytesPerCost = 4096

/**
 * Limits watcher work per event loop turn so that large fan-outs do not delay other requests. When
 * the budget is exhausted, await {@link nextTurn}.
 */
export class TurnBudget {
  #left: number
  #turn: Promise<void> | undefined
  readonly #nextTurnOfProcess: () => Promise<void>
  readonly #costPerTurn: number

  /** `nextTurnOfProcess` yields to the event loop. */
  constructor(nextTurnOfProcess: () => Promise<void>, costPerTurn = defaultCostPerTurn) {
    this.#nextTurnOfProcess = nextTurnOfProcess
    this.#costPerTurn = costPerTurn
    this.#left = costPerTurn
  }

  get exhausted(): boolean {
    return this.#left <= 0
  }

  /** Call for each watcher visited, with the size of the response sent, or 0. */
  spend(sizeBytes: number): void {
    this.#left -= 1 + Math.floor(sizeBytes / bytesPerCost)
    // Schedule the refill even if no caller awaits it.
    void this.nextTurn()
  }

  /** Resolves in the next event loop turn, once the budget is refilled. */
  nextTurn(): Promise<void> {
    this.#turn ??= this.#renew()
    return this.#turn
  }

  async #renew(): Promise<void> {
    await this.#nextTurnOfProcess()
    this.#left = this.#costPerTurn
    this.#turn = undefined
  }
}
