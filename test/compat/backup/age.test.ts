import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { createMetastore } from '../../support/embedded-server.js'
import { startEtcd } from '../../support/member-process.js'
import { bytes } from '../../support/requests.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

test('age and etcd restore an encrypted snapshot, and metastore restores theirs', async () => {
  await using folder = await temporaryFolder('age')
  const at = (name: string) => join(folder.path, name)
  const run = (line: string) => {
    const [program = '', ...words] = line.split(' ')
    return execFileSync(program, words, { cwd: folder.path, encoding: 'utf8', stdio: 'pipe' })
  }
  // Spans several of age's chunks.
  const value = 'secret'.repeat(40_000)
  run('age-keygen -o backup.key')
  const key = `--backup-key-file=${at('backup.key')}`
  await using original = await createMetastore()
  await original.store.put({ key: bytes('k'), value: bytes(value) })
  await snapshotCommand('save', at('ours.db'), key, `--endpoints=${original.endpoints}`)

  run('age -d -i backup.key -o plain.db ours.db')
  run('etcdctl snapshot restore plain.db --data-dir etcd')
  await using etcd = await startEtcd({ dataDirectory: at('etcd') })
  expect(run(`etcdctl --endpoints ${etcd.endpoint} get k`)).toBe(`k\n${value}\n`)

  run(`etcdctl --endpoints ${etcd.endpoint} snapshot save theirs.db`)
  run('age -e -i backup.key -o theirs.db.age theirs.db')
  await snapshotCommand('restore', at('theirs.db.age'), key, `--data-dir=${at('data')}`)
  await using restored = await createMetastore({ dataDirectory: at('data') })
  expect(String((await restored.store.range({ key: bytes('k') })).kvs[0]?.value)).toBe(value)
})
