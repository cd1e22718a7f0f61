import { expect, test } from 'vitest'
import { recoverCommand } from '../../src/member/recover-command.js'
import {
  encryptedCluster,
  keyFile,
  newKey,
  oldKey,
  settleMs,
} from '../sim/archive/encrypted-cluster.js'
import { put, read } from '../sim/scenarios/requests.js'
import { configurationOf } from '../sim/world/machine.js'
import { remedyIn } from './printed.js'
import { recoverAndStart, runRecover } from './recover-steps.js'
import { findingsOf, remediesOf } from './simulated-operator.js'

const continuous = '--backup-continuous'
const restoring = [continuous, '--restore-if-empty']
const scheduled = ['--backup-every=5s', '--backup-keep=2', '--backup-continuous=false']
const noKey = '--backup-key-file=none'
const faults = [
  { fault: 'no flag', keys: [], flags: [noKey] },
  { fault: 'no file', keys: [], flags: [] },
  { fault: 'an invalid file', keys: ['text'], flags: [] },
  { fault: 'another key', keys: [newKey], flags: [] },
]

test.for(faults.flatMap((each) => [restoring, scheduled].map((mode) => ({ ...each, mode }))))(
  'a member with $fault serves, and leaves the backup alone until it has the key ($mode.0)',
  async ({ keys, flags, mode }) => {
    const { cluster, giveKeys, problemsOf, restart } = await encryptedCluster('a', ...mode)
    await cluster.stop('a')
    const before = new Map(cluster.bucket.objects)
    giveKeys('a', ...keys)
    await cluster.start('a', flags)
    await put(cluster, 'a', 'key', 'later')
    await cluster.advance(2 * settleMs)
    expect(cluster.bucket.objects).toEqual(before)
    expect(problemsOf('a')).toMatchObject([{ id: 'backup-key' }])
    expect(cluster.logs('a', "this member's keys do not match the backup")).toHaveLength(1)

    const remedy = remedyIn(await remediesOf(cluster, 'a'), 'give-backup-keys')
    giveKeys('a', oldKey)
    if (flags.length > 0) await restart('a', ...remedy.flag('--backup-key-file', { FILE: keyFile }))
    await cluster.until(() => problemsOf('a').length === 0, 2 * settleMs)
    const { statuses } = cluster.machine('a').port.services
    await cluster.until(() => !statuses.backups().isFailing)
    expect(await findingsOf(cluster, 'a')).toEqual([])
    expect(cluster.bucket.objects).not.toEqual(before)
  },
)

test('a standby reports a key that only the others have, and an outage neither raises nor clears that', async () => {
  const { cluster, giveKeys, problemsOf } = await encryptedCluster(
    'abc',
    continuous,
    '--backup-every=10s',
    '--heartbeat-interval=500',
    '--election-timeout=2500',
  )
  const standby = await cluster.converged()
  const reporting = () =>
    cluster.running.filter((name) => problemsOf(name).some(({ id }) => id === 'backup-key'))
  giveKeys('abc'.replace(standby, ''), newKey, oldKey)
  await cluster.until(() => reporting().length > 0, 50_000)
  cluster.bucket.isUnreachable = () => true
  await cluster.advance(25_000)
  expect(reporting()).toEqual([standby])
  cluster.bucket.isUnreachable = () => false
  giveKeys(standby, oldKey, newKey)
  await cluster.advance(2 * settleMs)
  expect(reporting()).toEqual([])
})

test('a key for an unencrypted backup needs a new URL', async () => {
  const { cluster, restart } = await encryptedCluster('a', continuous, noKey)
  await cluster.stop('a')
  const before = new Map(cluster.bucket.objects)
  const withKey = `--backup-key-file=${keyFile}`
  await cluster.start('a', [withKey])
  await cluster.advance(settleMs)
  const remedy = remedyIn(await remediesOf(cluster, 'a'), 'start-new-backup')
  await restart('a', withKey, ...remedy.flag('--backup-directory', { BACKUP_URL: '/new' }))
  expect(await findingsOf(cluster, 'a')).toEqual([])
  expect(cluster.logs('a', 'saved backup').at(-1).fields.path).toMatch(/^\/new\//)
  const after = [...cluster.bucket.objects]
  const unmarked = after.filter(([name]) => !name.endsWith('-abandoned'))
  expect([new Map(unmarked), after.length]).toEqual([before, before.size + 1])
})

test.for(faults)(
  'an empty member with $fault waits, and restores once it has the key',
  async ({ keys, flags }) => {
    const { cluster, giveKeys } = await encryptedCluster('a', continuous)
    for (const mode of [[], restoring]) {
      cluster.wipeDisk('a')
      giveKeys('a', ...keys)
      const machine = cluster.launch('a', [...mode, ...flags])
      await cluster.advance(2 * settleMs)
      expect([cluster.running, machine.member === undefined]).toEqual([['a'], true])
    }
    expect(
      cluster.logs('a', "cannot open the backup with this member's keys; retrying"),
    ).not.toEqual([])
    giveKeys('a', oldKey)
    if (flags.length > 0) {
      cluster.kill('a')
      cluster.launch('a', restoring)
    }
    expect(await read(cluster, await cluster.converged(), 'key')).toBe('saved')
  },
)

test('a member without the key joins the others, who restore from the same bucket', async () => {
  const { cluster, giveKeys, problemsOf } = await encryptedCluster('abc', ...restoring)
  for (const name of 'abc') cluster.wipeDisk(name)
  giveKeys('ab', oldKey)
  for (const name of 'abc') cluster.launch(name)
  await cluster.converged()
  await cluster.advance(settleMs)
  expect(await read(cluster, 'c', 'key')).toBe('saved')
  expect(problemsOf('c')).toMatchObject([{ id: 'backup-key' }])
})

test("an older directory is not restored while a newer one's key is missing", async () => {
  const { cluster, giveKeys } = await encryptedCluster(
    'abc',
    continuous,
    '--backup-directory=/backup',
  )
  const writer = () =>
    cluster.running.find(
      (name) => cluster.machine(name).port.services.statuses.backups().archive.writing,
    )
  const first = writer()
  await cluster.stop(first)
  await cluster.advance(settleMs)
  const last = writer()
  await put(cluster, last, 'key', 'later')
  await cluster.advance(settleMs)
  for (const name of cluster.running) cluster.kill(name)
  giveKeys(last)
  for (const name of 'abc') {
    const { disk } = cluster.machine(name)
    disk.restore('/backup', new Map([['/backup', 'directory'], ...disk.copy('/backup')]))
    disk.erase('/data')
    cluster.launch(name, restoring)
  }
  await cluster.advance(2 * settleMs)
  giveKeys(last, oldKey)
  expect(await read(cluster, await cluster.converged(), 'key')).toBe('later')
})

test.for(['its key', 'the local data'])(
  'recover stops at a backup that it cannot open, and continues with %s',
  async (choice) => {
    const { cluster, giveKeys } = await encryptedCluster('abc', continuous)
    await cluster.stop('a')
    await put(cluster, await cluster.converged(), 'key', 'later')
    await cluster.advance(2 * settleMs)
    for (const name of 'bc') cluster.wipeDisk(name)
    giveKeys('a', newKey)
    const command = recoverCommand(configurationOf(cluster.flagsOf('a'))).replace('metastore ', '')
    const { action, next } = await runRecover(cluster, 'a', command)
    expect([action, ...next]).toEqual([
      'choose',
      'correct --backup-key-file, and run this command again',
      expect.stringMatching(/ --from local$/),
    ])
    const hasKey = choice === 'its key'
    if (hasKey) giveKeys('a', oldKey)
    await recoverAndStart(cluster, 'a', hasKey ? command : `${command} --from local`)
    expect(await read(cluster, 'a', 'key')).toBe(hasKey ? 'later' : 'saved')
  },
)
