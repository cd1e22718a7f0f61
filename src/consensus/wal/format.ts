import { crc32 } from 'node:zlib'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Configuration, Entry, HardState, SnapshotMetadata } from '../raft/index.js'
import type { LoggedConfiguration } from './log-storage.js'

/** A frame's payload is a list of records. The first byte of each is its kind. */
const recordKind = {
  entry: 1,
  hardState: 2,
  snapshot: 3,
  configuration: 5,
} as const

const entryKind = { normal: 0, configuration: 1 } as const

const entryHeaderBytes = 22

/** Called for each record of a payload, in order. */
export interface RecordVisitor {
  entry(entry: Entry): void
  hardState(hardState: HardState): void
  snapshot(snapshot: SnapshotMetadata): void
  configuration(configuration: LoggedConfiguration): void
}

export function writeEntry(writer: ByteWriter, entry: Entry): void {
  const { data } = entry
  writer.reserve(entryHeaderBytes + data.length)
  writer.uint8(recordKind.entry)
  writer.uint8(entryKind[entry.kind])
  writer.uint53(entry.index)
  writer.uint53(entry.term)
  writer.uint32(data.length)
  writer.bytes(data)
}

export function writeHardState(writer: ByteWriter, hardState: HardState): void {
  writer.uint8(recordKind.hardState)
  putHardState(writer, hardState)
}

export function writeSnapshot(writer: ByteWriter, snapshot: SnapshotMetadata): void {
  writer.uint8(recordKind.snapshot)
  putSnapshot(writer, snapshot)
}

export function putSnapshot(writer: ByteWriter, snapshot: SnapshotMetadata): void {
  writer.uint53(snapshot.index)
  writer.uint53(snapshot.term)
  putConfiguration(writer, snapshot.configuration)
}

export function writeConfiguration(writer: ByteWriter, configuration: LoggedConfiguration): void {
  writer.uint8(recordKind.configuration)
  writer.uint53(configuration.index)
  putConfiguration(writer, configuration)
}

/** Reads all records in a verified payload. Entry data is a view into the payload, not a copy. */
export function readRecords(reader: ByteReader, visitor: RecordVisitor): void {
  while (reader.remaining > 0) {
    const kind = reader.uint8()
    if (kind === recordKind.entry) visitor.entry(takeEntry(reader))
    else if (kind === recordKind.hardState) visitor.hardState(takeHardState(reader))
    else if (kind === recordKind.snapshot) visitor.snapshot(takeSnapshot(reader))
    else if (kind === recordKind.configuration) {
      const index = reader.uint53()
      visitor.configuration({ ...takeConfiguration(reader), index })
    } else throw new MetastoreError('log-corrupt')
  }
}

export function putHardState(writer: ByteWriter, hardState: HardState): void {
  writer.uint53(hardState.term)
  writer.uint64(hardState.vote)
  writer.uint53(hardState.commit)
}

export function takeHardState(reader: ByteReader): HardState {
  return { term: reader.uint53(), vote: reader.uint64(), commit: reader.uint53() }
}

export function putConfiguration(writer: ByteWriter, configuration: Configuration): void {
  const { voters, votersOutgoing, learners, learnersNext } = configuration
  for (const ids of [voters, votersOutgoing, learners, learnersNext]) {
    writer.uint32(ids.length)
    for (const id of ids) writer.uint64(id)
  }
  writer.uint8(configuration.autoLeave ? 1 : 0)
}

export function takeConfiguration(reader: ByteReader): Configuration {
  return {
    voters: takeIds(reader),
    votersOutgoing: takeIds(reader),
    learners: takeIds(reader),
    learnersNext: takeIds(reader),
    autoLeave: reader.uint8() === 1,
  }
}

function takeEntry(reader: ByteReader): Entry {
  const kind = reader.uint8() === entryKind.configuration ? 'configuration' : 'normal'
  const index = reader.uint53()
  const term = reader.uint53()
  return { index, term, kind, data: reader.bytes(reader.uint32()) }
}

export function takeSnapshot(reader: ByteReader): SnapshotMetadata {
  return {
    index: reader.uint53(),
    term: reader.uint53(),
    configuration: takeConfiguration(reader),
  }
}

function takeIds(reader: ByteReader): bigint[] {
  const count = reader.uint32()
  const ids: bigint[] = []
  for (let index = 0; index < count; index++) ids.push(reader.uint64())
  return ids
}

/**
 * A frame is one write to a segment. Its header has six little-endian 32-bit fields: mark,
 * position, synced, payload length, payload checksum and header checksum. The payload, zero padding
 * and an end mark follow.
 *
 * `position` is the frame's own offset. Everything before `synced` was on disk before this frame
 * was written. Both checksums are seeded with the segment's salt, so client data cannot imitate a
 * frame. The end mark is never zero, so zeros in its place indicate a torn write.
 */
export const frameHeaderBytes = 24
const frameMark = 0x4c57_534d
const endMark = 0xe5d1_c0a7
const endMarkBytes = 4
const alignment = 8

/** {@link frameMark} as bytes on disk. */
export const frameMarkBytes: Buffer = Buffer.from([0x4d, 0x53, 0x57, 0x4c])

interface FrameHeader {
  readonly position: number
  readonly synced: number
  readonly payloadBytes: number
  readonly payloadChecksum: number
}

function checksum(bytes: Buffer, salt: number, start: number, end: number) {
  return crc32(bytes.subarray(start, end), salt)
}

/** The size of a frame with a payload of this size. */
export function frameBytes(payloadBytes: number): number {
  const unaligned = frameHeaderBytes + payloadBytes + endMarkBytes
  return Math.ceil(unaligned / alignment) * alignment
}

/** Begins a frame: the caller writes the payload, then calls {@link endFrame}. */
export function beginFrame(writer: ByteWriter): void {
  writer.reset()
  writer.zeros(frameHeaderBytes)
}

/** Completes the frame, which is then in `writer.view()`. */
export function endFrame(writer: ByteWriter, salt: number, position: number, synced: number): void {
  const payloadBytes = writer.length - frameHeaderBytes
  writer.zeros(frameBytes(payloadBytes) - writer.length - endMarkBytes)
  const payloadChecksum = checksum(writer.view(), salt, frameHeaderBytes, writer.length)
  writer.uint32(endMark)
  writer.uint32At(0, frameMark)
  writer.uint32At(4, position)
  writer.uint32At(8, synced)
  writer.uint32At(12, payloadBytes)
  writer.uint32At(16, payloadChecksum)
  writer.uint32At(20, checksum(writer.view(), salt, 0, 20))
}

/** Parses the frame header at the start of `bytes`. Returns undefined if it is invalid. */
export function parseFrameHeader(bytes: Buffer, salt: number): FrameHeader | undefined {
  if (bytes.length < frameHeaderBytes || bytes.readUInt32LE(0) !== frameMark) return undefined
  if (checksum(bytes, salt, 0, 20) !== bytes.readUInt32LE(20)) return undefined
  return {
    position: bytes.readUInt32LE(4),
    synced: bytes.readUInt32LE(8),
    payloadBytes: bytes.readUInt32LE(12),
    payloadChecksum: bytes.readUInt32LE(16),
  }
}

/** Returns the payload of a complete frame, or undefined if the frame is corrupt. */
export function framePayload(frame: Buffer, header: FrameHeader, salt: number): Buffer | undefined {
  const end = frame.length - endMarkBytes
  if (frame.length !== frameBytes(header.payloadBytes)) return undefined
  if (frame.readUInt32LE(end) !== endMark) return undefined
  if (checksum(frame, salt, frameHeaderBytes, end) !== header.payloadChecksum) return undefined
  return frame.subarray(frameHeaderBytes, frameHeaderBytes + header.payloadBytes)
}

const sectorBytes = 512

/** Classifies data at a frame boundary that is neither a valid frame nor all zeros. */
export type Damage =
  { readonly kind: 'torn' } | { readonly kind: 'corrupt'; readonly reason: string }

/**
 * Distinguishes a torn write from corruption of synced data. `rest` is the segment from `position`,
 * the expected frame start, to its end.
 *
 * Segments start zero-filled and frames are written one at a time, so a torn write has zeros in
 * place of a sector or its end, and no later frame. Anything else is corruption.
 */
export function classifyDamage(rest: Buffer, position: number, salt: number): Damage {
  const later = findLaterFrame(rest, position, salt)
  if (later !== undefined) {
    const reason = `invalid frame followed by a valid frame at offset ${later}`
    return { kind: 'corrupt', reason }
  }
  const header = parseFrameHeader(rest, salt)
  const valid = header !== undefined && header.position === position
  const bytes = valid ? frameBytes(header.payloadBytes) : frameHeaderBytes
  if (bytes > rest.length) {
    return { kind: 'corrupt', reason: 'frame extends past the end of the segment' }
  }
  if (lacksEnd(rest, bytes, valid) || lacksSector(rest, bytes, position)) return { kind: 'torn' }
  return { kind: 'corrupt', reason: 'frame checksum mismatch' }
}

/** The offset of a valid frame after the damaged one; undefined if there is none. */
function findLaterFrame(rest: Buffer, position: number, salt: number): number | undefined {
  let at = rest.indexOf(frameMarkBytes, 1)
  while (at !== -1) {
    const header = parseFrameHeader(rest.subarray(at, at + frameHeaderBytes), salt)
    if (header !== undefined && header.position === position + at) return header.position
    at = rest.indexOf(frameMarkBytes, at + 1)
  }
  return undefined
}

/**
 * Whether the last of `bytes` is unwritten. A complete frame never ends in zero; a header can, but
 * is then followed by data.
 */
function lacksEnd(rest: Buffer, bytes: number, isWhole: boolean): boolean {
  return rest[bytes - 1] === 0 && (isWhole || isZero(rest.subarray(bytes)))
}

/** Whether any sector is all zeros within the first `bytes` bytes. */
function lacksSector(rest: Buffer, bytes: number, position: number): boolean {
  let start = 0
  while (start < bytes) {
    const end = Math.min(bytes, start + sectorBytes - ((position + start) % sectorBytes))
    if (isZero(rest.subarray(start, end))) return true
    start = end
  }
  return false
}

const zeros = Buffer.alloc(64 * 1024)

export function isZero(bytes: Buffer): boolean {
  for (let start = 0; start < bytes.length; start += zeros.length) {
    const part = bytes.subarray(start, start + zeros.length)
    if (zeros.compare(part, 0, part.length, 0, part.length) !== 0) return false
  }
  return true
}

const smallestCapacity = 64 * 1024
/** Buffers that grow beyond this size are released on reset. */
const largestKept = 16 * 1024 * 1024

/** Writes little-endian values into a growable, reusable buffer. */
export class ByteWriter {
  length = 0
  #buffer = Buffer.allocUnsafeSlow(smallestCapacity)
  #dataView = viewOf(this.#buffer)

  /** Clears the writer, invalidating buffers returned by {@link view}. */
  reset(): void {
    this.length = 0
    if (this.#buffer.length > largestKept) this.#replace(smallestCapacity)
  }

  /** Returns a view of the written bytes, valid until the next write or {@link reset}. */
  view(): Buffer {
    return this.#buffer.subarray(0, this.length)
  }

  uint8(value: number): void {
    this.reserve(1)
    this.#buffer[this.length++] = value
  }

  uint32(value: number): void {
    this.reserve(4)
    this.#dataView.setUint32(this.length, value, true)
    this.length += 4
  }

  /** Writes a safe integer (0 to 2^53 - 1) as eight bytes. */
  uint53(value: number): void {
    this.reserve(8)
    this.#dataView.setUint32(this.length, value >>> 0, true)
    this.#dataView.setUint32(this.length + 4, value / 0x1_0000_0000, true)
    this.length += 8
  }

  uint64(value: bigint): void {
    this.reserve(8)
    this.#dataView.setBigUint64(this.length, value, true)
    this.length += 8
  }

  bytes(bytes: Uint8Array): void {
    this.reserve(bytes.length)
    this.#buffer.set(bytes, this.length)
    this.length += bytes.length
  }

  zeros(count: number): void {
    this.reserve(count)
    this.#buffer.fill(0, this.length, this.length + count)
    this.length += count
  }

  /** Overwrites four bytes that were written before. */
  uint32At(position: number, value: number): void {
    this.#dataView.setUint32(position, value, true)
  }

  /** Reserves `count` bytes, so that many small writes grow the buffer only once. */
  reserve(count: number): void {
    const needed = this.length + count
    if (needed > this.#buffer.length) this.#replace(Math.max(needed, this.#buffer.length * 2))
  }

  #replace(capacity: number): void {
    const larger = Buffer.allocUnsafeSlow(capacity)
    this.#buffer.copy(larger, 0, 0, this.length)
    this.#buffer = larger
    this.#dataView = viewOf(larger)
  }
}

function viewOf(buffer: Buffer): DataView {
  return new DataView(buffer.buffer, buffer.byteOffset, buffer.length)
}

/**
 * Reads the output of {@link ByteWriter}. Reading past the end throws `log-corrupt`; the caller
 * adds the location.
 */
export class ByteReader {
  #at = 0
  readonly #source: Buffer

  constructor(source: Buffer) {
    this.#source = source
  }

  get remaining(): number {
    return this.#source.length - this.#at
  }

  uint8(): number {
    return this.#source.readUInt8(this.#take(1))
  }

  uint32(): number {
    return this.#source.readUInt32LE(this.#take(4))
  }

  uint53(): number {
    const at = this.#take(8)
    const value = this.#source.readUInt32LE(at) + this.#source.readUInt32LE(at + 4) * 0x1_0000_0000
    if (value > Number.MAX_SAFE_INTEGER) throw new MetastoreError('log-corrupt')
    return value
  }

  uint64(): bigint {
    return this.#source.readBigUInt64LE(this.#take(8))
  }

  /** The next bytes, as a view and not a copy. */
  bytes(length: number): Buffer {
    const at = this.#take(length)
    return this.#source.subarray(at, at + length)
  }

  #take(count: number): number {
    const at = this.#at
    if (at + count > this.#source.length) throw new MetastoreError('log-corrupt')
    this.#at = at + count
    return at
  }
}
