import {
  mediumResponseBytes,
  Reservation,
  type ResponseMemory,
} from '../../base/budgets/response-memory.js'
import type { ResponseRoom } from '../mvcc/index.js'

/**
 * The memory of the large response of the write that is being applied. Reads wait for it. The write
 * cannot wait, so it overdraws the pool of large responses, by at most the size of one response.
 */
export class WriteResponses implements ResponseRoom {
  readonly #memory: ResponseMemory
  readonly #nextTurn: () => Promise<void>
  #reservation: Reservation | undefined

  constructor(memory: ResponseMemory, nextTurn: () => Promise<void>) {
    this.#memory = memory
    this.#nextTurn = nextTurn
  }

  tryGrow(bytes: number): boolean {
    if (bytes <= mediumResponseBytes) return true
    if (bytes > this.#memory.maxResponseBytes) return false
    if (!this.#fits(bytes)) this.#memory.large.evict()
    if (!this.#fits(bytes)) return false
    this.#reservation ??= new Reservation(this.#memory)
    this.#reservation.resize(bytes)
    return true
  }

  /** By the next turn, the host has the response and counts it until it is sent. */
  handOver(): void {
    const reservation = this.#reservation
    if (reservation === undefined) return
    this.#reservation = undefined
    void this.#nextTurn().then(() => reservation.release())
  }

  #fits(bytes: number): boolean {
    const { large, maxResponseBytes } = this.#memory
    const othersBytes = large.used - (this.#reservation?.bytes ?? 0)
    return othersBytes + bytes <= maxResponseBytes + large.capacity
  }
}
