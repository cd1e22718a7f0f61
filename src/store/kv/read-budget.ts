import { ByteBudget, type ByteShare } from '../../base/byte-budget.js'
import type { Clock } from '../../base/clock.js'
import { isPromise } from '../../base/realm.js'

const defaultMaxReadBytes = 256 * 1024 * 1024
/** Smaller responses do not count against the budget during encoding. */
const smallResponseBytes = 64 * 1024

/** After a response of this size is served from memory, reads pause to let other requests run. */
const largeResponseBytes = 1024 * 1024
/** Approximate throughput of reading, encoding and sending. */
const bytesPerMs = 1024 * 1024

/** The pause after a large read equals the estimated time to read and send it. */
function restMsAfter(bytes: number): number {
  return bytes / bytesPerMs
}

/**
 * Limits the total memory of concurrent reads, and pauses reads after a large one so that other
 * requests are not starved.
 */
export class ReadBudget {
  readonly #budget: ByteBudget
  readonly #clock: Clock
  readonly #nextTurn: () => Promise<void>
  /** Whether reads are paused after a large response. */
  #rests = false
  /** Paused reads, in arrival order. */
  #waiting: (() => void)[] = []

  /** `nextTurn` yields to the event loop. */
  constructor(clock: Clock, nextTurn: () => Promise<void>, maxReadBytes = defaultMaxReadBytes) {
    this.#budget = new ByteBudget(maxReadBytes)
    this.#clock = clock
    this.#nextTurn = nextTurn
  }

  /** Await this before a multi-key read. Returns undefined if the read can start immediately. */
  turn(): Promise<void> | undefined {
    if (!this.#rests && this.#waiting.length === 0) return undefined
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  /**
   * Returns a share for a read that spans several responses. The caller must release it, even on
   * error.
   */
  share(): ByteShare {
    return this.#budget.share()
  }

  /**
   * Runs a read with its own share of the budget.
   * @throws MetastoreError `too-many-requests`, and the errors of `read`
   */
  async run<T>(read: (share: ByteShare) => T | Promise<T>): Promise<T> {
    const share = this.#budget.share()
    try {
      const result = read(share)
      if (isPromise(result)) return await result
      if (share.sizeBytes >= largeResponseBytes) this.#restAfter(share.sizeBytes)
      return result
    } catch (error) {
      share.release()
      throw error
    } finally {
      if (share.sizeBytes <= smallResponseBytes) share.release()
      else void this.#releaseEncoded(share)
    }
  }

  #restAfter(bytes: number): void {
    if (this.#rests) return
    this.#rests = true
    this.#clock.schedule(restMsAfter(bytes), () => {
      this.#rests = false
      void this.#admit()
    })
  }

  /** Admits one read per event loop turn, until another large read pauses them again. */
  async #admit(): Promise<void> {
    while (!this.#rests) {
      const begin = this.#waiting.shift()
      if (begin === undefined) return
      begin()
      await this.#nextTurn()
    }
  }

  /** The caller encodes the response in this event loop turn, so its memory is free by the next. */
  async #releaseEncoded(share: ByteShare): Promise<void> {
    await this.#nextTurn()
    share.release()
  }
}
