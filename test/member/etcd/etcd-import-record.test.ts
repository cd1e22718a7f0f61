import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  readImportRecord,
  writeImportRecords,
} from '../../../src/member/data-directory/import-record.js'
import { systemDisk as disk } from '../../../src/system/disk.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

/** As written by 0.3.0. */
const version1 = `{
  "formatVersion": 1,
  "isComplete": true,
  "digest": "0123abcd",
  "modifiedMs": 1700000000000
}
`
const etcd = {
  walDirectory: '',
  wal: undefined,
  lastSegment: undefined,
  digest: '0123abcd',
  modifiedMs: 17e11,
}
let folder: TemporaryFolder
let path: string

beforeEach(async () => {
  folder = await temporaryFolder('import-record')
  path = join(folder.path, 'etcd-import.json')
})

afterEach(() => folder.remove())

test('reads and writes version 1', async () => {
  writeFileSync(path, version1)
  expect(await readImportRecord(disk.fileSystem, folder.path)).toMatchObject({
    isComplete: true,
    digest: etcd.digest,
  })
  await writeImportRecords(
    { disk, dataDirectory: folder.path, walDirectory: undefined, engine: 'level' },
    etcd,
    true,
  )
  expect(readFileSync(path, 'utf8')).toBe(version1)
})

test('rejects a newer version', async () => {
  writeFileSync(path, '{"formatVersion":2}')
  await expect(readImportRecord(disk.fileSystem, folder.path)).rejects.toThrow(
    'etcd-import.json has etcd import record format 2, and this release reads up to 1',
  )
})

test.each(['', 'null', '{"formatVersion":1}'])('treats %j as damaged', async (text) => {
  writeFileSync(path, text)
  expect(await readImportRecord(disk.fileSystem, folder.path)).toBeUndefined()
})
