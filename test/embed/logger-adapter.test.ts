import { Console } from 'node:console'
import { PassThrough } from 'node:stream'
import { pino } from 'pino'
import { expect, test } from 'vitest'
import { MetastoreError } from '../../src/base/errors/errors.js'
import { type Logger, silentLogger } from '../../src/base/logging/logger.js'
import { toLogger } from '../../src/embed/logger-adapter.js'
import { createMetastore } from '../support/embedded-server.js'

function recordingPino() {
  const lines: string[] = []
  const logger = pino({ base: null, timestamp: false }, { write: (line) => void lines.push(line) })
  return { logger, lines }
}

function recordingConsole() {
  const stream = new PassThrough({ encoding: 'utf8' })
  const logger: typeof console = new Console(stream)
  return { logger, text: (): string => stream.read() }
}

test('pino receives the fields first, each once, with exact IDs and readable errors', () => {
  const { logger, lines } = recordingPino()
  const adapted = toLogger(logger).with({ caller: 'a', id: 2n ** 64n - 1n })
  adapted
    .with({ caller: 'b' })
    .fatal('failed', { error: new MetastoreError('no-leader'), ids: [1n] })
  adapted.debug('below the level')
  expect(lines).toEqual([
    '{"level":60,"caller":"b","id":"18446744073709551615","error":"etcdserver: no leader","ids":["1"],"msg":"failed"}\n',
  ])
})

test('console receives the message first, and the stack of an unexpected error', () => {
  const { logger, text } = recordingConsole()
  toLogger(logger).info('no fields')
  toLogger(logger).with({ id: 7n }).fatal('failed')
  expect(text()).toBe("no fields\nfailed { id: '7' }\n")
  toLogger(logger).error('failed', { error: new RangeError('too far') })
  expect(text()).toMatch(/RangeError: too far.*logger-adapter\.test\.ts/s)
})

test('a Logger is used unchanged', () => {
  const logger: Logger = { ...silentLogger }
  expect(toLogger(logger)).toBe(logger)
})

test('a server logs the same message to console and to pino', async () => {
  const toPino = recordingPino()
  const toConsole = recordingConsole()
  for (const { logger } of [toPino, toConsole]) await (await createMetastore({ logger })).close()
  expect(toConsole.text()).toContain(JSON.parse(toPino.lines[0] ?? '').msg)
})

test('a server rejects an invalid logger', async () => {
  await expect(createMetastore({ logger: {} as Logger })).rejects.toThrow(
    'logger: must be console, a pino logger or',
  )
})
