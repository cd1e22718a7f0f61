import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: ['test/upgrade/clusters/*.test.ts'],
    globalSetup: ['test/runner/global-setup.ts', 'test/upgrade/clusters/global-setup.ts'],
    setupFiles: ['test/runner/process-setup.ts'],
    testTimeout: 180_000,
    // A cluster under load needs two cores.
    maxWorkers: availableParallelism() >= 4 ? 2 : 1,
  },
})
