import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: ['test/package/*.test.ts'],
    globalSetup: ['test/runner/global-setup.ts', 'test/package/global-setup.ts'],
    // An install from a git URL fetches the build tools and runs the build.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    maxWorkers: Math.min(2, availableParallelism()),
  },
})
