import type { ClientId } from '../../base/budgets/fair-queue.js'
import { emptyBuffer, fromByteString } from '../../base/encoding/bytes.js'
import {
  type Event,
  EventType,
  FilterType,
  type WatchCreateRequest,
  type WatchResponse,
} from '../../wire/index.js'
import { type KeyRange, singleKey } from '../mvcc/key-set.js'
import { afterAllKeys, type KeyInterval } from './interval-index.js'

/** The stream that a watcher's responses are sent on. */
export interface WatcherStream {
  /** Whose turn its watchers take to catch up. */
  readonly client: ClientId
  /** Whether delivery is paused because the client is slow. */
  readonly paused: boolean
  /** Does nothing once the stream is closed. */
  send(response: WatchResponse): void
  /** Cancels one of its watches, and tells the client why. */
  endWatch(watcher: Watcher, reason?: string): void
}

/**
 * Watcher states:
 * - `synced`: up to date, and receives events as they are published.
 * - `unsynced`: catching up from history.
 * - `ended`: canceled, either explicitly or because events it needed were compacted.
 */
export type WatcherState = 'synced' | 'unsynced' | 'ended'

/** A key range as a request gives it. */
export type WatchKeys = Partial<Pick<WatchCreateRequest, 'key' | 'rangeEnd'>>

/** One watch of a stream. */
export class Watcher {
  readonly interval: KeyInterval
  readonly filter: EventFilter
  readonly fragment: boolean
  readonly progressNotify: boolean
  /** As in the request: 0 means "from now on". */
  readonly startRevision: number
  /** Its owner held many watches when it was created. */
  isBulk = false
  state: WatcherState = 'unsynced'
  /**
   * The first unsent revision. To avoid per-event work, it is not updated while the watcher is
   * synced, or while it advances with its cohort.
   */
  nextRevision: number
  /** No events were sent since the last periodic progress notification was due. */
  isIdle = true
  /** The client knows that it has all events up to at least this revision, and would resume after it. */
  reportedRevision: number
  /** A revision that changed the watched key, as last looked up while catching up. */
  knownChange = 0
  /** Response bytes sent since it last became unsynced. */
  catchUpBytes = 0
  /**
   * Whether a response may span revisions: from a start in the past, or from falling far behind,
   * until it is synced. Many programs read only the first event of a live response.
   */
  mergesRevisions = true

  constructor(
    readonly stream: WatcherStream,
    readonly id: bigint,
    options: Omit<
      Watcher,
      | 'stream'
      | 'id'
      | 'isBulk'
      | 'state'
      | 'isIdle'
      | 'reportedRevision'
      | 'knownChange'
      | 'catchUpBytes'
      | 'mergesRevisions'
    >,
  ) {
    this.interval = options.interval
    this.filter = options.filter
    this.fragment = options.fragment
    this.progressNotify = options.progressNotify
    this.startRevision = options.startRevision
    this.nextRevision = options.nextRevision
    this.reportedRevision = options.nextRevision - 1
  }
}

/** A watcher and its index entries, without its keys. */
const watcherBytes = 768

/** The memory of a watcher. An index has a second copy of its keys. */
export function memoryOf({ interval: { start, end = '' } }: Watcher): number {
  return watcherBytes + 2 * (start.length + end.length)
}

/** The request itself is not kept, because its keys refer to a socket's read buffer. */
export function keysOf({ interval: { start, end } }: Watcher): WatchKeys {
  const key = fromByteString(start)
  if (end === undefined) return { key, rangeEnd: emptyBuffer }
  return { key, rangeEnd: end === afterAllKeys ? Buffer.alloc(1) : fromByteString(end) }
}

export function rangeOf({ interval }: Watcher): KeyRange {
  if (interval.end === afterAllKeys) return { start: interval.start, end: undefined }
  return interval.end === undefined ? singleKey(interval.start) : interval
}

/**
 * A bit set of the event types that a watcher wants and whether to include `prevKv`, so that
 * filters are cheap to compare.
 */
export type EventFilter = number

const prevKvBit = 1
const noPutBit = 2
const noDeleteBit = 4

/** Unknown `filters` are ignored. */
export function eventFilter(prevKv: boolean, filters: readonly number[] = []): EventFilter {
  const noPut = filters.includes(FilterType.NOPUT) ? noPutBit : 0
  const noDelete = filters.includes(FilterType.NODELETE) ? noDeleteBit : 0
  return (prevKv ? prevKvBit : 0) | noPut | noDelete
}

export function wantsPrevKv(filter: EventFilter): boolean {
  return (filter & prevKvBit) !== 0
}

/** Returns the events that a watcher with this filter gets. `events` have `prevKv`. */
export function filterEvents(events: readonly Event[], filter: EventFilter): readonly Event[] {
  if (filter === prevKvBit) return events
  const wanted: Event[] = []
  for (const event of events) {
    const excludedBy = event.type === EventType.PUT ? noPutBit : noDeleteBit
    if ((filter & excludedBy) !== 0) continue
    wanted.push(wantsPrevKv(filter) ? event : event.withoutPrevious())
  }
  return wanted
}
