import { defineConfig } from 'vitest/config'

/**
 * A sample project that uses the shared server. Our own test config does not match its test file.
 */
export default defineConfig({
  test: {
    root: import.meta.dirname,
    include: ['*.run.ts'],
    globalSetup: 'metastore-server/vitest',
  },
})
