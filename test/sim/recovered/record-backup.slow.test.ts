import { expect, test, vi } from 'vitest'
import { applyRetention, readCatalogue } from '../../../src/archive/format/index.js'
import { verifyArchive } from '../../../src/archive/replay/index.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { checkStoredRecords } from '../../../src/extras/backup/stored-records.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { RecordsBuilder } from '../../../src/topics/partitions/records/records-builder.js'
import * as wire from '../../../src/wire/index.js'
import { put, read } from '../scenarios/requests.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { readerOf, swapObjects } from '../world/bucket.js'
import { archive, archived, statusOf, writerFirst } from './archived-site.js'
import { backupFlags, settleMs } from './site.js'
import { keysOnlyFlags, TopicSite } from './topic-site.js'

const momentAgo = ({ cluster }: TopicSite) =>
  Date.UTC(2030, 0, 1) + Math.floor(cluster.clock.nowMs()) - 1000

function filesWith({ cluster }: TopicSite, text: string, kind = '-records-'): string[] {
  return [...cluster.bucket.objects].flatMap(([key, bytes]) =>
    key.includes(kind) && bytes.includes(text) ? key : [],
  )
}

function damage({ cluster: { bucket } }: TopicSite, key: string) {
  const bytes = Buffer.from(bucket.objects.get(key))
  bytes[bytes.length - 1] ^= 1
  bucket.objects.set(key, bytes)
}

async function problemsOf(
  { cluster }: TopicSite,
  target = readerOf(cluster.bucket.objects),
): Promise<string[]> {
  const problems = []
  await verifyArchive({
    target,
    catalogue: await readCatalogue(target),
    withWorkspace: (work) => work({ engine: new MemoryEngine() }),
    checkRecords: (name) => checkStoredRecords(target, name, undefined),
    onProblem: (problem) => problems.push(problem),
  })
  return problems
}

const warningsOf = ({ cluster }: TopicSite, name = 'a') =>
  cluster.logs(name).flatMap(({ fields }) => fields.warning ?? [])

test('records and producers outlast two total losses in a row', async () => {
  const site = await archived(['first'], { names: 'abc' })
  const records = [Buffer.from('second')]
  const request = wire.AppendRequest.create({ topic: 'orders', records, producerId: 7n })
  await site.call('append', request)
  await site.cluster.advance(2000)
  expect(statusOf(site)).toMatch(/^up to date/)
  await site.loseAll()
  await site.cluster.advance(settleMs)
  await site.loseAll()
  expect(await site.call('append', request)).toMatchObject({ baseOffset: 1 })
  expect([await site.read(0), await site.read(2)]).toEqual([['first', 'second'], ['first']])
  expect(await problemsOf(site)).toEqual([])
})

test('a total loss while partitions wait takes them from the timeline before', async () => {
  const site = await archived(['first'], { names: 'abc' })
  for (const name of 'abc') site.cluster.wipeDisk(name)
  await site.bringBack('a')
  expect(await site.problems()).toContain('partitions-waiting')
  site.cluster.wipeDisk('a')
  await site.bringBack('abc')
  await site.expectRecords('first')
})

test('the status is up to date only once the records that a disk brought back are archived', async () => {
  const site = await archived(['first'], { names: 'abc' })
  const { cluster } = site
  cluster.bucket.isUnreachable = () => true
  await site.append('second')
  site.killAll()
  cluster.bucket.isUnreachable = () => false
  await site.bringBack('ab')
  await cluster.advance(settleMs)
  expect(await site.problems()).toContain('partitions-waiting')
  expect(statusOf(site)).toContain('behind')

  await site.bringBack('c')
  for (let steps = 0; !statusOf(site).includes('up to date'); steps++) {
    expect(steps).toBeLessThan(3000)
    await cluster.advance(20)
  }
  await site.loseAll()
  await site.expectRecords('first', 'second')
})

test('the backup outranks a witness on an old disk', async () => {
  const site = await archived(['first'], { names: 'abc' })
  const machine = site.cluster.machine('b')
  const old = site.cluster.copyOf(machine.disk)
  await archive(site, 'second')
  site.killAll()
  machine.disk = old
  await site.bringBack('abc')
  await site.expectRecords('first', 'second')
})

test('the backup does not undo the appends that followed a start on an old disk', async () => {
  const site = await archived(['first'], { names: 'abc' })
  const machine = site.cluster.machine('b')
  const partition = await site.partitionOn('b')
  const old = site.cluster.copyOf(machine.disk)
  await archive(site, 'second', 'third')
  site.cluster.kill('b')
  machine.disk = old
  site.cluster.bucket.isUnreachable = () => true
  site.launch('b')
  await site.cluster.converged()
  await site.cluster.advance(3000)
  await site.append('later', [partition])
  site.killAll()
  site.cluster.bucket.isUnreachable = () => false
  await site.bringBack('abc')
  expect(await site.read(partition)).toEqual(['first', 'later'])
  expect(site.cluster.logs('b').map(({ message }) => message)).toContainEqual(
    expect.stringContaining('any later records are lost'),
  )
})

test('a backup that has lost its first records does not outrank a disk that has more', async () => {
  const site = await archived(['first', 'second', 'third'])
  const machine = site.cluster.machine('a')
  const old = site.cluster.copyOf(machine.disk)
  await archive(site, 'fourth')
  site.killAll()
  machine.disk = old
  for (const record of ['first', 'second']) damage(site, filesWith(site, record)[0])
  await site.seed('a', 'backup')
  await site.serve('a')
  await site.expectRecords('first', 'second', 'third')
  expect(site.cluster.logs('a').map(({ message }) => message)).toContainEqual(
    expect.stringContaining('any later records are lost'),
  )
})

test('going back in time brings a deleted topic back, with the records up to that moment', async () => {
  const site = await archived(['first'])
  const timeMs = momentAgo(site)
  await archive(site, 'second')
  await site.delete()
  await site.create()
  await archive(site, 'other')
  site.cluster.wipeDisk('a')
  await site.recover('a', { to: { kind: 'time', timeMs } })
  await site.serve('a')
  await site.expectRecords('first')
})

test('a deletion first archives the newest records', async () => {
  const flags = ['--backup-segment-interval=30s']
  const site = await archived([], { names: 'abc', flags })
  await site.cluster.advance(60_000)
  await archive(site, 'first', 'second')
  expect(filesWith(site, 'second')).toEqual([])
  const startMs = site.cluster.clock.nowMs()
  await site.delete()
  expect(site.cluster.clock.nowMs() - startMs).toBeLessThan(1000)
  expect(filesWith(site, 'second')).toHaveLength(1)
  expect(JSON.stringify(site.cluster.logs('a').map(({ message }) => message))).not.toContain(
    'newest records',
  )
})

test('a deletion warns if a partition cannot be archived first', async () => {
  const site = await archived(['first'], { names: 'abc' })
  site.cluster.kill('c')
  await site.cluster.advance(settleMs)
  await site.delete()
  expect(JSON.stringify(site.cluster.logs('a').map(({ message }) => message))).toContain(
    'newest records',
  )
})

test('a new writer continues where the last one stopped, and idle topics add no files', async () => {
  const site = await archived(['first'])
  await site.append('second')
  await site.append('third')
  await site.cluster.stop('a')
  expect(filesWith(site, 'third')).toHaveLength(1)
  await site.serve('a')
  await site.cluster.advance(settleMs)
  expect(['first', 'second', 'third'].map((text) => filesWith(site, text).length)).toEqual([
    1, 1, 1,
  ])
  const before = filesWith(site, '')
  await site.cluster.advance(60_000)
  expect(filesWith(site, '')).toEqual(before)
  expect(statusOf(site)).toMatch(/^up to date/)
})

test('idle topics cause no requests to the backup', async () => {
  const idleRequests = async (cluster: SimulatedCluster) => {
    await cluster.advance(settleMs)
    // The writer checks the last segment of the keys, if there is one.
    await put(cluster, 'a', 'key', 'value')
    await cluster.advance(settleMs)
    cluster.bucket.requests.clear()
    await cluster.advance(120_000)
    return cluster.bucket.requests.get('a')
  }
  const plain = await SimulatedCluster.start({ flags: backupFlags, names: ['a'] })
  const expected = await idleRequests(plain)
  const { cluster } = await archived(['first'])
  expect(await idleRequests(cluster)).toBeLessThanOrEqual(expected)
})

test('the status is not up to date while records are missing, and appends do not wait', async () => {
  const site = await archived(['first'])
  site.cluster.bucket.isUnreachable = () => true
  await archive(site, 'second')
  expect(statusOf(site)).toMatch(/^\d+ s behind/)
  site.cluster.bucket.isUnreachable = () => false
  await site.cluster.advance(15_000)
  expect(statusOf(site)).toMatch(/^up to date/)
  await site.loseAll()
  await site.expectRecords('first', 'second')
})

test.for(['the writer', 'a standby', 'a restarted standby that lacks archived keys'])(
  'without a quorum, %s does not call the records up to date',
  async (who) => {
    const site = await archived(['first'], { names: 'abc' })
    const { cluster } = site
    const [survivor, ...lost] =
      who === 'the writer' ? writerFirst(site) : writerFirst(site).reverse()
    const restarts = who.includes('restarted')
    if (restarts) {
      await cluster.stop(survivor)
      await put(cluster, await cluster.converged(), 'key', 'later')
      await cluster.advance(3000)
    }
    for (const name of lost) cluster.kill(name)
    if (restarts) await cluster.start(survivor)
    else await cluster.advance(3000)
    for (let round = 0; round < 20; round++) {
      expect(statusOf(site)).toMatch(/^\d+ s behind/)
      await cluster.advance(500)
    }
    site.launch(...lost)
    await cluster.advance(15_000)
    expect(statusOf(site)).toMatch(/^up to date/)
    for (const name of site.names) expect(statusOf(site, [name])).not.toContain('behind')
  },
)

test('a client that cannot reach the writer learns from the others that records are missing', async () => {
  const site = await archived(['first'], { names: 'abc' })
  const [, ...others] = writerFirst(site)
  site.cluster.bucket.rejects = (_, name) => name.includes('records')
  await archive(site, 'second')
  expect(statusOf(site, others)).toMatch(/^\d+ s behind/)
  site.cluster.bucket.rejects = () => false
  await site.cluster.advance(15_000)
  expect(statusOf(site, others)).toMatch(/^up to date/)
})

test('a cluster without topics needs no writer to be up to date', async () => {
  const site = await archived([], { names: 'abc' })
  await site.delete()
  await site.cluster.advance(settleMs)
  for (const name of 'bc') site.cluster.kill(name)
  await site.cluster.advance(settleMs)
  expect(statusOf(site)).toMatch(/^up to date.*no writer/)
})

test('the status says if the backup omits records, without a problem', async () => {
  const site = await TopicSite.open({ flags: keysOnlyFlags, names: 'a' })
  expect(await site.problems()).toEqual([])
  expect(statusOf(site)).toMatch(/^up to date.*without topic records/)
  await site.delete()
  expect(statusOf(site)).not.toContain('topic records')
})

test('records that expire during an outage leave a reported gap', async () => {
  const site = await archived(['first'])
  await site.retain(20_000)
  site.cluster.bucket.isUnreachable = () => true
  await site.append('second')
  await site.cluster.advance(40_000)
  await site.expectRecords()
  site.cluster.bucket.isUnreachable = () => false
  await site.cluster.advance(30_000)
  expect(await site.problems()).toContain('backup-gap')
  expect(await problemsOf(site)).toEqual([expect.stringContaining('1 expired before')])
})

test.for(['damaged', 'missing'])('a %s segment costs only its own records', async (fault) => {
  const site = await archived(['first', 'second', 'third'])
  const [key] = filesWith(site, 'second')
  if (fault === 'damaged') damage(site, key)
  else site.cluster.bucket.objects.delete(key)
  expect((await problemsOf(site)).at(-1)).toContain('1 are in no intact segment')
  await site.loseAll()
  expect(await read(site.cluster, 'a', 'key')).toBe('value')
  await site.expectRecords('first', 'third')
  expect(warningsOf(site)).toContain('partitions that came back with records missing: orders/0')
})

test('segments that disappear are written again', async () => {
  const site = await archived(['first'])
  for (const key of filesWith(site, '')) site.cluster.bucket.objects.delete(key)
  await archive(site, 'second')
  await site.loseAll()
  await site.expectRecords('first', 'second')
})

const brief = { flags: ['--backup-every=1m', '--backup-retention=1m'] }

test.for([
  ['an unmounted share', new Map()],
  ['a copy', undefined],
])('quiet topics are archived again after a while on %s', async ([, empty]) => {
  const site = await archived(['first'])
  const { cluster } = site
  const share = swapObjects(cluster.bucket, empty ?? cluster.bucket.objects)
  await cluster.advance(15_000)
  await archive(site, 'second')
  swapObjects(cluster.bucket, share)
  await cluster.advance(15_000)
  expect(statusOf(site)).toMatch(/^up to date/)
  await site.loseAll()
  await site.expectRecords('first', 'second')
})

test('retention deletes the segments that a snapshot has replaced', async () => {
  const site = await archived(['first'], brief)
  await site.cluster.advance(400_000)
  await archive(site, 'second')
  expect(filesWith(site, 'first')).toEqual([])
  expect(await problemsOf(site)).toEqual([])
  await site.loseAll()
  await site.expectRecords('first', 'second')
  expect(warningsOf(site)).toEqual([])
})

test('--verify fails once the records are only in files that a copy of the archive lacks', async () => {
  const site = await archived(['first'], brief)
  const { objects } = site.cluster.bucket
  const problemsOfCopy = async () => {
    const kept = [...objects].filter(([key]) => !key.endsWith('.records'))
    return problemsOf({ cluster: { bucket: { objects: new Map(kept) } } })
  }
  expect(await problemsOfCopy()).toEqual([])
  await site.cluster.advance(400_000)
  expect(await problemsOfCopy()).toEqual([expect.stringContaining('1 were only in .records files')])
})

test('the folders of deleted runs, which a versioned bucket may list, are not runs', async () => {
  const site = await archived(['first'], brief)
  await site.cluster.advance(200_000)
  await archive(site, 'second')
  await site.cluster.advance(200_000)
  const { objects, uploaded } = site.cluster.bucket
  const [current, all] = [readerOf(objects), readerOf(uploaded)]
  const isRun = (name: string) => /-\d{16}$/.test(name)
  const emptied = new Set((await all.list('continuous')).filter(isRun))
  for (const name of await current.list('continuous')) emptied.delete(name)
  expect([...emptied].filter((name) => name.includes('-records-')).length).toBeGreaterThan(0)
  const deleted: string[] = []
  const versioned = {
    ...current,
    list: async (folder: string) =>
      [...(await current.list(folder)), ...(folder === 'continuous' ? emptied : [])].sort(),
    delete: async (name: string) => void deleted.push(name),
  }
  expect(await problemsOf(site, versioned)).toEqual([])
  // Each deletion would add a delete marker.
  const [{ periods }] = (await readCatalogue(versioned)).timelines
  const origin = periods.at(-1).bases.at(-1)
  await applyRetention({
    target: versioned,
    origin,
    retentionMs: 1,
    everyMs: 1,
    nowMs: momentAgo(site),
  })
  expect(deleted.filter((name) => emptied.has(name.split('/')[1]))).toEqual([])
})

test('retention keeps the segments while the snapshots have damaged records', async () => {
  const site = await archived(['first'], brief)
  const done = new Set()
  for (let round = 0; round < 20; round++) {
    await site.cluster.advance(20_000)
    for (const key of filesWith(site, '', '.records'))
      if (!done.has(key) && done.add(key)) damage(site, key)
  }
  expect((await problemsOf(site))[0]).toContain('.records')
  await site.loseAll()
  await site.expectRecords('first')
})

test('small segments are merged, and deleted only once the result is intact', async () => {
  const site = await archived(['first', 'second'])
  await site.cluster.advance(600_000)
  const [, merged] = filesWith(site, 'first')
  damage(site, merged)
  await site.cluster.advance(600_000)
  expect(filesWith(site, 'first')).toHaveLength(2)
  await site.cluster.advance(600_000)
  expect(filesWith(site, 'first')).toEqual([merged])
  await site.loseAll()
  await site.expectRecords('first', 'second')
})

/** The only replica of the returned partition is gone. */
async function withLostReplica() {
  const site = await archived(['first', 'second'], { names: 'abc' })
  const partition = await site.partitionOn('c')
  site.cluster.wipeDisk('c')
  site.launch('c')
  await site.expectVoters()
  await site.cluster.advance(settleMs)
  return { site, partition, accept: () => site.call('acceptLoss', { name: 'orders', partition }) }
}

test.for(['the backup', 'a disk', 'nowhere'])(
  'records that were given up never return (later ones: %s)',
  async (later) => {
    const { site, partition, accept } = await withLostReplica()
    const { bucket } = site.cluster
    bucket.isUnreachable = () => true
    await expect(accept()).rejects.toThrow('repeat this command')
    expect(await accept()).toMatchObject({ endOffset: 0 })
    await archive(site, 'again')
    bucket.rejects = (_, name) => later !== 'the backup' && name.includes('records')
    bucket.isUnreachable = () => false
    await site.cluster.advance(30_000)
    site.killAll()
    bucket.rejects = () => false
    if (later !== 'a disk') await site.loseAll()
    else {
      await site.seed('a', 'backup')
      await site.serve('a')
      await site.bringBack('bc')
    }
    expect(await site.read(partition)).toEqual(later === 'nowhere' ? [] : ['again'])
  },
)

test('accepting the loss of the only replica continues from the backup, despite a failed read', async () => {
  const { site, accept } = await withLostReplica()
  const errors = ['backup-unreachable']
  site.cluster.bucket.readError = (name) =>
    /-records-.*run$/.test(name) ? errors.pop() : undefined
  expect(await accept()).toMatchObject({ endOffset: 2 })
  expect(errors).toEqual([])
  await site.expectRecords('first', 'second')
})

test('going back in time finds records that have since expired on the disk', async () => {
  const site = await archived(['first', 'second'])
  const timeMs = momentAgo(site)
  await site.append('third')
  await site.retain(5000)
  await site.cluster.advance(90_000)
  await site.cluster.stop('a')
  await site.recover('a', { to: { kind: 'time', timeMs } })
  await site.serve('a')
  await site.expectRecords('first', 'second')
})

test('the keys are restored once a segment that stays unreadable is moved away', async () => {
  const site = await archived(['first', 'second'])
  const [key] = filesWith(site, 'second')
  const { bucket } = site.cluster
  site.cluster.wipeDisk('a')
  bucket.readError = (name) =>
    name === key && bucket.objects.has(key) ? 'backup-failed' : undefined
  await expect(site.seed('a', 'backup')).rejects.toThrow(key)
  bucket.objects.delete(key)
  await site.bringBack('a')
  expect(await read(site.cluster, 'a', 'key')).toBe('value')
  await site.expectRecords('first')
})

test('a restore fails while it may not read the saved records, and can be repeated', async () => {
  const site = await archived(['first'], { flags: ['--backup-every=1m'] })
  await put(site.cluster, 'a', 'key', 'later')
  await site.cluster.advance(70_000)
  await put(site.cluster, 'a', 'key', 'latest')
  await site.cluster.advance(70_000)
  site.cluster.wipeDisk('a')
  const saved = [...site.cluster.bucket.objects.keys()].filter((key) => key.endsWith('.records'))
  expect(saved.length).toBeGreaterThan(1)
  site.cluster.bucket.readError = (name) => (name === saved.at(-1) ? 'backup-denied' : undefined)
  await expect(site.seed('a', 'backup')).rejects.toThrow(/cannot read .*\.db\.records/)
  site.cluster.bucket.readError = () => undefined
  await site.bringBack('a')
  await site.expectRecords('first')
})

test('a restore fails if a verified segment then disappears, and can be repeated', async () => {
  const site = await archived(['first', 'second', 'third'])
  site.cluster.wipeDisk('a')
  const [key] = filesWith(site, 'second')
  let reads = 0
  site.cluster.bucket.readError = (name) =>
    name === key && ++reads > 1 ? 'backup-not-found' : undefined
  await expect(site.seed('a', 'backup')).rejects.toThrow('try again')
  site.cluster.bucket.readError = () => undefined
  await site.bringBack('a')
  await site.expectRecords('first', 'second', 'third')
})

test('a copy that fails is reported, and repeated after a pause', async () => {
  const site = await archived(['first'])
  site.cluster.bucket.isUnreachable = () => true
  await site.append('second')
  site.killAll()
  site.cluster.bucket.isUnreachable = () => false
  await site.seed('a', 'backup')
  using finish = vi
    .spyOn(RecordsBuilder.prototype, 'finish')
    .mockRejectedValue(new MetastoreError('no-space'))
  await site.serve('a')
  await site.cluster.advance(15_000)
  expect(finish).toHaveBeenCalledTimes(2)
  expect(await site.problems()).toContain('partitions-waiting')
  finish.mockRestore()
  await site.cluster.advance(15_000)
  await site.expectRecords('first', 'second')
})

test.for([1, 2])(
  '%i missing segments are noticed, though their partitions have no later record',
  async (count) => {
    const site = await archived(['first'], { names: 'abc' })
    for (const [partition, text] of ['lost', 'lost', 'kept'].entries()) {
      await site.append(text, [partition])
      await site.cluster.advance(2000)
    }
    for (const key of filesWith(site, 'lost').slice(-count)) site.cluster.bucket.objects.delete(key)
    expect((await problemsOf(site))[0]).toMatch(/the segment with stamp \d+ is missing/)
    await site.loseAll()
    const warnings = site.names.flatMap((name) => warningsOf(site, name))
    expect(warnings).toContain('partitions that came back with records missing: orders/1')
  },
)

test('a topic that is replaced during an outage is reported, as are the expired records of the new one', async () => {
  const site = await archived(['first'])
  site.cluster.bucket.isUnreachable = () => true
  await archive(site, 'second', 'third')
  await site.delete()
  await site.create()
  await site.retain(5000)
  await site.append('expired')
  await site.cluster.advance(40_000)
  site.cluster.bucket.isUnreachable = () => false
  await site.cluster.advance(30_000)
  expect(await site.problems()).toContain('backup-gap')
  expect(site.cluster.logs('a').map(({ message }) => message)).toContainEqual(
    expect.stringContaining('may not be in the backup'),
  )
})
