// The remedies that are printed during a recovery.

import { expect, test } from 'vitest'
import { recoveryRecordName } from '../../src/member/data-directory/entries.js'
import { put } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { place } from '../sim/world/stopped-etcd.js'
import { remedyIn } from './printed.js'
import { recoverAndStart, runRecover } from './recover-steps.js'
import { erase, errorOf, expectOneCluster, hintOf } from './startup-steps.js'

const command = 'recover --config-file FILE'
const backup = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
]

/** Only `a` still runs. */
async function withoutQuorum(flags: string[] = []) {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'a', 'key', 'kept')
  await cluster.advance(6000)
  for (const name of 'bc') cluster.kill(name)
  await cluster.advance(3000)
  return cluster
}

async function seeded(flags: string[] = []) {
  const cluster = await withoutQuorum(flags)
  await cluster.stop('a')
  expect(await runRecover(cluster, 'a', command)).toMatchObject({ action: 'seed' })
  return cluster
}

test('a damaged record is written again', async () => {
  const cluster = await seeded()
  const path = `${dataDirectory}/${recoveryRecordName}`
  place(cluster.machine('a').disk, path, Buffer.from('{}'))
  remedyIn(await errorOf(cluster, 'a'), 'delete-recovery-record')
  erase(cluster, 'a', path)
  await recoverAndStart(cluster, 'a', command)
  await expectOneCluster(cluster, 'kept', ['a'])
})

test('a seed with a named source joins another only after a second run', async () => {
  const cluster = await seeded()
  await runRecover(cluster, 'a', `${command} --from local`)
  await recoverAndStart(cluster, 'b', command)
  const remedy = remedyIn(await errorOf(cluster, 'a'), 'recover-and-start')
  await recoverAndStart(cluster, 'a', remedy.command('recover'))
  await expectOneCluster(cluster, 'kept', ['a', 'b'])
})

test('a seed continues without its backup', async () => {
  const cluster = await seeded(backup)
  cluster.bucket.readError = () => 'backup-unreachable'
  cluster.launch('a')
  const remedy = remedyIn(await hintOf(cluster, 'a'), 'continue-without-backup')
  await cluster.stop('a')
  await recoverAndStart(cluster, 'a', remedy.command('recover'))
  await expectOneCluster(cluster, 'kept', ['a'])
})

test("a peer's data is chosen if the backup is unreachable", async () => {
  const cluster = await withoutQuorum(backup)
  cluster.bucket.readError = () => 'backup-unreachable'
  cluster.wipeDisk('b')
  const { next } = await runRecover(cluster, 'b', command)
  const remedy = remedyIn(next.join('\n'), 'keep-peer-data')
  expect(remedy.values.label).toMatch(/^member a\b/)
  await cluster.stop('a')
  await recoverAndStart(cluster, 'a', remedy.command('recover').replace('recover', command))
  await recoverAndStart(cluster, 'b', command)
  await expectOneCluster(cluster, 'kept', ['a', 'b'])
})

test('a member whose seed is lost names its own data', async () => {
  const cluster = await seeded(backup)
  expect(await runRecover(cluster, 'b', command)).toMatchObject({ action: 'join' })
  cluster.launch('b')
  const remedy = remedyIn(await hintOf(cluster, 'b'), 'continue-without-seed')
  await cluster.stop('b')
  await recoverAndStart(cluster, 'b', remedy.command('recover'))
  await expectOneCluster(cluster, 'kept', ['b'])
})

test('a restored seed continues without its backup', async () => {
  const cluster = await withoutQuorum(backup)
  cluster.wipeDisk('a')
  expect(await runRecover(cluster, 'a', command)).toMatchObject({ source: 'backup' })
  cluster.bucket.readError = () => 'backup-unreachable'
  cluster.launch('a')
  const remedy = remedyIn(await hintOf(cluster, 'a'), 'continue-without-backup')
  await cluster.stop('a')
  await recoverAndStart(cluster, 'a', remedy.command('recover'))
  await expectOneCluster(cluster, 'kept', ['a'])
})
