import type { CancelSignal } from '../async/cancel-signal.js'
import { jobTable } from '../async/job-table.js'
import { Job } from '../async/jobs.js'
import type { Clock } from '../time/clock.js'
import { DiskReserve } from './disk-reserve.js'
import { type DiskSpace, type FileSystem, measureSpace, unlimitedSpace } from './file-system.js'
import { TransferStall } from './transfer-stall.js'

const mebibyte = 1024 * 1024
const pollMs = jobTable['measuring free disk space'].everyMs
/** A write triggers a new measurement if the last one is older than this, unless space is ample. */
const freshMs = 50
/** More than another program can fill between two polls. */
const ampleBytes = 4096 * mebibyte
const minReserveBytes = 256 * 1024
const maxReserveBytes = 32 * mebibyte
const maxMarginBytes = 128 * mebibyte
/** The most that one LevelDB compaction writes before it removes its inputs. */
const maxCompactionBytes = 64 * mebibyte
/** A snapshot adds two lengths to each row, which counts if the rows are small. */
const snapshotOverhead = 1.2
/** A tenth of a large disk lasts far longer than it takes to react. */
const maxWarningBytes = 2048 * mebibyte
/** Data is written to a log, and then to its final place. */
const copies = 2

/**
 * How many margins each kind of write must leave free. Records stop before keys, and a follower
 * still accepts the records that a leader with a similar disk has just accepted. Between `records`
 * and `rationed-records`, each topic gets only a share.
 */
const margins = {
  records: 3,
  'rationed-records': 2.25,
  'replicated-records': 2,
  'transferred-records': 1.5,
  keys: 1,
}

export type Growth = keyof typeof margins

function compactionBytes(rowBytes: number): number {
  return Math.min(rowBytes, maxCompactionBytes)
}

function snapshotBytes(rowBytes: number): number {
  return snapshotOverhead * rowBytes
}

/** A disk size at which {@link DiskGuard} still admits keys beside the engine's rows and `otherBytes`. */
export function writableDiskBytes(
  rowBytes: number,
  otherBytes: number,
  { isStoredAsSnapshots }: { readonly isStoredAsSnapshots: boolean },
): number {
  const rewriteBytes = isStoredAsSnapshots ? snapshotBytes(rowBytes) : compactionBytes(rowBytes)
  const bytes = rowBytes + otherBytes + rewriteBytes
  // The margin and the two reserves take up to 3/16 of the disk. The rest is for the logs.
  return Math.ceil(bytes + Math.min(bytes / 4, 2 * maxMarginBytes))
}

/** A smaller gain is not worth a rewrite, however short space is. */
export const minUrgentBytes = mebibyte

/** The least gain for which `dataBytes` are worth rewriting on a nearly full disk. */
export function urgentGainBytes(dataBytes: number): number {
  return Math.max(dataBytes / 16, minUrgentBytes)
}

/** What writers need to know about their disk. */
export interface SpaceGuard {
  /**
   * As of the last measurement, less the writes admitted since. Excludes the space that the reserves
   * and the engine's compactions or snapshots need.
   */
  readonly freeBytes: number
  /** Whether it is time to free space, before any data has to stop growing. */
  readonly isNearlyFull: boolean
  /** Whether this kind of data must stop growing. */
  isLow(growth: Growth): boolean
  /** How much this kind of data may still grow. Negative if it {@link isLow}. */
  spareBytes(growth: Growth): number
  /** Accounts for a write of `bytes`. Returns false if it would leave too little space. */
  admit(growth: Growth, bytes: number): boolean
  /** Declares that the engine is stored as snapshots. `writtenBytes` belong to an unfinished one. */
  trackSnapshots(newestBytes: number, writtenBytes: number): void
  /** Call after ENOSPC. Resolves with whether it freed any space. */
  releaseReserve(): Promise<boolean>
}

export const unguarded: SpaceGuard = {
  freeBytes: Number.POSITIVE_INFINITY,
  isNearlyFull: false,
  trackSnapshots: () => {},
  isLow: () => false,
  spareBytes: () => Number.POSITIVE_INFINITY,
  admit: () => true,
  releaseReserve: () => Promise.resolve(false),
}

interface SnapshotSizes {
  readonly newestBytes: number
  readonly writtenBytes: number
}

export interface DiskGuardOptions {
  readonly fileSystem: FileSystem
  readonly directory: string
  readonly clock: Clock
  /** Called with the kinds of data that have stopped growing, whenever they change. */
  readonly onChange: (stopped: 'nothing' | 'records' | 'records and keys') => void
}

/**
 * Stops data from growing before the disk is full, and keeps two reserve files in case another
 * program fills it: one for deletes while the member runs, and one for its next start.
 */
export class DiskGuard implements SpaceGuard {
  readonly #options: DiskGuardOptions
  readonly #forWrites: DiskReserve
  readonly #forStart: DiskReserve
  readonly #transfers = new TransferStall()
  #space: DiskSpace = unlimitedSpace
  #measuredMs = 0
  #measuring: Promise<void> | undefined
  #admittedBytes = 0
  /** The value of {@link admittedBytes} when the last measurement began. */
  #measuredBytes = 0
  /** The intended size of each reserve file. */
  #reserveBytes = 0
  /** The engine's size at the last poll, which lags behind the recently admitted keys. */
  #engineBytes = 0
  #recentKeyBytes = 0
  #snapshots: SnapshotSizes | undefined
  /** The value of {@link snapshots} when the last measurement began. */
  #measuredSnapshots: SnapshotSizes | undefined
  #storedBytes: (() => number) | undefined
  #stopped: Parameters<DiskGuardOptions['onChange']>[0] = 'nothing'
  #polling: Job | undefined
  #isClosed = false

  private constructor(options: DiskGuardOptions) {
    const { fileSystem, directory } = options
    this.#options = options
    this.#forWrites = new DiskReserve(fileSystem, `${directory}/reserve-writes`)
    this.#forStart = new DiskReserve(fileSystem, `${directory}/reserve-start`)
  }

  /** Releases the reserves if recovery may need their space. */
  static async open(options: DiskGuardOptions): Promise<DiskGuard> {
    const guard = new DiskGuard(options)
    await guard.#measure()
    if (guard.#space.freeBytes < guard.#marginBytes) {
      await guard.#forStart.release()
      await guard.#forWrites.release()
      await guard.#measure()
    }
    return guard
  }

  get totalBytes(): number {
    return this.#space.totalBytes
  }

  get freeBytes(): number {
    const unmeasured = copies * (this.#admittedBytes - this.#measuredBytes)
    const owed = this.#missingIn(this.#forStart) + this.#missingIn(this.#forWrites)
    return this.#space.freeBytes - unmeasured - owed - this.#rewriteBytes
  }

  get isNearlyFull(): boolean {
    return this.freeBytes < this.roomForKeys.reserveBytes
  }

  /** Whether a transfer of records did not fit, and is still being repeated. */
  get isTransferStalled(): boolean {
    return this.#transfers.isStalled(this.#options.clock.nowMs())
  }

  /** The space until keys are rejected. It falls below the reserve a margin before {@link isNearlyFull}. */
  get roomForKeys(): { readonly freeBytes: number; readonly reserveBytes: number } {
    const tenthBytes = Math.min(this.totalBytes / 10, maxWarningBytes)
    return {
      freeBytes: this.freeBytes - margins.keys * this.#marginBytes,
      reserveBytes: Math.max(tenthBytes, (margins.records + 1) * this.#marginBytes),
    }
  }

  /** Starts maintaining the reserves. They grow with `storedBytes`, so a small store stays small. */
  start(storedBytes: () => number): void {
    this.#storedBytes = storedBytes
    this.#pollIfLimited()
  }

  isLow(growth: Growth): boolean {
    return this.spareBytes(growth) < 0
  }

  spareBytes(growth: Growth): number {
    return this.freeBytes - margins[growth] * this.#marginBytes
  }

  admit(growth: Growth, bytes: number): boolean {
    const spareBytes = this.spareBytes(growth)
    const maxAgeMs = spareBytes < ampleBytes || this.#polling === undefined ? freshMs : 2 * pollMs
    if (this.#options.clock.nowMs() - this.#measuredMs >= maxAgeMs) void this.#measure()
    const fits = spareBytes >= 0 && this.#space.freeBytes >= copies * bytes + this.#marginBytes / 2
    if (growth === 'transferred-records')
      this.#transfers.record(bytes, fits, this.#options.clock.nowMs())
    if (!fits) return false
    this.#admittedBytes += bytes
    if (growth === 'keys') this.#recentKeyBytes += bytes
    // Measure early, so that the estimate alone rarely rejects a write.
    if (copies * (this.#admittedBytes - this.#measuredBytes) > spareBytes / 2) void this.#measure()
    return true
  }

  trackSnapshots(newestBytes: number, writtenBytes: number): void {
    this.#snapshots = { newestBytes, writtenBytes }
  }

  async releaseReserve(): Promise<boolean> {
    const isReleased = await this.#forWrites.release()
    await this.#measure()
    return isReleased
  }

  /** Keeps the reserve files. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#polling?.close()
    await this.#measuring
  }

  get #marginBytes(): number {
    return Math.min(this.#space.totalBytes / 16, maxMarginBytes)
  }

  /** Freeing space takes space, because the remaining rows are written before the old files go. */
  get #rewriteBytes(): number {
    const rowBytes = this.#engineBytes + this.#recentKeyBytes
    if (this.#measuredSnapshots === undefined) {
      return Math.max(0, compactionBytes(rowBytes) - this.#marginBytes)
    }
    const { newestBytes, writtenBytes } = this.#measuredSnapshots
    // Two snapshots are kept, so the next one keeps the space by which the rows have grown.
    const grownBytes = Math.max(0, rowBytes - newestBytes)
    return Math.max(0, snapshotBytes(rowBytes) + grownBytes - writtenBytes)
  }

  #missingIn(reserve: DiskReserve): number {
    return Math.max(0, this.#reserveBytes - reserve.sizeBytes)
  }

  #measure(): Promise<void> {
    const { fileSystem, directory, clock } = this.#options
    const admittedBytes = this.#admittedBytes
    const snapshots = this.#snapshots
    this.#measuredMs = clock.nowMs()
    this.#measuring ??= measureSpace(fileSystem, directory).then((space) => {
      this.#measuring = undefined
      this.#space = space
      this.#measuredBytes = admittedBytes
      this.#measuredSnapshots = snapshots
      this.#pollIfLimited()
    })
    return this.#measuring
  }

  #pollIfLimited(): void {
    const storedBytes = this.#storedBytes
    if (storedBytes === undefined || this.#isClosed || !Number.isFinite(this.totalBytes)) return
    let isMeasured = true
    let earlierKeyBytes = 0
    const run = async (closing: CancelSignal): Promise<void> => {
      if (!isMeasured) await this.#measure()
      isMeasured = false
      if (closing.aborted) return
      this.#engineBytes = storedBytes()
      // That size can be a poll old, so the keys admitted since then still count in full.
      const newKeyBytes = this.#recentKeyBytes - earlierKeyBytes
      this.#recentKeyBytes = Math.max(newKeyBytes, Math.floor(this.#recentKeyBytes / 2))
      earlierKeyBytes = this.#recentKeyBytes
      await this.#keepReserves(closing)
      this.#report()
    }
    this.#polling ??= new Job('measuring free disk space', { clock: this.#options.clock, run })
  }

  async #keepReserves(closing: CancelSignal): Promise<void> {
    if (!Number.isFinite(this.totalBytes)) return
    const usedBytes = Math.max(minReserveBytes, this.#engineBytes + this.#admittedBytes)
    const wanted = Math.min(2 ** Math.ceil(Math.log2(usedBytes)), maxReserveBytes)
    this.#reserveBytes = Math.floor(Math.min(wanted, this.#marginBytes))
    if (this.#space.freeBytes < this.#marginBytes / 8) await this.releaseReserve()
    for (const reserve of [this.#forStart, this.#forWrites]) {
      const missingBytes = this.#missingIn(reserve)
      if (missingBytes === 0) continue
      await reserve.grow(this.#reserveBytes, this.#space.freeBytes - this.#marginBytes, closing)
      await this.#measure()
    }
  }

  #report(): void {
    const forRecords = this.isLow('records') ? 'records' : 'nothing'
    const stopped = this.isLow('keys') ? 'records and keys' : forRecords
    if (stopped === this.#stopped) return
    this.#stopped = stopped
    this.#options.onChange(stopped)
  }
}
