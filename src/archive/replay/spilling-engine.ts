import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import type { MetastoreError } from '../../base/errors/errors.js'
import { type Engine, MemoryEngine, type RowChanges } from '../../store/engine/index.js'

const rowsPerCopy = 1024

/**
 * Keeps temporary rows in memory, and moves them to `disk` for good once they exceed `maxBytes`.
 * Most rows of a replay are swept soon after they are written, so LevelDB would only add cost.
 * Rows move in {@link flush}, so nothing may be committed while that runs.
 */
export class SpillingEngine implements Engine {
  readonly #disk: Engine
  readonly #maxBytes: number
  #current: Engine = new MemoryEngine()
  #isHandedOver = false
  /** The size of the values committed since the rows were last copied. */
  #writtenBytes = 0

  /** `disk` must be empty, and is closed with this engine. */
  constructor(disk: Engine, maxBytes: number) {
    this.#disk = disk
    this.#maxBytes = maxBytes
  }

  /** Returns where to load the first rows, at position 0. Many go straight to disk, in bulk. */
  loaderFor(bytes: number): Engine {
    if (bytes <= this.#maxBytes) return this
    this.#current = this.#disk
    return this.#disk
  }

  /** Ends the replay, and returns whether its rows are on disk. Later commits are a new cluster's. */
  handOver(): boolean {
    this.#isHandedOver = true
    return this.#current === this.#disk
  }

  get kind() {
    return this.#current.kind
  }

  get durablePosition() {
    return this.#disk.durablePosition
  }

  get failure() {
    return this.#disk.failure
  }

  get congested(): boolean {
    if (this.#current === this.#disk) return this.#disk.congested
    return this.#isFull || this.#writtenBytes > 2 * this.#maxBytes
  }

  get(key: ByteString) {
    return this.#current.get(key)
  }

  view() {
    return this.#current.view()
  }

  /** The old cluster's log position is not stored, because the new cluster's is lower. */
  commit(changes: RowChanges, position: number): void {
    this.#current.commit(changes, this.#isHandedOver ? position : 0)
    for (const value of changes.values()) this.#writtenBytes += value?.length ?? 0
  }

  onDurable(listener: (position: number) => void): void {
    this.#disk.onDurable(listener)
  }

  onFailure(listener: (error: MetastoreError) => void): void {
    this.#disk.onFailure(listener)
  }

  sizes() {
    return this.#current.sizes()
  }

  async flush(): Promise<void> {
    if (this.#current !== this.#disk && this.congested) {
      await this.#copyTo(this.#isFull ? this.#disk : this.#current)
    }
    await this.#current.flush()
  }

  reclaim(signal?: CancelSignal, maxWaitMs?: number) {
    return this.#current.reclaim(signal, maxWaitMs)
  }

  close() {
    return this.#disk.close()
  }

  get #isFull(): boolean {
    return this.#current.sizes().totalBytes > this.#maxBytes
  }

  /** Copying in place frees memory too: a small value keeps its whole slab of Node's buffer pool. */
  async #copyTo(engine: Engine): Promise<void> {
    using view = this.#current.view()
    const scan = view.scan({ gte: '', lt: undefined })
    while (true) {
      const rows = await scan.next(rowsPerCopy)
      if (rows.length === 0) break
      const copies = new Map(rows.map(({ key, value }) => [key, Buffer.from(value)]))
      engine.commit(copies, 0)
      if (engine.congested) await engine.flush()
    }
    this.#current = engine
    this.#writtenBytes = 0
  }
}
