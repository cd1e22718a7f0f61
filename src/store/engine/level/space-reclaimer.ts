import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { readFailure } from '../../../base/disk/io-errors.js'
import type { ByteString } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import type { Clock } from '../../../base/time/clock.js'
import { closedError, type EngineSizes, type RowChanges } from '../engine.js'
import { TaskQueue } from '../scan-scheduling.js'
import { internalPrefix } from './batch-writer.js'
import type { LevelDatabase } from './level-database.js'

/** Bytes compared after the common prefix. Six fit exactly in a double. */
const comparedBytes = 6
/** No larger than a table. Smaller parts would be slow to find among large rows. */
const maxPartBytes = 1024 * 1024

/** A subrange of rows that starts where the previous one ends. */
interface Part {
  readonly end: ByteString
  readonly bytes: number
}

/**
 * Reclaims the space of deleted and overwritten rows by forcing LevelDB compactions. LevelDB
 * compacts automatically only when a level grows too large, which may never happen.
 */
export class SpaceReclaimer {
  readonly #database: LevelDatabase
  readonly #write: (changes: RowChanges) => Promise<void>
  readonly #stepBytes: number
  readonly #tasks = new TaskQueue()
  #closed = false

  /** `write` resolves when the changes are in LevelDB. */
  constructor(
    database: LevelDatabase,
    write: (changes: RowChanges) => Promise<void>,
    stepBytes: number,
  ) {
    this.#write = write
    this.#database = database
    this.#stepBytes = stepBytes
  }

  /** @throws MetastoreError `request-canceled`, `server-stopped`, `no-space`, `disk-failed` */
  async reclaim(signal: CancelSignal): Promise<void> {
    const parts = await this.#partsOf('', internalPrefix)
    // LevelDB skips last-level tables unless a newer write overlaps them, so delete a nonexistent
    // row in each part.
    await this.#write(new Map(parts.map(({ end }) => [end + internalPrefix, undefined])))
    let from = ''
    let bytesInStep = 0
    for (const { end: to, bytes } of parts) {
      bytesInStep += bytes
      if (bytesInStep < this.#stepBytes && to !== internalPrefix) continue
      bytesInStep = 0
      await this.#tasks.run(async () => {
        if (this.#closed) throw closedError('engine')
        if (signal.aborted) throw new MetastoreError('request-canceled')
        await this.#database.compactRange(from, to).catch(rejectRead)
      })
      from = to
    }
    // LevelDB reports a failed compaction only to the next write.
    await this.#write(new Map([[internalPrefix + internalPrefix, undefined]]))
  }

  /** Resolves after the current step. Idempotent. */
  async close(): Promise<void> {
    this.#closed = true
    await this.#tasks.run(async () => {})
  }

  /** Halves the range until its parts are small enough. */
  async #partsOf(low: ByteString, high: ByteString): Promise<Part[]> {
    if (this.#closed) throw closedError('engine')
    const bytes = await this.#database.approximateSize(low, high).catch(rejectRead)
    const middle =
      bytes <= Math.min(this.#stepBytes / 4, maxPartBytes) ? undefined : between(low, high)
    if (middle === undefined) return [{ end: high, bytes }]
    return [...(await this.#partsOf(low, middle)), ...(await this.#partsOf(middle, high))]
  }
}

function rejectRead(thrown: unknown): never {
  throw readFailure(thrown)
}

/**
 * Returns a byte string about halfway between `low` and `high`, or undefined if they are too close.
 * Requires `low` < `high`.
 */
export function between(low: ByteString, high: ByteString): ByteString | undefined {
  let common = 0
  while (common < low.length && low[common] === high[common]) common++
  const lowest = toNumber(low, common)
  const middle = Math.floor((lowest + toNumber(high, common)) / 2)
  return middle === lowest ? undefined : low.slice(0, common) + fromNumber(middle)
}

function toNumber(text: ByteString, offset: number): number {
  let number = 0
  for (let index = offset; index < offset + comparedBytes; index++) {
    number = number * 256 + (index < text.length ? text.charCodeAt(index) : 0)
  }
  return number
}

function fromNumber(number: number): ByteString {
  const bytes = Buffer.alloc(comparedBytes)
  bytes.writeUIntBE(number, 0, comparedBytes)
  return bytes.toString('latin1')
}

/** Cached sizes are refreshed after this time. */
const maxAgeMs = 1000
/** LevelDB's estimate leaves out a table's last block, which in a small store is the only one. */
const minInUseBytes = 4096

/** Measures a database's size on disk, on demand and in the background. */
export class FolderSize {
  readonly #database: LevelDatabase
  readonly #folder: string
  readonly #clock: Clock
  #sizes: EngineSizes = { totalBytes: 0, inUseBytes: 0 }
  #measuredAtMs = Number.NEGATIVE_INFINITY
  #running: Promise<void> | undefined

  constructor(database: LevelDatabase, folder: string, clock: Clock) {
    this.#database = database
    this.#folder = folder
    this.#clock = clock
  }

  /** Returns the last measurement. */
  current(): EngineSizes {
    const nowMs = this.#clock.nowMs()
    if (this.#running === undefined && nowMs - this.#measuredAtMs >= maxAgeMs) {
      this.#running = this.measure().finally(() => {
        this.#running = undefined
      })
    }
    return this.#sizes
  }

  /** Resolves when no measurement is in progress. */
  async settled(): Promise<void> {
    await this.#running
  }

  /** Keeps the previous measurement on failure. */
  async measure(): Promise<void> {
    this.#measuredAtMs = this.#clock.nowMs()
    try {
      const files = await this.#fileSizes()
      const tableBytes = await this.#database.approximateSize('', internalPrefix)
      let totalBytes = 0
      let logBytes = 0
      for (const [name, sizeBytes] of files) {
        totalBytes += sizeBytes
        if (name.endsWith('.log')) logBytes += sizeBytes
      }
      const inUseBytes = Math.min(totalBytes, Math.max(tableBytes + logBytes, minInUseBytes))
      this.#sizes = { totalBytes, inUseBytes }
    } catch {}
  }

  async #fileSizes(): Promise<[string, number][]> {
    const names = await readdir(this.#folder)
    const sizes = await Promise.all(names.map((name) => this.#fileSize(name)))
    return names.map((name, index) => [name, sizes[index] ?? 0])
  }

  /** Returns 0 if LevelDB has deleted the file. */
  async #fileSize(name: string): Promise<number> {
    const status = await stat(join(this.#folder, name)).catch(() => undefined)
    return status?.size ?? 0
  }
}
