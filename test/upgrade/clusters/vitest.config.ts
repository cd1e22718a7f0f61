import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: ['test/upgrade/clusters/*.test.ts'],
    globalSetup: ['test/runner/global-setup.ts', 'test/upgrade/clusters/global-setup.ts'],
    setupFiles: ['test/runner/process-setup.ts'],
    testTimeout: 180_000,
    maxWorkers: Math.min(2, availableParallelism()),
  },
})
