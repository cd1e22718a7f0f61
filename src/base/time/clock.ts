import { type CancelSignal, type CancelSource, withLinkedSource } from '../async/cancel-signal.js'
import { clearTimeout, maxTimerMs, monotonicMs, setTimeout, wallMs } from './timers.js'

/** A scheduled timer. Canceling it after it has fired or been canceled is a no-op. */
export interface Timer {
  cancel(): void
}

/** The server's time source. The simulator injects its own. */
export interface Clock {
  /** Monotonic milliseconds since an arbitrary origin. */
  nowMs(): number
  /** Milliseconds that also pass while the machine is suspended, but can jump in both directions. */
  wallMs?(): number
  /**
   * Calls `callback` once, after at least `delayMs`, which has no upper limit and may be infinite.
   * The timer does not keep the process alive.
   */
  schedule(delayMs: number, callback: () => void): Timer
}

/** The process's monotonic clock and timers. */
export const systemClock: Clock = {
  nowMs: monotonicMs,
  wallMs,
  schedule(delayMs: number, callback: () => void): Timer {
    if (delayMs > maxTimerMs) return scheduleInSteps(systemClock, delayMs, callback)
    const timeout = setTimeout(callback, delayMs)
    timeout.unref()
    return { cancel: () => clearTimeout(timeout) }
  },
}

/** Splits a delay into steps that Node's timers can hold. */
export function scheduleInSteps(clock: Clock, delayMs: number, callback: () => void): Timer {
  let step: Timer
  const wait = (leftMs: number): void => {
    if (leftMs <= maxTimerMs) step = clock.schedule(leftMs, callback)
    else step = clock.schedule(maxTimerMs, () => wait(leftMs - maxTimerMs))
  }
  wait(delayMs)
  return { cancel: () => step.cancel() }
}

/** Resolves after `durationMs`, or as soon as the signal aborts. */
export function pause(
  clock: Clock,
  durationMs: number,
  signal: CancelSignal | undefined,
): Promise<void> {
  if (signal?.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const stop = () => {
      timer.cancel()
      resolve()
    }
    const timer = clock.schedule(durationMs, () => {
      signal?.removeEventListener('abort', stop)
      resolve()
    })
    signal?.addEventListener('abort', stop, { once: true })
  })
}

export interface Stopwatch {
  /** The time that has certainly passed. It may leave out a suspend of the machine. */
  atLeastMs(): number
  /** Includes a suspend, but also a forward step of the wall clock, which looks the same. */
  atMostMs(): number
}

export function startStopwatch(clock: Clock): Stopwatch {
  const startMs = clock.nowMs()
  const wallStartMs = clock.wallMs?.() ?? 0
  const atLeastMs = (): number => clock.nowMs() - startMs
  return { atLeastMs, atMostMs: () => Math.max(atLeastMs(), (clock.wallMs?.() ?? 0) - wallStartMs) }
}

export interface Deadline {
  readonly clock: Clock
  readonly timeoutMs: number
  /** Aborts the work earlier, with its own reason. */
  readonly signal?: CancelSignal | undefined
  /** Creates the abort reason on timeout. Without it, the reason is undefined. */
  readonly timeoutError?: () => unknown
  /** Converts the reason of `signal`. */
  readonly cancelError?: (reason: unknown) => unknown
}

/**
 * Calls `work` with a source that aborts at the deadline, and settles like `work`, which must
 * therefore stop when the source aborts. Leaves no timer or listener behind.
 */
export function withDeadline<T>(
  { clock, timeoutMs, signal, timeoutError, cancelError }: Deadline,
  work: (source: CancelSource) => Promise<T>,
): Promise<T> {
  const run = async (source: CancelSource): Promise<T> => {
    const timer = clock.schedule(timeoutMs, () => source.abort(timeoutError?.()))
    try {
      return await work(source)
    } finally {
      timer.cancel()
    }
  }
  return withLinkedSource(signal, run, cancelError)
}

/** The wall-clock time of a cluster, in which the members overrule a wrong clock. */
export interface AgreedTime {
  /** In Unix milliseconds. */
  readonly dateMs: () => number
  /** Returns undefined if `dateMs` is up to date. Never rejects. Absent if there is only one clock. */
  readonly readClocks?: () => Promise<void> | undefined
}
