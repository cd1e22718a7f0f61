import type { Claimant } from '../../base/budgets/fair-budget.js'

const mebibyte = 1024 * 1024
const maxQueueWrites = 1000
const maxQueueBytes = 8 * mebibyte
const reservedQueueBytes = 64 * 1024
const maxMemberBytes = 64 * mebibyte

/** A write that may have to wait. */
export interface QueuedWrite extends Claimant {
  readonly sizeBytes: number
}

/** What waits in one queue. Only {@link WaitingRoom} changes it. */
export interface QueueLoad {
  writes: number
  bytes: number
}

/**
 * Bounds the writes that wait for a rule. They keep their request memory, so without a bound one
 * busy prefix would hold up the large requests of all clients.
 */
export class WaitingRoom {
  readonly #maxBytes: number
  #bytes = 0

  /** `requestBytes` is the member's budget for request bodies. */
  constructor(requestBytes: number) {
    this.#maxBytes = Math.min(requestBytes / 4, maxMemberBytes)
  }

  /** Each queue has some room of its own, so that the other queues cannot shut a prefix out. */
  hasRoom({ writes, bytes }: QueueLoad, { sizeBytes }: QueuedWrite): boolean {
    if (writes === 0) return true
    const queueBytes = bytes + sizeBytes
    if (writes >= maxQueueWrites || queueBytes > maxQueueBytes) return false
    return queueBytes <= reservedQueueBytes || this.#bytes + sizeBytes <= this.#maxBytes
  }

  /** Counts a write until `turn` settles. */
  async wait(load: QueueLoad, { sizeBytes }: QueuedWrite, turn: Promise<void>): Promise<void> {
    load.writes++
    load.bytes += sizeBytes
    this.#bytes += sizeBytes
    try {
      await turn
    } finally {
      load.writes--
      load.bytes -= sizeBytes
      this.#bytes -= sizeBytes
    }
  }
}
