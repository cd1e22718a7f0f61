// These guards belong to the O_DSYNC descriptor, which only Linux uses, so `npm test` omits them.
import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { systemFileSystem } from '../../../src/base/disk/file-system.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

test('synced writes are sequential, and close waits for one in flight', async () => {
  await using folder = await temporaryFolder('files')
  const path = `${folder.path}/file`
  const file = await systemFileSystem.open(path, 'create')
  const pieces = Array.from({ length: 20 }, (_, index) => Buffer.alloc(100_000, index + 1))
  for (const [index, piece] of pieces.entries()) await file.writeSynced(piece, index * 100_000)
  const last = Buffer.alloc(3_000_000, 'z')
  const written = file.writeSynced(last, 2_000_000)
  await file.close()
  await written
  expect((await readFile(path)).equals(Buffer.concat([...pieces, last]))).toBe(true)
})

test('concurrent synced writes are an error', async () => {
  await using folder = await temporaryFolder('files')
  const file = await systemFileSystem.open(`${folder.path}/file`, 'create')
  await file.writeSynced(Buffer.from('a'), 0)
  const first = file.writeSynced(Buffer.from('b'), 1)
  expect(() => file.writeSynced(Buffer.from('c'), 2)).toThrow('concurrent write')
  await first
  await file.close()
})
