import { keyAfter } from '../../../base/encoding/bytes.js'
import { errorCatalogue } from '../../../base/errors/error-catalogue.js'
import {
  areLostOffsets,
  belongsToClient,
  mayBeBookkeeping,
} from '../../../domain/keys/client-keys.js'
import { isCoordinationEntry } from '../../../domain/keys/coordination-keys.js'
import { reservedSpan } from '../../../domain/keys/reserved-keys.js'
import { type DiffRequest, DiffResponse, KeyDiff, type KeyValue } from '../../../wire/index.js'
import type { KeySpan } from '../key-index/key-index.js'
import { Rejection } from '../rejection.js'
import { prefixOwnerRow } from '../rows/rows.js'
import type { Steps } from '../steps.js'
import { bytesPerTurn, type KeyReader, otherWork, readVersion, spanOf } from './key-reader.js'
import type { Readable } from './range.js'

const defaultDiffs = 100
const maxDiffs = 1000
/** A page has at most this many bytes, unless its only key is larger. */
const maxPageBytes = 2 * 1024 * 1024
/** Scan limits per page. Reaching them takes a few hundred milliseconds. */
const maxExaminedKeys = 1_000_000
const maxExaminedRows = 50_000
const maxExaminedBytes = 128 * 1024 * 1024
/** Reading a row counts as this many keys toward the next pause. */
const keysPerRow = 4

type KeyRangeRequest = Pick<DiffRequest, 'key' | 'rangeEnd'>
type Versions = Pick<KeyDiff, 'before' | 'after'>

/** Compares the keys of a range between revisions, and paces the reads that this takes. */
export class Comparison {
  readonly #reader: KeyReader
  readonly #spans: readonly KeySpan[]
  /** Whether the index compares records with the end of the span. Any search resets that. */
  #hasSoughtEnd = false
  #keys = 0
  #rows = 0
  #bytes = 0
  #pausedAtWork = 0
  #pausedAtBytes = 0

  /** Leaves out topic metadata, and all keys up to a non-empty `after`. */
  constructor(reader: KeyReader, { key, rangeEnd }: KeyRangeRequest, after?: Uint8Array) {
    this.#reader = reader
    const { start, end } =
      rangeEnd.length === 0 ? { start: key, end: keyAfter(key) } : spanOf(key, rangeEnd)
    const span = { start: after?.length ? later(start, keyAfter(after)) : start, end }
    this.#spans = reservesPrefix(reader) ? withoutReserved(span) : [span]
  }

  /** The work so far. */
  get scanned(): { readonly keys: number; readonly values: number; readonly bytes: number } {
    return { keys: this.#keys, values: this.#rows, bytes: this.#bytes }
  }

  /** Whether the scan limits of a page have been reached. */
  get isLong(): boolean {
    return (
      this.#keys >= maxExaminedKeys ||
      this.#rows >= maxExaminedRows ||
      this.#bytes >= maxExaminedBytes
    )
  }

  /**
   * Visits all index records in key order, including deleted keys, until `visit` returns false.
   * `visit` may search the index only through this class. Which records of long-deleted keys remain
   * depends on this member's sweeper.
   */
  *walk(visit: (record: number) => boolean): Steps<void> {
    const { index } = this.#reader
    for (const { start, end } of this.#spans) {
      let isStopped = false
      let isAtEnd = false
      for (let next: Uint8Array | undefined = start; next !== undefined && !isAtEnd;) {
        yield* this.pace()
        this.#hasSoughtEnd = false
        next = index.visitAll(next, Number.POSITIVE_INFINITY, (record) => {
          if (!this.#hasSoughtEnd && end !== undefined) index.records.seek(end)
          this.#hasSoughtEnd = true
          isAtEnd = end !== undefined && index.records.compare(record) <= 0
          if (isAtEnd || this.#isPauseDue) return false
          this.#keys++
          isStopped = !visit(record)
          return !isStopped
        })
        if (isStopped) return
      }
    }
  }

  /** Returns undefined if the key has the same value and lease at both revisions. */
  difference(record: number, from: number, to: number): Versions | undefined {
    const { index } = this.#reader
    const earlier = index.versionAt(record, from)
    const latest = index.versionAt(record, to)
    if (earlier === latest) return undefined
    const before = this.read(record, earlier)
    const after = this.read(record, latest)
    const isSame =
      before && after && before.lease === after.lease && before.compareValue(after) === 0
    return isSame ? undefined : { before, after }
  }

  /** Whether a version holds consumer offsets that are restored if they are absent at `revision`. */
  isRestorable(keyValue: KeyValue | undefined, revision: number): boolean {
    if (isLeased(keyValue)) return false
    return areLostOffsets(keyValue, undefined, (key, id) => this.#topicId(key, revision) === id)
  }

  #topicId(topicKey: string, revision: number): number | undefined {
    const { index } = this.#reader
    this.#hasSoughtEnd = false
    this.#keys++
    const record = index.find(Buffer.from(topicKey))
    const version = index.versionAt(record, revision)
    if (version === 0) return index.records.createRevision(record)
    return this.read(record, version)?.createRevision
  }

  /** Reads a version returned by `KeyIndex.versionAt`. */
  read(record: number, version: number): KeyValue | undefined {
    if (version < 0) return undefined
    const keyValue = readVersion(this.#reader, record, version)
    this.#rows++
    this.#bytes += keyValue.encoded.length
    return keyValue
  }

  /** Yields to the event loop if a turn's worth of work has been done. */
  *pace(): Steps<void> {
    if (!this.#isPauseDue) return
    this.#pausedAtWork = this.#work
    this.#pausedAtBytes = this.#bytes
    yield* otherWork(this.#reader)
  }

  get #work(): number {
    return this.#keys + this.#rows * keysPerRow
  }

  get #isPauseDue(): boolean {
    return (
      this.#work - this.#pausedAtWork >= this.#reader.keysPerTurn ||
      this.#bytes - this.#pausedAtBytes >= bytesPerTurn
    )
  }
}

/** Whether keys under `__metastore/` are topic metadata. */
export function reservesPrefix(reader: KeyReader): boolean {
  // Members agree on this owner, but not on the other. See PrefixReservation.
  return reader.get(prefixOwnerRow)?.toString() !== 'users'
}

export function isLeased(keyValue: KeyValue | undefined): boolean {
  return keyValue !== undefined && keyValue.lease !== 0n
}

export function isOfClient(keyValue: KeyValue | undefined): boolean {
  if (keyValue === undefined) return false
  return isLeased(keyValue) || (mayBeBookkeeping(keyValue.byteKey) && belongsToClient(keyValue))
}

/** Rules out both versions of a key with one check of its name. */
function mayBeOfClient({ before, after }: Versions): boolean {
  return isLeased(before) || isLeased(after) || mayBeBookkeeping((after ?? before)?.byteKey ?? '')
}

export function isLeasedSetting(keyValue: KeyValue): boolean {
  return isLeased(keyValue) && !isCoordinationEntry(keyValue)
}

/** Whether a leased setting has taken the place of one without a lease, which a rollback restores. */
export function isOverride(before: KeyValue | undefined, after: KeyValue | undefined): boolean {
  return (
    before !== undefined && after !== undefined && isLeasedSetting(after) && !isOfClient(before)
  )
}

/** @throws Rejection `compacted`, `future-revision` */
export function requireReadable(revision: number, readable: Readable): void {
  if (revision > readable.revision) {
    const detail = `revision ${revision} is after the current revision, ${readable.revision}`
    throw new Rejection(
      'future-revision',
      `${errorCatalogue['future-revision'].message}: ${detail}`,
    )
  }
  if (revision < readable.compactedRevision) {
    const detail = `revision ${revision} is before the oldest available revision, ${readable.compactedRevision}`
    throw new Rejection('compacted', `${errorCatalogue.compacted.message}: ${detail}`)
  }
  requireUnskipped(revision, readable)
}

/** @throws Rejection `compacted` */
export function requireUnskipped(revision: number, { gaps }: Readable): void {
  if (!gaps?.skips(revision)) return
  const skipped = { last: gaps.lastWritten(revision), next: gaps.ceiling(revision) }
  const detail = `a recovery skipped revision ${revision}: the history continues from ${skipped.last} at ${skipped.next}`
  const message = `${errorCatalogue.compacted.message}: ${detail}`
  throw new Rejection('compacted', message, { fields: { skipped } })
}

/**
 * Reads one page of a diff. The response has no header.
 * @throws MetastoreError `compacted`, `future-revision`, `too-many-requests`
 */
export function* readDiff(
  reader: KeyReader,
  readable: Readable,
  request: DiffRequest,
): Steps<DiffResponse> {
  const { fromRevision, keysOnly } = request
  const toRevision = request.toRevision || readable.revision
  requireReadable(fromRevision, readable)
  requireReadable(toRevision, readable)
  const limit = Math.min(request.limit > 0 ? request.limit : defaultDiffs, maxDiffs)
  const comparison = new Comparison(reader, request, request.after)
  const diffs: KeyDiff[] = []
  let bytes = 0
  let nextAfter: Buffer | undefined
  yield* comparison.walk((record) => {
    const found = comparison.difference(record, fromRevision, toRevision)
    if (found !== undefined) {
      const { before, after } = found
      const leased =
        mayBeOfClient(found) &&
        ((isOfClient(after) && !isOverride(before, after)) ||
          (isOfClient(before) && !comparison.isRestorable(before, toRevision)))
      const diff = KeyDiff.create({
        before: keysOnly ? before?.withoutValue() : before,
        after: keysOnly ? after?.withoutValue() : after,
        leased,
      })
      const ownBytes = (diff.before?.encoded.length ?? 0) + (diff.after?.encoded.length ?? 0)
      bytes += ownBytes
      const last = diffs.at(-1)
      if (last !== undefined && (diffs.length === limit || bytes > maxPageBytes)) {
        nextAfter = (last.before ?? last.after)?.key
        return false
      }
      reader.share?.take(ownBytes)
      diffs.push(diff)
    }
    if (comparison.isLong) nextAfter = reader.index.records.key(record)
    return nextAfter === undefined
  })
  return DiffResponse.create({ diffs, toRevision, nextAfter: nextAfter ?? Buffer.alloc(0) })
}

/** The parts of the span below and above `__metastore/`. Either may be empty or reversed. */
function withoutReserved({ start, end }: KeySpan): KeySpan[] {
  const endsBelow = end !== undefined && Buffer.compare(end, reservedSpan.start) < 0
  return [
    { start, end: endsBelow ? end : reservedSpan.start },
    { start: later(start, reservedSpan.end), end },
  ]
}

function later(left: Uint8Array, right: Uint8Array): Uint8Array {
  return Buffer.compare(left, right) < 0 ? right : left
}
