import type { ClientId } from './fair-queue.js'
import { TransferProgress } from './progress.js'
import type { ResponseMemory } from './response-memory.js'
import type { Backlog, ResponsePool } from './response-pool.js'

/** Approximate memory of a call that stays open for its unsent responses. */
const callBytes = 2048

export interface UnsentOptions {
  readonly client: ClientId
  readonly pool: ResponsePool
  /** Must reset the call and drop its responses. */
  readonly reset: () => void
  /** How much of the unsent bytes is the call's own, if the rest is in shared buffers. */
  readonly maxOwnBytes?: number | undefined
}

/** The responses of one call that the socket has not taken yet. */
export class UnsentResponses implements Backlog {
  readonly client: ClientId
  readonly progress: TransferProgress
  readonly #memory: ResponseMemory
  readonly #options: UnsentOptions
  /** `end` is the value of `#sentBytes` at which the buffers are no longer needed. */
  readonly #shared: { readonly buffers: readonly Buffer[]; readonly end: number }[] = []
  #unsentBytes = 0
  #sentBytes = 0

  constructor(memory: ResponseMemory, options: UnsentOptions) {
    this.client = options.client
    this.progress = new TransferProgress(memory.clock)
    this.#memory = memory
    this.#options = options
  }

  get unsentBytes(): number {
    return this.#unsentBytes
  }

  /** A shared buffer stays whole until its last byte is sent. */
  bytesIn(pool: ResponsePool): number {
    if (pool !== this.#memory.events) return this.#ownBytes
    return this.#shared
      .flatMap(({ buffers }) => buffers)
      .reduce((sum, { length }) => sum + length, 0)
  }

  get #ownBytes(): number {
    const ownBytes = Math.min(this.#unsentBytes, this.#options.maxOwnBytes ?? this.#unsentBytes)
    return ownBytes > 0 ? ownBytes + callBytes : 0
  }

  /** Records how many bytes are unsent now. `shared` holds the new bytes, and counts once for all calls. */
  set(unsentBytes: number, shared?: readonly Buffer[]): void {
    const change = Math.max(unsentBytes, 0) - this.#unsentBytes
    if (change === 0) return
    const { pool } = this.#options
    const chargedBytes = this.#ownBytes
    if (this.#unsentBytes === 0) this.progress.restart()
    this.#unsentBytes += change
    if (change < 0) this.#onSent(-change)
    else if (shared !== undefined) {
      this.#shared.push({ buffers: shared, end: this.#sentBytes + unsentBytes })
      this.#memory.countShared(shared, 1)
    }
    const addedBytes = this.#ownBytes - chargedBytes
    if (this.#ownBytes === 0) pool.backlogs.delete(this)
    else pool.backlogs.add(this)
    if (this.#shared.length === 0) this.#memory.events.backlogs.delete(this)
    else this.#memory.events.backlogs.add(this)
    if (addedBytes !== 0) pool.charge(this.client, addedBytes)
    this.#memory.countUnsent(this, addedBytes)
    if (change > 0) this.#memory.limitOverdraft(this)
  }

  discard(): void {
    this.set(0)
    this.#options.reset()
  }

  #onSent(bytes: number): void {
    this.progress.advance(bytes)
    this.#sentBytes += bytes
    for (let next = this.#shared[0]; next && next.end <= this.#sentBytes; next = this.#shared[0]) {
      this.#shared.shift()
      this.#memory.countShared(next.buffers, -1)
    }
  }
}
