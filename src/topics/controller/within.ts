import { type CancelSignal, withLinkedSource } from '../../base/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'

/** Runs `work` with a timeout. On timeout, aborts its signal and returns false. */
export async function within(
  clock: Clock,
  timeoutMs: number,
  signal: CancelSignal | undefined,
  work: (signal: CancelSignal) => Promise<void>,
): Promise<boolean> {
  const late = new MetastoreError('deadline-exceeded')
  return withLinkedSource(signal, async (source) => {
    const timer = clock.schedule(timeoutMs, () => source.abort(late))
    try {
      await work(source)
      return true
    } catch (error) {
      if (source.reason !== late) throw error
      return false
    } finally {
      timer.cancel()
    }
  })
}
