import { chmodSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { openLogger } from '../../../src/cli/serve/logging.js'
import { RotatingLog } from '../../../src/cli/serve/rotating-log.js'
import {
  type LogRotation,
  readLogRotation,
} from '../../../src/member/configuration/log-rotation.js'
import { LogRotator } from '../../../src/system/logs/log-file.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

const defaults: LogRotation = {
  maxBytes: 100 * 2 ** 20,
  maxAgeMs: undefined,
  maxBackups: undefined,
  usesLocalTime: false,
  compresses: false,
}

const tidy = vi.spyOn(LogRotator.prototype, 'tidy')

let folder: TemporaryFolder
let errors: unknown[]

beforeEach(async () => {
  folder = await temporaryFolder('log-rotation')
  errors = []
})

afterEach(async () => {
  vi.unstubAllEnvs()
  await folder.remove()
})

const pathOf = (name: string) => join(folder.path, name)

function open(changes: Partial<LogRotation>, name = 'etcd.log'): RotatingLog {
  return new RotatingLog(pathOf(name), {
    rotation: { ...defaults, maxBytes: 4, ...changes },
    nowMs: () => Date.parse('2026-01-31T18:30:00Z'),
    onError: (error) => errors.push(error),
  })
}

async function write(log: RotatingLog, ...lines: string[]): Promise<void> {
  for (const line of lines) log.write(Buffer.from(line))
  await Promise.all(tidy.mock.results.map(({ value }) => value))
}

function contents(): Record<string, string> {
  const entries = readdirSync(folder.path).map((name) => {
    const bytes = readFileSync(pathOf(name))
    return [name, String(name.endsWith('.gz') ? gunzipSync(bytes) : bytes)]
  })
  return Object.fromEntries(entries)
}

test('rotates between lines, appends to an existing file and keeps its mode', async () => {
  writeFileSync(pathOf('etcd.log'), 'a\n')
  chmodSync(pathOf('etcd.log'), 0o664)
  const { mode } = statSync(pathOf('etcd.log'))
  await write(open({}), 'b\n', 'too long\n', 'c\n')
  expect(contents()).toEqual({
    'etcd-2026-01-31T18-30-00.000.log': 'a\nb\n',
    'etcd-2026-01-31T18-30-00.001.log': 'too long\n',
    'etcd.log': 'c\n',
  })
  expect([statSync(pathOf('etcd.log')).mode, errors]).toEqual([mode, []])
})

test.each([{ maxBackups: 2 }, { maxAgeMs: 2 * 86_400_000 }])(
  '%j removes only old backups',
  async (limit) => {
    const others = { 'etcd-old.log': '', 'etcd-2-2020-01-01T00-00-00.000.log': '' }
    for (const name of Object.keys(others)) writeFileSync(pathOf(name), '')
    writeFileSync(pathOf('etcd-2026-01-29T00-00-00.000.log.gz'), 'expired')
    writeFileSync(pathOf('etcd-2026-01-30T00-00-00.000.log'), 'whole')
    writeFileSync(pathOf('etcd-2026-01-30T00-00-00.000.log.gz'), 'interrupted')
    await write(open({ ...limit, compresses: true }), 'one\n', 'two\n')
    expect(contents()).toEqual({
      ...others,
      'etcd-2026-01-30T00-00-00.000.log.gz': 'whole',
      'etcd-2026-01-31T18-30-00.000.log.gz': 'one\n',
      'etcd.log': 'two\n',
    })
  },
)

test('names backups in local time on request', async () => {
  vi.stubEnv('TZ', 'Asia/Tokyo')
  await write(open({ usesLocalTime: true }, 'log'), 'one\n', 'two\n')
  expect(contents()).toEqual({ 'log-2026-02-01T03-30-00.000': 'one\n', log: 'two\n' })
})

test('re-creates a file that was deleted', async () => {
  const log = open({})
  await write(log, 'one\n')
  rmSync(pathOf('etcd.log'))
  await write(log, 'two\n')
  expect(contents()).toEqual({ 'etcd.log': 'two\n' })
})

test('keeps writing when rotation fails, and reports it once', async () => {
  // The backup's name would be too long.
  const name = 'x'.repeat(250)
  await write(open({}, name), 'one\n', 'two\n', 'three\n')
  expect([contents(), errors.length]).toEqual([{ [name]: 'one\ntwo\nthree\n' }, 1])
})

test('the logger creates the directory and rotates its file', async () => {
  const logger = await openLogger({
    level: 'info',
    format: 'json',
    outputs: [{ path: pathOf('new/etcd.log') }],
    rotation: { ...defaults, maxBytes: 10 },
  })
  logger.info('one')
  logger.info('two')
  expect(readdirSync(pathOf('new'))).toHaveLength(2)
  expect(JSON.parse(readFileSync(pathOf('new/etcd.log'), 'utf8'))).toMatchObject({ msg: 'two' })
})

test.each([
  ['{"maxsize": 0, "maxage": null, "maxbackups": -1, "filename": "x"}', defaults],
  [
    '{"MaxSize": 1, "maxage": 2, "maxbackups": 3, "localtime": true, "compress": true}',
    {
      maxBytes: 2 ** 20,
      maxAgeMs: 172_800_000,
      maxBackups: 3,
      usesLocalTime: true,
      compresses: true,
    },
  ],
  ['{"maxsize": "1"}', '"maxsize" must be an integer'],
  ['{"maxsize": -1}', '"maxsize" must not be negative'],
  ['{"compress": 1}', '"compress" must be true or false'],
  ['{maxsize: 1}', expect.stringContaining('must be a JSON object')],
])('parses %s', (text, expected) => {
  expect(readLogRotation(text)).toEqual(expected)
})
