import { createHash, type Hash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import type { FileHandle } from '../../base/disk/file-system.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { currentFormat, knownFormats, newerFormatProblem } from '../../base/formats.js'

/**
 * The records file. Numbers are little-endian.
 *
 * - Header: magic (8), format version (4), the snapshot's SHA-256 (32)
 * - Frames: payload length (4), CRC-32 of the rest (4), kind (1), payload
 *   - `partition`: group ID (8), first offset (8), end offset (8), replicated state. The state is
 *     empty for a partition that was deleted before it could be read
 *   - `batches`: that partition's next record batches, each preceded by its length (4)
 *   - `end`: the SHA-256 of everything before this frame
 */
const magic = Buffer.from('MSRECBAK')
const checksumBytes = 32
const headerBytes = magic.length + 4 + checksumBytes
const frameHeaderBytes = 9
const partitionBytes = 24
const kinds = { partition: 1, batches: 2, end: 3 } as const
/** A page of batches is at most 9 MiB. */
const maxFrameBytes = 16 * 1024 * 1024

/** The records file that belongs to a snapshot. */
export function recordsPathOf(snapshotPath: string): string {
  return `${snapshotPath}.records`
}

export async function isRecordsFile(file: FileHandle): Promise<boolean> {
  return (await file.read(magic.length, 0)).equals(magic)
}

export interface PartitionHeader {
  readonly groupId: bigint
  readonly offset: number
  readonly endOffset: number
  /** The replicas' state other than records, such as producers. */
  readonly summary: Buffer
}

export interface SavedPartition extends PartitionHeader {
  /** Valid until the next partition is requested. */
  readonly batches: AsyncIterable<readonly Buffer[]>
}

/** Written sequentially, and synced once, at the end. */
export type RecordsSink = Pick<FileHandle, 'write' | 'truncate' | 'sync'>

export class RecordsFileWriter {
  readonly #file: RecordsSink
  #hash: Hash = createHash('sha256')
  #position = 0

  constructor(file: RecordsSink) {
    this.#file = file
  }

  begin(snapshotChecksum: Buffer): Promise<void> {
    const version = uint32(currentFormat('backupRecords'))
    return this.#write(Buffer.concat([magic, version, snapshotChecksum]))
  }

  /** Returns a function that discards everything written since this call. */
  mark(): () => Promise<void> {
    const hash = this.#hash.copy()
    const position = this.#position
    return async () => {
      if (this.#position === position) return
      this.#hash = hash.copy()
      this.#position = position
      await this.#file.truncate(position)
    }
  }

  addPartition({ groupId, offset, endOffset, summary }: PartitionHeader): Promise<void> {
    const numbers = Buffer.alloc(partitionBytes)
    numbers.writeBigUInt64LE(groupId, 0)
    numbers.writeBigUInt64LE(BigInt(offset), 8)
    numbers.writeBigUInt64LE(BigInt(endOffset), 16)
    return this.#frame(kinds.partition, [numbers, summary])
  }

  addBatches(batches: readonly Buffer[]): Promise<void> {
    const parts = batches.flatMap((batch) => [uint32(batch.length), batch])
    return this.#frame(kinds.batches, parts)
  }

  /** Completes the file and makes it durable. */
  async end(): Promise<void> {
    await this.#frame(kinds.end, [this.#hash.copy().digest()])
    await this.#file.sync()
  }

  #frame(kind: number, parts: readonly Buffer[]): Promise<void> {
    const frame = Buffer.concat([Buffer.alloc(frameHeaderBytes), ...parts])
    frame.writeUInt32LE(frame.length - frameHeaderBytes, 0)
    frame.writeUInt8(kind, 8)
    frame.writeUInt32LE(crc32(frame.subarray(8)), 4)
    return this.#write(frame)
  }

  async #write(bytes: Buffer): Promise<void> {
    await this.#file.write(bytes, this.#position)
    this.#hash.update(bytes)
    this.#position += bytes.length
  }
}

interface Frame {
  readonly kind: number
  readonly position: number
  readonly payload: Buffer
}

/** Reads a records file once, one frame at a time. Its errors are `data-corrupt` and name the file. */
export class RecordsFileReader {
  readonly #file: FileHandle
  readonly #path: string
  readonly #hash = createHash('sha256')
  #position = 0
  #checksum: Buffer | undefined

  /** The caller closes `file`. */
  constructor(file: FileHandle, path: string) {
    this.#file = file
    this.#path = path
  }

  /** Identifies the contents. Undefined until the whole file has been verified. */
  get checksum(): Buffer | undefined {
    return this.#checksum
  }

  /** Yields exactly the partitions in `groupIds`, then verifies the end of the file. */
  async *partitions(
    snapshotChecksum: Buffer | undefined,
    groupIds: readonly bigint[],
  ): AsyncGenerator<SavedPartition, void> {
    await this.#readHeader(snapshotChecksum)
    const cursor = { frame: await this.#readFrame() }
    for (const groupId of groupIds) {
      const header = this.#partitionIn(cursor.frame, groupId)
      cursor.frame = await this.#readFrame()
      yield { ...header, batches: this.#batches(cursor) }
      while (cursor.frame.kind === kinds.batches) cursor.frame = await this.#readFrame()
    }
    await this.#checkEnd(cursor.frame)
  }

  async *#batches(cursor: { frame: Frame }): AsyncGenerator<Buffer[], void> {
    while (cursor.frame.kind === kinds.batches) {
      const { payload, position } = cursor.frame
      const batches: Buffer[] = []
      for (let at = 0; at < payload.length;) {
        const start = at + 4
        at = start + (start <= payload.length ? payload.readUInt32LE(at) : 0)
        if (at > payload.length) throw this.#damaged('invalid batch length', position)
        batches.push(payload.subarray(start, at))
      }
      yield batches
      cursor.frame = await this.#readFrame()
    }
  }

  async #readHeader(snapshotChecksum: Buffer | undefined): Promise<void> {
    const start = await this.#file.read(magic.length, 0)
    if (!start.equals(magic.subarray(0, start.length))) {
      throw this.#error('not a metastore records file (bad magic number)')
    }
    const header = await this.#read(headerBytes)
    const version = header.readUInt32LE(magic.length)
    if (version > currentFormat('backupRecords')) {
      throw this.#error(newerFormatProblem('the file', 'backupRecords', version))
    }
    if (!knownFormats('backupRecords').includes(version)) {
      throw this.#damaged('invalid format version', magic.length)
    }
    if (snapshotChecksum?.equals(header.subarray(-checksumBytes)) !== true) {
      throw this.#error('belongs to another snapshot')
    }
    this.#hash.update(header)
  }

  async #readFrame(): Promise<Frame> {
    const position = this.#position
    const header = await this.#read(frameHeaderBytes)
    const length = header.readUInt32LE(0)
    const kind = header.readUInt8(8)
    if (length > maxFrameBytes) throw this.#damaged('invalid frame length', position)
    const payload = await this.#read(length)
    if (crc32(payload, crc32(header.subarray(8))) !== header.readUInt32LE(4)) {
      throw this.#damaged('checksum mismatch', position)
    }
    if (kind !== kinds.end) this.#hash.update(header).update(payload)
    return { kind, position, payload }
  }

  #partitionIn({ kind, position, payload }: Frame, groupId: bigint): PartitionHeader {
    const isPartition = kind === kinds.partition && payload.length >= partitionBytes
    if (!isPartition || payload.readBigUInt64LE(0) !== groupId) {
      throw this.#damaged("one of the snapshot's partitions is missing", position)
    }
    const offset = Number(payload.readBigUInt64LE(8))
    const endOffset = Number(payload.readBigUInt64LE(16))
    if (!Number.isSafeInteger(endOffset) || offset > endOffset) {
      throw this.#damaged('invalid offsets', position)
    }
    return { groupId, offset, endOffset, summary: payload.subarray(partitionBytes) }
  }

  async #checkEnd({ kind, position, payload }: Frame): Promise<void> {
    if (kind !== kinds.end) throw this.#damaged('unexpected frame', position)
    if (!this.#hash.digest().equals(payload))
      throw this.#error('damaged: SHA-256 checksum mismatch')
    if ((await this.#file.size()) > this.#position) {
      throw this.#damaged('unexpected data after the end', this.#position)
    }
    this.#checksum = payload
  }

  async #read(length: number): Promise<Buffer> {
    const bytes = await this.#file.read(length, this.#position)
    this.#position += bytes.length
    if (bytes.length < length) throw this.#error(`truncated at byte ${this.#position}`)
    return bytes
  }

  #damaged(problem: string, position: number): MetastoreError {
    return this.#error(`damaged at byte ${position}: ${problem}`)
  }

  #error(problem: string): MetastoreError {
    const advice = 'use an intact copy, or move it away to use the snapshot without records'
    return new MetastoreError('data-corrupt', `${this.#path}: ${problem}; ${advice}`)
  }
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32LE(value)
  return bytes
}
