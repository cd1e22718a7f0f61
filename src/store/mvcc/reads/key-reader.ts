import { type ByteString, emptyBuffer } from '../../../base/encoding/bytes.js'
import {
  EncodedKeyValues,
  encodeKeyValueFields,
  KeyValue,
  type KeyValueFields,
  KeyValueFieldWriter,
} from '../../../wire/index.js'
import { type CorruptionSink, corruptionIn } from '../../engine/engine.js'
import type { KeyIndex, KeySpan } from '../key-index/key-index.js'
import type { RowCache } from '../rows/row-cache.js'
import { changeRow } from '../rows/rows.js'
import { lostRowsError } from '../rows/scan-errors.js'
import { type Pause, type Steps, settled } from '../steps.js'
import type { ByteShare } from './byte-budget.js'

type Rows = readonly (Buffer | undefined)[]

/** A writer need not report corruption, because any error while applying stops the member. */
export interface KeyReader extends CorruptionSink {
  readonly index: KeyIndex
  readonly cache: RowCache
  /** The memory budget that reads are charged to. */
  readonly share?: ByteShare | undefined
  /** Yields to the event loop during large reads. */
  readonly pause?: Pause | undefined
  /** Keys read or deleted between pauses. */
  readonly keysPerTurn: number
  get(row: ByteString): Buffer | undefined
  getMany(rows: readonly ByteString[]): Rows | Promise<Rows>
  /** Call before any await, to keep the current data readable. */
  hold(): void
}

/** Maximum bytes read between pauses. */
export const bytesPerTurn = 4 * 1024 * 1024
/** Estimated size of a key's revisions, tags and lengths in a response. */
const fieldOverheadBytes = 24
/** The heap that a decoded key-value takes beyond its bytes. */
export const keyOverheadBytes = 256

export interface Take {
  /** The revision to read at. */
  readonly revision: number
  /** 0 for no limit. */
  readonly limit: number
  /** Size limit; at least one key is always read. Unlimited by default. */
  readonly maxBytes?: number
  readonly reverse?: boolean
  /** Charged for the rows instead of the reader's share. */
  readonly share?: ByteShare
}

export interface Taken {
  readonly keyValues: EncodedKeyValues
  /** The unread remainder, or undefined if there are no more keys. */
  readonly rest: KeySpan | undefined
}

/**
 * As in etcd, a `range_end` of one zero byte is unbounded. Callers must handle an empty `range_end`
 * (a single key) themselves.
 */
export function spanOf(key: Uint8Array, rangeEnd: Uint8Array): KeySpan {
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0
  return { start: key, end: isOpen ? undefined : rangeEnd }
}

/** Reads a key at `revision`. Returns undefined if it did not exist. */
export function readKey(
  reader: KeyReader,
  key: Uint8Array,
  revision: number,
): KeyValue | undefined {
  const record = reader.index.find(key)
  const version = reader.index.versionAt(record, revision)
  return version < 0 ? undefined : readVersion(reader, record, version)
}

/** Reads a version returned by {@link KeyIndex.versionAt}. */
export function readVersion(reader: KeyReader, record: number, version: number): KeyValue {
  const keyValue = findVersion(reader, record, version)
  if (keyValue !== undefined) return keyValue
  throw corruptionIn(reader, lostRowsError(reader.index.main(record, version)))
}

/** Like {@link readVersion}, but returns undefined if the row was removed. */
export function findVersion(
  reader: KeyReader,
  record: number,
  version: number,
): KeyValue | undefined {
  const { index, cache } = reader
  const isNewest = version === 0
  const cached = isNewest ? index.records.cachedRow(record) : 0
  if (cache.has(cached)) return KeyValue.fromEncoded(cache.get(cached))
  const row = reader.get(changeRow(index.main(record, version), index.sub(record, version)))
  if (row === undefined) return undefined
  if (isNewest) cache.add(record, row)
  return KeyValue.fromEncoded(row)
}

/** What compares, filters and sorts need of a key, other than its value. */
export type Facts = Pick<KeyValue, 'createRevision' | 'modRevision' | 'version' | 'lease'>

/** Reads a row only for a previous version that had a lease, or whose key has been deleted since. */
export function factsOf(reader: KeyReader, record: number, version: number): Facts {
  const { records, past } = reader.index
  const createRevision = records.createRevision(record)
  if (version === 0) {
    const modRevision = records.main(record)
    return {
      createRevision,
      modRevision,
      version: records.version(record),
      lease: records.lease(record),
    }
  }
  const modRevision = past.main(version)
  const putCount = past.putCount(version)
  if (putCount === 1) return { createRevision: modRevision, modRevision, version: 1, lease: 0n }
  const isSinceCreation = createRevision > 0 && createRevision <= modRevision
  if (putCount > 0 && isSinceCreation)
    return { createRevision, modRevision, version: putCount, lease: 0n }
  return readVersion(reader, record, version)
}

/** Reads a version without its value, and charges it to the reader's share. */
function nameOf(reader: KeyReader, record: number, past: number): KeyValueFields {
  const { createRevision, modRevision, version, lease } = factsOf(reader, record, past)
  const key = reader.index.records.key(record)
  reader.share?.take(key.length + keyOverheadBytes)
  return { key, value: emptyBuffer, createRevision, modRevision, version, lease }
}

/** Like {@link readKeys}, without the values. */
export function* readNames(reader: KeyReader, span: KeySpan, take: Take): Steps<Taken> {
  const fields: Buffer[] = []
  const names: KeyValueFields[] = []
  let count = 0
  const rest = yield* walkKeys(reader, span, take, (record, version) => {
    if (names.length === reader.keysPerTurn) fields.push(encodeKeyValueFields(names.splice(0)))
    names.push(nameOf(reader, record, version))
    count++
  })
  if (names.length > 0) fields.push(encodeKeyValueFields(names))
  return { keyValues: new EncodedKeyValues(fields, count), rest }
}

/** Reads keys that exist at `revision`, in the given order. */
export function* readRecords(
  reader: KeyReader,
  records: readonly number[],
  revision: number,
  keysOnly: boolean,
): Steps<EncodedKeyValues> {
  const { index, keysPerTurn } = reader
  const fields: Buffer[] = []
  for (let at = 0; at < records.length;) {
    if (at > 0) yield* otherWork(reader)
    const found = new FoundVersions(reader)
    const names: KeyValueFields[] = []
    const end = Math.min(at + keysPerTurn, records.length)
    for (let bytes = 0; at < end && bytes < bytesPerTurn; at++) {
      const record = records[at] as number
      const version = index.versionAt(record, revision)
      const ownBytes = versionBytes(index, record, version)
      bytes += ownBytes
      if (keysOnly) names.push(nameOf(reader, record, version))
      else found.add(record, version, ownBytes)
    }
    if (keysOnly) fields.push(encodeKeyValueFields(names))
    else fields.push(yield* found.read(reader.share))
  }
  return new EncodedKeyValues(fields, records.length)
}

/** Counts the keys in the span at `revision`. */
export function* countKeys(reader: KeyReader, span: KeySpan, revision: number): Steps<number> {
  let total = 0
  for (let rest = span; ;) {
    const { count, next } = reader.index.countAt(rest, revision, reader.keysPerTurn)
    total += count
    if (next === undefined) return total
    rest = { start: next, end: span.end }
    yield* otherWork(reader)
  }
}

/**
 * Visits the keys in the span in order, yielding periodically. Returns the unvisited remainder, if
 * any. Values do not count towards `maxBytes`.
 */
export function* walkKeys(
  reader: KeyReader,
  span: KeySpan,
  { revision, limit, maxBytes = Number.POSITIVE_INFINITY, reverse = false }: Take,
  visit: (record: number, version: number) => void,
): Steps<KeySpan | undefined> {
  let count = 0
  let bytes = 0
  let isFull = false
  let rest = span
  for (;;) {
    const walk = { revision, reverse, limit: reader.keysPerTurn }
    let pastBytes = 0
    const next = reader.index.walk(rest, walk, (record, version) => {
      if (pastBytes >= bytesPerTurn) return false
      // `visit` may have to read the whole row of a previous version.
      if (version > 0) pastBytes += reader.index.pastBytes(version)
      bytes += reader.index.records.keyBytes(record)
      isFull = (limit > 0 && count === limit) || (count > 0 && bytes > maxBytes)
      if (isFull) return false
      count++
      visit(record, version)
      return true
    })
    if (next === undefined) return undefined
    rest = reverse ? { start: span.start, end: next } : { start: next, end: span.end }
    if (isFull) return rest
    yield* otherWork(reader)
  }
}

/** Reads the key-value pairs in the span, in order. */
export function* readKeys(
  reader: KeyReader,
  span: KeySpan,
  {
    revision,
    limit,
    maxBytes = Number.POSITIVE_INFINITY,
    reverse = false,
    share = reader.share,
  }: Take,
): Steps<Taken> {
  const { index, keysPerTurn } = reader
  const fields: Buffer[] = []
  let count = 0
  let bytes = 0
  let rest = span
  for (;;) {
    const found = new FoundVersions(reader)
    let isFull = false
    const next = index.walk(rest, { revision, reverse, limit: keysPerTurn }, (record, version) => {
      if (found.bytes >= bytesPerTurn) return false
      const ownBytes = versionBytes(index, record, version)
      bytes += ownBytes
      isFull = (limit > 0 && count === limit) || (count > 0 && bytes > maxBytes)
      if (isFull) return false
      found.add(record, version, ownBytes)
      count++
      return true
    })
    if (next !== undefined) {
      rest = reverse ? { start: span.start, end: next } : { start: next, end: span.end }
    }
    try {
      if (found.size > 0) fields.push(yield* found.read(share))
    } catch (error) {
      const hasMore = next !== undefined && !isFull && (limit === 0 || count < limit)
      if (hasMore && maxBytes === Number.POSITIVE_INFINITY) {
        yield* announceSize(reader, rest, { revision, reverse, limit: Math.max(limit - count, 0) })
      }
      throw error
    }
    if (next === undefined) {
      return { keyValues: new EncodedKeyValues(fields, count), rest: undefined }
    }
    if (isFull) return { keyValues: new EncodedKeyValues(fields, count), rest }
    yield* otherWork(reader)
  }
}

/** Tells a share that has run out of room what the rest of the read needs, from the index alone. */
function* announceSize(reader: KeyReader, span: KeySpan, take: Take): Steps<void> {
  const expect = reader.share?.expect
  if (expect === undefined) return
  yield* walkKeys(reader, span, take, (record, version) =>
    expect(versionBytes(reader.index, record, version) + fieldOverheadBytes),
  )
}

export function* otherWork(reader: KeyReader): Steps<void> {
  reader.hold()
  if (reader.pause !== undefined) yield* settled(reader.pause())
}

/** Combined size of the key and value. */
export function versionBytes(index: KeyIndex, record: number, version: number): number {
  if (version > 0) return index.pastBytes(version)
  return index.records.keyBytes(record) + index.records.valueBytes(record)
}

/** Combined size of the key and its value at `revision`, or 0 if it did not exist. */
export function storedSize(index: KeyIndex, key: Uint8Array, revision: number): number {
  const record = index.find(key)
  const version = index.versionAt(record, revision)
  return version < 0 ? 0 : versionBytes(index, record, version)
}

/** A version whose row is not in the cache. */
interface Missing {
  readonly record: number
  readonly isNewest: boolean
  readonly main: number
  readonly sub: number
}

/** A batch of versions whose rows are read together. */
class FoundVersions {
  /** Total size of keys and values. */
  bytes = 0
  readonly #reader: KeyReader
  /** Row cache positions, or 0 for a miss. */
  readonly #cached: number[] = []
  readonly #missing: Missing[] = []
  readonly #missingRows: ByteString[] = []

  constructor(reader: KeyReader) {
    this.#reader = reader
  }

  get size(): number {
    return this.#cached.length
  }

  add(record: number, version: number, bytes: number): void {
    this.bytes += bytes
    const { index, cache } = this.#reader
    const isNewest = version === 0
    const place = isNewest ? index.records.cachedRow(record) : 0
    const isCached = cache.has(place)
    if (!isCached) {
      const main = index.main(record, version)
      const sub = index.sub(record, version)
      this.#missing.push({ record, isNewest, main, sub })
      this.#missingRows.push(changeRow(main, sub))
    }
    this.#cached.push(isCached ? place : 0)
  }

  /**
   * Returns the encoded `kvs` fields of a RangeResponse. Its loops are in plain methods, because V8
   * takes several times as long to optimize a generator.
   */
  *read(share: ByteShare | undefined): Steps<Buffer> {
    share?.take(this.bytes + this.size * fieldOverheadBytes)
    if (this.#missing.length === 0) return this.#copyCached()
    // Copy the cached rows first, since they may be evicted during the read.
    const cached = this.#cachedRows()
    return this.#join(cached, yield* settled(this.#reader.getMany(this.#missingRows)))
  }

  #cachedRows(): Buffer[] {
    const rows: Buffer[] = []
    for (const place of this.#cached) if (place !== 0) rows.push(this.#reader.cache.get(place))
    return rows
  }

  #copyCached(): Buffer {
    const { cache } = this.#reader
    const lengths: number[] = []
    for (const place of this.#cached) lengths.push(cache.lengthOf(place) | 0)
    const writer = new KeyValueFieldWriter(lengths)
    for (const place of this.#cached) cache.copyTo(writer.bytes, writer.next(), place)
    return writer.bytes
  }

  #join(cached: readonly Buffer[], read: Rows): Buffer {
    const rows: Buffer[] = []
    const lengths: number[] = []
    let readCount = 0
    for (const place of this.#cached) {
      const row =
        place === 0
          ? this.#take(this.#missing[readCount] as Missing, read[readCount++])
          : (cached[rows.length - readCount] as Buffer)
      rows.push(row)
      lengths.push(row.length | 0)
    }
    const writer = new KeyValueFieldWriter(lengths)
    for (const row of rows) writer.bytes.set(row, writer.next())
    return writer.bytes
  }

  /** Caches a row that was read, unless the key changed or its record was reused during the read. */
  #take({ record, isNewest, main, sub }: Missing, row: Buffer | undefined): Buffer {
    if (row === undefined) throw corruptionIn(this.#reader, lostRowsError(main))
    const { index, cache } = this.#reader
    const { records } = index
    if (isNewest && records.main(record) === main && records.sub(record) === sub)
      cache.add(record, row)
    return row
  }
}
