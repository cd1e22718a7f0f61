import { invariant } from '../../../base/errors/errors.js'
import { FreeRecords } from './free-records.js'
import { Segments } from './segments.js'

/** Segments have 2^17 units of 8 bytes: 1 MiB. */
const segmentShift = 17
const unitsPerSegment = 1 << segmentShift
export const segmentBytes = unitsPerSegment * 8
/** Record addresses are 32 bits. */
const maxSegments = 2 ** (32 - segmentShift)

/** A record is a fixed-size header followed by the zero-padded key. */
const mainUnit = 0
const createUnit = 1
const versionUnit = 2
const rowUnit = 3
const pastUnit = 4
const leaseWord = 10
const subWord = 12
const valueBytesWord = 13
const keyBytesWord = 14
const headUnits = 8
const headWords = headUnits * 2

/** Joins a lease's words without intermediate bigints, since a list does so for every key. */
const leaseHalves = new DataView(new ArrayBuffer(8))

/** Metadata of a key's latest change. */
export interface KeyChange {
  /** The revision. `sub` is the change's position within it. */
  readonly main: number
  readonly sub: number
  /** 0 if the key is deleted. */
  readonly createRevision: number
  /** Number of puts since the key was created. */
  readonly version: number
  /** 0n if there is no lease. */
  readonly lease: bigint
  readonly valueBytes: number
}

/**
 * One off-heap record per key, holding the key and its latest change's metadata. A record is
 * identified by its stable address; 0 means none. A segment is released when its last record is
 * removed.
 */
export class KeyRecords {
  /** Called with a {@link cachedRow} that its record no longer refers to. */
  onRowDropped: ((place: number) => void) | undefined
  readonly #segments = new Segments()
  /** The first unallocated unit. Unit 0 is reserved to mean none. */
  #end = 1
  /** The end of the segment that is being filled. */
  #limit = 1
  /** That segment, or -1 if there is none. */
  #filling = -1
  readonly #free = new FreeRecords()
  /** The number of records in use, by segment. */
  readonly #counts: number[] = []
  /** Released segments, whose addresses are reused. */
  readonly #released: number[] = []
  /** The search key, zero-padded to whole words. */
  #soughtBytes = new Uint8Array(256)
  #soughtWords = new Uint32Array(this.#soughtBytes.buffer)
  #soughtLength = 0
  readonly #scratch: Uint8Array | undefined

  /** `scratch` has {@link segmentBytes}, and is overwritten instead of allocating the first segment. */
  constructor(scratch?: Uint8Array) {
    this.#scratch = scratch
  }

  /** Allocated memory, including removed records in segments that are still in use. */
  get memoryBytes(): number {
    return this.#segments.sizeBytes - (this.#limit - this.#end) * 8
  }

  /** Sets the search key for {@link compare} and {@link add}. */
  seek(key: Uint8Array): void {
    const { length } = key
    if (length + 4 > this.#soughtBytes.length) {
      this.#soughtBytes = new Uint8Array(Math.ceil((length + 4) / 4) * 8)
      this.#soughtWords = new Uint32Array(this.#soughtBytes.buffer)
    }
    const sought = this.#soughtBytes
    for (let at = 0; at < length; at++) sought[at] = key[at] as number
    sought[length] = 0
    sought[length + 1] = 0
    sought[length + 2] = 0
    this.#soughtLength = length
  }

  /** Negative if the search key sorts before the record's key, 0 if they are equal. */
  compare(record: number): number {
    const words = this.#segments.words[record >>> segmentShift] as Uint32Array
    const start = (record & (unitsPerSegment - 1)) * 2
    const length = words[start + keyBytesWord] as number
    const shared = Math.min(length, this.#soughtLength)
    for (let at = 0; at * 4 < shared; at++) {
      if (this.#soughtWords[at] !== words[start + headWords + at]) {
        return this.#compareWord(record, at)
      }
    }
    return this.#soughtLength - length
  }

  /** Length of the common prefix of two records' keys. */
  sharedBytes(record: number, other: number): number {
    const bytes = this.#segments.bytes[record >>> segmentShift] as Uint8Array
    const otherBytes = this.#segments.bytes[other >>> segmentShift] as Uint8Array
    const from = ((record & (unitsPerSegment - 1)) + headUnits) * 8
    const otherFrom = ((other & (unitsPerSegment - 1)) + headUnits) * 8
    const length = Math.min(this.keyBytes(record), this.keyBytes(other))
    let at = 0
    while (at < length && bytes[from + at] === otherBytes[otherFrom + at]) at++
    return at
  }

  /** Four bytes of the record's key at offset `from`, zero-padded, as a number. */
  digest(record: number, from: number): number {
    const bytes = this.#segments.bytes[record >>> segmentShift] as Uint8Array
    const start = ((record & (unitsPerSegment - 1)) + headUnits) * 8
    return digest(bytes, start + from, start + this.keyBytes(record))
  }

  /** Like {@link digest}, for the search key. */
  soughtDigest(from: number): number {
    return digest(this.#soughtBytes, from, this.#soughtLength)
  }

  /** Allocates a zeroed record for the search key. */
  add(): number {
    const units = unitsFor(this.#soughtLength)
    const record = this.#take(units)
    const start = record & (unitsPerSegment - 1)
    const words = this.#segments.words[record >>> segmentShift] as Uint32Array
    words.fill(0, start * 2, (start + units) * 2)
    words[start * 2 + keyBytesWord] = this.#soughtLength
    const key = this.#soughtBytes.subarray(0, this.#soughtLength)
    const bytes = this.#segments.bytes[record >>> segmentShift] as Uint8Array
    bytes.set(key, (start + headUnits) * 8)
    return record
  }

  /** Adds a record to the free list for its size. */
  remove(record: number): void {
    const units = unitsFor(this.keyBytes(record))
    this.#dropRow(record)
    this.#setNumber(record, mainUnit, 0)
    const segment = record >>> segmentShift
    this.#setNumber(record, createUnit, this.#free.replace(units, segment, record))
    this.#count(segment, -1)
    this.#releaseIfEmpty(segment)
  }

  /** Whether another record fits in {@link memory}. The first one always fits. */
  hasCapacityFor(keyBytes: number): boolean {
    return this.isEmpty || this.#end + unitsFor(keyBytes) <= unitsPerSegment
  }

  /** Copies a record from another instance. */
  copy(from: KeyRecords, record: number): number {
    const units = unitsFor(from.keyBytes(record))
    const copy = this.#take(units)
    const source = from.#segments.words[record >>> segmentShift] as Uint32Array
    const target = this.#segments.words[copy >>> segmentShift] as Uint32Array
    const start = (record & (unitsPerSegment - 1)) * 2
    const end = start + units * 2
    const offset = (copy & (unitsPerSegment - 1)) * 2 - start
    for (let word = start; word < end; word++) target[word + offset] = source[word] as number
    this.#setNumber(copy, rowUnit, 0)
    return copy
  }

  get isEmpty(): boolean {
    return this.#end === 1
  }

  /** All records, for {@link adopt}. */
  get memory(): Uint8Array {
    const memory = this.#segments.bytes[0] as Uint8Array
    return memory.length > segmentBytes ? memory : memory.subarray(0, this.#end * 8)
  }

  /** Adopts another instance's {@link memory} and visits its records in allocation order. */
  adopt(memory: Uint8Array, visit: (record: number) => void): void {
    const segment = this.#segments.words.length
    const start = segment * unitsPerSegment
    this.#segments.adopt(memory)
    this.#end = start + unitsPerSegment
    this.#limit = this.#end
    for (let unit = 1; unit * 8 < memory.length;) {
      const record = start + unit
      unit += unitsFor(this.keyBytes(record))
      this.#count(segment, 1)
      visit(record)
    }
  }

  main(record: number): number {
    return this.#number(record, mainUnit)
  }

  sub(record: number): number {
    return this.#word(record, subWord)
  }

  createRevision(record: number): number {
    return this.#number(record, createUnit)
  }

  version(record: number): number {
    return this.#number(record, versionUnit)
  }

  valueBytes(record: number): number {
    return this.#word(record, valueBytesWord)
  }

  keyBytes(record: number): number {
    return this.#word(record, keyBytesWord)
  }

  hasLease(record: number): boolean {
    return this.#word(record, leaseWord) !== 0 || this.#word(record, leaseWord + 1) !== 0
  }

  lease(record: number): bigint {
    if (!this.hasLease(record)) return 0n
    leaseHalves.setUint32(0, this.#word(record, leaseWord + 1))
    leaseHalves.setUint32(4, this.#word(record, leaseWord))
    return leaseHalves.getBigInt64(0)
  }

  /** The key's newest version in {@link PastVersions}, or 0 if there is none. */
  past(record: number): number {
    return this.#number(record, pastUnit)
  }

  setPast(record: number, version: number): void {
    this.#setNumber(record, pastUnit, version)
  }

  /** Row cache position of the latest change (possibly evicted), or 0. */
  cachedRow(record: number): number {
    return this.#number(record, rowUnit)
  }

  setCachedRow(record: number, place: number): void {
    this.#dropRow(record)
    this.#setNumber(record, rowUnit, place)
  }

  change(record: number, change: KeyChange): void {
    const numbers = this.#segments.numbers[record >>> segmentShift] as Float64Array
    const words = this.#segments.words[record >>> segmentShift] as Uint32Array
    const start = record & (unitsPerSegment - 1)
    numbers[start + mainUnit] = change.main
    numbers[start + createUnit] = change.createRevision
    numbers[start + versionUnit] = change.version
    this.#dropRow(record)
    words[start * 2 + subWord] = change.sub
    words[start * 2 + valueBytesWord] = change.valueBytes
    const { lease } = change
    words[start * 2 + leaseWord] = lease === 0n ? 0 : Number(BigInt.asUintN(32, lease))
    words[start * 2 + leaseWord + 1] = lease === 0n ? 0 : Number(BigInt.asUintN(32, lease >> 32n))
  }

  /** A copy of the key. */
  key(record: number): Buffer {
    const bytes = this.#segments.bytes[record >>> segmentShift] as Uint8Array
    const from = ((record & (unitsPerSegment - 1)) + headUnits) * 8
    const length = this.keyBytes(record)
    const key = Buffer.allocUnsafe(length)
    for (let at = 0; at < length; at++) key[at] = bytes[from + at] as number
    return key
  }

  #dropRow(record: number): void {
    const place = this.cachedRow(record)
    if (place === 0) return
    this.#setNumber(record, rowUnit, 0)
    this.onRowDropped?.(place)
  }

  /** Compares bytewise, because word order depends on endianness. */
  #compareWord(record: number, word: number): number {
    const bytes = this.#segments.bytes[record >>> segmentShift] as Uint8Array
    const from = ((record & (unitsPerSegment - 1)) + headUnits) * 8
    let at = word * 4
    while (this.#soughtBytes[at] === bytes[from + at]) at++
    return (this.#soughtBytes[at] as number) - (bytes[from + at] as number)
  }

  /** Allocates a record. Records never span segments; a very long key gets its own segment. */
  #take(units: number): number {
    let record = this.#free.any(units)
    if (record !== 0) {
      this.#free.replace(units, record >>> segmentShift, this.#number(record, createUnit))
    } else {
      if (this.#limit - this.#end < units) this.#startSegment(units)
      record = this.#end
      this.#end = Math.min(record + units, this.#limit)
    }
    this.#count(record >>> segmentShift, 1)
    return record
  }

  #startSegment(units: number): void {
    const previous = this.#filling
    const segment = this.#released.pop() ?? this.#segments.words.length
    invariant(segment < maxSegments, 'the key index must not exceed 32 GiB')
    const fitsScratch = this.#segments.words.length === 0 && units < unitsPerSegment
    if (fitsScratch && this.#scratch !== undefined) this.#segments.adopt(this.#scratch)
    else this.#segments.add(Math.max(units + 1, unitsPerSegment), segment)
    this.#filling = segment
    this.#end = Math.max(segment * unitsPerSegment, 1)
    this.#limit = (segment + 1) * unitsPerSegment
    if (previous >= 0) this.#releaseIfEmpty(previous)
  }

  #count(segment: number, difference: number): void {
    this.#counts[segment] = (this.#counts[segment] ?? 0) + difference
  }

  /** Keeps the segment that is being filled, or one key could allocate and release it repeatedly. */
  #releaseIfEmpty(segment: number): void {
    if (this.#counts[segment] !== 0 || segment === this.#filling) return
    this.#free.dropSegment(segment)
    this.#segments.release(segment)
    this.#released.push(segment)
  }

  #number(record: number, unit: number): number {
    const numbers = this.#segments.numbers[record >>> segmentShift] as Float64Array
    return numbers[(record & (unitsPerSegment - 1)) + unit] as number
  }

  #setNumber(record: number, unit: number, value: number): void {
    const numbers = this.#segments.numbers[record >>> segmentShift] as Float64Array
    numbers[(record & (unitsPerSegment - 1)) + unit] = value
  }

  #word(record: number, word: number): number {
    const words = this.#segments.words[record >>> segmentShift] as Uint32Array
    return words[(record & (unitsPerSegment - 1)) * 2 + word] as number
  }
}

/**
 * Rounds large records up by at most an eighth. Fewer size classes mean that freed records are
 * reused sooner.
 */
function unitsFor(keyBytes: number): number {
  const units = headUnits + Math.ceil(keyBytes / 8)
  const step = 1 << Math.max(28 - Math.clz32(units), 0)
  return Math.ceil(units / step) * step
}

/** The four bytes at `at`, zero-padded from `end`. */
function digest(bytes: Uint8Array, at: number, end: number): number {
  const first = at < end ? (bytes[at] as number) : 0
  const second = at + 1 < end ? (bytes[at + 1] as number) : 0
  const third = at + 2 < end ? (bytes[at + 2] as number) : 0
  const fourth = at + 3 < end ? (bytes[at + 3] as number) : 0
  return ((first << 24) | (second << 16) | (third << 8) | fourth) >>> 0
}
