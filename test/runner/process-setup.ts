import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { expect } from 'vitest'
import { seed } from '../support/seed.js'

/** Vitest runs this file before each test file, but the setup is needed only once per process. */
const marker = 'METASTORE_TEST_PROCESS'

if (process.env[marker] !== String(process.pid)) {
  process.env[marker] = String(process.pid)
  // Every child process would parse these certificates, which takes longer than starting Node.
  delete process.env.NODE_EXTRA_CA_CERTS
  endOrderly()
  fc.configureGlobal({ seed })
  compareBytesAtOnce()
}

/**
 * Puts temporary files in one folder that is deleted on exit. Node skips exit handlers on a signal,
 * so signals and the loss of the runner are turned into a normal exit, which deletes the folder and
 * kills the members started by tests.
 */
function endOrderly(): void {
  const folder = mkdtempSync(join(tmpdir(), 'metastore-tests-'))
  process.env.TMPDIR = folder
  process.once('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 10 }))
  for (const event of ['SIGINT', 'SIGTERM', 'disconnect']) process.on(event, () => process.exit(1))
}

/** Vitest compares buffers byte by byte, which would take half the CPU time of some suites. */
function compareBytesAtOnce(): void {
  expect.addEqualityTesters([
    (left, right) =>
      Buffer.isBuffer(left) && Buffer.isBuffer(right) ? left.equals(right) : undefined,
  ])
}
