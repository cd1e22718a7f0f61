import type { Random } from '../random.js'

/** The upper bounds of the first delay and of every delay. */
export interface Backoff {
  readonly firstMs: number
  readonly maxMs: number
}

/** Returns the delay before retry number `retries`, counted from 0, without jitter. It doubles each time. */
export function backoffBoundMs({ firstMs, maxMs }: Backoff, retries: number): number {
  return Math.min(firstMs * 2 ** retries, maxMs)
}

/**
 * Returns a delay in the upper half of {@link backoffBoundMs}, so that clients that failed together
 * do not retry together.
 */
export function backoffMs(backoff: Backoff, retries: number, random: Random): number {
  const boundMs = backoffBoundMs(backoff, retries)
  return boundMs - random.below(Math.floor(boundMs / 2) + 1)
}
