// Probes a program that has been ready.

import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { Probe, ProbeError } from './readiness.js'

const healthyPauseMs = 2000
const failingPauseMs = 1000
/** A probe that takes this much longer than the last successful one has failed. */
const slackMs = 5000

export interface HealthOptions<Values> {
  readonly clock: Clock
  readonly probe: Probe<Values>
  readonly values: Values
  /** How long the last successful probe took. */
  probeMs(): number
  /** Receives the number of failures in a row, which is 0 after a success. */
  onResult(failures: number, error: ProbeError | undefined): void
}

export async function keepProbing<Values>(
  { clock, probe, values, probeMs, onResult }: HealthOptions<Values>,
  signal: CancelSignal,
): Promise<void> {
  for (let failures = 0; ; ) {
    await pause(clock, failures === 0 ? healthyPauseMs : failingPauseMs, signal)
    if (signal.aborted) return
    const probing = new AbortController()
    const abort = (): void => probing.abort()
    const timer = clock.schedule(slackMs + 2 * probeMs(), abort)
    signal.addEventListener('abort', abort)
    const error = await probe(values, probing.signal).then(
      () => undefined,
      (error: ProbeError) => (probing.signal.aborted ? new Error('the probe timed out') : error),
    )
    timer.cancel()
    signal.removeEventListener('abort', abort)
    if (signal.aborted) return
    failures = error === undefined ? 0 : failures + 1
    onResult(failures, error)
  }
}
