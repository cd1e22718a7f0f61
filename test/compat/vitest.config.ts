import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: ['test/compat/**/*.test.ts'],
    globalSetup: ['test/runner/global-setup.ts', 'test/compat/require-etcd.ts'],
    setupFiles: ['test/runner/process-setup.ts'],
    pool: 'forks',
    // The server and the clients are loaded once per worker.
    isolate: false,
    maxWorkers: Math.min(2, availableParallelism()),
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
})
