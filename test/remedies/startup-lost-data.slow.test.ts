import { describe, expect, test } from 'vitest'
import { put } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { place } from '../sim/world/stopped-etcd.js'
import { acceptOn } from './accept-steps.js'
import { remedyIn } from './printed.js'
import { recoverAndStart, recoverFrom, recoverInTurn } from './recover-steps.js'
import { erase, errorOf, expectOneCluster } from './startup-steps.js'

const names = ['a', 'b', 'c']
const backup = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
]
const ownWal = '--wal-dir=/wal'

async function withKey(flags: string[] = [], members = names) {
  const cluster = await SimulatedCluster.start({
    names: members,
    flags: ['--wait-cluster-ready-timeout=500ms', ...flags],
  })
  await put(cluster, 'a', 'key', 'kept')
  await cluster.advance(flags === backup ? 8000 : 1000)
  return cluster
}

test('a member that its peers knew with data rejoins', async () => {
  const cluster = await withKey()
  cluster.wipeDisk('c')
  const remedy = remedyIn(await errorOf(cluster, 'c'), 'replace-empty-member')
  await cluster.start('c', remedy.flag('--replace'))
  await expectOneCluster(cluster, 'kept')
})

describe('a member that has recorded its loss', () => {
  async function recorded(flags: string[] = []) {
    const cluster = await withKey(flags)
    cluster.wipeDisk('c')
    await errorOf(cluster, 'c')
    const message = await errorOf(cluster, 'c')
    return { cluster, message, remedy: remedyIn(message, 'replace-empty-member') }
  }

  test('rejoins', async () => {
    const { cluster, remedy } = await recorded()
    await cluster.start('c', remedy.flag('--replace'))
    await expectOneCluster(cluster, 'kept')
  })

  test('is restored with the others', async () => {
    const { cluster, message } = await recorded(backup)
    for (const name of ['a', 'b']) cluster.wipeDisk(name)
    await recoverInTurn(cluster, 'cab', remedyIn(message, 'recover-if-most-lost'))
    await expectOneCluster(cluster, 'kept')
  })

  test('creates an empty cluster with the others', async () => {
    const { cluster, message } = await recorded()
    for (const name of ['a', 'b']) cluster.wipeDisk(name)
    await acceptOn(cluster, 'c', remedyIn(message, 'create-empty-cluster'))
    for (const name of names) cluster.launch(name)
    await expectOneCluster(cluster, undefined)
  })
})

test.each([[[]], [[ownWal]], [[`--wal-dir=${dataDirectory}/wal`]]])(
  'a removed member rejoins, with %j',
  async (flags) => {
    const cluster = await withKey(flags)
    await cluster.complete(cluster.store('a').cluster.removeMember({ id: cluster.idOf('c') }))
    const { message } = await cluster.exited('c')
    const remedy = remedyIn(message, 'add-and-recover')
    const [, url] = /^member add c --peer-urls=(\S+)$/.exec(remedy.command('member add'))
    await cluster.complete(cluster.store('a').cluster.addMember({ peerUrls: [url] }))
    await recoverAndStart(cluster, 'c', remedy.command('recover'))
    await expectOneCluster(cluster, 'kept')
  },
)

test('a member that started empty under another identity rejoins', async () => {
  const cluster = await withKey([ownWal])
  const otherIds = ['--initial-cluster-token=other']
  cluster.wipeDisk('c')
  cluster.partition('c')
  await cluster.start('c', otherIds)
  cluster.heal()
  const { paths, next } = remedyIn(
    (await cluster.exited('c')).message,
    'move-directories-away',
  ).values
  for (const path of paths.split(' and ')) erase(cluster, 'c', path)
  await cluster.start('c', [...otherIds, ...remedyIn(next, 'replace-member').flag('--replace')])
  await expectOneCluster(cluster, 'kept')
})

test('a member that has lost acknowledged entries rejoins', async () => {
  const cluster = await withKey([ownWal])
  await cluster.stop('c')
  const { disk } = cluster.machine('c')
  const older = disk.copy('/wal')
  await cluster.start('c')
  await put(cluster, 'c', 'key', 'newer')
  cluster.kill('c')
  disk.restore('/wal', older)
  const remedy = remedyIn(await errorOf(cluster, 'c'), 'replace-damaged-member')

  for (const path of [dataDirectory, '/wal']) erase(cluster, 'c', path)
  await cluster.start('c', remedy.flag('--replace'))
  await expectOneCluster(cluster, 'newer')
})

test('a member whose data differs rejoins', async () => {
  const cluster = await withKey()
  await cluster.stop('c')
  const { rows } = cluster.machine('c').disk.engine
  const [key, value] = [...rows].find(([, each]) => each.includes('kept'))
  rows.set(key, Buffer.from(value.toString('latin1').replace('kept', 'lost'), 'latin1'))
  const remedy = remedyIn(await errorOf(cluster, 'c'), 'replace-damaged-member')
  erase(cluster, 'c', dataDirectory)
  await cluster.start('c', remedy.flag('--replace', { NAME: 'c' }))
  await expectOneCluster(cluster, 'kept')
  expect((await cluster.complete(cluster.store('a').alarm({}))).alarms).toEqual([])
})

describe('a member with a corrupt identities file', () => {
  async function corrupt(members: string[], flags: string[] = []) {
    const cluster = await withKey(flags, members)
    await cluster.stop('a')
    const { disk } = cluster.machine('a')
    place(disk, `${dataDirectory}/identities.json`, Buffer.from('{}'))
    return { cluster, disk }
  }

  test('is replaced', async () => {
    const { cluster } = await corrupt(names)
    const remedy = remedyIn(await errorOf(cluster, 'a'), 'replace-without-identities')
    erase(cluster, 'a', dataDirectory)
    await cluster.start('a', remedy.flag('--replace', { NAME: 'a' }))
    await expectOneCluster(cluster, 'kept')
  })

  test('is replaced automatically, and does not need the data that it set aside', async () => {
    const { cluster } = await corrupt(names, ['--auto-replace'])
    await cluster.start('a')
    await cluster.converged()
    const restart = async () => {
      await cluster.stop('a')
      const seen = cluster.logs('a').length
      await cluster.start('a')
      return cluster.logs('a').find(({ fields }, at) => at >= seen && fields.paths)
    }
    const { message, fields } = await restart()
    remedyIn(message, 'delete-set-aside-data')
    for (const path of fields.paths) erase(cluster, 'a', path)
    expect(await restart()).toBeUndefined()
    await expectOneCluster(cluster, 'kept')
  })

  test('continues alone without it', async () => {
    const { cluster } = await corrupt(['a'])
    const message = await errorOf(cluster, 'a')
    remedyIn(message, 'replace-without-identities')
    erase(cluster, 'a', /(\S+) is corrupt/.exec(message)[1])
    await cluster.start('a')
    await expectOneCluster(cluster, 'kept', ['a'])
  })

  test.each(['free', 'move'])('and no space for a copy rejoins (%s)', async (choice) => {
    const { cluster, disk } = await corrupt(names, ['--auto-replace'])
    const { capacityBytes } = disk
    disk.capacityBytes = disk.usedBytes + 100
    const remedy = remedyIn(await errorOf(cluster, 'a'), 'free-space-to-rejoin')
    if (choice === 'move') erase(cluster, 'a', dataDirectory)
    disk.capacityBytes = capacityBytes
    await cluster.start('a', choice === 'move' ? remedy.flag('--replace', { NAME: 'a' }) : [])
    await expectOneCluster(cluster, 'kept')
  })
})

describe('a member that cannot be replaced without a quorum', () => {
  async function waiting() {
    const cluster = await withKey()
    cluster.kill('b')
    cluster.wipeDisk('c')
    const message = await errorOf(cluster, 'c', ['--replace', 'c'])
    return { cluster, remedy: remedyIn(message, 'recover-instead-of-replacing') }
  }

  test('rejoins once the others are started', async () => {
    const { cluster } = await waiting()
    cluster.launch('b')
    cluster.launch('c', ['--replace', 'c'])
    await expectOneCluster(cluster, 'kept')
  })

  test('is told to recover once the survivor has', async () => {
    const { cluster, remedy } = await waiting()
    await recoverInTurn(cluster, 'a', remedy)
    const next = remedyIn(await errorOf(cluster, 'c', ['--auto-replace']), 'join-during-recovery')
    await recoverAndStart(cluster, 'c', next.command('recover'))
    await expectOneCluster(cluster, 'kept', ['a', 'c'])
  })

  test('joins the recovered survivor', async () => {
    const { cluster, remedy } = await waiting()
    cluster.wipeDisk('b')
    await recoverInTurn(cluster, names, remedy)
    await expectOneCluster(cluster, 'kept')
  })
})

describe.each([1, 2])('a member from another bootstrap, at start %d', (starts) => {
  /** a and b have formed a second cluster on new disks, while c was down. */
  async function split() {
    const cluster = await withKey([ownWal])
    for (const name of names) await cluster.stop(name)
    const disks = ['a', 'b'].map((name) => cluster.machine(name).disk)
    for (const name of ['a', 'b']) cluster.wipeDisk(name)
    for (const name of ['a', 'b']) cluster.launch(name, ['--confirm-first-start'])
    await cluster.converged()
    // A member that is not behind records no mismatch.
    for (const value of ['new', 'theirs']) await put(cluster, 'a', 'key', value)
    let message = await errorOf(cluster, 'c')
    if (starts === 2) message = await errorOf(cluster, 'c')
    return { cluster, message, disks }
  }

  test('keeps its data', async () => {
    const { cluster, message } = await split()
    const remedy = remedyIn(message, 'keep-own-data')
    await recoverFrom(cluster, 'cab', remedy)
    await expectOneCluster(cluster, 'kept')
  })

  test('takes theirs', async () => {
    const { cluster, message } = await split()
    const remedy = remedyIn(message, 'keep-their-data')
    await recoverAndStart(cluster, 'c', remedy.command('recover'))
    await expectOneCluster(cluster, 'theirs')
  })

  if (starts === 2) {
    test('continues when the others have their volumes back', async () => {
      const { cluster, message, disks } = await split()
      const remedy = remedyIn(message, 'forget-mismatch')
      for (const [at, name] of ['a', 'b'].entries()) {
        await cluster.stop(name)
        cluster.machine(name).disk = disks[at]
      }
      await acceptOn(cluster, 'c', remedy)
      for (const name of names) cluster.launch(name)
      await expectOneCluster(cluster, 'kept')
    })
  }
})
