import { execFileSync } from 'node:child_process'
import { createReadStream } from 'node:fs'
import { chmod, readdir, readFile, rename, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { beforeEach, expect, test, vi } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import type { AuditOutputOptions } from '../../../src/member/environment.js'
import { AuditFile } from '../../../src/system/logs/audit-file.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

let folder: string
let path: string

beforeEach(async () => {
  const temporary = await temporaryFolder('audit-file')
  folder = temporary.path
  path = join(folder, 'audit.log')
  return () => temporary.remove()
})

const open = (options: Partial<AuditOutputOptions> = {}) =>
  AuditFile.open({
    path,
    rotation: undefined,
    logger: silentLogger,
    describeGap: (dropped) => `dropped ${dropped}\n`,
    onDropped: () => {},
    ...options,
  })

test('follows a file that logrotate has renamed', async () => {
  const file = await open()
  file.write('one\n')
  await waitFor('the first line', async () => (await readFile(path, 'utf8')) === 'one\n')
  await rename(path, `${path}.1`)
  file.write('two\n')
  await file.close()
  expect(await readFile(path, 'utf8')).toBe('two\n')
  expect((await stat(path)).mode & 0o777).toBe(0o600)
})

test('rotates between lines without losing any, and keeps the mode', async () => {
  const kept = { maxAgeMs: undefined, maxBackups: undefined }
  const file = await open({
    rotation: { ...kept, maxBytes: 9, usesLocalTime: false, compresses: false },
  })
  await chmod(path, 0o640)
  for (const line of ['one\n', 'two\n', 'six\n', 'ten\n', 'end\n']) file.write(line)
  await file.close()
  const names = (await readdir(folder)).sort()
  const texts = await Promise.all(names.map((name) => readFile(join(folder, name), 'utf8')))
  expect(texts).toEqual(['one\ntwo\n', 'six\nten\n', 'end\n'])
  expect((await stat(path)).mode & 0o777).toBe(0o640)
})

test('accounts for every line that a stalled FIFO could not take', async () => {
  execFileSync('mkfifo', [path])
  const onDropped = vi.fn()
  const file = await open({ onDropped })
  const line = 'x'.repeat(9999)
  for (let count = 0; count < 400; count++) file.write(`${line}\n`)
  file.write('last\n')
  const dropped = onDropped.mock.calls.length
  const lines: string[] = []
  const input = createReadStream(path)
  createInterface({ input }).on('line', (text) => lines.push(text))
  await waitFor('the last line', () => lines.at(-1) === 'last')
  await file.close()
  expect(lines.filter((text) => text !== line)).toEqual([`dropped ${dropped}`, 'last'])
  expect(lines.length - 2 + dropped).toBe(400)
})

test('warns of a full disk, and closes anyway', async () => {
  const warn = vi.fn()
  const file = await open({ path: '/dev/full', logger: { ...silentLogger, warn } })
  file.write('one\n')
  await file.close()
  expect(warn.mock.calls.map(([message]) => message)).toEqual([
    'failed to write the audit log; retrying',
    'the audit log is stalled; its last lines are lost',
  ])
})
