import { expect, test } from 'vitest'
import { systemFileSystem } from '../../../src/base/disk/file-system.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

test('creates a directory recursively and idempotently', async () => {
  await using folder = await temporaryFolder('files')
  const path = `${folder.path}/a/b/c`
  await systemFileSystem.makeDirectory(path)
  await systemFileSystem.makeDirectory(path)
  expect(await systemFileSystem.list(path)).toEqual([])
})

test('a synced write can be read back, and closing twice is safe', async () => {
  await using folder = await temporaryFolder('files')
  const file = await systemFileSystem.open(`${folder.path}/file`, 'create')
  await file.writeSynced(Buffer.from('hello'), 3)
  await file.write(Buffer.from('abc'), 0)
  expect((await file.read(100, 0)).toString()).toBe('abchello')
  await file.close()
  await file.close()
})
