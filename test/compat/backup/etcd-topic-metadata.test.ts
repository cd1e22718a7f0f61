import { execFile } from 'node:child_process'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { brotliDecompressSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { startEtcd } from '../../support/member-process.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

test('an etcd that was restored with the metadata of topics can be saved', async () => {
  await using folder = await temporaryFolder('save')
  const [ours, dataDirectory] = [`${folder.path}/ours.db`, `${folder.path}/etcd`]
  const fixture = `${import.meta.dirname}/../../topics/backup/fixtures/format-1.db.br`
  await writeFile(ours, brotliDecompressSync(await readFile(fixture)))
  await promisify(execFile)('etcdctl', ['snapshot', 'restore', ours, '--data-dir', dataDirectory])
  await using etcd = await startEtcd({ dataDirectory })
  const save = (...flags: string[]) =>
    snapshotCommand('save', `${folder.path}/new.db`, `--endpoints=${etcd.endpoint}`, ...flags)
  const flag = '--include-records=false'
  expect(await save()).toEqual([1, expect.stringContaining(`from etcd with ${flag}`)])
  expect(await save(flag)).toEqual([0, expect.stringContaining('saved revision')])
  expect(await readdir(folder.path)).toEqual(['etcd', 'new.db', 'ours.db'])
})
