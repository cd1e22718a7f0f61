import type { CancelSignal } from './cancel-signal.js'
import { clearTimeout, monotonicMs, setTimeout } from './timers.js'

/** A running timer; cancelling one that has fired or was cancelled does nothing. */
export interface Timer {
  cancel(): void
}

/** The server's time source. The simulator injects its own. */
export interface Clock {
  /** Monotonic milliseconds since an arbitrary origin. */
  nowMs(): number
  /** Calls `callback` once, no earlier than `delayMs` from now. A timer keeps no process alive. */
  schedule(delayMs: number, callback: () => void): Timer
}

/** The process's monotonic clock and timers. */
export const systemClock: Clock = {
  nowMs: monotonicMs,
  schedule(delayMs: number, callback: () => void): Timer {
    const timeout = setTimeout(callback, delayMs)
    timeout.unref()
    return { cancel: () => clearTimeout(timeout) }
  },
}

/** Resolves after a while, or at once when the signal aborts. */
export function pause(clock: Clock, durationMs: number, signal: CancelSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const stop = () => {
      timer.cancel()
      resolve()
    }
    const timer = clock.schedule(durationMs, () => {
      signal.removeEventListener('abort', stop)
      resolve()
    })
    signal.addEventListener('abort', stop, { once: true })
  })
}
