import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { parseBackupKeys } from '../../src/archive/target/index.js'
import {
  encryptedCluster,
  keyFile,
  newKey,
  oldKey,
  settleMs,
} from '../sim/archive/encrypted-cluster.js'
import { runFileRestore } from '../sim/archive/restore-command.js'
import { startUnseen } from '../sim/archive/second-archive.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { clusterFlags } from '../sim/world/machine.js'
import { deleteOldTimeline } from './accept-steps.js'
import { remedyIn } from './printed.js'

const [oldId, newId] = (await parseBackupKeys(oldKey + newKey, 'keys')).ids
const often = '--backup-every=4s'
const scheduled = ['--backup-continuous=false', '--restore-if-empty=false', '--backup-keep=2']
const reencrypted = 're-encrypted the rest of the backup with the first key'
const postponed = 'the backup keeps its old key, because a new one would lock out another cluster'

/** The clusters `a` and `z` have one member each, the same target and the same key. */
async function sharedTarget(...flags: string[]) {
  const started = await encryptedCluster('a', often, ...flags)
  const { cluster, giveKeys } = started
  const other = cluster.addIsolatedMachine('z')
  giveKeys('z', oldKey)
  const backup = [`--backup-directory=${bucketUrl}`, `--backup-key-file=${keyFile}`]
  const own = [...clusterFlags('z', ['z']), '--engine=memory', ...backup, often, ...flags]
  if (flags.includes('--backup-continuous')) await startUnseen(cluster, () => other.start(own))
  else other.start(own)
  const saved = (name: string) =>
    cluster
      .logs(name, 'saved backup')
      .map(({ fields }) => `${fields.path}`.replace(`${bucketUrl}/`, ''))
  const saveMore = (name: string, count: number) => {
    const total = saved(name).length + count
    return cluster.until(() => saved(name).length >= total)
  }
  const keysOf = (name: string) => {
    const files = saved(name).flatMap((file) => cluster.bucket.objects.get(file) ?? [])
    return [oldId, newId].filter((id) => files.some((bytes) => bytes.includes(id)))
  }
  const hasKeyProblem = (name: string) =>
    started.problemsOf(name).some(({ id }) => id === 'backup-key')
  await saveMore('z', 1)
  return { ...started, other, saveMore, keysOf, hasKeyProblem }
}

test("a cluster changes its key beside another's snapshots, and each needs only its own", async () => {
  const { cluster, giveKeys, saveMore, keysOf, hasKeyProblem } = await sharedTarget(...scheduled)
  giveKeys('a', newKey, oldKey)
  await saveMore('a', 4)
  giveKeys('a', newKey)
  await saveMore('a', 2)
  await saveMore('z', 1)
  expect([keysOf('a'), keysOf('z')]).toEqual([[newId], [oldId]])
  expect([hasKeyProblem('a'), hasKeyProblem('z')]).toEqual([false, false])
  expect(cluster.logs('z', 'backup failed')).toEqual([])

  // The other cluster's key does not do for a member that has missed the change.
  giveKeys('a', oldKey)
  await cluster.until(() => hasKeyProblem('a'))
  await cluster.advance(settleMs)
  expect([hasKeyProblem('a'), keysOf('a')]).toEqual([true, [newId]])
})

test("a key file that goes back to the other cluster's key during a backup leaves no snapshot", async () => {
  const { cluster, giveKeys, other, saveMore, keysOf, hasKeyProblem } = await sharedTarget(
    ...scheduled,
  )
  other.kill()
  const changeInNextBackup = (...keys: string[]) => {
    cluster.bucket.onChangeRequest = (_machine, change, name) => {
      if (change === 'put' && name.endsWith('.part')) giveKeys('a', ...keys)
    }
  }
  changeInNextBackup(newKey, oldKey)
  await saveMore('a', 4)
  changeInNextBackup(newKey)
  await saveMore('a', 2)
  expect(cluster.logs('a', 'backup failed')).toEqual([])

  changeInNextBackup(oldKey)
  await cluster.until(() => hasKeyProblem('a'))
  await cluster.advance(settleMs)
  expect(keysOf('a')).toEqual([newId])
})

test('a restored cluster saves snapshots by default beside those of another key', async () => {
  const { cluster, giveKeys, other, saveMore } = await sharedTarget(...scheduled)
  giveKeys('z', newKey, oldKey)
  await saveMore('z', 4)
  other.kill()
  const responses = await cluster.complete(Readable.from(cluster.store('a').snapshot({})).toArray())
  const snapshot = Buffer.concat(responses.map(({ blob }) => blob))
  cluster.wipeDisk('a')
  giveKeys('a', oldKey)
  await cluster.complete(runFileRestore(cluster.machine('a'), cluster.flagsOf('a'), snapshot))
  const count = cluster.logs('a', 'saved backup').length
  const backup = [`--backup-directory=${bucketUrl}`, `--backup-key-file=${keyFile}`]
  cluster.machine('a').start([...clusterFlags('a', ['a']), '--engine=memory', ...backup, often])
  await cluster.advance(settleMs)
  expect(cluster.logs('a', 'backup failed')).toEqual([])
  expect(cluster.logs('a', 'saved backup').length).toBeGreaterThan(count)
})

test('a key change leaves the snapshots of a stopped cluster as they are', async () => {
  const { giveKeys, other, saveMore, keysOf } = await sharedTarget(...scheduled)
  other.kill()
  giveKeys('a', newKey, oldKey)
  await saveMore('a', 4)
  expect([keysOf('a'), keysOf('z')]).toEqual([[newId], [oldId]])
})

test("a key change waits until another cluster's timeline is removed", async () => {
  const { cluster, giveKeys, other, saveMore, keysOf, hasKeyProblem } = await sharedTarget(
    '--backup-continuous',
    '--restore-if-empty=false',
    '--backup-retention=4s',
  )
  giveKeys('a', newKey, oldKey)
  await saveMore('a', 2)
  await saveMore('z', 1)
  expect([keysOf('a'), keysOf('z'), hasKeyProblem('z')]).toEqual([[oldId], [oldId], false])

  other.kill()
  await cluster.advance(100)
  const { hint, timelines } = cluster.logs('a', postponed).at(-1).fields
  const command = remedyIn(String(hint), 'separate-shared-backup').command('snapshot')
  expect(command).toBe('snapshot delete BACKUP_URL --timeline ID')
  giveKeys('y', newKey, oldKey)
  await cluster.advance(10_000)
  await deleteOldTimeline(cluster, String(timelines), { keyFile })
  await cluster.until(() => cluster.logs('a', reencrypted).length > 0)
  expect([keysOf('a'), keysOf('z')]).toEqual([[newId], []])
})
