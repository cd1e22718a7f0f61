import {
  EncodedKeyValues,
  type KeyValue,
  keyValuesIn,
  type RangeRequest,
  SortOrder,
  SortTarget,
} from '../../../wire/index.js'
import type { KeySpan } from '../key-index/key-index.js'
import { Rejection } from '../rejection.js'
import type { RevisionGaps } from '../rows/revision-gaps.js'
import { runSteps, type Steps } from '../steps.js'
import { chosenRange, isChosen, passesFilters } from './chosen-range.js'
import type { CommittedReader } from './committed-reader.js'
import {
  countKeys,
  type KeyReader,
  keyOverheadBytes,
  readKey,
  readKeys,
  readNames,
  spanOf,
} from './key-reader.js'
import { Scratch } from './scratch.js'

/** A range response without its header. */
export interface RangeResult {
  readonly keyValues: readonly KeyValue[]
  readonly more: boolean
  readonly count: number
  /** Set if the keys are already encoded, in which case {@link keyValues} is decoded lazily. */
  readonly encoded?: EncodedKeyValues
}

/** The revisions a read can ask for. */
export interface Readable {
  readonly revision: number
  readonly compactedRevision: number
  /** Absent during apply, whose outcome must be the same in releases that know no gaps. */
  readonly gaps?: RevisionGaps | undefined
}

class EncodedRange implements RangeResult {
  #decoded: readonly KeyValue[] | undefined

  constructor(
    readonly encoded: EncodedKeyValues,
    readonly more: boolean,
    readonly count: number,
  ) {}

  get keyValues(): readonly KeyValue[] {
    this.#decoded ??= keyValuesIn(this.encoded.fields)
    return this.#decoded
  }
}

/**
 * Executes a range request: filters by revision, sorts, then applies the limit.
 * @throws Rejection `future-revision`, `compacted`
 */
export function* executeRange(
  reader: KeyReader,
  readable: Readable,
  request: RangeRequest,
  scratch?: Scratch,
): Steps<RangeResult> {
  const revision = checkedRevision(request.revision, readable)
  if (request.rangeEnd.length === 0) return rangeOfKey(reader, revision, request)
  const span = spanOf(request.key, request.rangeEnd)
  if (request.countOnly) {
    return { keyValues: [], more: false, count: yield* countKeys(reader, span, revision) }
  }
  if (isChosen(request)) {
    const choice = { request, span, revision, scratch: scratch ?? new Scratch(reader) }
    const { chosen, more } = yield* chosenRange(reader, choice)
    const count = yield* countKeys(reader, span, revision)
    if (chosen instanceof EncodedKeyValues) return new EncodedRange(chosen, more, count)
    // The response is a copy, because these keys are not adjacent in memory.
    reader.share?.take(chosen.reduce((sum, { encoded }) => sum + encoded.length, 0))
    return { keyValues: chosen, more, count }
  }
  const reverse = request.sortOrder === SortOrder.DESCEND
  const take = { revision, limit: Math.max(request.limit, 0), reverse }
  const count = take.limit > 0 ? yield* countKeys(reader, span, revision) : -1
  const { keyValues } = yield* (request.keysOnly ? readNames : readKeys)(reader, span, take)
  const all = count < 0 ? keyValues.count : count
  return new EncodedRange(keyValues, keyValues.count < all, all)
}

/** Executes a single-key range at `revision`. */
export function rangeOfKey(
  reader: KeyReader,
  revision: number,
  request: RangeRequest,
): RangeResult {
  const keyValue = readKey(reader, request.key, revision)
  if (keyValue === undefined) return { keyValues: [], more: false, count: 0 }
  const isWanted = !request.countOnly && passesFilters(request, keyValue)
  const shown = request.keysOnly ? keyValue.withoutValue() : keyValue
  if (isWanted) reader.share?.take(shown.encoded.length)
  return { keyValues: isWanted ? [shown] : [], more: false, count: 1 }
}

/** The revision to read. @throws Rejection `future-revision`, `compacted` */
export function checkedRevision(asked: number, readable: Readable): number {
  if (asked > readable.revision) throw new Rejection('future-revision')
  const revision = asked <= 0 ? readable.revision : asked
  if (revision < readable.compactedRevision || readable.gaps?.skips(revision))
    throw new Rejection('compacted')
  return revision
}

/** Whether results are in ascending key order. */
function isInKeyOrder({ sortTarget, sortOrder }: RangeRequest): boolean {
  return sortTarget === SortTarget.KEY && sortOrder !== SortOrder.DESCEND
}

/** Size limits for one chunk of a range. */
export interface PieceSize {
  readonly maxKeys: number
  /** A single key-value pair may exceed this. */
  readonly maxBytes: number
}

/** One chunk of a range. */
export interface RangePiece {
  readonly keyValues: readonly KeyValue[]
  /** Set only on the last chunk. */
  readonly end: { readonly more: boolean; readonly count: number } | undefined
}

/** How far a range has been streamed. */
export interface RangePosition {
  /** The store revision when the read started. */
  readonly storeRevision: number
  readonly taken: number
  /** The unread remainder. Undefined if the whole range is buffered. */
  readonly rest: KeySpan | undefined
}

/**
 * Streams a range in chunks at a single revision. In key order, only one chunk is in memory at a
 * time. Any other order buffers the whole range.
 */
export class RangePieces {
  /** The store revision when the read started. */
  readonly revision: number
  readonly #reader: CommittedReader
  readonly #readable: Readable
  readonly #request: RangeRequest
  readonly #revision: number
  #rest: KeySpan | undefined
  #whole: RangeResult | undefined
  #taken: number
  #isClosed = false

  /**
   * Takes ownership of `reader`, even if it throws. `from` continues a stream that was closed.
   * @throws MetastoreError `future-revision`, `compacted`
   */
  constructor(
    reader: CommittedReader,
    { revision, compactedRevision, gaps }: Readable,
    request: RangeRequest,
    from?: RangePosition,
  ) {
    this.revision = from?.storeRevision ?? revision
    this.#reader = reader
    this.#readable = { revision: this.revision, compactedRevision, gaps }
    this.#request = request
    this.#revision = checkedRevision(request.revision, this.#readable)
    this.#taken = from?.taken ?? 0
    reader.hold()
    const { key, rangeEnd, countOnly } = request
    const isWhole = rangeEnd.length === 0 || countOnly || !isInKeyOrder(request)
    if (!isWhole) this.#rest = from?.rest ?? spanOf(key, rangeEnd)
  }

  get position(): RangePosition {
    return { storeRevision: this.revision, taken: this.#taken, rest: this.#rest }
  }

  /** Whether the whole range is in memory. */
  get isBuffered(): boolean {
    return this.#whole !== undefined
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Returns the next chunk. If it fails, the position is unchanged. Do not call concurrently. */
  async next(size: PieceSize): Promise<RangePiece> {
    const rest = this.#rest
    return runSteps(rest === undefined ? this.#pieceOfWhole(size) : this.#piece(rest, size))
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true
    this.#whole = undefined
    this.#reader.close()
  }

  *#pieceOfWhole({ maxKeys, maxBytes }: PieceSize): Steps<RangePiece> {
    this.#whole ??= yield* executeRange(this.#reader, this.#readable, this.#request)
    const { keyValues, more, count } = this.#whole
    const from = this.#taken
    let bytes = 0
    for (; this.#taken < keyValues.length && this.#taken - from < maxKeys; this.#taken++) {
      bytes += (keyValues[this.#taken] as KeyValue).encoded.length
      if (this.#taken > from && bytes > maxBytes) break
    }
    const piece = keyValues.slice(from, this.#taken)
    const isLast = this.#taken === keyValues.length
    return { keyValues: piece, end: isLast ? { more, count } : undefined }
  }

  *#piece(span: KeySpan, { maxKeys, maxBytes }: PieceSize): Steps<RangePiece> {
    const { limit: wanted } = this.#request
    const limit = wanted > 0 ? Math.min(maxKeys, wanted - this.#taken) : maxKeys
    const take = { revision: this.#revision, limit, maxBytes }
    const { keysOnly } = this.#request
    const { keyValues: encoded, rest } = yield* (keysOnly ? readNames : readKeys)(
      this.#reader,
      span,
      take,
    )
    // Names are already charged as decoded.
    if (!keysOnly) this.#reader.share?.take(encoded.count * keyOverheadBytes)
    const keyValues = keyValuesIn(encoded.fields)
    this.#taken += keyValues.length
    if (rest === undefined) return { keyValues, end: { more: false, count: this.#taken } }
    if (wanted <= 0 || this.#taken < wanted) {
      this.#rest = rest
      return { keyValues, end: undefined }
    }
    const following = yield* countKeys(this.#reader, rest, this.#revision)
    const count = this.#taken + following
    return { keyValues, end: { more: following > 0, count } }
  }
}
