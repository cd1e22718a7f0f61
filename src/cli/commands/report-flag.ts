import { configurationError } from '../../base/errors/errors.js'
import { systemClock } from '../../base/time/clock.js'
import { ProcessRef } from '../../base/time/process-ref.js'
import { Reporter } from '../../client/config/reporter.js'
import type { RemoteStore } from '../../client/index.js'
import { printProblem } from '../output/printing.js'
import type { CommandProcess } from '../serve/serve.js'

/**
 * Returns the reporter that `--report` asks for, if any.
 * @throws MetastoreError `configuration-invalid`
 */
export function reporterOf(
  under: string | undefined,
  store: RemoteStore,
  watched: { readonly prefixes: readonly string[]; readonly exact?: boolean },
  stderr: CommandProcess['stderr'],
): Reporter | undefined {
  if (under === undefined) return undefined
  if (under === '') throw configurationError('--report: must not be empty')
  const connection = {
    calls: store,
    rpc: store,
    clock: systemClock,
    processRef: new ProcessRef(),
    close: async () => {},
  }
  const onWarning = (message: string) => printProblem(stderr, `warning: ${message}`)
  return new Reporter({ ...watched, connection, under, optionName: '--report', onWarning })
}
