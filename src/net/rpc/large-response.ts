import { CancelSource } from '../../base/async/cancel-signal.js'
import type { Claimant } from '../../base/budgets/fair-budget.js'
import type { ClientId } from '../../base/budgets/fair-queue.js'
import type { ResponseMemory } from '../../base/budgets/response-memory.js'
import type { Evictable } from '../../base/budgets/response-pool.js'
import { UnsentResponses } from '../../base/budgets/unsent-responses.js'
import type { Timer } from '../../base/time/clock.js'

/** The transport gets another chunk whenever it has less than one left. */
export const chunkBytes = 64 * 1024
/** A fast reader is done by then, and never causes a second read. */
const evictAfterMs = 1000

/** A piece of an encoded message, cut like a part of `Codec.encodeParts`. */
export interface Segment {
  readonly sizeBytes: number
  bytes: Buffer | undefined
  /** Returns the same bytes again. Without it, they stay in memory. */
  reload?(claimant: Claimant): Promise<Buffer>
}

/** Keeps the data of a message's segments readable. */
export interface SegmentSource {
  /** Returns false if it is too late. Idempotent, like {@link unpin}. */
  pin(): boolean
  unpin(): void
}

export interface SegmentedMessage {
  readonly segments: Segment[]
  readonly source?: SegmentSource
}

export interface ChunkSink {
  readonly client: ClientId
  /** Whether it converts the message, and so needs whole fields and a first pass to measure them. */
  readonly converts: boolean
  unsentBytes(): number
  send(chunk: Buffer): void
  /** Called once, after the last chunk or a reset. */
  end(): void
  /** Resets the call for lack of memory, or because of `error`. Must close the response. */
  reset(error?: unknown): void
}

/**
 * Hands a message to its transport as the socket drains. If the reader is slow or the memory is
 * needed, the unsent segments are dropped, and read again when their turn comes.
 */
export class LargeResponse implements Evictable {
  readonly #memory: ResponseMemory
  readonly #sink: ChunkSink
  readonly #source: SegmentSource | undefined
  /** The next one is last. */
  readonly #segments: Segment[]
  readonly #held: UnsentResponses
  readonly #closed = new CancelSource()
  #offset = 0
  #isEvicted = false
  #isBusy = false
  #timer: Timer | undefined

  constructor(memory: ResponseMemory, { segments, source }: SegmentedMessage, sink: ChunkSink) {
    this.#memory = memory
    this.#sink = sink
    this.#source = source
    this.#segments = (sink.converts ? segments.concat(segments) : segments).reverse()
    const { client } = sink
    this.#held = new UnsentResponses(memory, { client, pool: memory.large, reset: sink.reset })
  }

  start(sizeBytes: number): void {
    // Segments share their buffers, so sending some of them frees nothing.
    this.#hold(sizeBytes)
    this.#evictLater()
    this.#send()
    if (this.#memory.large.waitingCount > 0) this.evict()
  }

  onSent(bytes: number): void {
    this.#held.progress.advance(bytes)
    this.#send()
  }

  /** Sends as many chunks as the transport has room for. */
  #send(): void {
    if (this.#isBusy || this.#closed.aborted) return
    this.#isBusy = true
    for (let next = this.#segments.at(-1); next !== undefined; next = this.#segments.at(-1)) {
      if (this.#sink.unsentBytes() >= chunkBytes) break
      if (next.bytes === undefined) {
        void this.#reload(next)
        return
      }
      this.#sink.send(this.#takeChunk(next.bytes))
    }
    this.#isBusy = false
    if (this.#segments.length === 0) this.close()
  }

  evict(): void {
    if (!this.#memory.large.evictables.delete(this) || !this.#source?.pin()) return
    for (const segment of this.#isEvicted ? this.#segments.slice(-1) : this.#segments) {
      if (segment.reload !== undefined) segment.bytes = undefined
    }
    this.#isEvicted = true
    this.#held.set(0)
  }

  /** Idempotent. */
  close(): void {
    if (this.#closed.aborted) return
    this.#closed.abort(undefined)
    this.#timer?.cancel()
    this.#segments.length = 0
    this.#memory.large.evictables.delete(this)
    this.#source?.unpin()
    this.#held.set(0)
    this.#sink.end()
  }

  #takeChunk(bytes: Buffer): Buffer {
    const end = this.#sink.converts ? bytes.length : this.#offset + chunkBytes
    const chunk = bytes.subarray(this.#offset, end)
    this.#offset = end < bytes.length ? end : 0
    if (this.#offset === 0) {
      const segment = this.#segments.pop()
      // It may still be listed for the second pass.
      if (this.#isEvicted && segment?.reload !== undefined) segment.bytes = undefined
      if (this.#isEvicted) this.#held.set(0)
    }
    // A view would keep its whole buffer in memory after an eviction.
    return this.#source === undefined ? chunk : Buffer.from(chunk)
  }

  async #reload(segment: Segment): Promise<void> {
    try {
      segment.bytes = await segment.reload?.({ client: this.#sink.client, signal: this.#closed })
      if (this.#closed.aborted) return
      this.#isBusy = false
      // Sending comes first, so that every reload makes progress even if it is evicted at once.
      this.#send()
      if (this.#segments.at(-1) === segment) this.#hold(segment.sizeBytes)
    } catch (error) {
      if (!this.#closed.aborted) this.#sink.reset(error)
    }
  }

  #hold(bytes: number): void {
    if (this.#source !== undefined) this.#memory.large.evictables.add(this)
    this.#held.set(bytes)
  }

  #evictLater(): void {
    if (this.#source === undefined || this.#closed.aborted) return
    this.#timer = this.#memory.clock.schedule(evictAfterMs, () => {
      this.evict()
      // The reader can still continue, unless its revision is compacted first.
      if (this.#held.progress.isGone) this.#source?.unpin()
      this.#evictLater()
    })
  }
}
