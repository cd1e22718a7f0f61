import { invariant, MetastoreError } from '../../base/errors/errors.js'
import type { ByteWriter } from './format.js'
import type { LogStart, SegmentWriter } from './segment-writer.js'

export interface Waiting<Item> {
  readonly item: Item
  resolve(): void
  reject(error: Error): void
}

/** The oldest `count` waiting items, encoded as one frame. */
export interface EncodedBatch {
  readonly count: number
  /** Undefined if the batch needs no write. */
  readonly frame: ByteWriter | undefined
  /** The preceding log state, used if a new segment header is needed. */
  readonly before: LogStart
  /** Called once the batch is durable, before the next one is encoded. */
  readonly onDurable?: () => void
}

export interface GroupCommitOptions<Item> {
  /** Encodes at least one item. The frame of the previous batch may be reused. */
  encode(waiting: readonly Waiting<Item>[]): EncodedBatch
  /** Converts a failed write to the error that all later appends reject with. */
  toFailure(what: string, cause: unknown): MetastoreError
  /** Delays the first batch by a microtask, so that other callers can join it. */
  readonly defersStart: boolean
  /** Called after each batch is written. The batch is acknowledged once the result resolves. */
  readonly beforeAcknowledging?: () => Promise<void> | undefined
}

/**
 * Writes and syncs one batch at a time; items added meanwhile form the next batch. The first
 * failure is permanent, because the on-disk state is unknown after it.
 */
export class GroupCommit<Item> {
  /** Total size of the frames written. */
  writtenBytes = 0
  readonly #segments: SegmentWriter
  readonly #options: GroupCommitOptions<Item>
  #waiting: Waiting<Item>[] = []
  #busy = false
  #writing: Promise<void> | undefined
  #failure: MetastoreError | undefined
  #closing: Promise<void> | undefined

  constructor(segments: SegmentWriter, options: GroupCommitOptions<Item>) {
    this.#segments = segments
    this.#options = options
  }

  /** Why no more items are accepted: a failed write, or {@link close}. */
  get rejection(): MetastoreError | undefined {
    return this.#failure ?? (this.#closing && new MetastoreError('server-stopped'))
  }

  /** Resolves once the item and all earlier ones are durable. */
  add(item: Item): Promise<void> {
    const { rejection } = this
    if (rejection !== undefined) return Promise.reject(rejection)
    return new Promise((resolve, reject) => {
      this.#waiting.push({ item, resolve, reject })
      if (this.#busy) return
      this.#busy = true
      this.#writing = this.#writeWaiting()
    })
  }

  /**
   * Waits for pending writes and then for `background`, and closes the files. Idempotent.
   *
   * `writeLast` runs unless a write has failed. It should write a frame that confirms the earlier
   * ones, so that their corruption is never mistaken for a torn write.
   */
  close(background: () => Promise<void> | undefined, writeLast: () => Promise<void>) {
    this.#closing ??= (async () => {
      await this.#writing
      await background()
      invariant(this.#waiting.length === 0, 'every write has settled when the log closes')
      await this.#segments.close(this.#failure === undefined ? writeLast : undefined)
    })()
    return this.#closing
  }

  async #writeWaiting(): Promise<void> {
    if (this.#options.defersStart) await Promise.resolve()
    while (this.#waiting.length > 0) {
      const { count, frame, before, onDurable } = this.#options.encode(this.#waiting)
      const batch = this.#waiting
      this.#waiting = batch.splice(count)
      try {
        invariant(count > 0 && count === batch.length, 'a batch has one or more waiting items')
        invariant(this.#failure === undefined, 'nothing is written after a failed write')
        const bytes = frame === undefined ? 0 : await this.#segments.write(frame, before)
        const extra = this.#options.beforeAcknowledging?.()
        if (extra !== undefined) await extra
        this.writtenBytes += bytes
        onDurable?.()
        for (const { resolve } of batch) resolve()
      } catch (error) {
        this.#failure = this.#options.toFailure(`writing ${this.#segments.path}`, error)
        for (const { reject } of [...batch, ...this.#waiting.splice(0)]) reject(this.#failure)
      }
    }
    this.#busy = false
  }
}
