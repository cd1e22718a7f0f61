import { expect, test, vi } from 'vitest'
import { probeForWriter } from '../../../src/extras/backup/live-writer.js'
import * as rehearsals from '../../../src/extras/backup/monitor/rehearse.js'
import { recordsPathOf } from '../../../src/topics/backup/index.js'
import { bytes } from '../../support/requests.js'
import { peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'

const continuous = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
]
const restoring = [...continuous, '--restore-if-empty']

async function problemsOf(cluster: SimulatedCluster): Promise<string[]> {
  const { problems } = await cluster.complete(cluster.machine('a').port.services.statuses.survey())
  return problems.findings.map(({ id, detail }) => `${id}: ${detail}`)
}

async function write(cluster: SimulatedCluster, count: number): Promise<void> {
  for (let written = 0; written < count; written++) {
    await cluster.complete(cluster.store('a').put({ key: bytes('key') }))
    await cluster.advance(6000)
  }
}

async function backedUp(names = ['a'], flags = restoring): Promise<SimulatedCluster> {
  const cluster = await SimulatedCluster.start({ names, flags })
  expect(await problemsOf(cluster)).toEqual([])
  await write(cluster, 2)
  expect(await problemsOf(cluster)).toEqual([])
  return cluster
}

/** A member checks the backup when it starts. */
async function problemsAfterRestart(cluster: SimulatedCluster, name = 'a', flags: string[] = []) {
  await cluster.stop(name)
  await cluster.start(name, flags)
  await cluster.advance(8000)
  return problemsOf(cluster)
}

const filesOf = ({ bucket }: SimulatedCluster, ending: string) =>
  [...bucket.objects.keys()].filter((name) => name.endsWith(ending))
const standbyOf = (cluster: SimulatedCluster) =>
  cluster.running.find(
    (name) => !cluster.machine(name).port.services.statuses.backups().archive.writing,
  )

test.for(['.db', '.seg', '.base', 'restores', 'current'])(
  'a member that may not read the %s files says so until it may',
  async (ending) => {
    const cluster = await backedUp(['a', 'b', 'c'])
    const standby = standbyOf(cluster)
    cluster.bucket.readError = (name, machine) =>
      machine === standby && name.endsWith(ending) ? 'backup-denied' : undefined
    expect(await problemsAfterRestart(cluster, standby)).toEqual([
      `backup-unrestorable: member ${standby} may not read all of the backup`,
    ])
    cluster.bucket.readError = () => undefined
    await cluster.advance(10_000)
    expect(await problemsOf(cluster)).toEqual([])
  },
)

test('the writer checks a backup that is restored manually, too', async () => {
  const cluster = await backedUp(['a'], continuous)
  cluster.bucket.objects.set(filesOf(cluster, '.db')[0], Buffer.alloc(10))
  expect(await problemsAfterRestart(cluster)).toEqual([
    'backup-unrestorable: member a would fail to restore the backup',
  ])
  expect(cluster.logs('a', 'cannot restore the backup')[0].fields.error).toMatchObject({
    message: 'the archive has no intact snapshot',
  })
})

test('a lost last segment is written again', async () => {
  const cluster = await backedUp()
  const revisionsOf = () => filesOf(cluster, '.seg').map((name) => name.split('-').at(-2))
  const before = revisionsOf()
  cluster.bucket.objects.delete(filesOf(cluster, '.seg').at(-1))
  await cluster.advance(12_000)
  expect(revisionsOf()).toEqual(before)
  expect(await problemsOf(cluster)).toEqual([expect.stringMatching(/^backup-gap/)])
})

test.for([0, -1])('unreadable snapshot %i is no problem beside another', async (at) => {
  const flags = [...restoring, '--backup-every=1m', '--backup-include-records=false']
  const cluster = await backedUp(['a'], flags)
  await cluster.until(() => filesOf(cluster, '.base').length === 2, 180_000)
  const denied = filesOf(cluster, '.db').at(at)
  cluster.bucket.readError = (name) => (name === denied ? 'backup-denied' : undefined)
  expect(await problemsAfterRestart(cluster)).toEqual([])
  // The newest topic records have no substitute.
  cluster.bucket.objects.set(recordsPathOf(denied), Buffer.alloc(1))
  expect(await problemsAfterRestart(cluster)).toHaveLength(at === -1 ? 1 : 0)
})

test.for(['level', 'memory'])(
  'a restart and a lost request are no problem (%s)',
  async (engine) => {
    const cluster = await backedUp(['a'], [...restoring, `--engine=${engine}`])
    await cluster.stop('a')
    let reads = 0
    cluster.bucket.readError = (name) =>
      name.endsWith('.members') && reads++ === 0 ? 'backup-unreachable' : undefined
    await cluster.start('a')
    for (let ms = 0; ms < 5000; ms += 50) {
      expect(await problemsOf(cluster)).toEqual([])
      await cluster.advance(50)
    }
    expect(reads).toBe(2)
  },
)

test('a restored cluster has a problem until its first snapshot', async () => {
  const cluster = await backedUp()
  cluster.wipeDisk('a')
  await cluster.start('a')
  expect(await problemsOf(cluster)).toEqual([
    'backup-behind: the backup does not have a checked snapshot of this cluster yet',
  ])
  await cluster.advance(3000)
  expect(await problemsOf(cluster)).toEqual([])
})

test.for([
  { servedMs: 0, count: 1 },
  { servedMs: 12_000, count: 0 },
])(
  'a restored cluster that restarts after $servedMs ms has $count problems',
  async ({ servedMs, count }) => {
    const cluster = await backedUp()
    cluster.wipeDisk('a')
    await cluster.start('a')
    await cluster.complete(cluster.store('a').put({ key: bytes('key') }))
    await cluster.advance(servedMs)
    cluster.machine('a').kill()
    await cluster.start('a')
    expect(await problemsOf(cluster)).toHaveLength(count)
    await cluster.advance(8000)
    expect(await problemsOf(cluster)).toEqual([])
  },
)

test('an old disk that begins a timeline has a problem until that is compared', async () => {
  const cluster = await backedUp()
  const machine = cluster.machine('a')
  const old = cluster.copyOf(machine.disk)
  // A grant has no revision, so the start does not notice that it is missing.
  await cluster.complete(cluster.store('a').leaseGrant({ ttl: 600 }))
  await cluster.stop('a')
  machine.disk = old
  const timelines = () => new Set(filesOf(cluster, '/run').map((name) => name.split('-')[0])).size
  await cluster.start('a')
  await cluster.until(() => timelines() === 2)
  const seen = new Set<string>()
  for (let ms = 0; ms < 3000; ms += 50) {
    await cluster.advance(50)
    seen.add((await problemsOf(cluster)).at(-1)?.split(':')[0])
  }
  expect([...seen]).toEqual(['backup-behind', 'backup-not-current'])
})

test('a change of voters is a problem until the backup has it', async () => {
  const cluster = await backedUp()
  cluster.bucket.readError = (name) => (name.endsWith('.members') ? 'backup-not-found' : undefined)
  const update = { id: cluster.idOf('a'), peerUrls: ['a', 'z'].map(peerUrlOf) }
  await cluster.complete(cluster.store('a').cluster.updateMember(update))
  expect(await problemsOf(cluster)).toEqual([
    'backup-behind: the backup does not have the current members yet',
  ])
  await cluster.advance(5000)
  expect(await problemsOf(cluster)).toEqual([
    'backup-unrestorable: member a would not find the current members',
  ])
  cluster.bucket.readError = () => undefined
  await cluster.advance(5000)
  expect(await problemsOf(cluster)).toEqual([])
})

test('a volume that is smaller than a restore needs is a problem', async () => {
  const cluster = await backedUp()
  cluster.machine('a').disk.capacityBytes = 2 ** 23
  expect(await problemsAfterRestart(cluster)).toEqual([])
  cluster.bucket.objects.set(recordsPathOf(filesOf(cluster, '.db')[0]), Buffer.alloc(2 ** 23))
  expect(await problemsAfterRestart(cluster)).toEqual([
    expect.stringMatching(/member a would need a data volume of \d+ MiB/),
  ])
})

test('growth since the snapshot counts, until a snapshot is taken after a compaction', async () => {
  const cluster = await backedUp(['a'], [...restoring, '--backup-every=2m'])
  const { disk } = cluster.machine('a')
  disk.capacityBytes = 2 ** 23
  expect(await problemsAfterRestart(cluster)).toEqual([])
  const store = cluster.store('a')
  const tooSmall = expect.stringContaining('would need a data volume')
  // The member would reject the last of these writes on the small disk.
  const putOnLargerDisk = async (valueBytes: number) => {
    disk.capacityBytes *= 2
    await cluster.advance(1100)
    await cluster.complete(store.put({ key: bytes('key'), value: Buffer.alloc(valueBytes) }))
    disk.capacityBytes /= 2
    await cluster.advance(1100)
  }
  for (let count = 0; count < 15; count++) {
    expect(await problemsOf(cluster)).not.toContainEqual(tooSmall)
    await putOnLargerDisk(200_000)
  }
  expect(await problemsOf(cluster)).toContainEqual(tooSmall)
  await putOnLargerDisk(0)
  await cluster.complete(store.compact({ revision: store.header().revision, physical: true }))
  await cluster.advance(2000)
  expect(await problemsOf(cluster)).toContainEqual(tooSmall)
  await cluster.advance(5 * 60_000)
  expect(await problemsOf(cluster)).not.toContainEqual(tooSmall)
})

test('a directory for each member is no problem while their lists are complete', async () => {
  const flags = [...restoring, '--backup-directory=/backups']
  const cluster = new SimulatedCluster({ flags })
  for (const name of 'abc') {
    cluster.machine(name).disk.restore('/backups', new Map([['/backups', 'directory']]))
    cluster.launch(name)
  }
  await cluster.converged()
  await write(cluster, 2)
  const name = standbyOf(cluster)
  expect(await problemsAfterRestart(cluster, name)).toEqual([])
  const alone = `--initial-cluster=${name}=${peerUrlOf(name)}`
  expect(await problemsAfterRestart(cluster, name, [alone])).toEqual([
    `backup-unrestorable: member ${name} would not find the current members`,
  ])
})

test('a check takes a few requests however many segments there are, and a status none', async () => {
  const cluster = await backedUp(['a', 'b', 'c'])
  const standby = standbyOf(cluster)
  const { requests } = cluster.bucket
  const requestsOfStart = async (...flags: string[]) => {
    await cluster.stop(standby)
    requests.set(standby, 0)
    await cluster.start(standby, flags)
    await cluster.advance(20_000)
    return requests.get(standby)
  }
  await write(cluster, 6)
  const others = await requestsOfStart('--restore-if-empty=false')
  expect((await requestsOfStart()) - others).toBe(14)
  requests.set(standby, 0)
  const { statuses } = cluster.machine(standby).port.services
  for (let count = 0; count < 20; count++) await cluster.complete(statuses.survey())
  expect(requests.get(standby)).toBe(0)
})

test('the writer responds to a recovery while its check of the backup hangs', async () => {
  const cluster = await backedUp()
  using hung = vi.spyOn(rehearsals, 'rehearse').mockReturnValue(new Promise(() => {}))
  await problemsAfterRestart(cluster)
  expect(hung).toHaveBeenCalledOnce()
  const probing = cluster.machine('z').runCommand(async (environment) => {
    return probeForWriter(await environment.openBackupTarget(bucketUrl, {}), environment)
  })
  expect(await cluster.complete(probing)).toBe(true)
})

test('a member whose data differs costs one new snapshot, because it may have written the last', async () => {
  const cluster = await backedUp(['a', 'b', 'c'])
  const standby = standbyOf(cluster)
  const store = cluster.store(cluster.running.find((name) => name !== standby))
  expect(filesOf(cluster, '.base')).toHaveLength(1)
  await cluster.complete(store.stopCorruptMember(cluster.idOf(standby)))
  await cluster.advance(20_000)
  expect(filesOf(cluster, '.base')).toHaveLength(2)
})

test('an idle cluster sends its backup few requests', async () => {
  const cluster = await backedUp(['a', 'b', 'c'])
  await cluster.advance(60_000)
  cluster.bucket.requests.clear()
  await cluster.advance(180_000)
  const [writer, ...standbys] = [...cluster.bucket.requests.values()].sort((a, b) => b - a)
  expect(writer).toBeLessThanOrEqual(129)
  expect(standbys).toEqual([6, 6])
})
