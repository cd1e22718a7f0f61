import { join } from 'node:path'
import { Mutex } from '../../../base/async/mutex.js'
import { IncompleteDirectory } from '../../../base/disk/directory-errors.js'
import { closeQuietly, type FileHandle, type FileSystem } from '../../../base/disk/file-system.js'
import { crc32c } from '../../../base/encoding/crc32c.js'
import { hasCode, invariant, MetastoreError } from '../../../base/errors/errors.js'
import { currentFormat } from '../../../base/formats.js'
import type { MemberId, SnapshotMetadata } from '../../raft/index.js'
import { BufferedFileReader, creationFailed, makeDurableDirectory } from '../../wal/disk-io.js'
import { ByteReader, ByteWriter, putSnapshot, takeSnapshot } from '../../wal/format.js'
import type { SnapshotCapture, SnapshotSource } from '../state-machine.js'

/**
 * Number of snapshots kept, in case the newest is corrupt. The log is retained back to the oldest.
 */
const retainedCount = 2
const temporaryName = 'next.tmp'
const receivedName = 'received.tmp'
export const snapshotNamePattern = /^([0-9a-f]{16})\.snapshot$/

interface SnapshotStoreOptions {
  readonly fileSystem: FileSystem
  /** Created if missing. Must contain only snapshots. */
  readonly directory: string
  readonly groupId: bigint
  readonly memberId: MemberId
}

/** The snapshot that {@link SnapshotStore.load} has restored. */
export interface LoadedSnapshot {
  readonly metadata: SnapshotMetadata
  /** Whether it came from another member. */
  readonly fromPeer: boolean
  readonly sizeBytes: number
}

/** A received snapshot that is stored but not yet in use. The owner must call `discard`. */
export interface StagedSnapshot {
  /**
   * Calls `restore` with the snapshot.
   * @throws MetastoreError `data-corrupt`
   */
  load(restore: (source: SnapshotSource) => Promise<void>): Promise<LoadedSnapshot>
  /**
   * Durably installs it as this member's newest snapshot.
   * @throws MetastoreError `disk-failed`
   */
  publish(): Promise<void>
  /** Removes it, unless it was published. Idempotent. */
  discard(): Promise<void>
}

/** The snapshot files of a member. Only one call of each method may be pending. */
export class SnapshotStore {
  readonly #options: SnapshotStoreOptions
  /** Errors for the newer, corrupt snapshots that {@link load} skipped. */
  readonly damaged: MetastoreError[] = []
  /** The indexes of the snapshots, oldest first. */
  #indexes: number[] = []
  #newestSize = 0
  readonly #publishing = new Mutex()

  private constructor(options: SnapshotStoreOptions) {
    this.#options = options
  }

  /** Also removes incomplete files left by a crash. */
  static async open(options: SnapshotStoreOptions): Promise<SnapshotStore> {
    const { fileSystem, directory } = options
    await makeDurableDirectory(fileSystem, directory)
    const store = new SnapshotStore(options)
    for (const name of [temporaryName, receivedName]) await fileSystem.remove(join(directory, name))
    for (const name of await fileSystem.list(directory)) {
      const [, hex] = snapshotNamePattern.exec(name) ?? []
      if (hex !== undefined) store.#indexes.push(Number.parseInt(hex, 16))
    }
    return store
  }

  /**
   * The log can be compacted up to this index, which two snapshots cover. 0 if there are fewer than
   * two.
   */
  get compactIndex(): number {
    const indexes = this.#indexes
    return indexes.length < retainedCount ? 0 : (indexes.at(-retainedCount) ?? 0)
  }

  /** Size of the most recently published snapshot, or 0. */
  get newestBytes(): number {
    return this.#newestSize
  }

  /**
   * Calls `restore` with the newest valid snapshot, and returns undefined if there is none. Damaged
   * ones are skipped, and their errors added to {@link damaged}.
   * @throws MetastoreError `data-corrupt` if all are damaged; `data-directory-unusable`
   */
  async load(
    restore: (source: SnapshotSource) => Promise<void>,
  ): Promise<LoadedSnapshot | undefined> {
    for (const index of this.#indexes.toReversed()) {
      const path = this.#pathOf(index)
      try {
        const loaded = await this.#loadFile(path, restore)
        this.#indexes = this.#indexes.filter((older) => older <= index)
        return loaded
      } catch (error) {
        if (!hasCode(error, 'data-corrupt')) throw error
        this.damaged.push(error)
      }
    }
    const [newest] = this.damaged
    if (newest !== undefined) throw newest
    return undefined
  }

  /**
   * Writes a snapshot, and resolves with its size when it is durable. Then removes all but the
   * newest two. The caller closes the capture.
   * @throws MetastoreError `no-space`: nothing has changed; `disk-failed`
   */
  async save(capture: SnapshotCapture, metadata: SnapshotMetadata): Promise<number> {
    const { fileSystem, directory, groupId, memberId } = this.#options
    const path = join(directory, temporaryName)
    let sizeBytes = 0
    try {
      await fileSystem.remove(path)
      const header = { ...metadata, groupId, memberId, fromPeer: false }
      sizeBytes = await this.#write(path, capture.chunks, header)
      await this.#publish(path, metadata.index, sizeBytes)
    } catch (error) {
      await fileSystem.remove(path).catch(() => {})
      throw creationFailed(`creating a snapshot in ${directory}`, error)
    }
    return sizeBytes
  }

  /**
   * Stores a received snapshot in a temporary file. Only one may be staged at a time.
   * @throws MetastoreError `no-space`, `disk-failed`, or an error from `chunks`; the file is then
   * removed
   */
  async stage(metadata: SnapshotMetadata, chunks: AsyncIterable<Buffer>): Promise<StagedSnapshot> {
    const { fileSystem, directory, groupId, memberId } = this.#options
    const path = join(directory, receivedName)
    const discard = () => fileSystem.remove(path)
    let sizeBytes = 0
    try {
      await discard()
      sizeBytes = await this.#write(path, chunks, {
        ...metadata,
        groupId,
        memberId,
        fromPeer: true,
      })
    } catch (error) {
      await discard().catch(() => {})
      throw creationFailed(`storing a snapshot in ${directory}`, error)
    }
    return {
      load: (restore) => this.#loadFile(path, restore),
      publish: () => this.#publish(path, metadata.index, sizeBytes),
      discard,
    }
  }

  /** Serialized, so that one publish cannot remove the file that another just created. */
  #publish(from: string, index: number, sizeBytes: number): Promise<void> {
    const { fileSystem, directory } = this.#options
    return this.#publishing.run(async () => {
      await fileSystem.rename(from, this.#pathOf(index))
      await fileSystem.syncDirectory(directory)
      const others = this.#indexes.filter((other) => other !== index)
      this.#indexes = [...others, index].sort((left, right) => left - right)
      this.#newestSize = sizeBytes
      await this.#removeOld()
    })
  }

  async #loadFile(
    path: string,
    restore: (source: SnapshotSource) => Promise<void>,
  ): Promise<LoadedSnapshot> {
    const { fileSystem, groupId, memberId } = this.#options
    await using reader = await SnapshotReader.open(fileSystem, path)
    const { header } = reader
    if (header.groupId !== groupId || header.memberId !== memberId) {
      throw new IncompleteDirectory(`${path} belongs to another member or group`)
    }
    await restore(reader.source)
    const { index, term, configuration, fromPeer } = header
    return { metadata: { index, term, configuration }, fromPeer, sizeBytes: reader.sizeBytes }
  }

  async #write(
    path: string,
    chunks: AsyncIterable<Buffer>,
    header: SnapshotHeader,
  ): Promise<number> {
    await using handle = await this.#options.fileSystem.open(path, 'create')
    const file = new SequentialFile(handle)
    const bytes = encodeSnapshotHeader(header)
    const { header: frame, checksum } = frameHeader(bytes, 0)
    await file.write(frame)
    await file.write(bytes)
    const chain = new ChecksumChain(checksum)
    for await (const chunk of chunks) {
      invariant(chunk.length > 0 && chunk.length <= maxChunkBytes, 'a chunk has a valid size')
      await file.write(chain.header(chunk))
      await file.write(chunk)
    }
    await file.write(chain.end())
    await handle.sync()
    return file.position
  }

  async #removeOld(): Promise<void> {
    const { fileSystem, directory } = this.#options
    this.#indexes = this.#indexes.slice(-retainedCount)
    const keep = this.#indexes.map((index) => this.#pathOf(index))
    for (const name of await fileSystem.list(directory)) {
      const path = join(directory, name)
      if (snapshotNamePattern.test(name) && !keep.includes(path)) await fileSystem.remove(path)
    }
    await fileSystem.syncDirectory(directory)
  }

  #pathOf(index: number): string {
    return join(this.#options.directory, `${index.toString(16).padStart(16, '0')}.snapshot`)
  }
}

class SequentialFile {
  readonly #handle: FileHandle
  position = 0

  constructor(handle: FileHandle) {
    this.#handle = handle
  }

  async write(bytes: Buffer): Promise<void> {
    await this.#handle.write(bytes, this.position)
    this.position += bytes.length
  }
}

/** Reads and verifies a snapshot file. The caller must close it. */
export class SnapshotReader {
  readonly #path: string
  readonly #handle: FileHandle

  /** @throws MetastoreError `data-corrupt` with file and offset; `data-directory-unusable` */
  static async open(fileSystem: FileSystem, path: string): Promise<SnapshotReader> {
    const handle = await fileSystem.open(path, 'read')
    try {
      const reader = new SnapshotReader(path, handle, await handle.size())
      await reader.#readHeader()
      return reader
    } catch (error) {
      await handle.close()
      if (!hasCode(error, 'log-corrupt')) throw error
      throw corruptSnapshot(path, 0, 'invalid header')
    }
  }

  readonly #file: BufferedFileReader
  #position = 0
  /** Checks the frames after the header. */
  #chain = new ChecksumChain(0)
  #read: SnapshotHeader | undefined

  private constructor(
    path: string,
    handle: FileHandle,
    readonly sizeBytes: number,
  ) {
    this.#path = path
    this.#handle = handle
    this.#file = new BufferedFileReader(handle, sizeBytes)
  }

  get header(): SnapshotHeader {
    if (this.#read === undefined) throw this.#corrupt('missing header')
    return this.#read
  }

  get source(): SnapshotSource {
    const { index, term } = this.header
    return { index, term, chunks: this.#chunks() }
  }

  /** Idempotent. */
  close(): Promise<void> {
    return this.#handle.close()
  }

  readonly [Symbol.asyncDispose] = closeQuietly

  async #readHeader(): Promise<void> {
    const bytes = await this.#frame((whole) => {
      const { header: frame, checksum } = frameHeader(whole, 0)
      this.#chain = new ChecksumChain(checksum)
      return frame
    })
    this.#read = decodeSnapshotHeader(bytes)
  }

  async *#chunks(): AsyncGenerator<Buffer> {
    for (;;) {
      const remaining = this.sizeBytes - this.#position
      const header = await this.#file.read(this.#position, frameHeaderBytes)
      if (header.length < frameHeaderBytes) throw this.#corrupt('unexpected end of file')
      if (header.readUInt32LE(0) === 0) {
        const found = await this.#file.read(this.#position, endFrameBytes)
        const isValid = found.equals(this.#chain.end()) && remaining === endFrameBytes
        if (!isValid) throw this.#corrupt('end frame does not match the data')
        return
      }
      yield await this.#frame((chunk) => this.#chain.header(chunk))
    }
  }

  /** Returns the next frame's data. `headerOf` computes the expected header. */
  async #frame(headerOf: (bytes: Buffer) => Buffer): Promise<Buffer> {
    const header = await this.#file.read(this.#position, frameHeaderBytes)
    if (header.length < frameHeaderBytes) throw this.#corrupt('unexpected end of file')
    const length = header.readUInt32LE(0)
    if (length > maxChunkBytes) throw this.#corrupt('frame length is too large')
    const bytes = await this.#file.read(this.#position + frameHeaderBytes, length)
    if (!headerOf(bytes).equals(header)) throw this.#corrupt('checksum mismatch')
    this.#position += frameHeaderBytes + length
    return bytes
  }

  #corrupt(reason: string): MetastoreError {
    return corruptSnapshot(this.#path, this.#position, reason)
  }
}

function corruptSnapshot(path: string, offset: number, reason: string): MetastoreError {
  const message = `stored data is damaged: ${path} at offset ${offset}: ${reason}`
  return new MetastoreError('data-corrupt', message)
}

/**
 * A snapshot is a sequence of frames, each with a length, a checksum and data. A file holds the
 * {@link SnapshotHeader}, the state chunks, and a zero-length end frame with the chunk count and
 * total size. Checksums are chained to detect lost or reordered frames.
 */
const formatVersion = currentFormat('snapshot')
const metadataVersion = currentFormat('snapshotMetadata')
export const snapshotMagic = Buffer.from('MSTRSNP\n', 'latin1')

export const frameHeaderBytes = 8
const endFrameBytes = frameHeaderBytes + 16
const maxChunkBytes = 64 * 1024 * 1024

export interface SnapshotHeader extends SnapshotMetadata {
  readonly groupId: bigint
  readonly memberId: MemberId
  /** Whether it was received from a peer, in which case the local log may end before it. */
  readonly fromPeer: boolean
}

function encodeSnapshotHeader(header: SnapshotHeader): Buffer {
  const writer = new ByteWriter()
  writer.bytes(snapshotMagic)
  writer.uint32(formatVersion)
  writer.uint64(header.groupId)
  writer.uint64(header.memberId)
  writer.uint8(header.fromPeer ? 1 : 0)
  putSnapshot(writer, header)
  return writer.view()
}

/** Encodes the metadata of an installed snapshot, which the state machine stores. */
export function encodeSnapshotMetadata(metadata: SnapshotMetadata): Buffer {
  const writer = new ByteWriter()
  writer.uint32(metadataVersion)
  putSnapshot(writer, metadata)
  return Buffer.from(writer.view())
}

/** @throws MetastoreError `data-corrupt`, `data-directory-unusable` */
export function decodeSnapshotMetadata(bytes: Buffer): SnapshotMetadata {
  try {
    const reader = new ByteReader(bytes)
    const version = reader.uint32()
    if (version !== metadataVersion) throw unknownVersion(version)
    return takeSnapshot(reader)
  } catch (error) {
    if (!hasCode(error, 'log-corrupt')) throw error
    throw new MetastoreError('data-corrupt', 'stored data is damaged: invalid snapshot metadata')
  }
}

/**
 * @throws MetastoreError `log-corrupt`, to which the caller adds the file;
 *   `data-directory-unusable`
 */
function decodeSnapshotHeader(bytes: Buffer): SnapshotHeader {
  const reader = new ByteReader(bytes)
  if (!reader.bytes(snapshotMagic.length).equals(snapshotMagic))
    throw new MetastoreError('log-corrupt')
  const version = reader.uint32()
  if (version !== formatVersion) throw unknownVersion(version)
  return {
    groupId: reader.uint64(),
    memberId: reader.uint64(),
    fromPeer: reader.uint8() === 1,
    ...takeSnapshot(reader),
  }
}

function unknownVersion(version: number): MetastoreError {
  const message = `unsupported snapshot format ${version} (expected ${formatVersion})`
  return new MetastoreError('data-directory-unusable', message)
}

/** Computes chunk headers and the end frame, for both writing and verification. */
class ChecksumChain {
  #checksum: number
  #chunks = 0
  #bytes = 0

  /** `seed` starts the checksum chain. */
  constructor(seed: number) {
    this.#checksum = seed
  }

  /** The header of the next chunk. */
  header(chunk: Buffer): Buffer {
    const { header, checksum } = frameHeader(chunk, this.#checksum)
    this.#checksum = checksum
    this.#chunks++
    this.#bytes += chunk.length
    return header
  }

  /** The end frame: length 0, checksum, number and size of the chunks. */
  end(): Buffer {
    const bytes = Buffer.alloc(endFrameBytes)
    bytes.writeBigUInt64LE(BigInt(this.#chunks), 8)
    bytes.writeBigUInt64LE(BigInt(this.#bytes), 16)
    bytes.writeUInt32LE(crc32c(bytes, this.#checksum, 8), 4)
    return bytes
  }
}

/** Returns a frame's header and checksum. `seed` is the previous frame's checksum. */
function frameHeader(bytes: Buffer, seed: number): { header: Buffer; checksum: number } {
  const header = Buffer.allocUnsafe(frameHeaderBytes)
  header.writeUInt32LE(bytes.length, 0)
  const checksum = crc32c(bytes, crc32c(header, seed, 0, 4))
  header.writeUInt32LE(checksum, 4)
  return { header, checksum }
}

/**
 * Encodes a snapshot for transfer, framed as in a file. The checksum chain is seeded from the
 * metadata, so the receiver detects corrupt, missing or foreign data.
 */
export async function* encodeSnapshotStream(
  metadata: SnapshotMetadata,
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  const chain = checksumChain(metadata)
  for await (const chunk of chunks) yield Buffer.concat([chain.header(chunk), chunk])
  yield chain.end()
}

/**
 * Decodes the output of {@link encodeSnapshotStream}, regardless of buffer boundaries.
 * @throws MetastoreError `data-corrupt` if data is corrupt or missing
 */
export async function* decodeSnapshotStream(
  metadata: SnapshotMetadata,
  buffers: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  const chain = checksumChain(metadata)
  let ended = false
  for await (const frame of framesIn(buffers)) {
    if (ended) throw damaged('unexpected data after the end frame')
    const chunk = frame.subarray(frameHeaderBytes)
    if (frame.readUInt32LE(0) === 0) {
      ended = frame.equals(chain.end())
      if (!ended) throw damaged('end frame does not match the data')
      continue
    }
    const header = chain.header(chunk)
    if (!header.equals(frame.subarray(0, frameHeaderBytes))) throw damaged('checksum mismatch')
    yield chunk
  }
  if (!ended) throw damaged('unexpected end of stream')
}

function checksumChain(metadata: SnapshotMetadata): ChecksumChain {
  return new ChecksumChain(crc32c(encodeSnapshotMetadata(metadata)))
}

/** Splits the bytes into frames. A corrupt length shows up as an oversized or incomplete frame. */
async function* framesIn(buffers: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let gathered: Buffer[] = []
  let gatheredBytes = 0
  let wantedBytes = frameHeaderBytes
  for await (const buffer of buffers) {
    gathered.push(buffer)
    gatheredBytes += buffer.length
    while (gatheredBytes >= wantedBytes) {
      const whole = gathered.length === 1 ? (gathered[0] as Buffer) : Buffer.concat(gathered)
      gathered = [whole]
      const frameBytes = frameBytesOf(whole)
      if (gatheredBytes < frameBytes) {
        wantedBytes = frameBytes
        break
      }
      yield whole.subarray(0, frameBytes)
      gathered = [whole.subarray(frameBytes)]
      gatheredBytes -= frameBytes
      wantedBytes = frameHeaderBytes
    }
  }
  if (gatheredBytes > 0) throw damaged('unexpected end of stream')
}

function frameBytesOf(start: Buffer): number {
  const length = start.readUInt32LE(0)
  if (length > maxChunkBytes) throw damaged('chunk is too large')
  return length === 0 ? endFrameBytes : frameHeaderBytes + length
}

function damaged(reason: string): MetastoreError {
  return new MetastoreError('data-corrupt', `snapshot corrupted in transit: ${reason}`)
}
