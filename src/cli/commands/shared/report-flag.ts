import { configurationError } from '../../../base/errors/errors.js'
import { type Clock, systemClock } from '../../../base/time/clock.js'
import { ProcessRef } from '../../../base/time/process-ref.js'
import type { StoreCalls } from '../../../client/index.js'
import type { Rpc } from '../../../client/transport/rpc.js'
import { type Identity, Reporter } from '../../../settings/index.js'
import { printProblem } from '../../output/printing.js'
import type { CommandProcess } from '../../serve/serve.js'

/**
 * Returns the reporter that `--report` asks for, if any.
 * @throws MetastoreError `configuration-invalid`
 */
export function reporterOf(
  under: string | undefined,
  store: StoreCalls & Rpc,
  watched: { readonly prefixes: readonly string[]; readonly exact?: boolean },
  stderr: CommandProcess['stderr'],
  { clock, identity }: { readonly clock: Clock; readonly identity?: Identity } = {
    clock: systemClock,
  },
): Reporter | undefined {
  if (under === undefined) return undefined
  if (under === '') throw configurationError('--report: must not be empty')
  const connection = {
    calls: store,
    rpc: store,
    clock,
    processRef: new ProcessRef(),
    close: async () => {},
  }
  const onWarning = (message: string) => printProblem(stderr, `warning: ${message}`)
  return new Reporter({
    ...watched,
    connection,
    identity,
    under,
    optionName: '--report',
    onWarning,
  })
}
