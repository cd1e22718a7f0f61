import { describe, expect, test } from 'vitest'
import { recover } from '../../src/extras/recovery/recover/recover.js'
import { engineFlags, put, read } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl, reliableBucket, swapObjects } from '../sim/world/bucket.js'
import { clusterFlags, configurationOf } from '../sim/world/machine.js'
import { acceptNotCurrent, acceptOn } from './accept-steps.js'
import { remedyIn } from './printed.js'
import { addAndRecover, recoverAndStart, recoverFrom } from './recover-steps.js'
import { addEmpty, expectRecovered, findingsOf, remediesOf, stopAll } from './simulated-operator.js'

const backup = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--backup-segment-interval=1s',
  '--restore-if-empty',
  '--auto-replace',
]
/** Longer than a writer waits before it publishes a recovery. */
const undisputedMs = 80_000
const isPublished = ({ bucket }) =>
  [...bucket.objects.keys()].some((key) => key.endsWith('-recovered'))

async function production(names = 'a', flags = backup) {
  const cluster = await SimulatedCluster.start({ names: [...names], flags })
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(7000)
  return cluster
}

/** Prepares a cluster of one, and returns the function that starts it. */
async function prepare(cluster, name, request = {}, flags = backup) {
  const own = clusterFlags(name, [name])
  const machine = cluster.machine(name)
  const configuration = configurationOf([...own, ...flags])
  const { plan } = await cluster.complete(
    machine.runCommand((environment) => recover(configuration, environment, request)),
  )
  expect(plan.action, plan.reason).toBe('seed')
  return async (startFlags = flags) => {
    machine.start([...own, ...startFlags])
    await cluster.converged([name])
    await put(cluster, name, 'key', 'new')
  }
}

async function recoverOn(...given: Parameters<typeof prepare>) {
  await (await prepare(...given))()
}

/** Member a is down, and x has taken its place. */
async function twoMachines(flags = backup) {
  const cluster = await production('a', flags)
  cluster.kill('a', 'power')
  await recoverOn(cluster, 'x')
  return cluster
}

async function expectStopped(cluster, name) {
  const { code, message } = await cluster.exited(name)
  expect([code, message]).toEqual([
    'member-removed',
    expect.stringContaining('a recovery has replaced'),
  ])
  return message
}

async function expectNoStart(cluster, name) {
  await expect(cluster.start(name)).rejects.toThrow()
  return expectStopped(cluster, name)
}

async function expectServing(cluster, name, value, afterMs = 12_000) {
  await cluster.advance(afterMs)
  expect(cluster.machine(name).failure).toBeUndefined()
  expect(await read(cluster, name, 'key')).toBe(value)
}

describe('a replaced member', () => {
  test.each(engineFlags)(
    'does not start or archive, even once the backup is down (%s)',
    async (engine) => {
      const cluster = await twoMachines([...backup, engine])
      cluster.kill('x')
      await cluster.advance(1000)
      const objects = new Map(cluster.bucket.objects)
      const message = await expectNoStart(cluster, 'a')
      expect(cluster.bucket.objects).toEqual(objects)
      cluster.bucket.isUnreachable = () => true
      expect(await expectNoStart(cluster, 'a')).toBe(message)
    },
  )

  test('joins the recovered cluster as its error says', async () => {
    const cluster = await twoMachines()
    const remedy = remedyIn(await expectNoStart(cluster, 'a'), 'keep-their-data')
    await addAndRecover(cluster, 'x', 'a', remedy.command('recover'))
    await expectServing(cluster, 'a', 'new')
    await expectRecovered(cluster, 'new')
  })

  test('continues from its own data as its error says', async () => {
    const cluster = await twoMachines()
    const remedy = remedyIn(await expectNoStart(cluster, 'a'), 'keep-own-data')
    await recoverFrom(cluster, 'a', remedy)
    const join = remedy.commands.find((each) => each.includes('--from cluster'))
    await addAndRecover(cluster, 'a', 'x', join.replace('metastore ', ''))
    await cluster.stop('a')
    await cluster.start('a')
    await expectServing(cluster, 'a', 'old')
    await expectRecovered(cluster, 'old')
  })

  test('stops once it reaches the backup', async () => {
    const cluster = await twoMachines()
    cluster.bucket.isUnreachable = (name) => name === 'a'
    await cluster.start('a')
    await expectServing(cluster, 'a', 'old')
    cluster.bucket.isUnreachable = () => false
    await cluster.until(() => !cluster.running.includes('a'), 6000)
    await expectStopped(cluster, 'a')
  })

  test.each(['a', 'abc'])(
    'stops with its followers if it has been running all along (%s)',
    async (names) => {
      const cluster = await production(names)
      cluster.addIsolatedMachine('x')
      cluster.bucket.isUnreachable = (name) => name !== 'x'
      await recoverOn(cluster, 'x')
      await cluster.advance(7000)
      cluster.bucket.isUnreachable = () => false
      await cluster.until(() => cluster.running.length === 1, 10_000)
      for (const name of names) await expectStopped(cluster, name)
      await expectServing(cluster, 'x', 'new')
      expect(cluster.logs('x', "a restore would not choose this cluster's timeline")).toEqual([])
    },
  )

  test('stops although it cannot write to the backup', async () => {
    const cluster = await production()
    await cluster.stop('a')
    cluster.bucket.rejects = () => true
    await cluster.start('a')
    cluster.addIsolatedMachine('x')
    cluster.bucket.isUnreachable = (name) => name === 'a'
    await cluster.advance(1000)
    cluster.bucket.rejects = () => false
    await recoverOn(cluster, 'x')
    cluster.bucket.rejects = () => true
    cluster.bucket.isUnreachable = () => false
    await expectStopped(cluster, 'a')
  })

  test('stops before the recovered cluster has a snapshot', async () => {
    const cluster = await production()
    cluster.addIsolatedMachine('x')
    cluster.bucket.isUnreachable = (name) => name === 'a'
    cluster.bucket.snapshotUploadMs = 600_000
    const start = await prepare(cluster, 'x')
    cluster.bucket.isUnreachable = () => false
    await expectServing(cluster, 'a', 'old')
    await start()
    await expectStopped(cluster, 'a')
  })

  test('learns of it from a former member that its own recovery still waits for', async () => {
    const cluster = await production('ab', [])
    await stopAll(cluster)
    await recoverOn(cluster, 'a', { from: 'local' }, [])
    await cluster.stop('a')
    await recoverOn(cluster, 'b', { from: 'local' }, [])
    await expectNoStart(cluster, 'a')
  })

  test('stops once its backup is mounted, however long it has used the bare mount point', async () => {
    const cluster = await twoMachines()
    await cluster.advance(7000)
    await cluster.stop('x')
    const share = swapObjects(cluster.bucket, [])
    await cluster.start('a')
    await expectServing(cluster, 'a', 'old', 30_000)
    swapObjects(cluster.bucket, share)
    await expectStopped(cluster, 'a')
  })

  test('stops although it has read the backup between the start of a recovery and its publication', async () => {
    const cluster = await production()
    cluster.addIsolatedMachine('x')
    cluster.kill('a')
    const start = await prepare(cluster, 'x')
    let isPublishable = false
    cluster.bucket.snapshotUploadMs = 600_000
    cluster.bucket.rejects = (_, key) => !isPublishable && key.endsWith('-recovered')
    await start()
    // The first writer clears the recovery's mark, so the second finds none.
    for (let writers = 0; writers < 2; writers++) {
      await cluster.stop('a')
      await cluster.start('a')
      await expectServing(cluster, 'a', 'old', 30_000)
    }
    isPublishable = true
    await cluster.until(() => !cluster.running.includes('a'), 70_000)
    await expectStopped(cluster, 'a')
  })

  test('may be the seed of an earlier recovery', async () => {
    const cluster = await twoMachines()
    await cluster.advance(7000)
    cluster.addIsolatedMachine('y')
    cluster.bucket.isUnreachable = (name) => name === 'x'
    await recoverOn(cluster, 'y')
    cluster.bucket.isUnreachable = () => false
    await expectStopped(cluster, 'x')
    await expectNoStart(cluster, 'a')
  })

  test.each([
    ['the seed', false, 2000],
    ['the writer, after a restart', true, undisputedMs],
  ])('learns of a recovery that is published late by %s', async (_, restarts, limitMs) => {
    const cluster = await production()
    cluster.kill('a')
    cluster.bucket.rejects = (_, key) => key.endsWith('-recovered')
    const start = await prepare(cluster, 'x')
    await start()
    if (restarts) await cluster.stop('x').then(() => start())
    cluster.bucket.rejects = () => false
    await cluster.until(() => isPublished(cluster), limitMs)
    await expectNoStart(cluster, 'a')
  })

  test.each([true, false])(
    'serves for good after --force-new-cluster (has stopped before: %s)',
    async (knows) => {
      const cluster = await twoMachines([...backup, '--engine=memory'])
      await cluster.advance(7000)
      if (knows) await expectNoStart(cluster, 'a')
      cluster.bucket.isUnreachable = () => !knows
      await cluster.start('a', ['--force-new-cluster'])
      expect(cluster.store('a').header().revision).toBe(2)
      cluster.kill('a', 'power')
      cluster.bucket.isUnreachable = () => false
      await cluster.start('a')
      await expectServing(cluster, 'x', 'new', undisputedMs)
      await cluster.stop('x')
      await addEmpty(cluster, 'a', 'b')
      await expectServing(cluster, 'b', 'old')
    },
  )
})

describe('a member that is not replaced serves', () => {
  test.each([
    ['unreachable', { failed: 1000 }, 500],
    ['slow', { slow: 1000, slowMs: 600_000 }, 2500],
    ['healthy', {}, 500],
  ])('soon if its backup is %s', async (_, faults, limitMs) => {
    const cluster = await production()
    await cluster.stop('a')
    cluster.bucket.conditions = { ...reliableBucket, ...faults }
    const startMs = cluster.clock.nowMs()
    await cluster.start('a')
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(limitMs)
    await expectServing(cluster, 'a', 'old')
  })

  test('without asking its backup again while its cluster is healthy', async () => {
    const cluster = await production('abc')
    const keys = []
    cluster.bucket.readError = (key) => void keys.push(key)
    await cluster.advance(30_000)
    expect([...new Set(keys.filter((key) => /current|recovered/.test(key)))]).toEqual([
      'continuous/current',
    ])
  })

  test('if a recovery was prepared, but never started', async () => {
    const cluster = await production()
    cluster.kill('a')
    await prepare(cluster, 'x')
    await cluster.start('a')
    await expectServing(cluster, 'a', 'old')
  })

  const rehearse = (cluster) => prepare(cluster, 'x', { from: { url: bucketUrl } }, [])
  const boot = (cluster, flags) => {
    const copy = cluster.machine('x')
    copy.disk.restore(dataDirectory, cluster.machine('a').disk.copy(dataDirectory))
    copy.start([...cluster.flagsOf('a'), ...flags])
    return cluster.converged(['x']).then(() => put(cluster, 'x', 'key', 'new'))
  }

  test.each([
    ['a rehearsal', async (cluster) => (await rehearse(cluster))()],
    ['a clone that writes to its backup', async (cluster) => (await rehearse(cluster))(backup)],
    ['a booted disk copy', (cluster) => boot(cluster, [])],
    ['a forced disk copy', (cluster) => boot(cluster, ['--force-new-cluster'])],
  ])('beside %s', async (_, startCopy) => {
    const cluster = await production('a', [...backup, '--engine=memory'])
    cluster.addIsolatedMachine('x')
    await startCopy(cluster)
    await expectServing(cluster, 'x', 'new', undisputedMs)
    await cluster.stop('a')
    await cluster.start('a')
    await expectServing(cluster, 'a', 'old')
    expect(isPublished(cluster)).toBe(false)
  })

  test('while it receives or replays the log from before the recovery', async () => {
    const cluster = await production('abc', [...backup, '--engine=memory'])
    await stopAll(cluster)
    await recoverAndStart(cluster, 'a', 'recover --config-file FILE --from local')
    await addEmpty(cluster, 'a', 'b')
    for (const name of 'ab') cluster.kill(name, 'power')
    for (const name of 'ab') cluster.launch(name)
    for (const name of 'ab') await expectServing(cluster, name, 'old')
  })

  test('after --restore-if-empty has restored a recovered cluster', async () => {
    const cluster = await production()
    await cluster.stop('a')
    await recoverAndStart(cluster, 'a', 'recover --config-file FILE --from local')
    await cluster.stop('a')
    cluster.wipeDisk('a')
    await cluster.start('a')
    await expectServing(cluster, 'a', 'old')
  })
})

describe('a drill does not stop production', () => {
  const drillUrl = 's3://simulation/drill'
  const atDrillUrl = [`--backup-directory=${drillUrl}`]

  /** Recovers a cluster from a copy of the backup, as if that were its own. Returns the copy. */
  async function drill(cluster) {
    const copy = cluster.addBucket(drillUrl)
    swapObjects(copy, cluster.bucket.objects)
    cluster.addIsolatedMachine('x')
    await recoverOn(cluster, 'x', {}, [...backup, ...atDrillUrl])
    await cluster.advance(7000)
    await cluster.stop('x')
    expect(isPublished({ bucket: copy })).toBe(true)
    await cluster.advance(15_000)
    return copy.objects
  }

  async function expectIgnored(cluster, names = cluster.running) {
    for (const name of names) await expectServing(cluster, name, 'old')
    expect((await findingsOf(cluster, 'a')).map(({ id }) => id)).toContain('recovery-ignored')
  }

  test('on a retired machine that --initial-cluster still names', async () => {
    const cluster = await production('abc', [...backup, '--engine=memory'])
    const id = cluster.idOf('c')
    await cluster.stop('c')
    await cluster.complete(cluster.store('a').cluster.removeMember({ id }))
    await cluster.advance(7000)
    cluster.wipeDisk('c')
    cluster.partition('c')
    await recoverOn(cluster, 'c', { from: { url: bucketUrl } }, [])
    cluster.heal()
    await cluster.stop('a')
    await cluster.start('a')
    for (const name of 'ab') await expectServing(cluster, name, 'old')
  })

  test.each(['a', 'abc'])('if the backup is put back from its copy (%s)', async (names) => {
    const cluster = await production(names)
    swapObjects(cluster.bucket, await drill(cluster))
    await expectIgnored(cluster)
    for (const name of names) cluster.kill(name, 'power')
    for (const name of names) cluster.launch(name)
    await expectIgnored(cluster)
    const remedy = remedyIn(await remediesOf(cluster, 'a'), 'delete-rehearsal-marks')
    const reclaim = remedyIn(await remediesOf(cluster, 'a'), 'reclaim-rehearsed-backup')
    await acceptOn(cluster, 'a', remedy)
    await cluster.advance(30_000)
    expect((await findingsOf(cluster, 'a')).map(({ id }) => id)).toContain('backup-not-current')
    await acceptNotCurrent(cluster, reclaim)
    await cluster.advance(60_000)
    await expectRecovered(cluster, 'old')
  })

  test('nor a member that was down during it, or that joins afterwards', async () => {
    const cluster = await production('abc')
    await cluster.stop('c')
    swapObjects(cluster.bucket, await drill(cluster))
    await cluster.start('c')
    await addEmpty(cluster, 'a', 'd')
    await expectIgnored(cluster, [...'abcd'])
  })

  test('that is pointed at the URL of the drill, and back', async () => {
    const cluster = await production()
    await drill(cluster)
    await cluster.stop('a')
    await cluster.start('a', atDrillUrl)
    await expectIgnored(cluster)
    await cluster.stop('a')
    await cluster.start('a')
    await cluster.advance(12_000)
    await expectRecovered(cluster, 'old')
  })

  test('for good: a member that was down throughout continues as its error says first', async () => {
    const cluster = await production()
    await cluster.stop('a')
    swapObjects(cluster.bucket, await drill(cluster))
    const message = await expectNoStart(cluster, 'a')
    const resume = remedyIn(message, 'resume-after-rehearsal')
    const { text, values } = resume
    expect(text).not.toContain('FILE')
    expect(message.indexOf(text)).toBeLessThan(message.indexOf('metastore recover'))
    await acceptOn(cluster, 'a', resume)
    await cluster.start('a')
    await expectServing(cluster, 'a', 'old')
    const last = remedyIn(values.afterwards, 'reclaim-rehearsed-backup')
    await acceptNotCurrent(cluster, last)
    await cluster.advance(30_000)
    await expectRecovered(cluster, 'old')
  })

  test('and if that recovery was real after all, the cluster can join it as the status says', async () => {
    const cluster = await production()
    cluster.machine('x')
    cluster.partition('x')
    const copy = cluster.addBucket(drillUrl)
    swapObjects(copy, cluster.bucket.objects)
    await recoverOn(cluster, 'x', {}, [...backup, ...atDrillUrl])
    await cluster.advance(15_000)
    await cluster.stop('x')
    swapObjects(cluster.bucket, copy.objects)
    await expectIgnored(cluster, ['a'])
    const remedy = remedyIn(await remediesOf(cluster, 'a'), 'give-up-one-cluster')
    await cluster.stop('a')
    cluster.heal()
    await cluster.start('x', [...clusterFlags('x', ['x']), '--initial-cluster-state=new'])
    await cluster.advance(12_000)
    await addAndRecover(cluster, 'x', 'a', remedy.command('recover'))
    await expectServing(cluster, 'a', 'new')
  })
})
