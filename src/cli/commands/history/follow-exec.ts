import { configurationError } from '../../../base/errors/errors.js'
import { type Clock, pause } from '../../../base/time/clock.js'
import { alteredVariables, rejectAlteredVariables } from '../../altered-text.js'
import { withoutCredentials } from '../shared/client-flags.js'
import { HookError, runHook } from '../transfer/shell-hook.js'

const retryDelaysMs = [1000, 2000, 4000, 8000]
/** A command that is killed runs again after a resume, so it gets this long to finish. */
const stopGraceMs = 5000

interface ExecOptions {
  readonly env: NodeJS.ProcessEnv
  readonly clock: Clock
  readonly stop: AbortSignal
  report(message: string): void
}

/** Rejects once the last attempt has failed, or any attempt after `stop`. */
type Exec = (revision: number, input: string) => Promise<void>

/** Returns the function that runs `--exec` for one revision. */
export function execOf(command: string | undefined, options: ExecOptions): Exec | undefined {
  if (command === undefined) return undefined
  if (command.trim() === '') throw configurationError('--exec: must not be empty')
  const { clock, stop, report } = options
  const env = withoutCredentials(options.env)
  rejectAlteredVariables(alteredVariables(options.env).filter((name) => name in env))
  const overdue = new AbortController()
  stop.addEventListener('abort', () => clock.schedule(stopGraceMs, () => overdue.abort()))
  return async (revision, input) => {
    for (let attempts = 1; ; attempts++) {
      try {
        const hook = { name: 'exec', command, env, clock, input } as const
        return await runHook(hook, undefined, overdue.signal)
      } catch (error) {
        if (!(error instanceof HookError)) throw error
        const failure = `revision ${revision}: ${error.message}`
        const delayMs = retryDelaysMs[attempts - 1]
        if (delayMs === undefined) throw new Error(`${failure}; gave up after ${attempts} attempts`)
        if (!stop.aborted) report(`warning: ${failure}; retrying in ${delayMs / 1000} s`)
        await pause(clock, delayMs, stop)
        if (stop.aborted) throw new Error(failure)
      }
    }
  }
}
