import { abortable } from '../../base/async/cancel-signal.js'
import { asProgram, program } from '../../base/caller.js'
import type { Logger } from '../../base/logging/logger.js'
import { enableAuth, type SetupStore } from '../../store/index.js'
import type { ClusterWait } from '../cluster-wait.js'

/**
 * The auth revision starts at 1. Adding root and granting its role raise it to 3, and enabling
 * leaves it there. Disabling raises it, so up to here nobody has disabled authentication.
 */
const lastSetupRevision = 3

/**
 * Implements `--initial-auth`: returns once this member enforces authentication, or knows that the
 * cluster's users were set up without it. `wait` must have no timeout.
 */
export async function enableInitialAuth(
  store: SetupStore,
  wait: ClusterWait,
  logger: Logger,
): Promise<void> {
  const isPending = () => {
    const { enabled, authRevision } = store.auth.status(asProgram)
    return !enabled && authRevision <= lastSetupRevision
  }
  if (isPending()) {
    await wait.untilSuccess(async (signal) => {
      // A member that lags must not repeat the setup after an administrator has changed it.
      if (isPending()) await store.range({ key: Buffer.of(0) }, { signal, caller: program })
      if (isPending()) await abortable(enableAuth(store, { users: {} }), signal)
    })
  }
  if (store.auth.status(asProgram).enabled) return
  logger.warn(
    'authentication is disabled, and --initial-auth does not change a cluster that has had users; run "metastore auth enable"',
  )
}
