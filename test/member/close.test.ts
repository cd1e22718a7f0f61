import { expect, test } from 'vitest'
import { MetastoreError } from '../../src/base/errors/errors.js'
import { silentLogger } from '../../src/base/logging/logger.js'
import { readInvocation } from '../../src/cli/parsing/command-line.js'
import { Member } from '../../src/member/member.js'
import { system } from '../../src/system/index.js'

const first = new MetastoreError('no-space')
const failLater = () => Promise.reject(new MetastoreError('disk-failed'))

/** Starts a member whose first step is `step`. */
function startWith(step: (cleanup: AsyncDisposableStack) => undefined): Promise<Member> {
  const words = ['--engine', 'memory', '--listen-client-urls', 'http://127.0.0.1:0']
  const { configuration } = readInvocation({ words, environment: {}, readFile: () => '' })
  const extras = { ...system.extras, backupOpener: () => async (cleanup) => step(cleanup) }
  return Member.start(
    { ...configuration, dataDirectory: undefined },
    { ...system, extras, logger: silentLogger, onFatal: () => {} },
  )
}

test('each call to close waits for the one shutdown, and gets its first failure', async () => {
  let runs = 0
  const member = await startWith((cleanup) => {
    cleanup.defer(() => void runs++)
    cleanup.defer(failLater)
    cleanup.defer(() => Promise.reject(first))
  })
  const outcomes = await Promise.allSettled([member.close(), member.close()])
  for (const { reason } of outcomes) expect(reason).toBe(first)
  expect(runs).toBe(1)
})

test('a start that fails rejects with its own error, even if its cleanup fails too', async () => {
  const starting = startWith((cleanup) => {
    cleanup.defer(failLater)
    throw first
  })
  await expect(starting).rejects.toBe(first)
})
