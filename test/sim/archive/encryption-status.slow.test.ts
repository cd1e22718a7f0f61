import { expect, test } from 'vitest'
import { clusterStatusOf } from '../../../src/client/operations/cluster-status.js'
import { Member } from '../../../src/wire/index.js'
import type { SimulatedCluster } from '../simulated-cluster.js'
import { encryptedCluster, keyFile } from './encrypted-cluster.js'

function reported(cluster: SimulatedCluster) {
  const details = cluster.machine('a').port.services.statuses.own()
  const member = Member.create({ id: details.memberId, name: 'a' })
  return clusterStatusOf(1n, [{ member, status: details.status, details }]).backupEncrypted
}

test('an encrypted backup is reported, except by a member whose keys do not match it', async () => {
  const { cluster, restart } = await encryptedCluster('a', '--backup-continuous')
  expect(reported(cluster)).toBe(true)
  expect(cluster.logs('a', 'this member encrypts its backups')).toHaveLength(1)
  await restart('a', '--backup-key-file=none')
  expect(reported(cluster)).toBeUndefined()
})

test('a plain backup is reported, and a key does not make it pass for an encrypted one', async () => {
  const { cluster, restart } = await encryptedCluster(
    'a',
    '--backup-continuous',
    '--backup-key-file=none',
  )
  expect(reported(cluster)).toBe(false)
  const line = 'this member does not encrypt its backups: it has no --backup-key-file'
  expect(cluster.logs('a', line)).toHaveLength(1)
  await restart('a', `--backup-key-file=${keyFile}`)
  expect(reported(cluster)).toBeUndefined()
})
