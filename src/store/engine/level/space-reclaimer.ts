import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { readFailure } from '../../../base/disk/io-errors.js'
import type { ByteString } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { closedError, type RowChanges } from '../engine.js'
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
