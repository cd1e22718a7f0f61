import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { effort } from './test/support/effort.js'

export default defineConfig({
  test: {
    include: ['test/**/*.test.ts'],
    exclude: [
      'test/compat/**',
      'test/browser/**',
      'test/kubernetes/**',
      'test/package/**',
      'test/power-loss/**',
      'test/s3/**',
      'test/upgrade/clusters/**',
      'node_modules/**',
    ],
    globalSetup: ['test/runner/global-setup.ts'],
    setupFiles: ['test/runner/process-setup.ts'],
    pool: 'forks',
    // Reloading Vitest and the sources for each file takes longer than running most files.
    isolate: false,
    // Keeps transformed modules between runs, keyed by their contents. `npm ci` clears the cache.
    experimental: { fsModuleCache: true },
    maxWorkers: availableParallelism(),
    testTimeout: 120_000 * Math.max(1, effort),
    // Hooks also start members, which can be slow on a busy machine.
    hookTimeout: 60_000,
    // The default of one second is too short for a busy machine.
    expect: { poll: { timeout: 20_000 } },
    // Report only tests that are slow even for a busy machine.
    slowTestThreshold: 10_000,
  },
})
