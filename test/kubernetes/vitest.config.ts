import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: ['test/kubernetes/*.test.ts'],
    globalSetup: ['test/runner/global-setup.ts'],
    setupFiles: ['test/runner/process-setup.ts'],
    testTimeout: 180_000,
    hookTimeout: 180_000,
  },
})
