import { join } from 'node:path'
import { type FileHandle, type FileSystem, measureSpace } from '../../base/disk/file-system.js'
import { crc32c } from '../../base/encoding/crc32c.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { currentFormat } from '../../base/formats.js'
import type { HardState, LogPosition } from '../raft/index.js'
import { asDiskError, creationFailed } from './disk-io.js'
import {
  ByteReader,
  ByteWriter,
  putConfiguration,
  putHardState,
  takeConfiguration,
  takeHardState,
} from './format.js'
import type { LoggedConfiguration } from './log-storage.js'

export const segmentNamePattern = /^[0-9a-f]{16}\.log$/

/** One file of the log. */
export interface WalSegment {
  readonly path: string
  readonly header: SegmentHeader
  readonly headerBytes: number
}

/** The segment that is being written. */
export interface OpenSegment extends WalSegment {
  readonly handle: FileHandle
}

export function segmentPath(directory: string, sequence: number): string {
  return join(directory, `${sequence.toString(16).padStart(16, '0')}.log`)
}

/** The sequence number in a file name; undefined if the file is not a segment. */
export function segmentSequence(name: string): number | undefined {
  return segmentNamePattern.test(name) ? Number.parseInt(name, 16) : undefined
}

const formatVersion = currentFormat('wal')
export const segmentMagic = Buffer.from('MSTRWAL\n', 'latin1')
const fixedBytes = 20
export const headerUnitBytes = 4096

/**
 * A segment header. Holds the state needed to recover from this segment once older ones are
 * removed.
 */
export interface SegmentHeader {
  /** A random seed for frame checksums, so that client data cannot imitate a frame. */
  readonly salt: number
  readonly groupId: bigint
  readonly memberId: bigint
  /** Consecutive segment number, starting at 1. Also used as the file name. */
  readonly sequence: number
  /** The size of the whole file. */
  readonly segmentBytes: number
  /** End offset of the previous segment's frames, or 0 in the first segment. */
  readonly previousEnd: number
  /** The entry, or snapshot, just before the first entry of this segment. */
  readonly previous: LogPosition
  readonly hardState: HardState
  readonly configuration: LoggedConfiguration
}

export type LogOwner = Pick<SegmentHeader, 'groupId' | 'memberId'>

/** Encodes a header in blocks of 4 KiB: magic, version, length, checksum, fields. */
export function encodeSegmentHeader(header: SegmentHeader): Buffer {
  const writer = new ByteWriter()
  writer.bytes(segmentMagic)
  writer.zeros(fixedBytes - segmentMagic.length)
  writer.uint64(header.groupId)
  writer.uint64(header.memberId)
  writer.uint53(header.sequence)
  writer.uint53(header.segmentBytes)
  writer.uint32(header.salt)
  writer.uint53(header.previousEnd)
  writer.uint53(header.previous.index)
  writer.uint53(header.previous.term)
  putHardState(writer, header.hardState)
  putConfiguration(writer, header.configuration)
  writer.uint53(header.configuration.index)
  writer.zeros(Math.ceil(writer.length / headerUnitBytes) * headerUnitBytes - writer.length)
  writer.uint32At(8, formatVersion)
  writer.uint32At(12, writer.length)
  writer.uint32At(16, checksum(writer.view()))
  return writer.view()
}

/**
 * The size of the header that begins with `start`, which is at least the first 4 KiB of the file.
 * @throws MetastoreError `log-corrupt`; `data-directory-unusable` for an unknown format version
 */
export function segmentHeaderBytes(start: Buffer): number {
  const corrupt =
    start.length < headerUnitBytes || !start.subarray(0, segmentMagic.length).equals(segmentMagic)
  if (corrupt) throw new MetastoreError('log-corrupt')
  const version = start.readUInt32LE(8)
  const bytes = start.readUInt32LE(12)
  const isUnknown = version !== formatVersion
  if (isUnknown && bytes === start.length && checksum(start) === storedSum(start)) {
    const message = `unsupported WAL format ${version} (expected ${formatVersion})`
    throw new MetastoreError('data-directory-unusable', message)
  }
  if (bytes === 0 || bytes % headerUnitBytes !== 0) throw new MetastoreError('log-corrupt')
  return bytes
}

/** @throws MetastoreError `log-corrupt` */
export function decodeSegmentHeader(bytes: Buffer): SegmentHeader {
  const damaged = bytes.length !== segmentHeaderBytes(bytes) || checksum(bytes) !== storedSum(bytes)
  if (damaged) throw new MetastoreError('log-corrupt')
  const reader = new ByteReader(bytes.subarray(fixedBytes))
  return {
    groupId: reader.uint64(),
    memberId: reader.uint64(),
    sequence: reader.uint53(),
    segmentBytes: reader.uint53(),
    salt: reader.uint32(),
    previousEnd: reader.uint53(),
    previous: { index: reader.uint53(), term: reader.uint53() },
    hardState: takeHardState(reader),
    configuration: { ...takeConfiguration(reader), index: reader.uint53() },
  }
}

function checksum(bytes: Buffer): number {
  return crc32c(bytes, crc32c(bytes, 0, 0, 16), fixedBytes)
}

function storedSum(bytes: Buffer): number {
  return bytes.readUInt32LE(16)
}

const temporaryName = 'next.tmp'
/**
 * Write size for zero-filling. The page cache keeps a file in units of the initial write size and
 * processes a whole unit on each later write. A synced 400-byte write takes 38 us with 1 MiB units
 * and 33 us with this size.
 */
const zeroingBytes = 64 * 1024
/** Bytes to zero-fill in one step, which ends with a sync. */
const syncedBytes = 256 * 1024
/**
 * Those small steps take seconds for a whole segment on a busy member. Once a write waits for the
 * file, it is cut short, though not below this size, and finished in large writes with one sync.
 * No part stays sparse, because deletes and lease expiry use the allocated space on a full disk.
 */
const hurriedSegmentBytes = 8 * 1024 * 1024
const hurriedZeroingBytes = 2 * 1024 * 1024

/** A segment takes at most this share of the free space, unless it is already small. */
const maxFreeShare = 1 / 8
const smallSegmentBytes = 64 * 1024

interface ZeroedFile {
  readonly handle: FileHandle
  readonly sizeBytes: number
}

function wholeBlocks(bytes: number): number {
  return Math.ceil(bytes / headerUnitBytes) * headerUnitBytes
}

/**
 * Creates segments: zero-fills a temporary file, writes the header, syncs, renames, then syncs the
 * directory. Zero-filling runs ahead of time so that rollover does not block writes, and in small
 * steps so that it does not delay their syncs.
 */
export class SegmentAllocator {
  #preallocated: Promise<ZeroedFile> | undefined
  #stopping = false
  #isDiscarding = false
  /** The file size that a waiting write needs, if there is one. */
  #awaitedBytes: number | undefined
  /** How much of the next file should be zero-filled by now. */
  #dueBytes = 0
  /** Set while zero-filling is ahead of {@link dueBytes}. */
  #paused: { readonly atBytes: number; readonly resume: () => void } | undefined
  readonly #fileSystem: FileSystem
  readonly #directory: string
  readonly #isSparse: boolean

  constructor(fileSystem: FileSystem, directory: string, isSparse: boolean) {
    this.#fileSystem = fileSystem
    this.#directory = directory
    this.#isSparse = isSparse
  }

  /** Zero-fills the next file in the background until it has `share` of its size, less `offset` steps. */
  preallocate(sizeBytes: number, share: number, offset = 0): void {
    this.#dueBytes = sizeBytes * share - offset * syncedBytes
    if (this.#paused !== undefined && this.#paused.atBytes < this.#dueBytes) this.#resume()
    if (this.#preallocated !== undefined || this.#stopping) return
    this.#preallocated = this.#zeroedFile(sizeBytes, 0)
    this.#preallocated.catch(() => {})
  }

  /**
   * Creates a segment of `wanted.segmentBytes`, or a smaller one if space or time is short, but with
   * room for a write of `neededBytes`. It is durable when this resolves.
   * @throws MetastoreError `no-space`: nothing was created; `disk-failed`
   */
  async create(wanted: SegmentHeader, neededBytes: number): Promise<OpenSegment> {
    const path = segmentPath(this.#directory, wanted.sequence)
    const minBytes = wholeBlocks(encodeSegmentHeader(wanted).length + neededBytes)
    this.#awaitedBytes = minBytes
    this.#resume()
    const file = await this.#take(wanted.segmentBytes, minBytes).finally(() => {
      this.#awaitedBytes = undefined
    })
    const header = { ...wanted, segmentBytes: file.sizeBytes }
    const headerBytes = encodeSegmentHeader(header)
    try {
      await file.handle.write(headerBytes, 0)
      await file.handle.sync()
      await this.#fileSystem.rename(this.#temporaryPath, path)
    } catch (error) {
      await this.#discard(file.handle)
      throw creationFailed(`creating ${path}`, error)
    }
    try {
      await this.#fileSystem.syncDirectory(this.#directory)
    } catch (error) {
      await file.handle.close()
      throw asDiskError(`syncing ${this.#directory}`, error)
    }
    return { path, header, headerBytes: headerBytes.length, handle: file.handle }
  }

  /** Removes the preallocated file. Idempotent. */
  async close(): Promise<void> {
    this.#stopping = true
    await this.discardPreallocated()
  }

  async discardPreallocated(): Promise<void> {
    this.#isDiscarding = true
    this.#resume()
    const file = await this.#preallocated?.catch(() => undefined)
    this.#isDiscarding = false
    this.#preallocated = undefined
    if (file !== undefined) await this.#discard(file.handle)
  }

  get #temporaryPath(): string {
    return join(this.#directory, temporaryName)
  }

  /** The preallocated file if it is large enough, or a new one. */
  async #take(wantedBytes: number, minBytes: number): Promise<ZeroedFile> {
    const ahead = await this.#preallocated?.catch(() => undefined)
    this.#preallocated = undefined
    if (ahead !== undefined && ahead.sizeBytes >= minBytes) return ahead
    if (ahead !== undefined) await this.#discard(ahead.handle)
    return this.#zeroedFile(wantedBytes, minBytes)
  }

  async #zeroedFile(wantedBytes: number, minBytes: number): Promise<ZeroedFile> {
    const sizeBytes = Math.max(minBytes, Math.min(wantedBytes, await this.#affordableBytes(0)))
    let handle: FileHandle | undefined
    try {
      await this.#fileSystem.remove(this.#temporaryPath)
      handle = await this.#fileSystem.open(this.#temporaryPath, 'create')
      if (this.#isSparse) {
        await handle.write(Buffer.alloc(1), sizeBytes - 1)
        await handle.sync()
        return { handle, sizeBytes }
      }
      const filledBytes = await this.#fill(handle, sizeBytes)
      await handle.sync()
      return { handle, sizeBytes: filledBytes }
    } catch (error) {
      await this.#discard(handle)
      throw creationFailed(`creating ${this.#temporaryPath}`, error)
    }
  }

  /** The size limit for a file that already takes `filledBytes` of the disk. */
  async #affordableBytes(filledBytes: number): Promise<number> {
    const { freeBytes } = await measureSpace(this.#fileSystem, this.#directory)
    return Math.max(smallSegmentBytes, wholeBlocks((freeBytes + filledBytes) * maxFreeShare))
  }

  /** Zero-fills up to `sizeBytes`, and returns the size of the file. */
  async #fill(handle: FileHandle, sizeBytes: number): Promise<number> {
    const zeros = Buffer.alloc(Math.min(zeroingBytes, sizeBytes))
    for (let at = 0; at < sizeBytes && !this.#isDiscarding; at += zeros.length) {
      if (this.#awaitedBytes !== undefined && sizeBytes >= hurriedSegmentBytes) {
        const end = Math.min(sizeBytes, Math.max(at, hurriedSegmentBytes, this.#awaitedBytes))
        const large = Buffer.alloc(hurriedZeroingBytes)
        for (; at < end; at += large.length) await handle.write(large.subarray(0, end - at), at)
        return end
      }
      await handle.write(zeros.subarray(0, sizeBytes - at), at)
      const end = at + zeros.length
      if (end % syncedBytes !== 0 || end >= sizeBytes) continue
      await handle.sync()
      if (end < this.#dueBytes || this.#awaitedBytes !== undefined || this.#isDiscarding) continue
      await new Promise<void>((resume) => {
        this.#paused = { atBytes: end, resume }
      })
      // The disk may have filled up during the pause.
      if (end >= (await this.#affordableBytes(end))) return end
    }
    return sizeBytes
  }

  #resume(): void {
    this.#paused?.resume()
    this.#paused = undefined
  }

  async #discard(handle: FileHandle | undefined): Promise<void> {
    try {
      await handle?.close()
      await this.#fileSystem.remove(this.#temporaryPath)
    } catch {
      // Keep the original error. The file is removed before the next one is created.
    }
  }
}
