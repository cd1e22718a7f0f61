import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { Logger } from '../../../src/base/logging/logger.js'
import { logCounts, silentLogger } from '../../../src/base/logging/logger.js'
import { type LoggingOptions, openLogger } from '../../../src/cli/serve/logging.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

async function linesOf(
  options: Partial<LoggingOptions> & { readonly isTTY?: boolean },
  work: (logger: Logger) => void,
): Promise<string[]> {
  const lines: string[] = []
  const destination = {
    write: (line: string) => void lines.push(line),
    isTTY: options.isTTY ?? false,
  }
  work(await openLogger({ level: 'info', format: undefined, ...options, destination }))
  return lines
}

function everyLevel(logger: Logger): void {
  logger.debug('d')
  logger.info('i')
  logger.warn('w')
  logger.error('e')
  logger.fatal('f')
}

describe('json', () => {
  test('a line is an object with the names etcd uses', async () => {
    const [line = ''] = await linesOf({}, (logger) =>
      logger.info('hello', { count: 3, id: 2n ** 63n }),
    )
    expect(line).toMatch(/^\{"level":"info","ts":"\d{4}-\d\d-\d\dT[0-9:.]+Z",.*"msg":"hello"\}\n$/)
    expect(line).toContain('"count":3,"id":9223372036854775808')
  })

  test('bound fields appear in every line', async () => {
    const lines = await linesOf({}, (logger) => logger.with({ room: 'node' }).warn('x', { a: 1 }))
    expect(JSON.parse(lines[0] ?? '')).toMatchObject({ room: 'node', a: 1, msg: 'x' })
  })

  test('a line has exactly one caller field', async () => {
    const lines = await linesOf({}, (logger) =>
      logger.with({ caller: 'a.ts', room: 'a' }).with({ caller: 'b.ts' }).info('x'),
    )
    expect(lines[0]?.match(/"caller":"[^"]*"/g)).toEqual(['"caller":"b.ts"'])
    expect(lines[0]).toContain('"room":"a"')
  })

  test('logs the message of a known error and the stack of an unexpected one', async () => {
    const lines = await linesOf({}, (logger) => {
      logger.error('x', { error: new MetastoreError('no-leader') })
      logger.error('x', { error: new TypeError('surprise') })
    })
    const [known, unexpected] = lines.map((line) => JSON.parse(line).error)
    expect(known).toBe('etcdserver: no leader')
    expect(unexpected).toMatch(/^TypeError: surprise\n +at /)
  })
})

test.each([
  ['debug', ['d', 'i', 'w', 'e', 'f']],
  ['info', ['i', 'w', 'e', 'f']],
  ['warn', ['w', 'e', 'f']],
  ['error', ['e', 'f']],
  ['panic', ['f']],
  ['fatal', ['f']],
] as const)('level %s logs %s', async (level, messages) => {
  const lines = await linesOf({ level }, everyLevel)
  expect(lines.map((line) => JSON.parse(line).msg)).toEqual(messages)
})

describe('files', () => {
  test('are appended to', async () => {
    await using folder = await temporaryFolder('logging')
    const paths = ['a.log', 'b.log'].map((name) => join(folder.path, name))
    const outputs = paths.map((path) => ({ path }))
    for (const message of ['first', 'second']) {
      const logger = await openLogger({ level: 'info', format: undefined, outputs })
      logger.info(message)
    }
    for (const path of paths) {
      const lines = (await readFile(path, 'utf8')).trimEnd().split('\n')
      expect(lines.map((line) => JSON.parse(line).msg)).toEqual(['first', 'second'])
    }
  })

  test('are named in the error if unwritable', async () => {
    const outputs = [{ path: '/no/such/folder/x.log' }]
    await expect(openLogger({ level: 'info', format: undefined, outputs })).rejects.toThrow(
      "log-outputs: ENOENT: no such file or directory, open '/no/such/folder/x.log'",
    )
  })
})

describe.each(['json', 'console'] as const)('untrusted text in the %s format', (format) => {
  const logEverywhere = (text: string) => (logger: Logger) => {
    const fields = { user: text, urls: Array(1000).fill(text), nested: { text } }
    logger.with({ bound: text }).warn(text, { ...fields, error: new TypeError(text) })
  }

  test('is truncated', async () => {
    const [line = ''] = await linesOf({ format }, logEverywhere('x'.repeat(1_000_000)))
    expect(line.length).toBeLessThan(16 * 1024)
    expect(line).toMatch(/"user":"x{147}\.{3}x{50}"/)
    expect(line).toContain('logging.slow.test.ts')
  })

  test('does not include our own sentences', async () => {
    const text = 'Start the other members. '.repeat(80)
    const error = new MetastoreError('data-lost', text)
    const fields = { hint: text, missing: [text], warning: text, error }
    const [line = ''] = await linesOf({ format }, (logger) => logger.warn('waiting', fields))
    expect(line.split(text)).toHaveLength(5)
  })

  test('cannot control a terminal or forge a line', async () => {
    const [line = ''] = await linesOf({ format }, logEverywhere('\x1b[2J\x9b\x7f\r\nforged'))
    expect(line).not.toMatch(/(?!\n)\p{Cc}/u)
    expect(line).not.toMatch(/^\s*forged/m)
  })
})

test('an unread socket does not block, even if it was left in blocking mode', async () => {
  const sinks = new URL('../../../src/cli/serve/log-sinks.ts', import.meta.url)
  const script = `const sink = (await import('${sinks}')).openSink('stdout')
    process.stdout._handle.setBlocking(true)
    while (sink.write(Buffer.alloc(65536)) > 0);`
  const child = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', script])
  onTestFinished(() => void child.kill('SIGKILL'))
  expect(await once(child, 'exit')).toEqual([0, null])
})

test('an unread FIFO does not block, and the gap is reported to its reader', async () => {
  await using folder = await temporaryFolder('logging')
  const path = join(folder.path, 'fifo')
  execFileSync('mkfifo', [path])
  const logger = await openLogger({ level: 'info', format: 'json', outputs: [{ path }] })
  const droppedBefore = logCounts.droppedLines
  for (let count = 0; count < 4000; count++) logger.info('x'.repeat(1000))
  logger.fatal('last')
  const dropped = logCounts.droppedLines - droppedBefore
  await using reader = await StartedProcess.start({
    command: 'grep',
    args: ['--line-buffered', '-v', 'xxx', path],
    readyText: '"last"}\n',
  })
  const lines = reader.output.trimEnd().split('\n')
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { level: 'warn', msg: 'dropped log lines', dropped },
    { level: 'fatal', msg: 'last' },
  ])
})

describe('console', () => {
  test('is human-readable, without colors outside a terminal', async () => {
    const [line] = await linesOf({ format: 'console' }, (logger) => logger.info('hi', { a: 1 }))
    expect(line).toMatch(/^\[\d{4}-\d\d-\d\d [0-9:.]+\] INFO: hi \{"a":1\}\n$/)
  })

  test('indents the steps of a hint, and escapes their controls', async () => {
    const hint = 'recover:\n1. Stop\x1b[2J\r it.'
    const [line] = await linesOf({ format: 'console' }, (logger) => logger.warn('lost', { hint }))
    expect(line).toMatch(/WARN: lost\n {4}recover:\n {4}1\. Stop\P{Cc}+ it\.\n$/u)
  })

  test('is the default on a terminal unless json is requested', async () => {
    const say = (logger: Logger) => logger.info('hi')
    expect((await linesOf({ isTTY: true }, say))[0]).toMatch(/^\[/)
    expect((await linesOf({ isTTY: true, format: 'json' }, say))[0]).toMatch(/^\{/)
  })
})

test('the silent logger and its children write nothing', () => {
  everyLevel(silentLogger)
  expect(silentLogger.with({ a: 1 })).toBe(silentLogger)
})
