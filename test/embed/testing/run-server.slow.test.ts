import { fileURLToPath } from 'node:url'
import { afterEach, expect, test } from 'vitest'
import { connect } from '../../../src/index.js'
import setupJest from '../../../src/jest.js'
import { StartedProcess } from '../../support/started-process.js'

const before = process.env.METASTORE_ENDPOINTS

afterEach(() => {
  if (before === undefined) delete process.env.METASTORE_ENDPOINTS
  else process.env.METASTORE_ENDPOINTS = before
})

test('Vitest starts one server for the whole run and exits', {
  timeout: 90_000,
}, async () => {
  const vitest = fileURLToPath(new URL('vitest.mjs', import.meta.resolve('vitest/package.json')))
  const config = fileURLToPath(new URL('run/vitest.config.ts', import.meta.url))
  await using run = await StartedProcess.start({
    command: process.execPath,
    args: [vitest, 'run', '--config', config],
    env: { NO_COLOR: '1' },
    readyText: 'Duration',
    readyTimeoutMs: 60_000,
  })
  expect(await run.ended).toEqual({ code: 0, signal: null })
  expect(run.output).toMatch(/Tests +1 passed/)
})

test('Jest starts one server per run, and workers inherit its endpoint', async () => {
  await setupJest()
  const firstEndpoints = process.env.METASTORE_ENDPOINTS ?? ''
  await using first = connect(firstEndpoints)
  await first.put('key', 'value')
  await setupJest()
  await using second = connect(process.env.METASTORE_ENDPOINTS ?? '')
  expect(await second.get('key')).toBeUndefined()
  await using late = connect(firstEndpoints, { timeoutMs: 500 })
  await expect(late.get('key')).rejects.toMatchObject({ name: 'MetastoreError' })
})
