// Probes a program that has been ready.

import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { ProbeError } from './readiness.js'

const healthyPauseMs = 2000
const failingPauseMs = 1000
/** A probe fails if it takes this much longer than twice the last successful one. */
const slackMs = 5000

export interface HealthOptions {
  readonly clock: Clock
  probe(signal: AbortSignal): Promise<void>
  /** How long the last successful probe took. */
  probeMs(): number
  /** Receives no error after a success. */
  onResult(startMs: number, error: ProbeError | undefined): void
}

export async function keepProbing(
  { clock, probe, probeMs, onResult }: HealthOptions,
  signal: CancelSignal,
): Promise<void> {
  for (let error: ProbeError | undefined; ; ) {
    await pause(clock, error ? failingPauseMs : healthyPauseMs, signal)
    if (signal.aborted) return
    const startMs = clock.nowMs()
    const probing = new AbortController()
    const abort = (): void => probing.abort()
    const timer = clock.schedule(slackMs + 2 * probeMs(), abort)
    signal.addEventListener('abort', abort)
    error = await probe(probing.signal).then(
      () => undefined,
      (error: ProbeError) => (probing.signal.aborted ? new Error('the probe timed out') : error),
    )
    timer.cancel()
    signal.removeEventListener('abort', abort)
    if (signal.aborted) return
    onResult(startMs, error)
  }
}
