import type { Clock, Timer } from '../../../base/time/clock.js'
import { type MemberOffset, offsetWindowMs } from '../../../base/time/member-offset.js'

/** The size of the tables that compactions sync anyway. Smaller flushes only add compactions. */
const flushBytes = 4 * 1024 * 1024
/** If that much arrives any faster, throughput matters more, and the whole write buffer is used. */
const minFillMs = 4000

interface Compactable {
  compactRange(from: string, to: string): Promise<void>
}

/**
 * Flushes LevelDB's memtable early while the write rate is low. Syncing a full write buffer as one
 * table stalls the WAL's syncs, and the buffer's size is fixed while the database is open.
 */
export class MemtableFlusher {
  readonly #database: Compactable
  readonly #clock: Clock
  readonly #offset: MemberOffset
  #bytes = 0
  #sinceMs: number
  /** Set until the flush has finished, so that flushes occupy at most one pool thread. */
  #timer: Timer | undefined
  #flushing: Promise<void> | undefined
  #closed = false

  constructor(database: Compactable, clock: Clock, offset: MemberOffset) {
    this.#database = database
    this.#clock = clock
    this.#offset = offset
    this.#sinceMs = clock.nowMs()
  }

  /** Call with the size of each batch once it is durable. */
  written(bytes: number): void {
    this.#bytes += bytes
    if (this.#bytes < flushBytes || this.#closed) return
    const nowMs = this.#clock.nowMs()
    const isSlow = nowMs - this.#sinceMs >= minFillMs * (this.#bytes / flushBytes)
    this.#bytes = 0
    this.#sinceMs = nowMs
    if (!isSlow) return
    this.#timer ??= this.#clock.schedule(this.#offset() * offsetWindowMs, () => {
      this.#flushing = this.#flush()
    })
  }

  /** Resolves after the current flush. Idempotent. */
  async close(): Promise<void> {
    this.#closed = true
    this.#timer?.cancel()
    await this.#flushing
  }

  async #flush(): Promise<void> {
    // Compacting an empty range only flushes. LevelDB reports a failure to the next write.
    await this.#database.compactRange('', '').catch(() => {})
    this.#timer = undefined
  }
}
