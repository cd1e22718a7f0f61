import type { CancelSignal } from '../cancel-signal.js'
import { clearTimeout, monotonicMs, setTimeout } from './timers.js'

/** A scheduled timer. Canceling it after it has fired or been canceled is a no-op. */
export interface Timer {
  cancel(): void
}

/** The server's time source. The simulator injects its own. */
export interface Clock {
  /** Monotonic milliseconds since an arbitrary origin. */
  nowMs(): number
  /** Calls `callback` once, after at least `delayMs`. The timer does not keep the process alive. */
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

/** Resolves after `durationMs`, or as soon as the signal aborts. */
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
