import type { Random } from '../random.js'

/** The upper bounds of the first delay and of every delay. */
export interface Backoff {
  readonly firstMs: number
  readonly maxMs: number
}

/**
 * Returns the delay before retry number `retries`, counted from 0. The bound doubles each time, and
 * the delay lies in its upper half, so that clients that failed together do not retry together.
 */
export function backoffMs({ firstMs, maxMs }: Backoff, retries: number, random: Random): number {
  const boundMs = Math.min(firstMs * 2 ** retries, maxMs)
  return boundMs - random.below(Math.floor(boundMs / 2) + 1)
}
