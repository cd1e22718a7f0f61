import type { CancelSignal } from '../../base/async/cancel-signal.js'

/**
 * Resolves when `holds` returns true, checking now and whenever `listeners` are called. Rejects
 * with the reason of `signal` or `closing` as soon as either aborts.
 */
export function until(
  holds: () => boolean,
  listeners: Set<() => void>,
  signal: CancelSignal,
  closing: CancelSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const look = (): void => {
      const stopped = signal.aborted ? signal : closing
      try {
        if (stopped.aborted) reject(stopped.reason)
        else if (holds()) resolve()
        else return
      } catch (error) {
        reject(error)
      }
      listeners.delete(look)
      signal.removeEventListener('abort', look)
      closing.removeEventListener('abort', look)
    }
    listeners.add(look)
    signal.addEventListener('abort', look)
    closing.addEventListener('abort', look)
    look()
  })
}
