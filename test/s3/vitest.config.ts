import { defineConfig } from 'vitest/config'
import base from '../../vitest.config.js'

export default defineConfig({
  test: {
    ...base.test,
    include: ['test/s3/**/*.test.ts'],
    exclude: [],
    globalSetup: ['test/runner/global-setup.ts', 'test/s3/global-setup.ts'],
  },
})
