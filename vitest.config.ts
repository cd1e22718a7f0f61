import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { effort } from './test/support/effort.js'

export default defineConfig({
  test: {
    include: ['test/**/*.test.ts'],
    exclude: [
      'test/compat/**',
      'test/browser/**',
      'test/package/**',
      'test/upgrade/clusters/**',
      'node_modules/**',
    ],
    globalSetup: ['test/runner/global-setup.ts'],
    setupFiles: ['test/runner/process-setup.ts'],
    pool: 'forks',
    // Loading Vitest and the source anew for each file took more time than most files.
    isolate: false,
    // Tests wait for disks and elections: with no more workers than processors, some would be idle.
    maxWorkers: availableParallelism() + 1,
    testTimeout: 120_000 * Math.max(1, effort),
    // They start members too, and the machine may be busy.
    hookTimeout: 60_000,
    // The default of one second is too short for a busy machine.
    expect: { poll: { timeout: 20_000 } },
    // Only what is slow even on a busy machine gets a line of its own.
    slowTestThreshold: 10_000,
  },
})
