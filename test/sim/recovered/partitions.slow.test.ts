import { expect, test } from 'vitest'
import { newestSnapshot, runFileRestore } from '../archive/restore-command.js'
import { put, read } from '../scenarios/requests.js'
import { bucketUrl, swapObjects } from '../world/bucket.js'
import { dataDirectory } from '../world/machine.js'
import { backupFlags, settleMs } from './site.js'
import { keysOnlyFlags, TopicSite } from './topic-site.js'

test.for([[], ['--engine=memory', '--wal-dir=/wal/member']].map((flags) => ({ flags })))(
  'machines with new names and addresses bring their partitions: $flags',
  async ({ flags }) => {
    const site = await TopicSite.open({ flags })
    await site.append('one')
    site.killAll()
    site.names = ['x', 'y', 'z']
    for (const [at, name] of site.names.entries())
      site.cluster.machine(name).disk = site.cluster.machine('abc'[at]).disk
    await site.bringBack('xyz')
    await site.append('two')
    await site.expectRecords('one', 'two')
    expect(await site.problems()).toEqual([])
  },
)

test('a survivor that is one put behind the backup keeps the put and its records', async () => {
  const site = await TopicSite.open({ flags: keysOnlyFlags, replicas: 3 })
  const { cluster } = site
  await site.append('one')
  await cluster.advance(2000)
  cluster.kill('a')
  await put(cluster, await cluster.converged(), 'key', 'archived')
  await cluster.advance(settleMs)
  for (const name of 'bc') cluster.wipeDisk(name)
  await site.bringBack('abc')
  expect(await read(cluster, 'a', 'key')).toBe('archived')
  await site.expectRecords('one')
})

test('two replicas of three need not wait for the third, and the longer log wins', async () => {
  const site = await TopicSite.open({ replicas: 3 })
  await site.append('one')
  site.cluster.kill('a')
  await site.cluster.advance(settleMs)
  await site.append('two')
  site.killAll()
  await site.seed('a', 'local')
  await site.serve('a')
  await site.join('b')
  await site.cluster.converged()
  await site.expectRecords('one', 'two')
})

test('the last member to join is ready only once the held partitions have their replicas', async () => {
  const site = await TopicSite.open({ flags: backupFlags, replicas: 3 })
  const { cluster } = site
  const awaited = (name: string) =>
    cluster.complete(cluster.machine(name).port.services.work.topics.awaitedReplicas())
  await site.append('one')
  await cluster.advance(settleMs)
  site.killAll()
  for (const name of 'bc') cluster.wipeDisk(name)
  await site.bringBack('ab')
  await cluster.advance(settleMs)
  expect(await awaited('b')).toBeUndefined()

  cluster.bucket.readError = (name) => (name.includes('records') ? 'backup-unreachable' : undefined)
  await site.bringBack('c')
  await cluster.advance(settleMs)
  expect(await awaited('c')).toContain('partitions left to copy: 3')
  for (const name of 'ab') expect(await awaited(name)).toBeUndefined()

  // Even if every member restarts meanwhile, one is ready for key-value clients.
  for (const name of 'abc') await cluster.stop(name)
  site.launch('b', 'c')
  expect(await awaited(await cluster.converged())).toBeUndefined()
  site.launch('a')
  const leader = await cluster.converged()
  expect(await awaited('a')).toBeUndefined()

  cluster.bucket.readError = () => undefined
  const follower = leader === 'c' ? 'b' : 'c'
  for (let steps = 0; await awaited(follower); steps++) {
    expect(steps).toBeLessThan(3000)
    await cluster.advance(20)
  }
  expect(await site.readTopic(follower)).toEqual({ records: ['one'], replicas: 3 })
})

test('going back in time takes the earlier records from the disks, and never the later ones', async () => {
  const site = await TopicSite.open({ flags: keysOnlyFlags })
  const { cluster } = site
  await put(cluster, 'a', 'key', 'kept')
  await cluster.advance(2000)
  await site.append('before')
  const { revision } = cluster.store('a').header()
  await put(cluster, 'a', 'key', 'mistake')
  await cluster.advance(2000)
  await site.append('after')
  site.killAll()
  const { givesUp } = await site.recover('a', { to: { kind: 'revision', revision } })
  expect(givesUp).toContain(`any topic records after revision ${revision} in orders/0-2`)
  await site.serve('a')
  await site.bringBack('bc')
  await site.expectRecords('before')
  // Only the copies that the first recovery has set aside are left.
  site.killAll()
  for (const name of 'abc') cluster.machine(name).disk.erase('/data/member/partitions')
  await site.seed('a', 'local')
  await site.serve('a')
  await site.join('b', 'c')
  await cluster.converged()
  await site.expectRecords('before')
})

test('a copy of a deleted topic does not return under its name', async () => {
  const site = await TopicSite.open({ replicas: 3 })
  await site.append('deleted')
  site.cluster.kill('c')
  await site.cluster.advance(settleMs)
  await site.delete()
  await site.create(2)
  site.killAll()
  site.cluster.wipeDisk('b')
  await site.bringBack('acb')
  await site.expectRecords()
})

test('a machine whose keys are damaged still brings its partitions', async () => {
  const site = await TopicSite.open()
  await site.append('one')
  site.killAll()
  const { disk } = site.cluster.machine('b')
  for (const path of disk.filesUnder('/data/member/log'))
    disk.file(path).write(Buffer.alloc(64, 255), 30)
  await site.bringBack('a')
  expect((await site.recover('b', { isDryRun: true })).givesUp).toEqual([
    expect.stringContaining('damaged'),
  ])
  await site.bringBack('bc')
  await site.expectRecords('one')
})

test('a member that rejoins a running cluster brings its partitions', async () => {
  const site = await TopicSite.open()
  await site.append('one')
  site.cluster.kill('c')
  await site.cluster.advance(settleMs)
  await site.join('c')
  await site.cluster.converged()
  await site.cluster.advance(settleMs)
  await site.expectRecords('one')
})

test('the partitions of lost machines come from the last snapshot', async () => {
  const flags = [
    `--backup-directory=${bucketUrl}`,
    '--backup-every=1m',
    '--backup-continuous=false',
  ]
  const site = await TopicSite.open({ flags })
  await site.append('saved')
  await site.cluster.advance(130_000)
  site.killAll()
  for (const name of 'bc') site.cluster.wipeDisk(name)
  await site.bringBack('abc')
  await site.expectRecords('saved')
})

test('a second recovery from keys that still hold a partition keeps what was appended since', async () => {
  const site = await TopicSite.open()
  const { cluster } = site
  await site.append('one')
  const partition = await site.partitionOn('c')
  site.killAll()
  await site.bringBack('ab')
  await site.expectVoters(['a', 'b'])
  await cluster.advance(settleMs)
  const image = cluster.copyOf(cluster.machine('a').disk)
  await site.bringBack('c')
  await site.append('two', [partition])
  await cluster.advance(settleMs)
  site.killAll()
  cluster.machine('a').disk = image
  await site.seed('a', 'local')
  await site.serve('a')
  const { givesUp } = await site.recover('c', { from: 'cluster', isDryRun: true })
  expect(givesUp).toEqual([expect.stringMatching(/^the writes that only the local data has/)])
  await site.join('c')
  await cluster.converged()
  expect(await site.read(partition)).toEqual(['one', 'two'])
})

test('a join to a seed that has yet to start names the partitions of a topic that the seed lacks', async () => {
  const site = await TopicSite.open({ flags: keysOnlyFlags })
  const { cluster } = site
  await site.delete()
  await cluster.advance(settleMs)
  const image = cluster.copyOf(cluster.machine('a').disk)
  cluster.bucket.isUnreachable = () => true
  await site.create()
  await site.append('one')
  const partition = await site.partitionOn('c')
  await cluster.advance(settleMs)
  site.killAll()
  cluster.bucket.isUnreachable = () => false
  cluster.machine('a').disk = image
  await site.seed('a', 'local')
  expect(await site.recover('c')).toMatchObject({
    action: 'choose',
    reason: expect.stringContaining(`gives up any records in orders/${partition} `),
  })
})

test('a machine without replicas shows a second recovery that a held partition has resumed', async () => {
  const site = await TopicSite.open({ flags: keysOnlyFlags, replicas: 3 })
  const { cluster } = site
  await site.append('one')
  // Once a has every record, the partitions resume there.
  await cluster.advance(1000)
  site.killAll()
  await site.bringBack('a')
  await cluster.advance(settleMs)
  const whileHeld = new Map(cluster.bucket.objects)
  await site.bringBack('b')
  await site.append('two')
  site.killAll()
  // As if the partitions had yet to move to it.
  cluster.machine('b').disk.erase(`${dataDirectory}/partitions`)
  swapObjects(cluster.bucket, whileHeld)
  await site.seed('c', 'backup')
  await site.serve('c')
  for (const name of 'ba') {
    await site.join(name)
    await cluster.advance(settleMs)
  }
  await site.expectRecords('one', 'two')
})

test('a plan says if the backup has records only from before a snapshot restore', async () => {
  const site = await TopicSite.open({ flags: [...backupFlags, '--backup-every=3s'], names: 'a' })
  await site.append('first')
  await site.cluster.advance(settleMs)
  const { cluster } = site
  const givesUp = async () => {
    await cluster.stop('a')
    return (await site.recover('a', { from: 'local', isDryRun: true })).givesUp.join()
  }
  cluster.wipeDisk('a')
  const flags = [...cluster.flagsOf('a'), '--initial-cluster-token=restored']
  await cluster.complete(
    runFileRestore(cluster.machine('a'), flags, newestSnapshot(cluster.bucket)),
  )
  cluster.bucket.isUnreachable = () => true
  await site.serve('a')
  await cluster.advance(settleMs)
  cluster.kill('a')
  cluster.bucket.isUnreachable = () => false
  expect(await givesUp()).toContain('orders/0 that the backup has only from another cluster')
  await site.serve('a')
  await cluster.advance(settleMs)
  expect(await givesUp()).not.toContain('another cluster')
})
