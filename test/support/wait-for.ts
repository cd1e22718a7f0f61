import { setTimeout as pause } from 'node:timers/promises'

const minPauseMs = 5
const maxPauseMs = 100

/**
 * Polls an external condition until it holds. Each pause is a tenth of the time waited so far, so
 * that a long wait leaves the CPU to what it waits for.
 * @throws Error containing `description` after `timeoutMs`
 */
export async function waitFor(
  description: string,
  condition: () => boolean | Promise<boolean>,
  timeoutMs = 20_000,
): Promise<void> {
  const start = performance.now()
  while (!(await condition())) {
    const waitedMs = performance.now() - start
    if (waitedMs > timeoutMs) {
      throw new Error(`timed out after ${timeoutMs} ms waiting for: ${description}`)
    }
    await pause(Math.min(Math.max(waitedMs / 10, minPauseMs), maxPauseMs))
  }
}
