import { type Clock, pause } from '../../../base/time/clock.js'
import { type HookError, runHook } from '../transfer/shell-hook.js'
import type { Readiness } from './supervisor.js'

/** Without `--ready`, a program is ready once it has run for this long. */
const survivalMs = 3000
/** Leaves time for a rejection to arrive within the minute of `instances --wait`. */
const defaultTimeoutMs = 30_000
const probePauseMs = 250
const overduePauseMs = 5000

export interface ReadinessOptions {
  readonly clock: Clock
  readonly command: string | undefined
  readonly timeoutMs: number | undefined
  readonly report: (message: string) => void
}

export function readinessOf(options: ReadinessOptions): Readiness {
  const { clock, command, timeoutMs = defaultTimeoutMs, report } = options
  if (command === undefined) return (_environment, signal) => pause(clock, survivalMs, signal)
  return async (environment, signal, onOverdue) => {
    const hook = { name: 'ready', command, env: Object.fromEntries(environment), clock } as const
    let pauseMs = probePauseMs
    let last: HookError | undefined
    const timer = clock.schedule(timeoutMs, () => {
      if (signal.aborted) return
      pauseMs = overduePauseMs
      // The output may quote a value, so it goes only to the log.
      if (last !== undefined) report([last.message, last.output].filter(Boolean).join(': '))
      onOverdue(`--ready did not succeed within ${timeoutMs / 1000} s`)
    })
    do {
      await pause(clock, pauseMs, signal)
      last = await runHook(hook, undefined, signal).then(
        () => undefined,
        (error: HookError) => error,
      )
    } while (last !== undefined && !signal.aborted)
    timer.cancel()
  }
}
