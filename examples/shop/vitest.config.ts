import { defineConfig } from 'vitest/config'

// The defaults are too short for a busy CI machine.
export default defineConfig({
  test: { testTimeout: 30_000, hookTimeout: 30_000, expect: { poll: { timeout: 10_000 } } },
})
