import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { isRecordKey } from '../../../domain/keys/client-keys.js'
import { Event, EventType, KeyValue } from '../../../wire/index.js'
import type { KeySet } from '../key-set.js'
import type { RevisionGaps } from '../rows/revision-gaps.js'
import { isTombstone } from '../rows/rows.js'
import type { CommittedReader } from './committed-reader.js'
import { isLeased } from './differences.js'
import { type Change, readKeyChanges } from './key-changes.js'
import { bytesPerTurn, readKey } from './key-reader.js'
import { PreviousValues, withheldValue } from './previous-values.js'

/** Events to read before yielding. Takes about 1 ms, including previous values. */
const eventsPerTurn = 256

/** All events of one revision, in the order of their sub-revisions. */
export interface RevisionEvents {
  readonly revision: number
  readonly events: readonly Event[]
}

export interface HistoryReadOptions {
  /** The keys whose events are read. Defaults to all. */
  readonly keys?: KeySet | undefined
  /** Keys whose events include `prevKv`, unless it is compacted. Defaults to none. */
  readonly previousOf?: KeySet
  /** At least 1. A revision is never split, so it can exceed this. */
  readonly maxRows: number
  /** At least 1. Includes previous values. A revision is never split. */
  readonly maxBytes: number
}

export interface HistoryChunk {
  /** Ascending; revisions without events may be missing. */
  readonly batches: RevisionEvents[]
  /** The first revision that was not read. */
  readonly nextRevision: number
}

/** The uncompacted event history. */
export interface KeyHistory {
  /** The current revision; the last one whose events can be read. */
  readonly revision: number
  /** -1 if never compacted. */
  readonly compactedRevision: number
  readonly gaps: RevisionGaps
  /**
   * Reads the events from `fromRevision` to `toRevision` inclusive, which must not exceed the
   * current revision. Returns as many whole revisions as `maxRows` and `maxBytes` allow, and at
   * least one, so `fromRevision` < `nextRevision` <= `toRevision` + 1. The result is complete even
   * if its revisions are compacted during the read.
   * @throws MetastoreError `compacted` if `fromRevision` is below the compacted revision;
   * `disk-failed` or `data-corrupt` if an event cannot be read
   */
  read(fromRevision: number, toRevision: number, options: HistoryReadOptions): Promise<HistoryChunk>
  /**
   * Returns the same events with the previous values that were withheld, as far as they fit the
   * limit without those of other events.
   * @throws MetastoreError `disk-failed` or `data-corrupt`
   */
  reloadPrevious(revisions: readonly RevisionEvents[]): Promise<RevisionEvents[]>
  /**
   * The revision of the key's last put or deletion up to `revision`. May be 0 if that is at or
   * before the compacted revision.
   */
  lastChange(key: Uint8Array, revision: number): number
}

/** Reads historical events from change rows; see {@link KeyHistory.read}. */
export async function readHistory(
  reader: CommittedReader,
  compactedRevision: number,
  fromRevision: number,
  toRevision: number,
  options: HistoryReadOptions & { readonly maxPreviousBytes: number | undefined },
): Promise<HistoryChunk> {
  if (fromRevision < compactedRevision) throw new MetastoreError('compacted')
  const collector = new Collector(options)
  const range = { fromRevision, toRevision, compactedRevision }
  let count = 0
  for await (const changes of readKeyChanges(reader, range, options.keys)) {
    if (!changes.every((change) => collector.add(change))) break
    for (const { isWanted } of changes) {
      if (!isWanted && ++count % eventsPerTurn === 0) await reader.pause?.()
    }
  }
  const batches: RevisionEvents[] = []
  let bytes = 0
  for (const { revision, rows } of collector.revisions) {
    if (bytes >= options.maxBytes) return { batches, nextRevision: revision }
    const previousOf = revision > compactedRevision ? options.previousOf : undefined
    const values = new PreviousValues(options.maxPreviousBytes)
    const events: Event[] = []
    for (const change of rows) {
      const hasPrevious = change.createRevision !== revision && previousOf?.has(change.byteKey)
      const read = () => readKey(reader, change.key, revision - 1)
      const event = eventOf(change, revision, hasPrevious ? values.load(read) : undefined)
      events.push(event)
      bytes += event.sizeBytes
      if (++count % eventsPerTurn === 0) await reader.pause?.()
    }
    batches.push({ revision, events })
  }
  return { batches, nextRevision: collector.stoppedAt ?? toRevision + 1 }
}

/** See {@link KeyHistory.reloadPrevious}. */
export async function reloadPrevious(
  reader: CommittedReader,
  compactedRevision: number,
  revisions: readonly RevisionEvents[],
  maxPreviousBytes: number | undefined,
): Promise<RevisionEvents[]> {
  const reloaded: RevisionEvents[] = []
  let count = 0
  for (const { revision, events: given } of revisions) {
    const values = new PreviousValues(maxPreviousBytes)
    const events: Event[] = []
    for (const { type, kv, prevKv } of given) {
      const read = () => {
        if (prevKv !== withheldValue) return prevKv
        return revision > compactedRevision ? readKey(reader, kv.key, revision - 1) : undefined
      }
      events.push(new Event(type, kv, prevKv && values.load(read)))
      if (++count % eventsPerTurn === 0) await reader.pause?.()
    }
    reloaded.push({ revision, events })
  }
  return reloaded
}

export interface HistoryScan {
  /** The keys whose events are wanted. Defaults to all. */
  readonly keys?: KeySet | undefined
  readonly fromRevision: number
  /** The first sub-revision to visit of `fromRevision`. Defaults to 0. */
  readonly fromSub?: number
  readonly toRevision: number
  /** Also visits the compacted changes that are still stored, instead of failing. */
  readonly includesCompacted?: boolean
  /** Treats the events of rollout state keys, and those for which {@link isLeasedChange} holds, as unwanted. */
  readonly skipsLeased?: boolean | undefined
  /** Also gets the unwanted events that had to be read, so that it can limit the work. */
  readonly visit: (event: Event, sub: number, isWanted: boolean) => boolean
}

/**
 * Visits the events from `fromRevision` to `toRevision` in order, without `prevKv`, until `visit`
 * returns false. Memory use is independent of revision size.
 * @throws see {@link KeyHistory.read}
 */
export async function scanHistory(
  reader: CommittedReader,
  compactedRevision: number,
  scan: HistoryScan,
): Promise<void> {
  const {
    keys,
    fromRevision,
    fromSub = 0,
    toRevision,
    includesCompacted,
    skipsLeased,
    visit,
  } = scan
  if (fromRevision < compactedRevision && !includesCompacted) throw new MetastoreError('compacted')
  let count = 0
  let previousBytes = 0
  const isSkipped = (event: Event): boolean => {
    if (!skipsLeased) return false
    const { key, modRevision } = event.kv
    if (isRecordKey(key.toString())) return true
    if (event.type === EventType.PUT && !isLeased(event.kv)) return false
    const previous =
      modRevision > compactedRevision ? readKey(reader, key, modRevision - 1) : undefined
    previousBytes += previous?.encoded.length ?? 0
    return isLeasedChange(event, previous)
  }
  const range = { fromRevision, fromSub, toRevision, compactedRevision }
  for await (const changes of readKeyChanges(reader, range, keys)) {
    for (const { main, sub, keyValue, isWanted } of changes) {
      const event = eventOf(keyValue, main, undefined)
      if (!visit(event, sub, isWanted && !isSkipped(event))) return
      if (++count % eventsPerTurn === 0 || previousBytes >= bytesPerTurn) {
        previousBytes = 0
        await reader.pause?.()
      }
    }
  }
}

/**
 * Whether the key is leased on each side of the event on which it exists. `previous` is undefined
 * if the key was created, or if its previous version is compacted.
 */
export function isLeasedChange({ type, kv }: Event, previous: KeyValue | undefined): boolean {
  if (type === EventType.DELETE) return isLeased(previous)
  return isLeased(kv) && (previous === undefined || isLeased(previous))
}

/** Gathers whole revisions until there are enough rows. */
class Collector {
  readonly revisions: { readonly revision: number; readonly rows: KeyValue[] }[] = []
  stoppedAt: number | undefined
  readonly #options: HistoryReadOptions
  #rows = 0
  #bytes = 0

  constructor(options: HistoryReadOptions) {
    this.#options = options
  }

  add({ main: revision, keyValue, isWanted }: Change): boolean {
    const last = this.revisions.at(-1)
    if (last?.revision !== revision && this.#isFull) {
      this.stoppedAt = revision
      return false
    }
    if (!isWanted) return true
    if (last?.revision === revision) last.rows.push(keyValue)
    else this.revisions.push({ revision, rows: [keyValue] })
    this.#rows++
    this.#bytes += keyValue.encoded.length
    return true
  }

  get #isFull(): boolean {
    return this.#rows >= this.#options.maxRows || this.#bytes >= this.#options.maxBytes
  }
}

function eventOf(change: KeyValue, revision: number, previous: KeyValue | undefined): Event {
  if (isTombstone(change)) return deletionEvent(change.key, revision, previous)
  return new Event(EventType.PUT, change, previous)
}

export function deletionEvent(key: Buffer, revision: number, previous?: KeyValue): Event {
  const nothing = { value: emptyBuffer, createRevision: 0, version: 0, lease: 0n }
  const deleted = KeyValue.of({ key, modRevision: revision, ...nothing })
  return new Event(EventType.DELETE, deleted, previous)
}
