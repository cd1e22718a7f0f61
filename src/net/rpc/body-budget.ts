import { type CallStatus, statusCodes } from './call-context.js'

/** The status of an evicted request. Its handler has not seen it, so a retry is safe. */
export const evictedStatus: CallStatus = {
  code: statusCodes.resourceExhausted,
  message: 'too many incomplete requests: this one was dropped to free memory; send it again',
}

/** One request's claim on a {@link BodyBudget}. */
export interface BodyHolder {
  readonly isAuthenticated: boolean
  /** The holder must drop its bytes and fail its request. The budget has already released them. */
  evict(): void
}

/**
 * Bounds the memory used by partially received request bodies.
 *
 * When the budget is exceeded, existing holders are evicted to admit the new one: unauthenticated
 * holders first, oldest first. A stalled sender therefore loses its own request and cannot block
 * others.
 */
export class BodyBudget {
  readonly #maxBytes: number
  /** Both maps iterate in insertion order, which is oldest first. */
  readonly #anonymous = new Map<BodyHolder, number>()
  readonly #authenticated = new Map<BodyHolder, number>()
  #usedBytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** Records that `holder` now holds `bytes` in total. May evict any holder, including this one. */
  hold(holder: BodyHolder, bytes: number): void {
    const holders = this.#holdersLike(holder)
    this.#usedBytes += bytes - (holders.get(holder) ?? 0)
    holders.set(holder, bytes)
    while (this.#usedBytes > this.#maxBytes) {
      const [victim = holder] = (
        this.#anonymous.size > 0 ? this.#anonymous : this.#authenticated
      ).keys()
      this.release(victim)
      victim.evict()
    }
  }

  /** Idempotent. */
  release(holder: BodyHolder): void {
    const holders = this.#holdersLike(holder)
    this.#usedBytes -= holders.get(holder) ?? 0
    holders.delete(holder)
  }

  #holdersLike({ isAuthenticated }: BodyHolder): Map<BodyHolder, number> {
    return isAuthenticated ? this.#authenticated : this.#anonymous
  }
}
