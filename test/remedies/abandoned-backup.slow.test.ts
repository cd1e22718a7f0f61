import { describe, expect, test, vi } from 'vitest'
import { generateBackupKey } from '../../src/archive/target/index.js'
import { type RecoveryRequest, recover } from '../../src/extras/recovery/recover/recover.js'
import { startUnseen } from '../sim/archive/second-archive.js'
import { put, read } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl, type SimulatedBucket } from '../sim/world/bucket.js'
import { clusterFlags, configurationOf, type SimulatedMachine } from '../sim/world/machine.js'
import { remedyIn } from './printed.js'
import { recoverFrom } from './recover-steps.js'
import { stopAll } from './simulated-operator.js'
import { expectOneCluster, hintOf } from './startup-steps.js'

const names = ['a', 'b', 'c']
const newUrl = 's3://simulation/new'
const flags = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--backup-segment-interval=1s',
  '--restore-if-empty',
]
const moved = [`--backup-directory=${newUrl}`]
const marked = 'marked the earlier backup as abandoned'

const marksIn = ({ objects }: SimulatedBucket) =>
  [...objects.keys()].filter((name) => name.endsWith('-abandoned'))

async function write(cluster: SimulatedCluster, value: string): Promise<void> {
  await put(cluster, cluster.running[0], 'key', value)
  await cluster.advance(4000)
}

async function archived(members = names) {
  const cluster = await SimulatedCluster.start({ names: members, flags })
  const newBucket = cluster.addBucket(newUrl)
  await write(cluster, 'old')
  return { cluster, newBucket }
}

async function roll(cluster: SimulatedCluster, extra: string[], members = cluster.running) {
  for (const name of members) {
    await cluster.stop(name)
    await cluster.start(name, extra)
    await cluster.converged(cluster.running.filter((each) => names.includes(each)))
    await cluster.advance(4000)
  }
}

/** Destroys every disk, and starts the members with their first flags. */
function loseAll(cluster: SimulatedCluster, members = cluster.running): void {
  for (const name of members) cluster.wipeDisk(name)
  for (const name of members) cluster.launch(name)
}

async function movedCluster(members = names) {
  const found = await archived(members)
  await roll(found.cluster, moved)
  await write(found.cluster, 'new')
  return found
}

async function planOf(
  cluster: SimulatedCluster,
  machine: SimulatedMachine,
  words: string[],
  request: RecoveryRequest = {},
) {
  const run = machine.runCommand((environment) =>
    recover(configurationOf(words), environment, request),
  )
  return (await cluster.complete(run)).plan
}

describe('members that lose everything, and still name the old backup', () => {
  test('wait, and restore the new one with the printed flag', async () => {
    const { cluster } = await movedCluster()
    loseAll(cluster)
    const hint = await hintOf(cluster, 'a')
    await cluster.advance(30_000)
    for (const name of names) expect(cluster.machine(name).port).toBeUndefined()
    const printed = remedyIn(hint, 'restart-with-moved-backup').flag('--backup-directory')
    await stopAll(cluster)
    for (const name of names) cluster.launch(name, printed)
    await expectOneCluster(cluster, 'new')
  })

  test('restore the old one with the printed steps, which is then in use again', async () => {
    const { cluster } = await movedCluster()
    loseAll(cluster)
    await recoverFrom(
      cluster,
      names,
      remedyIn(await hintOf(cluster, 'a'), 'restore-abandoned-backup'),
      'backup',
    )
    await expectOneCluster(cluster, 'old')
    await write(cluster, 'recovered')
    loseAll(cluster)
    await expectOneCluster(cluster, 'recovered')
  })

  test('join a member that has the new URL', async () => {
    const { cluster } = await movedCluster()
    for (const name of names) cluster.wipeDisk(name)
    for (const name of names) cluster.launch(name, name === 'b' ? moved : [])
    await expectOneCluster(cluster, 'new')
  })

  test('need a named source for recover, or the new URL', async () => {
    const { cluster } = await movedCluster(['a'])
    cluster.wipeDisk('a')
    const plan = (extra: string[], request?: RecoveryRequest) =>
      planOf(cluster, cluster.machine('a'), [...cluster.flagsOf('a'), ...extra], request)
    const unnamed = await plan([])
    expect(unnamed).toMatchObject({
      action: 'choose',
      reason: expect.stringContaining('abandoned'),
    })
    for (const from of ['backup', { url: bucketUrl }] as const) {
      const { action, givesUp } = await plan([], { from, isDryRun: true })
      expect([action, givesUp.join()]).toEqual(['seed', expect.stringContaining(newUrl)])
    }
    const printed = remedyIn(unnamed.next[0], 'recover-with-moved-backup').flag(
      '--backup-directory',
    )
    expect((await plan(printed)).action).toBe('seed')
    await cluster.start('a', printed)
    await expectOneCluster(cluster, 'new', ['a'])
  })

  test('cannot restore the new one until they also back up to it', async () => {
    const { cluster } = await movedCluster(['a'])
    cluster.wipeDisk('a')
    const plan = (extra: string[]) =>
      planOf(cluster, cluster.machine('a'), [...cluster.flagsOf('a'), ...extra], {
        from: { url: newUrl },
      })
    const { action, next } = await plan([])
    expect(action).toBe('reject')
    const printed = remedyIn(next[0], 'recover-with-moved-backup').flag('--backup-directory')
    expect((await plan(printed)).action).toBe('seed')
    await cluster.start('a', printed)
    await expectOneCluster(cluster, 'new', ['a'])
  })

  test('are warned when they return to it, and cannot keep its access as the newest', async () => {
    const { cluster } = await archived(['a'])
    const userAdd = { name: 'ann', hashedPassword: '', options: { noPassword: true } }
    await cluster.complete(cluster.store('a').auth.change({ userAdd }, {}))
    await write(cluster, 'old')
    await roll(cluster, moved)
    await write(cluster, 'new')
    cluster.wipeDisk('a')
    const run = (extra: string[], request: RecoveryRequest) =>
      cluster.complete(
        cluster
          .machine('a')
          .runCommand((environment) =>
            recover(configurationOf([...cluster.flagsOf('a'), ...extra]), environment, request),
          ),
      )
    const { plan } = await run([], { from: 'backup' })
    expect([plan.action, plan.next[0]]).toEqual(['reject', expect.stringContaining(newUrl)])
    const { start } = await run([], { from: 'backup', keepsAccess: false })
    const printed = remedyIn(start.warnings[0], 'recover-with-moved-backup').flag(
      '--backup-directory',
    )
    expect((await run(printed, { from: 'backup' })).start).toEqual({ warnings: [] })
    await cluster.start('a', printed)
    await expectOneCluster(cluster, 'new', ['a'])
  })

  test('wait for a damaged mark too', async () => {
    const { cluster } = await movedCluster(['a'])
    cluster.bucket.objects.set(marksIn(cluster.bucket)[0], Buffer.from('damaged'))
    loseAll(cluster)
    expect(await hintOf(cluster, 'a')).toContain('--backup-directory NEW_URL')
  })
})

test('a key that was replaced in its file is not needed, and nothing else changes', async () => {
  const [oldKey, newKey] = [await generateBackupKey(), await generateBackupKey()]
  // Simulated time would not wait for Web Crypto's threads.
  using _ = vi
    .spyOn(crypto.subtle, 'importKey')
    .mockRejectedValue(new DOMException('simulated', 'NotSupportedError'))
  const cluster = new SimulatedCluster({
    names: ['a'],
    flags: [...flags, '--backup-key-file=/k/key'],
  })
  const giveKey = (key: string) =>
    cluster.machine('a').disk.restore(
      '/k',
      new Map<string, Buffer | 'directory'>([
        ['/k', 'directory'],
        ['/k/key', Buffer.from(key)],
      ]),
    )
  cluster.addBucket(newUrl)
  giveKey(oldKey)
  await cluster.start('a')
  await write(cluster, 'old')
  await cluster.stop('a')
  const before = new Map(cluster.bucket.objects)
  giveKey(newKey)
  await cluster.start('a', moved)
  await write(cluster, 'new')
  const changed = [...cluster.bucket.objects].filter(([name, bytes]) => before.get(name) !== bytes)
  expect(changed.map(([name]) => name)).toEqual([expect.stringMatching(/-abandoned$/)])
  cluster.wipeDisk('a')
  giveKey(oldKey)
  cluster.launch('a')
  expect(await hintOf(cluster, 'a')).toContain(`${newUrl} and that backup's --backup-key-file`)
})

test('changing back clears the mark, and marks the other backup', async () => {
  const { cluster, newBucket } = await movedCluster()
  await roll(cluster, [])
  expect([marksIn(cluster.bucket).length, marksIn(newBucket).length]).toEqual([0, 1])
  loseAll(cluster)
  await expectOneCluster(cluster, 'new')
})

test('a later write makes a mark void that its writer cannot delete or does not know', async () => {
  const { cluster } = await movedCluster(['a'])
  cluster.bucket.rejects = (change) => change === 'delete'
  await roll(cluster, [])
  await write(cluster, 'back')
  expect(marksIn(cluster.bucket)).toHaveLength(1)
  loseAll(cluster)
  await expectOneCluster(cluster, 'back', ['a'])
})

test('a member that is killed at its first snapshot still marks that backup', async () => {
  const cluster = new SimulatedCluster({ names: ['a'], flags })
  cluster.addBucket(newUrl)
  cluster.launch('a')
  await cluster.until(() => cluster.logs('a', 'saved backup').length > 0)
  cluster.kill('a')
  await cluster.start('a', moved)
  await cluster.advance(4000)
  expect(marksIn(cluster.bucket)).toHaveLength(1)
})

test('a second move updates the first mark', async () => {
  const { cluster } = await movedCluster(['a'])
  cluster.addBucket('s3://simulation/third')
  await roll(cluster, ['--backup-directory=s3://simulation/third'])
  loseAll(cluster)
  expect(await hintOf(cluster, 'a')).toContain('s3://simulation/third')
})

test('the other members mark the backup for a writer that has never used it', async () => {
  const { cluster } = await archived()
  await stopAll(cluster)
  const { disk } = cluster.machine('a')
  disk.erase(`${dataDirectory}/backup-urls.json`)
  for (const name of names) cluster.launch(name, moved)
  await cluster.until(() => ['b', 'c'].every((name) => cluster.logs(name, marked).length > 0))
  expect(cluster.logs('a', marked)).toEqual([])
})

test('an unreachable old backup delays nothing, and is marked once it is back', async () => {
  const { cluster, newBucket } = await archived(['a'])
  await cluster.stop('a')
  cluster.bucket.isUnreachable = () => true
  await cluster.start('a', moved)
  await write(cluster, 'new')
  expect([...newBucket.objects.keys()].some((name) => name.endsWith('.base'))).toBe(true)
  await cluster.advance(10_000)
  expect(cluster.logs('a', 'cannot mark the earlier backup as abandoned; retrying')).toHaveLength(1)
  await roll(cluster, moved)
  cluster.bucket.isUnreachable = () => false
  await cluster.until(() => marksIn(cluster.bucket).length > 0)
})

describe('no mark is left', () => {
  async function expectUnmarked(cluster: SimulatedCluster): Promise<void> {
    await cluster.advance(20_000)
    expect([...cluster.bucket.uploaded.keys()].filter((name) => /abandoned/.test(name))).toEqual([])
  }

  test('while the writer still has the old URL', async () => {
    const { cluster } = await archived()
    const writer = names.find(
      (name) => cluster.logs(name, 'started a timeline of the continuous backup').length > 0,
    )
    await roll(cluster, moved, [names.find((name) => name !== writer)])
    await expectUnmarked(cluster)
  })

  test('by a member that has kept a URL to which the writer has not returned', async () => {
    const { cluster } = await archived()
    cluster.bucket.isUnreachable = () => true
    await roll(cluster, moved)
    await stopAll(cluster)
    cluster.bucket.isUnreachable = () => false
    for (const name of ['b', 'c']) cluster.launch(name)
    await cluster.converged()
    await write(cluster, 'back')
    await cluster.start('a', moved)
    await expectUnmarked(cluster)
  })

  test('while the new backup has no snapshot', async () => {
    const { cluster, newBucket } = await archived(['a'])
    newBucket.rejects = (_, name) => name.endsWith('.db')
    await roll(cluster, moved)
    await expectUnmarked(cluster)
  })

  test('for another name of the same target', async () => {
    const { cluster } = await archived(['a'])
    cluster.addBucket(newUrl, cluster.bucket)
    await roll(cluster, moved)
    await write(cluster, 'new')
    await expectUnmarked(cluster)
  })

  test('in a backup that was deleted', async () => {
    const { cluster } = await archived(['a'])
    await cluster.stop('a')
    cluster.bucket.objects.clear()
    await cluster.start('a', moved)
    await expectUnmarked(cluster)
  })

  /** Stops production, whose backup then cannot tell the two apart. */
  async function copied() {
    const { cluster, newBucket } = await archived(['a'])
    await cluster.stop('a')
    const copy = cluster.addIsolatedMachine('copy')
    copy.disk = cluster.copyOf(cluster.machine('a').disk)
    const run = async (words: string[]) => {
      copy.start(words)
      await cluster.until(() =>
        [...newBucket.objects.keys()].some((name) => name.endsWith('.base')),
      )
    }
    return { cluster, copy, run, own: [...cluster.flagsOf('a'), ...moved] }
  }

  test('by a copy on another host', async () => {
    const { cluster, run } = await copied()
    await run([...clusterFlags('copy', ['copy']), ...flags, ...moved])
    await expectUnmarked(cluster)
  })

  test('by a forced copy', async () => {
    const { cluster, run, own } = await copied()
    await run([...own, '--force-new-cluster'])
    await expectUnmarked(cluster)
  })

  test.each([{ from: 'local' }, { from: { url: bucketUrl } }] as const)(
    'by a copy that is recovered from $from',
    async (request) => {
      const { cluster, copy, run, own } = await copied()
      expect((await planOf(cluster, copy, own, request)).action).toBe('seed')
      await run(own)
      await expectUnmarked(cluster)
    },
  )

  test('by an identical copy, once production has written', async () => {
    const { cluster, copy, run, own } = await copied()
    await cluster.start('a')
    await write(cluster, 'production')
    // The copy gets further than production before it can look.
    cluster.bucket.isUnreachable = (machine) => machine === 'copy'
    await run(own)
    for (let count = 0; count < 10; count++) await put(cluster, 'copy', 'key', 'copy')
    await cluster.complete(copy.stop())
    cluster.bucket.isUnreachable = () => false
    await run(own)
    await expectUnmarked(cluster)
  })

  test('for long by an identical copy of an idle cluster', async () => {
    const { cluster, run, own } = await copied()
    await cluster.start('a')
    await run(own)
    await cluster.advance(15_000)
    await cluster.complete(cluster.machine('copy').stop())
    await run(own)
    await cluster.advance(30_000)
    expect([marksIn(cluster.bucket).length, cluster.logs('copy', marked).length]).toEqual([0, 1])
  })
})

test('another cluster on the old target restores itself once it is current', async () => {
  const { cluster } = await archived(['a'])
  const other = cluster.addIsolatedMachine('other')
  const own = [...clusterFlags('other', ['other']), ...flags]
  await startUnseen(cluster, () => other.start(own))
  await put(cluster, 'other', 'key', 'other')
  await roll(cluster, moved, ['a'])
  await cluster.advance(15_000)
  expect(marksIn(cluster.bucket)).toHaveLength(1)
  cluster.bucket.objects.delete('continuous/current')
  await cluster.advance(7000)
  other.wipeDisk()
  other.start(own)
  await cluster.until(() => other.member !== undefined)
  expect(await read(cluster, 'other', 'key')).toBe('other')
})
