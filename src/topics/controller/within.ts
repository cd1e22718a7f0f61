import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Clock, withDeadline } from '../../base/time/clock.js'

/** Runs `work` with a timeout. On timeout, aborts its signal and returns false. */
export async function within(
  clock: Clock,
  timeoutMs: number,
  signal: CancelSignal | undefined,
  work: (signal: CancelSignal) => Promise<void>,
): Promise<boolean> {
  const late = new MetastoreError('deadline-exceeded')
  return withDeadline({ clock, timeoutMs, signal, timeoutError: () => late }, async (source) => {
    try {
      await work(source)
      return true
    } catch (error) {
      if (source.reason !== late) throw error
      return false
    }
  })
}
