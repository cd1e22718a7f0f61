import { readCanceledError } from '../../base/async/cancel-signal.js'
import { isRecordKey } from '../../domain/keys/client-keys.js'
import {
  Event,
  EventType,
  type ListHistoryRequest,
  ListHistoryResponse,
  RangeRequest,
  type RevisionInfo,
} from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import {
  deletionEvent,
  isLeasedChange,
  isRetained,
  KeySet,
  keysOf,
  matchesInfo,
  permissionsForRange,
  type RevisionTimes,
} from '../mvcc/index.js'
import type { ReadTurns } from '../mvcc/steps.js'
import type { CallerOptions } from '../store.js'

type HistoryListParts = Pick<StoreContext, 'state' | 'proposer' | 'reads'>

const defaultChanges = 100
const maxChanges = 1000
/** No more changes are added to a response once it reaches this size. */
const maxResponseBytes = 1024 * 1024
/** The changes of a single revision are truncated at this size. */
const maxRevisionBytes = 2 * maxResponseBytes
/** Maximum changes scanned per request. Takes a few hundred milliseconds if none match. */
const maxSeen = 30_000
/**
 * Revisions per read. The window starts small, because most requests only need the newest changes.
 */
const minWindow = 128
/** A window with too many changes shrinks by this factor. */
const windowStep = 8
/** The first read only finds out how many changes a revision has. */
const probeWindow = 4
/** A slice that reaches `maxChanges` is read again, so a window aims below that. */
const aimedChanges = 0.75 * maxChanges

/** History.List resumes within a revision, so a scan can stop wherever it reaches a limit. */
export const resuming = {
  isResumable: true,
  /** Unlimited, because few changes remain below the compacted revision. */
  maxWindow: Infinity,
  /** A larger slice is reread in smaller parts, because the newest changes are returned first. */
  maxSliceBytes: Infinity,
  /** The cost of looking up one change of a key, in scanned changes. */
  lookupCost: 4,
}

type Paging = Readonly<typeof resuming>

/** Keys.Changes cannot, so the limits apply to each revision, and the rest of it is omitted. */
export const truncating: Paging = {
  isResumable: false,
  maxWindow: 4096,
  maxSliceBytes: 8 * 1024 * 1024,
  lookupCost: 1,
}

/** The revisions that can match a request, inclusive. */
export interface RevisionSpan {
  readonly first: number
  readonly last: number
}

interface Revision {
  readonly info: RevisionInfo
  readonly events: Event[]
  isTruncated?: boolean
}

/** The matching changes from revision `first` on. */
interface Slice {
  readonly first: number
  /** By revision, oldest first. */
  readonly revisions: Map<number, Revision>
  /** The sub-revision at which reading stopped because it reached a limit, or 0. */
  readonly stoppedAt: number
}

/** Reads one page of the history backwards, for History.List and Keys.Changes. */
export class HistoryList {
  readonly #parts: HistoryListParts
  readonly #request: ListHistoryRequest
  readonly #options: CallerOptions
  readonly #turns: ReadTurns
  readonly #paging: Paging
  readonly #infoOf: (revision: number, key: Buffer) => RevisionInfo
  readonly #events: Event[] = []
  readonly #infos: RevisionInfo[] = []
  #uncertain: RevisionTimes['uncertain'] | undefined
  #bytes = 0
  #seen = 0
  #isTruncated = false

  constructor(
    parts: HistoryListParts,
    request: ListHistoryRequest,
    options: CallerOptions,
    paging: Paging,
    infoOf: (revision: number, key: Buffer) => RevisionInfo,
  ) {
    this.#parts = parts
    this.#request = request
    this.#options = options
    this.#turns = parts.reads.turnsOf(options)
    this.#paging = paging
    this.#infoOf = infoOf
  }

  /** Call once. The response has no header. */
  async read(span: RevisionSpan): Promise<ListHistoryResponse> {
    const { before, resumeAt, rangeEnd } = this.#request
    const { isResumable, maxWindow } = this.#paging
    const isKey = rangeEnd.length === 0
    if (resumeAt > 0 && !isKey && before >= span.first && before <= span.last) {
      const rest = await this.#scan(before, before, resumeAt)
      this.#add(rest)
      if (rest.stoppedAt > 0) return this.#response(before, rest.stoppedAt)
    }
    let last = before > 0 ? Math.min(before - 1, span.last) : span.last
    const start = last
    let widest = minWindow
    let window = probeWindow
    // Each window may search all keys of the range, so other keys' revisions are crossed in few steps.
    let emptyGrowth = isResumable ? windowStep : 2
    // Every request makes progress, even if it has to narrow its first window.
    while (last >= span.first && !this.#isFull && (this.#seen < maxSeen || last === start)) {
      const slice = isKey
        ? await this.#lastOfKey(span.first, last)
        : await this.#scan(Math.max(last - window + 1, span.first), last, 0)
      if (slice.stoppedAt > 0 && slice.first < last) {
        window = Math.ceil((isResumable ? last - slice.first + 1 : window) / windowStep)
        widest = window
        emptyGrowth = 2
        continue
      }
      const listed = this.#events.length
      last = this.#parts.state.keyValues.gaps.lastWritten(this.#add(slice))
      if (slice.stoppedAt > 0) return this.#response(slice.first, slice.stoppedAt)
      const found = this.#events.length - listed
      const growth = found === 0 && !this.#filtersRows ? emptyGrowth : 2
      if (window === widest) widest = Math.min(growth * widest, maxWindow)
      window = Math.min(widest, this.#windowToFill(window, found))
      await this.#turns.pause()
    }
    return this.#response(last >= span.first ? last + 1 : 0, 0)
  }

  /** The revisions that would fill the page, if they are like the last `window`, which had `found` changes. */
  #windowToFill(window: number, found: number): number {
    const missing = Math.min(limitOf(this.#request) - this.#events.length, aimedChanges)
    return found === 0 ? Infinity : Math.ceil((window * missing) / found)
  }

  /** Whether a window without matches may still have read all of its rows. */
  get #filtersRows(): boolean {
    const { author, deletionsOnly, skipLeased } = this.#request
    return author !== '' || deletionsOnly || skipLeased === true
  }

  get #isFull(): boolean {
    return this.#events.length >= limitOf(this.#request) || this.#bytes >= maxResponseBytes
  }

  #response(nextBefore: number, nextResumeAt: number): ListHistoryResponse {
    return ListHistoryResponse.create({
      events: this.#events,
      infos: this.#infos,
      nextBefore,
      nextResumeAt,
      truncated: nextResumeAt > 0 || this.#isTruncated,
    })
  }

  /** Adds whole revisions, newest first. Returns the newest revision that is still to be read. */
  #add({ first, revisions }: Slice): number {
    for (const [revision, { info, events, isTruncated = false }] of [...revisions].reverse()) {
      if (this.#isFull) return revision
      this.#isTruncated = isTruncated
      this.#infos.push(info)
      this.#events.push(...events)
      this.#bytes += info.reason.length + info.author.length
      for (const event of events) this.#bytes += event.sizeBytes
    }
    return first - 1
  }

  /** Looks up the latest change of a key between two revisions in the key index. */
  async #lastOfKey(first: number, last: number): Promise<Slice> {
    const { key, keysOnly, deletionsOnly } = this.#request
    const { state } = this.#parts
    const { caller, signal } = this.#options
    if (signal?.aborted) throw readCanceledError(signal.reason)
    this.#seen += this.#paging.lookupCost
    const { compactedRevision, gaps } = state.keyValues
    const revision = gaps.ceiling(Math.max(last, compactedRevision))
    const changedAt = state.keyValues.lastChange(key, revision)
    const revisions = new Map<number, Revision>()
    if (changedAt < first || changedAt > last) return { first, revisions, stoppedAt: 0 }
    const request = RangeRequest.create({ key, revision, keysOnly })
    const [put] = (await state.readsOf(caller).range(request)).keyValues
    const event = put === undefined ? deletionEvent(key, changedAt) : new Event(EventType.PUT, put)
    const isWanted = (put === undefined || !deletionsOnly) && !(await this.#isSkipped(event))
    if (isWanted && this.#isRetained(event)) {
      const info = this.#infoOf(changedAt, key)
      if (this.#matches(info)) revisions.set(changedAt, { info, events: [this.#listed(event)] })
    }
    return { first: changedAt <= compactedRevision ? first : changedAt, revisions, stoppedAt: 0 }
  }

  async #isSkipped(event: Event): Promise<boolean> {
    if (!this.#request.skipLeased) return false
    const { state } = this.#parts
    const { key, modRevision } = event.kv
    if (isRecordKey(key.toString())) return true
    if (modRevision <= state.keyValues.compactedRevision) return isLeasedChange(event, undefined)
    const request = RangeRequest.create({ key, revision: modRevision - 1, keysOnly: true })
    const [previous] = (await state.readsOf(this.#options.caller).range(request)).keyValues
    return isLeasedChange(event, previous)
  }

  #listed(event: Event): Event {
    return this.#request.keysOnly ? new Event(event.type, event.kv.withoutValue()) : event
  }

  async #scan(first: number, last: number, fromSub: number): Promise<Slice> {
    const request = this.#request
    const { caller, signal } = this.#options
    const { keyValues } = this.#parts.state
    const { isResumable, maxSliceBytes } = this.#paging
    const keys = new KeySet([keysOf(request.key, request.rangeEnd)])
    const revisions = new Map<number, Revision>()
    let seen = 0
    let sliceBytes = 0
    let kept = { count: 0, bytes: 0 }
    let stoppedAt = 0
    let current: Revision | undefined
    const visit = (event: Event, sub: number, isWanted: boolean): boolean => {
      if (signal?.aborted) throw readCanceledError(signal.reason)
      if (isResumable && (seen === maxSeen || isAtLimit(kept))) {
        // A slice of several revisions is read again, so its position only has to be positive.
        stoppedAt = Math.max(sub, 1)
        return false
      }
      seen++
      if (!isWanted || (request.deletionsOnly && event.type !== EventType.DELETE)) return true
      if (isResumable && !this.#isRetained(event)) return true
      const { modRevision, key } = event.kv
      if (current?.info.revision !== modRevision) {
        current = { info: this.#infoOf(modRevision, key), events: [] }
        if (!isResumable) kept = { count: 0, bytes: 0 }
      }
      if (!this.#matches(current.info)) return true
      current.isTruncated = isAtLimit(kept)
      if (current.isTruncated) return false
      const listed = this.#listed(event)
      revisions.set(modRevision, current)
      current.events.push(listed)
      kept.count++
      kept.bytes += listed.sizeBytes
      sliceBytes += listed.sizeBytes
      if (sliceBytes > maxSliceBytes && first < last) stoppedAt = 1
      return stoppedAt === 0
    }
    const range = { keys, fromSub, toRevision: last, includesCompacted: isResumable, visit }
    for (let fromRevision = first; fromRevision <= last;) {
      keyValues.auth.require(caller, ...permissionsForRange(request))
      await keyValues.scan({ ...range, fromRevision, skipsLeased: request.skipLeased }, this.#turns)
      // A scan stops early when it truncates a revision.
      if (!current?.isTruncated || current.info.revision < fromRevision) break
      fromRevision = Math.max(current.info.revision + 1, keyValues.compactedRevision)
    }
    if (isResumable) this.#seen += seen + 1
    else if (stoppedAt === 0) this.#seen += seen
    return { first, revisions, stoppedAt }
  }

  #matches(info: RevisionInfo): boolean {
    return matchesInfo(this.#request, info, this.#uncertainTimes)
  }

  readonly #uncertainTimes = (): RevisionTimes['uncertain'] => {
    this.#uncertain ??= this.#parts.proposer.times.resolver().revisionTimes.uncertain
    return this.#uncertain
  }

  /** A compaction may have happened since the read began. */
  #isRetained(event: Event): boolean {
    return isRetained(this.#parts.state.keyValues, event)
  }
}

function isAtLimit({ count, bytes }: { count: number; bytes: number }): boolean {
  return count === maxChanges || bytes >= maxRevisionBytes
}

function limitOf({ limit }: ListHistoryRequest): number {
  return Math.min(limit > 0 ? limit : defaultChanges, maxChanges)
}
