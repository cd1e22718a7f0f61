import { setTimeout as pause } from 'node:timers/promises'

const pollIntervalMs = 5

/**
 * Polls an external condition until it holds.
 * @throws Error containing `description` after `timeoutMs`
 */
export async function waitFor(
  description: string,
  condition: () => boolean | Promise<boolean>,
  timeoutMs = 20_000,
): Promise<void> {
  const deadline = performance.now() + timeoutMs
  while (!(await condition())) {
    if (performance.now() > deadline) {
      throw new Error(`timed out after ${timeoutMs} ms waiting for: ${description}`)
    }
    await pause(pollIntervalMs)
  }
}
