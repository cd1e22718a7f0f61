import { rmSync } from 'node:fs'
import type { TestProject } from 'vitest/node'

/**
 * Removes Vitest's temporary compile cache when a signal stops the run. Vitest handles only the
 * first signal, and npm forwards a duplicate of the terminal's, which would kill the process before
 * it has cleaned up.
 */
export function setup({ tmpDir }: TestProject): void {
  process.once('exit', () => rmSync(tmpDir, { recursive: true, force: true, maxRetries: 10 }))
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit())
}
