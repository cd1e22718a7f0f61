import { type ByteString, emptyBuffer } from '../../../base/encoding/bytes.js'
import {
  EncodedKeyValues,
  encodeKeyValues,
  KeyValue,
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

/** The latest version is served from the index alone. */
export function factsOf(reader: KeyReader, record: number, version: number): Facts {
  if (version > 0) return readVersion(reader, record, version)
  const { records } = reader.index
  return {
    createRevision: records.createRevision(record),
    modRevision: records.main(record),
    version: records.version(record),
    lease: records.lease(record),
  }
}

/** Reads a version without its value, and charges it to the reader's share. */
export function readName(reader: KeyReader, record: number, past: number): KeyValue {
  const { createRevision, modRevision, version, lease } = factsOf(reader, record, past)
  const key = reader.index.records.key(record)
  const name = KeyValue.of({ key, value: emptyBuffer, createRevision, modRevision, version, lease })
  reader.share?.take(name.encoded.length + keyOverheadBytes)
  return name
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
    const names: KeyValue[] = []
    const end = Math.min(at + keysPerTurn, records.length)
    for (let bytes = 0; at < end && bytes < bytesPerTurn; at++) {
      const record = records[at] as number
      const version = index.versionAt(record, revision)
      const ownBytes = versionBytes(index, record, version)
      bytes += ownBytes
      if (keysOnly) names.push(readName(reader, record, version))
      else found.add(record, version, ownBytes)
    }
    if (keysOnly) fields.push(...encodeKeyValues(names).fields)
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
      // The index lacks the details of a previous version, so `visit` may read its whole row.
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

/** A version whose row is not in the cache. */
interface Missing {
  /** Index in the batch. */
  readonly at: number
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
      this.#missing.push({ at: this.size, record, isNewest, main, sub })
    }
    this.#cached.push(isCached ? place : 0)
  }

  /** Returns the encoded `kvs` fields of a RangeResponse. */
  *read(share: ByteShare | undefined): Steps<Buffer> {
    share?.take(this.bytes + this.size * fieldOverheadBytes)
    if (this.#missing.length === 0) return this.#copyCached()
    const { cache } = this.#reader
    // Copy the cached rows first, since they may be evicted during the read.
    const rows = this.#cached.map((place) => (place === 0 ? undefined : cache.get(place)))
    const names = this.#missing.map(({ main, sub }) => changeRow(main, sub))
    const read = yield* settled(this.#reader.getMany(names))
    for (const [index, missing] of this.#missing.entries()) {
      const row = read[index]
      if (row === undefined) throw corruptionIn(this.#reader, lostRowsError(missing.main))
      rows[missing.at] = row
      this.#keep(missing, row)
    }
    return this.#join(rows as Buffer[])
  }

  #copyCached(): Buffer {
    const { cache } = this.#reader
    const writer = new KeyValueFieldWriter(this.#cached.map((place) => cache.lengthOf(place)))
    for (const place of this.#cached) cache.copyTo(writer.bytes, writer.next(), place)
    return writer.bytes
  }

  #join(rows: readonly Buffer[]): Buffer {
    const writer = new KeyValueFieldWriter(rows.map(({ length }) => length))
    for (const row of rows) writer.bytes.set(row, writer.next())
    return writer.bytes
  }

  /** Caches the row, unless the key changed or its record was reused during the read. */
  #keep({ record, isNewest, main, sub }: Missing, row: Buffer): void {
    const { index, cache } = this.#reader
    const { records } = index
    if (!isNewest || records.main(record) !== main || records.sub(record) !== sub) return
    cache.add(record, row)
  }
}
