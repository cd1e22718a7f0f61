import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: ['test/browser/**/*.test.ts'],
    globalSetup: ['test/runner/global-setup.ts'],
    setupFiles: ['test/runner/process-setup.ts'],
    pool: 'forks',
    maxWorkers: 1,
    // The server is loaded once for all files.
    isolate: false,
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // The default of one second is too short for a busy machine.
    expect: { poll: { timeout: 20_000 } },
  },
})
