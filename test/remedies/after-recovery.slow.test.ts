import { describe, expect, test } from 'vitest'
import { writeOffer } from '../../src/archive/format/index.js'
import { recover } from '../../src/extras/recovery/recover/recover.js'
import { put, read } from '../sim/scenarios/requests.js'
import { SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { clusterFlags, configurationOf } from '../sim/world/machine.js'
import { remedyIn } from './printed.js'
import { recoverAndStart, recoverFrom } from './recover-steps.js'
import { addEmpty, expectRecovered, findingsOf, remediesOf, stopAll } from './simulated-operator.js'

const backupFlags = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
  '--backup-segment-interval=1s',
]
const setups = [
  ['without a backup', []],
  ['with a backup', backupFlags],
] as const
const command = 'recover --config-file FILE'
const bothMissing = ['the cluster has 1 of its 3 voting members; still missing: b, c']

async function detailsOf(cluster, kind, name = 'a') {
  const findings = await findingsOf(cluster, name)
  return findings.flatMap(({ id, detail }) => (id === kind ? detail : [])).sort()
}
const incomplete = (cluster, name?) => detailsOf(cluster, 'recovery-incomplete', name)
const stranded = (cluster, name?) => detailsOf(cluster, 'writes-stranded', name)

async function withKey(flags, names = ['a', 'b', 'c']) {
  const cluster = await SimulatedCluster.start({ flags, names })
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(3000)
  return cluster
}

function lose(cluster, names) {
  for (const name of cluster.running) cluster.kill(name)
  for (const name of names) cluster.wipeDisk(name)
}

async function halfRecovered(flags) {
  const cluster = await withKey(flags)
  lose(cluster, 'bc')
  await recoverAndStart(cluster, 'a', command)
  expect(await incomplete(cluster)).toEqual(bothMissing)
  return cluster
}

function remove(cluster, id, via = 'a') {
  return cluster.complete(cluster.store(via).cluster.removeMember({ id }))
}

/** As `member remove` does for a name that no member has. */
function removeAwaited(cluster, name, via = 'a') {
  const { awaited } = cluster.machine(via).port.services.statuses.own().recovery
  return remove(cluster, awaited.find((each) => each.name === name).memberId, via)
}

async function recoverWith(cluster, name, flags, request = {}) {
  const machine = cluster.machine(name)
  await cluster.complete(
    machine.runCommand((environment) => recover(configurationOf(flags), environment, request)),
  )
  machine.start(flags)
  await cluster.converged([name])
  await cluster.advance(3000)
}

describe.each(setups)('recovery-incomplete %s', (_, flags) => {
  /** With a backup, that is all that the next recovery has. */
  async function recoverAgain(cluster) {
    await cluster.advance(3000)
    lose(cluster, flags.length > 0 ? 'abc' : 'bc')
    await recoverAndStart(cluster, 'a', flags.length > 0 ? command : `${command} --from local`)
  }

  test('lasts until the members return, and not after a later removal', async () => {
    const cluster = await halfRecovered(flags)
    const remedy = remedyIn(await remediesOf(cluster, 'a'), 'recover-missing-members')
    await recoverAndStart(cluster, 'b', remedy.command('recover'))
    expect(await incomplete(cluster, 'b')).toEqual([
      'the cluster has 2 of its 3 voting members; still missing: c',
    ])
    await recoverAndStart(cluster, 'c', remedy.command('recover'))
    await expectRecovered(cluster, 'old')
    expect(await incomplete(cluster)).toEqual([])
    await remove(cluster, cluster.idOf('c'))
    await cluster.exited('c')
    expect(await incomplete(cluster)).toEqual([])
    await recoverAgain(cluster)
    expect(await incomplete(cluster)).toEqual([expect.stringMatching(/1 of its 2 .*: b$/)])
  })

  test('outlasts a second recovery, until the operator keeps a smaller cluster', async () => {
    const cluster = await halfRecovered(flags)
    await recoverAgain(cluster)
    expect(await incomplete(cluster)).toEqual(bothMissing)
    const remedy = remedyIn(await remediesOf(cluster, 'a'), 'keep-smaller-cluster')
    expect(remedy.command('member')).toBe('member remove NAME')
    await expect(remove(cluster, 7n)).rejects.toMatchObject({ code: 'member-not-found' })
    await removeAwaited(cluster, 'b')
    expect(await incomplete(cluster)).toEqual([expect.stringMatching(/missing: c$/)])
    await removeAwaited(cluster, 'c')
    expect(await incomplete(cluster)).toEqual([])
    await recoverAgain(cluster)
    expect(await incomplete(cluster)).toEqual([])
  })
})

describe('recovery-incomplete', () => {
  test('ends with voters of other names, even if one is removed at once', async () => {
    const cluster = await halfRecovered([])
    await addEmpty(cluster, 'a', 'de')
    await remove(cluster, cluster.idOf('e'))
    expect(await incomplete(cluster)).toEqual([])
  })

  test('a follower passes the removal of an awaited member on', async () => {
    const cluster = await halfRecovered([])
    await recoverAndStart(cluster, 'b', command)
    await removeAwaited(cluster, 'c', 'b')
    await cluster.converged()
    expect(await incomplete(cluster)).toEqual([])
  })

  test('names the members of a cluster that has outgrown its --initial-cluster', async () => {
    const cluster = await withKey([], ['a'])
    await addEmpty(cluster, 'a', 'bc')
    lose(cluster, 'bc')
    await recoverAndStart(cluster, 'a', command)
    expect(await incomplete(cluster)).toEqual(bothMissing)
  })

  test('spares a single member that has moved to another machine', async () => {
    const cluster = await withKey(backupFlags, ['a'])
    lose(cluster, 'a')
    await recoverWith(cluster, 'b', [...clusterFlags('b', ['b']), ...backupFlags])
    expect(await findingsOf(cluster, 'b')).toEqual([])
  })

  test.each([
    ['spares a rehearsal', 'trial', ['trial'], []],
    ['follows the configuration of a new cluster', 'x', ['x', 'b', 'c'], bothMissing],
    ["follows the member's own snapshot", 'a', ['a'], bothMissing],
  ])('%s', async (_, name, names, expected) => {
    const cluster = await withKey(backupFlags)
    lose(cluster, 'abc')
    const file = '/snapshot.db'
    const [, bytes] = [...cluster.bucket.objects].find(([key]) => key.endsWith('.db'))
    cluster.machine(name).disk.restore(file, new Map([[file, bytes]]))
    await recoverWith(cluster, name, clusterFlags(name, names), { from: { file } })
    expect(await incomplete(cluster, name)).toEqual(expected)
  })
})

/** a is recovered while b and c, which reach neither it nor the backup, elect a leader and go on. */
async function split(flags, value?) {
  const cluster = await withKey(flags)
  await stopAll(cluster)
  cluster.partition('a')
  cluster.bucket.isUnreachable = (machine) => machine !== 'a'
  await recoverAndStart(cluster, 'a', `${command} --from local`)
  await put(cluster, 'a', 'key', 'recovered')
  for (const name of 'bc') cluster.launch(name)
  await cluster.converged(['b', 'c'])
  if (value) await put(cluster, 'b', 'key', value)
  await cluster.advance(3000)
  return cluster
}

async function heal(cluster) {
  cluster.bucket.isUnreachable = () => false
  cluster.heal()
  for (const name of 'bc') expect((await cluster.exited(name)).code).toBe('member-removed')
  await cluster.advance(6000)
}

const bothStranded = [...'bc'].map((name) => expect.stringContaining(`former member ${name} (ID `))

describe.each(setups)('writes-stranded %s', (_, flags) => {
  async function reported() {
    const cluster = await split(flags, 'majority')
    await heal(cluster)
    await cluster.stop('a')
    await cluster.start('a')
    expect(await stranded(cluster)).toEqual(bothStranded)
    return { cluster, printed: await remediesOf(cluster, 'a') }
  }

  test('the remedy can keep the former members', async () => {
    const { cluster, printed } = await reported()
    await recoverFrom(cluster, 'bac', remedyIn(printed, 'keep-stranded-writes'))
    await expectRecovered(cluster, 'majority')
    expect(await incomplete(cluster)).toEqual([])
  })

  test('the remedy can keep the recovered cluster', async () => {
    const { cluster, printed } = await reported()
    const remedy = remedyIn(printed, 'give-up-stranded-writes')
    await recoverAndStart(cluster, 'b', remedy.command('recover'))
    const details = await stranded(cluster)
    expect(details).toEqual(bothStranded.slice(1))
    const [, ID] = /ID (\w+)/.exec(details[0])
    const removal = remedy.command('member', { ID })
    await remove(cluster, BigInt(removal.replace('member remove ', '0x')))
    cluster.launch('c')
    await cluster.exited('c')
    await cluster.advance(6000)
    await expectRecovered(cluster, 'recovered')
    expect(await incomplete(cluster)).toEqual([])
  })

  test('an election is no write', async () => {
    const cluster = await split(flags)
    await heal(cluster)
    expect(await stranded(cluster)).toEqual([])
    expect(await read(cluster, 'a', 'key')).toBe('recovered')
  })
})

test('writes-stranded needs only the backup, while the partition lasts', async () => {
  const cluster = await split(backupFlags, 'majority')
  cluster.bucket.isUnreachable = () => false
  for (const name of 'bc') await cluster.exited(name)
  await cluster.advance(6000)
  expect(await stranded(cluster)).toEqual(bothStranded)
})

test("writes-stranded ignores another cluster's offer", async () => {
  const cluster = await halfRecovered(backupFlags)
  const offerFrom = async (clusterId) => {
    const end = { index: 900, term: 3, revision: 800, timeMs: 0 }
    const history = { clusterId, origins: [], memberIds: [], end }
    await cluster.complete(
      cluster
        .machine('b')
        .runCommand(async ({ openBackupTarget }) =>
          writeOffer(await openBackupTarget(bucketUrl), { name: 'b', peerUrls: [], history }),
        ),
    )
    await cluster.advance(6000)
    return stranded(cluster)
  }
  expect(await offerFrom(7n)).toEqual([])
  expect(await offerFrom(cluster.store('a').header().clusterId)).toEqual(bothStranded.slice(0, 1))
})
