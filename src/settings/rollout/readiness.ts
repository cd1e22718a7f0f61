import { type Clock, pause, type Timer } from '../../base/time/clock.js'

/** Without `--ready`, a program is ready once it has run for this long. */
const survivalMs = 3000
export const defaultTimeoutMs = 30_000
const probePauseMs = 250
const overduePauseMs = 5000
/** A lapse is a series of failed probes after a success. These limits tell it from a failure. */
const maxLapseMs = 5000
const maxLapses = 3

/** Checks the program once. Rejects with a {@link ProbeError} if it fails, or once `signal` aborts. */
export type Probe<Values> = (values: Values, signal: AbortSignal) => Promise<void>

export interface ProbeError extends Error {
  /** What the probe printed, which may quote a value. */
  readonly output?: string
  /** Set if the probe is a command that has exited. */
  readonly exitCode?: number | undefined
}

/** Resolves once the program is ready or `signal` aborts. It keeps waiting after `onOverdue`. */
export type Readiness<Values> = (
  values: Values,
  signal: AbortSignal,
  onOverdue: (reason: string) => void,
) => Promise<void>

export interface ReadinessOptions<Values> {
  readonly clock: Clock
  readonly probe: Probe<Values> | undefined
  /** What a reason calls the probe. Defaults to `--ready`. */
  readonly probeName?: string | undefined
  /** How long the program must stay ready. */
  readonly minReadyMs?: number | undefined
  readonly timeoutMs?: number | undefined
  readonly report: (message: string) => void
  /** Hears why the first probe of a start has failed, unless `report` does. */
  readonly onFirstFailure?: ((reason: string) => void) | undefined
}

export function readinessOf<Values>(options: ReadinessOptions<Values>): Readiness<Values> {
  const { clock, probe, timeoutMs = defaultTimeoutMs, minReadyMs = 0, report } = options
  if (probe === undefined) {
    return (_values, signal) => pause(clock, survivalMs + minReadyMs, signal)
  }
  return async (values, signal, onOverdue) => {
    let last: ProbeError | undefined
    let readySinceMs: number | undefined
    let problem = `${options.probeName ?? '--ready'} did not succeed within ${timeoutMs / 1000} s`
    let hasTimedOut = false
    let isOverdue = false
    let hasFailed = false
    let lapses = 0
    /** Set while a lapse is within the limits. */
    let grace: Timer | undefined
    /** How long the last successful probe took, which the end of a lapse takes to show. */
    let probeMs = 0
    // The timeout limits the time until the program is ready, and not the time that it stays so.
    const checkOverdue = (): void => {
      if (!hasTimedOut || isOverdue || readySinceMs !== undefined || grace || signal.aborted) return
      isOverdue = true
      if (last !== undefined) report(describeFailure(last))
      onOverdue(problem)
    }
    const endGrace = (): void => {
      grace?.cancel()
      grace = undefined
    }
    const timer = clock.schedule(timeoutMs, () => {
      hasTimedOut = true
      checkOverdue()
    })
    while (!signal.aborted) {
      await pause(clock, isOverdue ? overduePauseMs : probePauseMs, signal)
      const startMs = clock.nowMs()
      last = await probe(values, signal).then(
        () => undefined,
        (error: ProbeError) => error,
      )
      if (last === undefined) {
        endGrace()
        probeMs = clock.nowMs() - startMs
        readySinceMs ??= clock.nowMs()
        if (clock.nowMs() - readySinceMs >= minReadyMs) break
        problem = `the program did not stay ready for ${minReadyMs / 1000} s`
        continue
      }
      if (readySinceMs !== undefined && ++lapses <= maxLapses) {
        grace = clock.schedule(maxLapseMs + probeMs, () => {
          endGrace()
          checkOverdue()
        })
      }
      readySinceMs = undefined
      checkOverdue()
      if (!hasFailed && !isOverdue && !signal.aborted)
        options.onFirstFailure?.(describeFailure(last))
      hasFailed = true
    }
    endGrace()
    timer.cancel()
  }
}

/** The result may quote a value, so it belongs only in the log. */
export function describeFailure({ message, output }: ProbeError): string {
  return [message, output].filter(Boolean).join(': ')
}
