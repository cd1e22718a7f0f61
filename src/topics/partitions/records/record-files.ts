import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import {
  type FileHandle,
  type FileSystem,
  measureSpace,
  readingFile,
} from '../../../base/disk/file-system.js'
import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import {
  asDiskError,
  creationFailed,
  makeDurableDirectory,
} from '../../../consensus/wal/disk-io.js'
import { ByteWriter } from '../../../consensus/wal/format.js'
import { DamageError, type ReplicaDamage, unreadableReason } from '../damage.js'
import { isMediaError, retryingRead } from './read-errors.js'
import {
  assertContiguous,
  endOffsetOf,
  type RecordBatch,
  type RecordReader,
  type RecordStore,
} from './record-store.js'

const mebibyte = 1024 * 1024
/** Retention removes whole files, so none takes more than this share of the disk. */
const maxDiskShare = 1 / 64
/** Spacing of the sparse index entries. */
const markEveryBytes = 64 * 1024
const readBytes = 256 * 1024
/** Write chunk size. */
const pieceBytes = 512 * 1024
/** Data length, checksum and base offset. */
export const headerBytes = 16
const stateBytes = 24
/** Maximum number of files with a cached sparse index. */
const maxMarkedFiles = 16
/** A file's last batch is looked for in this much of its end. No batch exceeds the largest size. */
const tailBytes = [64 * 1024, mebibyte, 16 * mebibyte]
export const recordFilePattern = /^[0-9a-f]{16}\.records$/

interface RecordFilesOptions {
  /** Called just before a method throws a {@link DamageError}. */
  readonly onDamage?: ((damage: ReplicaDamage) => void) | undefined
  /** The size at which a new file is started. Defaults to 64 MiB. */
  readonly maxFileBytes?: number | undefined
}

/** A sparse index entry: a batch's position in its file. */
interface Mark {
  readonly offset: number
  readonly position: number
}

/**
 * Stores a partition's records in files named after their base offsets. Files are not kept open
 * between calls. Data beyond {@link state}, left by a crash, is ignored and overwritten.
 */
export class RecordFiles implements RecordStore {
  readonly #fileSystem: FileSystem
  readonly #directory: string
  #endOffset = 0
  /** The active file's base offset and size. */
  #last = 0
  #lastBytes = 0
  /** Sorted base offsets of all files, loaded lazily. */
  #files: number[] | undefined
  /** Sparse indexes of recently read files. */
  readonly #marks = new Map<number, Mark[]>()
  /** The files may have uncommitted trailing data. */
  #mayHaveRest = true
  /** Files with only earlier records may have been deleted. */
  #removedBefore = 0
  readonly #onDamage: RecordFilesOptions['onDamage']
  readonly #maxFileBytes: number

  constructor(fileSystem: FileSystem, directory: string, options: RecordFilesOptions = {}) {
    this.#onDamage = options.onDamage
    this.#maxFileBytes = options.maxFileBytes ?? 64 * mebibyte
    this.#fileSystem = fileSystem
    this.#directory = directory
  }

  get endOffset(): number {
    return this.#endOffset
  }

  get state(): Buffer {
    const state = Buffer.alloc(stateBytes)
    const numbers = [this.#endOffset, this.#last, this.#lastBytes]
    for (const [at, number] of numbers.entries()) state.writeDoubleLE(number, 8 * at)
    return state
  }

  reset(state: Buffer): void {
    if (state.length !== stateBytes) throw new MetastoreError('data-corrupt')
    this.#endOffset = state.readDoubleLE(0)
    this.#last = state.readDoubleLE(8)
    this.#lastBytes = state.readDoubleLE(16)
    this.#files = undefined
    this.#marks.clear()
    this.#mayHaveRest = true
  }

  async append(batches: readonly RecordBatch[]): Promise<void> {
    assertContiguous(batches, this.#endOffset)
    try {
      if (this.#mayHaveRest) await this.#removeRest()
      if (batches.length === 0) return
      const maxFileBytes = await this.#fileLimitFor(batches)
      let written = 0
      while (written < batches.length) {
        written += await this.#appendToFile(batches.slice(written), maxFileBytes)
      }
    } catch (error) {
      this.#mayHaveRest = true
      const reason = unreadableReason(error)
      if (reason !== undefined) throw this.#damaged(this.#path(this.#last), this.#endOffset, reason)
      throw creationFailed(`writing ${this.#directory}`, error)
    }
  }

  skipTo(offset: number): void {
    invariant(offset >= this.#endOffset, 'a record store skips only forward')
    this.#endOffset = offset
    this.#last = offset
    this.#lastBytes = 0
  }

  async removeBefore(offset: number): Promise<void> {
    const files = await this.#listFiles()
    const isUnneeded = (_: number, at: number): boolean => {
      const next = files[at + 1] ?? (this.#lastBytes === 0 ? this.#last : Number.POSITIVE_INFINITY)
      return next <= offset
    }
    const unneeded = files.filter(isUnneeded)
    if (unneeded.length === 0) return
    this.#files = files.slice(unneeded.length)
    this.#removedBefore = Math.max(this.#removedBefore, offset)
    try {
      for (const file of unneeded) {
        this.#marks.delete(file)
        await this.#fileSystem.remove(this.#path(file))
      }
    } catch (error) {
      throw asDiskError(`removing records from ${this.#directory}`, error)
    }
  }

  async read(reader: RecordReader, endOffset: number): Promise<void> {
    const end = Math.min(endOffset, this.#endOffset)
    while (!reader.isFull && reader.nextOffset < end) {
      const before = reader.nextOffset
      const file = await this.#fileOf(before)
      await this.#reading(file, before, (handle) => this.#readFile(file, handle, reader, end))
      if (reader.nextOffset === before && !reader.isFull) throw this.#endsEarly(file, before)
    }
  }

  /**
   * Checks that no file with records from `offset` onward is missing or truncated. Reads only the
   * end of each file.
   * @throws DamageError
   */
  async requireFrom(offset: number): Promise<void> {
    if (offset >= this.#endOffset) return
    const first = await this.#fileOf(offset)
    const sealed = (await this.#listFiles()).filter((file) => file >= first && file < this.#last)
    await this.#reading(this.#last, this.#last, (handle) => this.#requireLast(handle))
    for (const [at, file] of sealed.entries()) {
      const next = sealed[at + 1] ?? this.#last
      const isWhole = await this.#reading(file, file, (handle) => endsAt(handle, next))
      if (!isWhole) throw this.#endsEarly(file, next - 1)
    }
  }

  async #requireLast(handle: FileHandle): Promise<void> {
    const size = await handle.size()
    if (size >= this.#lastBytes) return
    const reason = `the file has ${size} bytes, expected ${this.#lastBytes}`
    throw this.#damaged(this.#path(this.#last), this.#endOffset - 1, reason)
  }

  async #reading<T>(file: number, offset: number, read: (handle: FileHandle) => Promise<T>) {
    try {
      return await retryingRead(() => readingFile(this.#fileSystem, this.#path(file), read))
    } catch (error) {
      const reason = isMediaError(error) ? 'the file cannot be read (EIO)' : unreadableReason(error)
      throw reason === undefined ? error : this.#damaged(this.#path(file), offset, reason)
    }
  }

  /**
   * Returns the size at which to start a new file.
   * @throws MetastoreError `no-space` before a write that cannot fit takes what the log needs
   */
  async #fileLimitFor(batches: readonly RecordBatch[]): Promise<number> {
    if (this.#lastBytes === 0) await makeDurableDirectory(this.#fileSystem, this.#directory)
    const { totalBytes, freeBytes } = await measureSpace(this.#fileSystem, this.#directory)
    const bytes = batches.reduce((sum, { data }) => sum + headerBytes + data.length, 0)
    if (bytes > freeBytes) throw new MetastoreError('no-space')
    return Math.min(this.#maxFileBytes, totalBytes * maxDiskShare)
  }

  /** Writes as many batches as fit in one file, and returns the count. */
  async #appendToFile(batches: readonly RecordBatch[], maxFileBytes: number): Promise<number> {
    const [first] = batches as [RecordBatch]
    const isNew = this.#lastBytes === 0 || this.#lastBytes >= maxFileBytes
    const file = isNew ? first.baseOffset : this.#last
    const start = isNew ? 0 : this.#lastBytes
    const handle = await this.#fileSystem.open(this.#path(file), isNew ? 'create' : 'read-write')
    let end = start
    let count = 0
    try {
      if (!isNew) await this.#requireLast(handle)
      // Reuse one buffer for all chunks.
      const writer = new ByteWriter()
      while (count < batches.length && (count === 0 || end < maxFileBytes)) {
        writer.reset()
        while (count < batches.length && writer.length < pieceBytes) {
          writeBatch(writer, batches[count++] as RecordBatch)
        }
        await handle.write(writer.view(), end)
        end += writer.length
      }
      await handle.sync()
    } finally {
      await handle.close()
    }
    if (isNew) {
      await this.#fileSystem.syncDirectory(this.#directory)
      this.#files?.push(file)
    }
    this.#last = file
    this.#lastBytes = end
    this.#endOffset = endOffsetOf(batches[count - 1] as RecordBatch)
    return count
  }

  /** Truncates data left by a crash or an aborted transfer. */
  async #removeRest(): Promise<void> {
    this.#mayHaveRest = false
    if (!(await this.#fileSystem.exists(this.#directory))) return
    const names = await this.#fileSystem.list(this.#directory)
    const isRest = (file: number) =>
      this.#lastBytes === 0 ? file >= this.#last : file > this.#last
    for (const file of filesAmong(names).filter(isRest)) {
      await this.#fileSystem.remove(this.#path(file))
    }
    await this.#fileSystem.syncDirectory(this.#directory)
    if (this.#lastBytes === 0) return
    const handle = await this.#fileSystem.open(this.#path(this.#last), 'read-write')
    try {
      await this.#requireLast(handle)
      await handle.truncate(this.#lastBytes)
    } finally {
      await handle.close()
    }
  }

  /** Returns the file that contains `offset`. */
  async #fileOf(offset: number): Promise<number> {
    const file = (await this.#listFiles()).findLast((first) => first <= offset)
    if (file !== undefined) return file
    const path = this.#last <= offset ? this.#path(this.#last) : this.#directory
    throw this.#damaged(path, offset, `the file with the record at offset ${offset} is missing`)
  }

  async #listFiles(): Promise<number[]> {
    while (this.#files === undefined) {
      const last = this.#last
      const isThere = await this.#fileSystem.exists(this.#directory)
      const names = isThere ? await this.#fileSystem.list(this.#directory) : []
      // The listing may lack a file that an append has started meanwhile.
      if (last === this.#last) this.#files ??= filesAmong(names).filter((file) => file <= last)
    }
    return this.#files
  }

  /** Reads from one file until the reader is full or the file is exhausted. */
  async #readFile(
    file: number,
    handle: FileHandle,
    reader: RecordReader,
    endOffset: number,
  ): Promise<void> {
    const size = file === this.#last ? this.#lastBytes : await handle.size()
    const marks = this.#marksOf(file)
    let position = marks.findLast((mark) => mark.offset <= reader.nextOffset)?.position ?? 0
    let chunk: Buffer = Buffer.alloc(0)
    let chunkStart = 0
    const bytesAt = async (at: number, length: number): Promise<Buffer> => {
      if (at < chunkStart || at + length > chunkStart + chunk.length) {
        chunk = await handle.read(Math.min(Math.max(length, readBytes), size - at), at)
        chunkStart = at
      }
      return chunk.subarray(at - chunkStart, at - chunkStart + length)
    }
    while (position < size && !reader.isFull && reader.nextOffset < endOffset) {
      const header = await bytesAt(position, headerBytes)
      if (header.length < headerBytes) throw this.#corrupt(file, reader.nextOffset)
      const length = header.readUInt32LE(0)
      const batch = readBatch(header, await bytesAt(position + headerBytes, length), length)
      if (batch === undefined || batch.baseOffset > reader.nextOffset) {
        throw this.#corrupt(file, reader.nextOffset)
      }
      const nextMark = (marks.at(-1)?.position ?? -markEveryBytes) + markEveryBytes
      if (position >= nextMark) marks.push({ offset: batch.baseOffset, position })
      position += headerBytes + length
      if (endOffsetOf(batch) > reader.nextOffset) reader.add(batch)
    }
  }

  #marksOf(file: number): Mark[] {
    const marks = this.#marks.getOrInsert(file, [])
    const [oldest] = this.#marks.keys()
    if (this.#marks.size > maxMarkedFiles && oldest !== undefined) this.#marks.delete(oldest)
    return marks
  }

  #path(file: number): string {
    return join(this.#directory, `${file.toString(16).padStart(16, '0')}.records`)
  }

  #corrupt(file: number, offset: number): MetastoreError {
    return this.#damaged(this.#path(file), offset, 'a batch is truncated or fails its checksum')
  }

  #endsEarly(file: number, offset: number): MetastoreError {
    const reason = 'the file is truncated, or the file after it is missing'
    return this.#damaged(this.#path(file), offset, reason)
  }

  #damaged(file: string, offset: number, reason: string): MetastoreError {
    if (offset < this.#removedBefore) {
      return new MetastoreError('offset-out-of-range', `the record at offset ${offset} was removed`)
    }
    this.#onDamage?.({ file, reason })
    return new DamageError({ file, reason }, offset)
  }
}

/** Yields the batches that pass their checksum in a damaged file that starts at `firstOffset`. */
export function* intactBatchesIn(file: Buffer, firstOffset: number): Generator<RecordBatch> {
  let nextOffset = firstOffset
  /** Where the batch at `nextOffset` starts. */
  let nextAt = 0
  for (let at = 0; at + headerBytes < file.length;) {
    const length = file.readUInt32LE(at)
    const end = at + headerBytes + length
    // Testing the offset first keeps the search from computing a checksum at most positions.
    const skipped = baseOffsetAt(file, at) - nextOffset
    const isPlausible =
      length > 0 && end <= file.length && (at === nextAt ? skipped === 0 : skipped > 0)
    const batch =
      isPlausible && skipped < 2 ** 32
        ? readBatch(file.subarray(at), file.subarray(at + headerBytes, end), length)
        : undefined
    if (batch === undefined) {
      // Skip a batch whose length is intact, because its records could look like batches.
      const isDelimited =
        isPlausible && at === nextAt && (end === file.length || hasBatchAt(file, end))
      at = isDelimited ? end : at + 1
      continue
    }
    yield batch
    nextOffset = endOffsetOf(batch)
    nextAt = end
    at = end
  }
}

function hasBatchAt(file: Buffer, at: number): boolean {
  if (at + headerBytes >= file.length) return false
  const length = file.readUInt32LE(at)
  const data = file.subarray(at + headerBytes, at + headerBytes + length)
  return length > 0 && readBatch(file.subarray(at), data, length) !== undefined
}

/** Whether the file ends with the header and data of a batch whose records end at `endOffset`. */
async function endsAt(handle: FileHandle, endOffset: number): Promise<boolean> {
  const size = await handle.size()
  for (const bytes of tailBytes) {
    const tail = await handle.read(Math.min(bytes, size), Math.max(0, size - bytes))
    for (let at = tail.length - headerBytes - 4; at >= 0; at--) {
      if (tail.readUInt32LE(at) !== tail.length - at - headerBytes) continue
      if (baseOffsetAt(tail, at) + tail.readUInt32LE(at + headerBytes) === endOffset) return true
    }
  }
  return false
}

function baseOffsetAt(bytes: Buffer, header: number): number {
  return bytes.readUInt32LE(header + 8) + bytes.readUInt32LE(header + 12) * 0x1_0000_0000
}

export function filesAmong(names: readonly string[]): number[] {
  return names
    .filter((name) => recordFilePattern.test(name))
    .map((name) => Number.parseInt(name, 16))
}

export function writeBatch(writer: ByteWriter, { baseOffset, data }: RecordBatch): void {
  writer.reserve(headerBytes + data.length)
  writer.uint32(data.length)
  writer.uint32(crc32(data, baseOffset >>> 0))
  writer.uint53(baseOffset)
  writer.bytes(data)
}

/** Returns undefined if the batch is corrupt. */
export function readBatch(header: Buffer, data: Buffer, length: number): RecordBatch | undefined {
  const baseOffset = baseOffsetAt(header, 0)
  const isWhole = data.length === length && crc32(data, baseOffset >>> 0) === header.readUInt32LE(4)
  return isWhole ? { baseOffset, data } : undefined
}
