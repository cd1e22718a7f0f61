import type { CancelSignal } from '../base/async/cancel-signal.js'
import { isTemporary } from '../base/errors/error-kinds.js'
import { sleep } from '../base/time/timers.js'

const retryMs = 50

/**
 * Repeats an idempotent step of a start while it waits for a quorum, or for a new cluster to agree on
 * its version.
 * @internal
 */
export async function whenPossible(
  step: () => Promise<void>,
  closed: CancelSignal,
  onRetry: (error: unknown) => void = () => {},
): Promise<void> {
  for (;;) {
    try {
      return await step()
    } catch (error) {
      if (!isTemporary(error) || closed.aborted) throw error
      onRetry(error)
      await sleep(retryMs)
    }
  }
}
