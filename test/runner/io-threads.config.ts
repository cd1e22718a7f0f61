import { defineConfig } from 'vitest/config'
import base from '../../vitest.config.js'

/** The API and listener tests, which are repeated with I/O threads (see io-threads.env). */
export default defineConfig({
  test: {
    ...base.test,
    include: [
      'test/{api/*,net/rpc}/*.test.ts',
      'test/member/{audit-log,connection-limits,listeners,tls}.slow.test.ts',
    ],
  },
})
