import { dirname } from 'node:path'
import type { FileSystem } from '../../base/disk/file-system.js'
import { isNoSpace } from '../../base/disk/io-errors.js'
import { invariant } from '../../base/errors/errors.js'
import type { Random } from '../../base/random.js'
import type { Clock } from '../../base/time/clock.js'
import type { MemberOffset } from '../../base/time/member-offset.js'
import { asDiskError, creationFailed } from './disk-io.js'
import { type ByteWriter, endFrame, frameBytes, frameHeaderBytes, isZero } from './format.js'
import type { ReplayedSegments } from './recovery.js'
import {
  type LogOwner,
  type OpenSegment,
  SegmentAllocator,
  type SegmentHeader,
  type WalSegment,
} from './segment.js'
import type { WriteStall } from './write-stall.js'

const mebibyte = 1024 * 1024
const defaultSegmentBytes = 64 * mebibyte
/** Kept small so that a new member does not wait for a large file to be zero-filled. */
const firstSegmentBytes = 4 * mebibyte
/** The next segment is zero-filled while the log advances between these shares of the current one. */
const fillFrom = 1 / 4
const fillUntil = 7 / 8

export interface SegmentWriterOptions {
  readonly fileSystem: FileSystem
  readonly directory: string
  readonly random: Random
  readonly clock?: Clock | undefined
  /** Called with the latency of each write and fsync, measured on `clock`. */
  readonly onSynced?: ((durationMs: number) => void) | undefined
  /** 8 KiB to 2 GiB. An oversized write gets a larger segment. Default 64 MiB. */
  readonly segmentBytes?: number | undefined
  /**
   * Skips zero-filling new segments. Writes are slightly slower, but a high-volume log never waits
   * for preallocation. Default false.
   */
  readonly isSparse?: boolean | undefined
  /** Shifts the steps of zero-filling. Default 0. */
  readonly offset?: MemberOffset | undefined
  /** Lets a write wait for space. Without it, a full disk fails the write. */
  readonly stall?: WriteStall | undefined
}

/** The preceding log state, recorded in a new segment's header. */
export type LogStart = Pick<SegmentHeader, 'previous' | 'hardState' | 'configuration'>

/** Writes and syncs frames to segment files, and removes old segments. */
export class SegmentWriter {
  /**
   * Set until a later frame confirms that the last one was synced. Until then, corruption could be
   * mistaken for a torn write.
   */
  lastWriteUnconfirmed = false
  readonly #allocator: SegmentAllocator
  readonly #options: SegmentWriterOptions
  /** Full segments, oldest first. */
  readonly #sealed: WalSegment[]
  #current: OpenSegment
  /** End offset of the current segment's frames, all of which are on disk. */
  #position: number
  #isSealed = false

  private constructor(
    options: SegmentWriterOptions,
    sealed: WalSegment[],
    current: OpenSegment,
    position: number,
  ) {
    this.#options = options
    this.#sealed = sealed
    this.#current = current
    this.#position = position
    this.#allocator = newAllocator(options)
  }

  /** Creates the first segment of a new log. */
  static async create(
    options: SegmentWriterOptions,
    owner: LogOwner,
    start: LogStart,
  ): Promise<SegmentWriter> {
    const { segmentBytes = defaultSegmentBytes, random } = options
    const header = {
      ...owner,
      ...start,
      sequence: 1,
      segmentBytes: Math.min(segmentBytes, firstSegmentBytes),
      salt: random.below(0x1_0000_0000),
      previousEnd: 0,
    }
    const current = await newAllocator(options).create(header, 0)
    return new SegmentWriter(options, [], current, current.headerBytes)
  }

  /** Reopens a replayed log for appending. */
  static async continue(
    options: SegmentWriterOptions,
    read: ReplayedSegments,
  ): Promise<SegmentWriter> {
    const last = read.segments.at(-1) as WalSegment
    const current = await openForWriting(options.fileSystem, last, read)
    return new SegmentWriter(options, read.segments.slice(0, -1), current, read.end)
  }

  get fileSystem(): FileSystem {
    return this.#options.fileSystem
  }

  /** The file that is being written. */
  get path(): string {
    return this.#current.path
  }

  /** The number of the segment that holds the last frame. */
  get sequence(): number {
    return this.#current.header.sequence
  }

  /** All segments, oldest first. */
  get all(): readonly WalSegment[] {
    return [...this.#sealed, this.#current]
  }

  /** End offset of the current segment's frames. */
  get position(): number {
    return this.#position
  }

  /** Sequence number of the oldest full segment, if any. */
  get oldestSealed(): number | undefined {
    return this.#sealed[0]?.header.sequence
  }

  get sealedBytes(): number {
    return this.#sealed.reduce((sum, { header }) => sum + header.segmentBytes, 0)
  }

  /** Makes the next write start a new segment. */
  seal(): void {
    this.#isSealed = true
  }

  /** Bytes remaining in the current segment. */
  get remainingBytes(): number {
    return this.#current.header.segmentBytes - this.#position
  }

  /**
   * Completes, writes and syncs `frame`, and returns its size. `before` is the preceding log state,
   * used if a new segment header is needed. Calls must not overlap.
   */
  async write(frame: ByteWriter, before: LogStart): Promise<number> {
    const sizeBytes = frameBytes(frame.length - frameHeaderBytes)
    if (sizeBytes > this.remainingBytes || this.#isSealed) {
      const start = () => this.#startSegment(before, sizeBytes)
      await start().catch((error: unknown) => this.#retry(error, start))
    }
    const position = this.#position
    endFrame(frame, this.#current.header.salt, position, position)
    invariant(frame.length === sizeBytes, 'a frame has the size that recovery computes for it')
    invariant(sizeBytes <= this.remainingBytes, 'a frame fits in its segment')
    const { clock, onSynced, offset } = this.#options
    const startedMs = clock?.nowMs() ?? 0
    try {
      await this.#writeFrame(frame)
    } catch (error) {
      // A sparse segment or a copy-on-write file system allocates here.
      // Rewriting the whole frame also makes up for a failed sync.
      await this.#retry(error, () => this.#writeFrame(frame)).catch((cause: unknown) => {
        throw creationFailed(`writing ${this.path}`, cause)
      })
    }
    if (clock !== undefined) onSynced?.(clock.nowMs() - startedMs)
    invariant(this.#position === position, 'writes do not overlap')
    this.#position += sizeBytes
    this.lastWriteUnconfirmed = true
    const used = this.#position / this.#current.header.segmentBytes
    const share = (used - fillFrom) / (fillUntil - fillFrom)
    if (share > 0) this.#allocator.preallocate(this.#nextSegmentBytes, share, offset?.())
    return sizeBytes
  }

  /**
   * Removes full segments, oldest first, while `isUnneeded` returns true for the following
   * segment's header. Removal is sequential so that a crash leaves no gap.
   */
  async removeOldest(isUnneeded: (next: SegmentHeader) => boolean): Promise<void> {
    const { fileSystem, directory } = this.#options
    for (;;) {
      const [oldest, next = this.#current] = this.#sealed
      if (oldest === undefined || !isUnneeded(next.header)) return
      try {
        await fileSystem.remove(oldest.path)
        await fileSystem.syncDirectory(directory)
      } catch (error) {
        throw asDiskError(`removing ${oldest.path}`, error)
      }
      invariant(this.#sealed[0] === oldest, 'removals do not overlap')
      this.#sealed.shift()
    }
  }

  /** Call after the last write. `writeLast` may write a final frame. */
  async close(writeLast?: () => Promise<void>): Promise<void> {
    await this.#allocator.close()
    try {
      await writeLast?.()
    } catch (error) {
      // The final frame is optional, and a partial one is recovered as a torn write.
      if (!isNoSpace(error)) throw asDiskError(`writing ${this.path}`, error)
    } finally {
      await this.#current.handle.close()
    }
  }

  /**
   * Segments grow gradually to the full size, so that early writes do not wait long for allocation
   * and a small log is not mostly zeros.
   */
  get #nextSegmentBytes(): number {
    const { segmentBytes = defaultSegmentBytes, isSparse } = this.#options
    return Math.min(segmentBytes, this.#current.header.segmentBytes * (isSparse ? 4 : 2))
  }

  #writeFrame(frame: ByteWriter): Promise<void> {
    return this.#current.handle.writeSynced(frame.view(), this.#position)
  }

  #retry(error: unknown, write: () => Promise<void>): Promise<void> {
    return this.#options.stall?.retry(error, write) ?? Promise.reject(error)
  }

  async #startSegment(before: LogStart, neededBytes: number): Promise<void> {
    const full = this.#current
    // A segment is sealed early because of damage, which may include the preallocated file.
    if (this.#isSealed) await this.#allocator.discardPreallocated()
    const header: SegmentHeader = {
      ...full.header,
      ...before,
      sequence: full.header.sequence + 1,
      segmentBytes: this.#nextSegmentBytes,
      salt: this.#options.random.below(0x1_0000_0000),
      previousEnd: this.#position,
    }
    const next = await this.#allocator.create(header, neededBytes)
    this.#current = next
    this.#isSealed = false
    this.#position = next.headerBytes
    this.#sealed.push(full)
    await full.handle.close().catch((error: unknown) => {
      throw asDiskError(`closing ${full.path}`, error)
    })
  }
}

function newAllocator({ fileSystem, directory, isSparse = false }: SegmentWriterOptions) {
  return new SegmentAllocator(fileSystem, directory, isSparse)
}

/**
 * Opens the last segment for appending and zeroes any torn tail. After a process crash, the last
 * complete frame may exist only in the page cache. It is rewritten and synced, because after a
 * failed fsync the kernel may mark unwritten pages as clean.
 */
async function openForWriting(
  fileSystem: FileSystem,
  segment: WalSegment,
  { end, tornTail, lastFrame }: ReplayedSegments,
): Promise<OpenSegment> {
  try {
    const handle = await fileSystem.open(segment.path, 'read-write')
    for (let at = end; tornTail !== undefined && at < segment.header.segmentBytes; at += mebibyte) {
      const part = await handle.read(mebibyte, at)
      if (isZero(part)) continue
      // Zeros beyond the torn bytes would take space in a sparse segment, and the disk may be full.
      await handle.write(Buffer.alloc(part.findLastIndex((byte) => byte !== 0) + 1), at)
    }
    if (lastFrame !== undefined) await handle.write(lastFrame, end - lastFrame.length)
    await handle.sync()
    await fileSystem.syncDirectory(dirname(segment.path))
    return { ...segment, handle }
  } catch (error) {
    throw asDiskError(`opening ${segment.path}`, error)
  }
}
