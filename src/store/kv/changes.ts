import { program } from '../../base/caller.js'
import { readCanceledError } from '../../base/cancel-signal.js'
import { toByteString } from '../../base/encoding/bytes.js'
import {
  ChangesRequest,
  ChangesResponse,
  Event,
  EventType,
  RangeRequest,
} from '../../wire/index.js'
import { deletionEvent, keysOf, permissionsForRange } from '../mvcc/index.js'
import type { CallOptions } from '../store.js'
import { checkKey } from './request-checks.js'
import type { RollbackParts } from './rollbacks.js'

const defaultChanges = 100
export const maxChanges = 1000
/** No more changes are added to a response once it reaches this size. */
export const maxResponseBytes = 1024 * 1024
/** The changes of a single revision are truncated at this size. */
export const maxRevisionBytes = 2 * maxResponseBytes
/** Maximum changes scanned per request. Takes a few hundred milliseconds if none match. */
export const maxSeen = 30_000
/**
 * Revisions per read. The window starts small, because most requests only need the newest changes.
 */
export const minWindow = 128
const maxWindow = 4096
/** A larger window is reread in smaller parts, because the newest changes are returned first. */
const maxPartBytes = 8 * 1024 * 1024

/** Reads the history backwards. */
export class Changes {
  readonly #parts: RollbackParts

  constructor(parts: RollbackParts) {
    this.#parts = parts
  }

  /** See {@link Store.changes}. */
  async read(init: Partial<ChangesRequest>, options: CallOptions = {}): Promise<ChangesResponse> {
    const request = ChangesRequest.create(init)
    checkKey(request.key)
    await this.#parts.node.readIndex(options)
    return this.#parts.reads.page(() => this.#readPage(request, options), options)
  }

  async #readPage(request: ChangesRequest, options: CallOptions): Promise<ChangesResponse> {
    const { state, headers, nextTurn } = this.#parts
    state.keyValues.auth.require(options.caller ?? program, ...permissionsForRange(request))
    const { revision } = state
    const isKey = request.rangeEnd.length === 0
    const page = new Page(request)
    let last = request.before > 0 ? Math.min(request.before - 1, revision) : revision
    let window = minWindow
    for (let seen = 0; last >= this.#oldest && !page.isFull && seen < maxSeen; ) {
      const part = isKey
        ? await this.#lastOfKey(request, last, options)
        : await this.#readPart(request, Math.max(last - window + 1, this.#oldest), last, options)
      if (part === undefined) {
        window = Math.ceil(window / 8)
        continue
      }
      seen += part.seen
      last = page.addAll(part) ?? part.first - 1
      window = Math.min(2 * window, maxWindow)
      await nextTurn()
    }
    return ChangesResponse.create({
      header: headers.at(revision),
      events: page.events,
      truncated: page.isTruncated,
      nextBefore: last >= this.#oldest ? last + 1 : 0,
    })
  }

  /** The first revision that can be read. Revision 1 is the empty store. */
  get #oldest(): number {
    return Math.max(this.#parts.state.keyValues.compactedRevision, 2)
  }

  /** Looks up the latest change of a key at or before `last` in the key index. */
  async #lastOfKey(request: ChangesRequest, last: number, options: CallOptions): Promise<Part> {
    const { key, keysOnly, deletionsOnly } = request
    const { state } = this.#parts
    const changedAt = state.keyValues.lastChange(key, last)
    const reads = state.readsOf(options.caller)
    // A live value may predate the compacted revision.
    const result = await reads.range(RangeRequest.create({ key, revision: last, keysOnly }))
    const [put] = result.keyValues
    const part = new Part(changedAt)
    part.seen = 1
    if (put === undefined && changedAt >= this.#oldest) part.add(deletionEvent(key, changedAt))
    if (put !== undefined && !deletionsOnly) part.add(new Event(EventType.PUT, put))
    return part
  }

  /**
   * Reads the changes from revision `first` to `last`. Returns undefined if they are too large to
   * buffer.
   */
  async #readPart(
    request: ChangesRequest,
    first: number,
    last: number,
    { caller = program, signal }: CallOptions,
  ): Promise<Part | undefined> {
    const { keyValues } = this.#parts.state
    const isAsked = eventFilter(request)
    const part = new Part(first)
    const isTooLarge = () => part.bytes > maxPartBytes && first < last
    const visit = (event: Event) => {
      if (signal?.aborted) throw readCanceledError(signal.reason)
      part.seen++
      if (!isAsked(event)) return true
      return part.add(request.keysOnly ? withoutValue(event) : event) && !isTooLarge()
    }
    for (let next = first; next <= last; ) {
      keyValues.auth.require(caller, ...permissionsForRange(request))
      await keyValues.scan({ fromRevision: next, toRevision: last, visit })
      if (isTooLarge()) return undefined
      // A scan stops early when it truncates a revision.
      if (part.truncatedRevision < next) break
      next = Math.max(part.truncatedRevision + 1, this.#oldest)
    }
    return part
  }
}

/** A contiguous slice of the history. */
class Part {
  /** The first revision of the slice. */
  readonly first: number
  /** The matching events, oldest first. */
  readonly events: Event[] = []
  bytes = 0
  /** Number of changes scanned. */
  seen = 0
  /**
   * The newest truncated revision, or 0. It fills a page, so no older revision shares that page.
   */
  truncatedRevision = 0
  #newest = { revision: 0, count: 0, bytes: 0 }

  constructor(first: number) {
    this.first = first
  }

  /** Returns false if the event was dropped because its revision is over the limit. */
  add(event: Event): boolean {
    const revision = event.kv.modRevision
    if (revision !== this.#newest.revision) this.#newest = { revision, count: 0, bytes: 0 }
    if (this.#newest.count === maxChanges || this.#newest.bytes >= maxRevisionBytes) {
      this.truncatedRevision = revision
      return false
    }
    this.events.push(event)
    this.bytes += event.sizeBytes
    this.#newest.count++
    this.#newest.bytes += event.sizeBytes
    return true
  }
}

export function limitOf({ limit }: Pick<ChangesRequest, 'limit'>): number {
  return Math.min(limit > 0 ? limit : defaultChanges, maxChanges)
}

export function eventFilter({
  key,
  rangeEnd,
  deletionsOnly,
}: ChangesRequest): (event: Event) => boolean {
  const { start, end } = keysOf(key, rangeEnd)
  return ({ type, kv }) => {
    if (deletionsOnly && type !== EventType.DELETE) return false
    const name = toByteString(kv.key)
    return name >= start && (end === undefined || name < end)
  }
}

export function withoutValue({ type, kv }: Event): Event {
  return new Event(type, kv.withoutValue())
}

/** The changes of one response. */
class Page {
  readonly events: Event[] = []
  isTruncated = false
  readonly #limit: number
  #bytes = 0

  constructor(request: ChangesRequest) {
    this.#limit = limitOf(request)
  }

  get isFull(): boolean {
    return this.events.length >= this.#limit || this.#bytes >= maxResponseBytes
  }

  /**
   * Adds the events, newest first. If the page fills up before all are added, returns the revision
   * at which the next page starts.
   */
  addAll({ events, truncatedRevision }: Part): number | undefined {
    let revision = 0
    for (const event of [...events].reverse()) {
      const { modRevision } = event.kv
      if (this.isFull && modRevision !== revision) return modRevision
      revision = modRevision
      this.events.push(event)
      this.#bytes += event.sizeBytes
      this.isTruncated = modRevision === truncatedRevision
    }
    return undefined
  }
}
