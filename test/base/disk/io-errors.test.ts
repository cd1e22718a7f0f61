import { constants } from 'node:os'
import { expect, test } from 'vitest'
import { classifyIoError, readFailure } from '../../../src/base/disk/io-errors.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { nameFile } from '../../../src/extras/backup/restore/restore.js'
import { writeFailure } from '../../../src/store/engine/level/batch-writer.js'

const failure = (code: string, message = code) => Object.assign(new Error(message), { code })

test.each([
  ['EMFILE', 'Too many open files', 'unavailable'],
  ['EMFILE', 'No file descriptors available', 'unavailable'],
  ['ENFILE', 'Too many open files in system', 'unavailable'],
  ['ENOMEM', 'Cannot allocate memory', 'unavailable'],
  ['EACCES', 'Permission denied', 'unavailable'],
  ['EROFS', 'Read-only file system', 'unavailable'],
  ['EIO', 'Input/output error', 'failed'],
  ['ENOENT', 'No such file or directory', 'missing'],
  ['ENOSPC', 'No space left on device', 'no-space'],
  ['EDQUOT', 'Disk quota exceeded', 'no-space'],
  ['EDQUOT', 'Disc quota exceeded', 'no-space'],
  ['EDQUOT', 'Quota exceeded', 'no-space'],
])('%s, or "%s" from LevelDB, is %s and never corruption', (code, text, kind) => {
  const fromLevel = failure('LEVEL_IO_ERROR', `IO error: /data/000005.ldb: ${text}`)
  for (const error of [failure(code), fromLevel, new Error('failed', { cause: fromLevel })]) {
    expect(classifyIoError(error)).toBe(kind)
    expect(readFailure(error).code).toBe('disk-failed')
    expect(writeFailure(error).code).toBe(kind === 'no-space' ? 'no-space' : 'disk-failed')
    expect(() => nameFile('backup.db')(error)).toThrow(
      expect.objectContaining({ code: 'configuration-invalid' }),
    )
  }
})

test('EDQUOT means a full disk even if libuv has no name for it', () => {
  const errno = -constants.errno.EDQUOT
  const error = Object.assign(failure(`Unknown system error ${errno}`), { errno })
  expect(classifyIoError(error)).toBe('no-space')
})

test('checksum mismatches and malformed structures are corruption', () => {
  const fromLevel = failure('LEVEL_CORRUPTION', 'Corruption: bad block contents')
  expect(readFailure(fromLevel).code).toBe('data-corrupt')
  expect(classifyIoError(new MetastoreError('log-corrupt'))).toBe('corruption')
})

test('words in a path do not affect classification', () => {
  const error = failure(
    'LEVEL_IO_ERROR',
    'IO error: /quota exceeded/000005.ldb: Input/output error',
  )
  expect(classifyIoError(error)).toBe('failed')
})
