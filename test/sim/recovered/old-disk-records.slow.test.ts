// Members return on old disks after a workload that only appends, so their keys are as new as the backup's.

import { describe, expect, test, vi } from 'vitest'
import { RecordReader } from '../../../src/archive/format/index.js'
import { dataDirectory, SimulatedCluster } from '../simulated-cluster.js'
import { archive, statusOf } from './archived-site.js'
import { appendedSince, start } from './old-disk-site.js'
import { backupFlags, settleMs } from './site.js'
import { TopicSite } from './topic-site.js'

const wasHeld = ({ cluster, names }: TopicSite) =>
  names.some((name) => cluster.logs(name).some(({ message }) => message.includes('an old disk')))

const acceptLoss = (site: TopicSite, partition: number) =>
  site.call('acceptLoss', { name: 'orders', partition })

test.for([
  { names: 'a', old: 'a', replicas: 1, before: ['first'] },
  { names: 'a', old: 'a', replicas: 1, before: [] },
  { names: 'abc', old: 'abc', replicas: 3, before: ['first'] },
  { names: 'abc', old: 'b', replicas: 1, before: [] },
])(
  'the records return at their offsets with $old of $names on old disks that have $before',
  async ({ names, old, replicas, before }) => {
    const { site, cluster, revert } = await appendedSince(names, replicas, before)
    revert(old)
    await start(site)
    await site.append('later', undefined, 1n)
    await site.expectRecords(...before, 'second', 'third', 'later')
    await cluster.advance(settleMs)
    expect(await site.problems()).toEqual([])
    expect(statusOf(site)).toMatch(/^up to date/)
    await site.loseAll()
    await site.expectRecords(...before, 'second', 'third', 'later')
  },
)

test('accept-loss brings the records back to a disk that has no partition log yet', async () => {
  const site = new TopicSite(await SimulatedCluster.start({ flags: backupFlags }), backupFlags)
  const { cluster } = site
  await cluster.advance(3000)
  const old = cluster.copyOf(cluster.machine('b').disk)
  await site.create()
  await archive(site, 'first', 'second')
  site.killAll()
  cluster.machine('b').disk = old
  await start(site)
  expect(await site.problems()).toContain('partitions-lost')
  await acceptLoss(site, await site.partitionOn('b'))
  await site.expectRecords('first', 'second')
})

test('the records return although the old disk forks the timeline of the keys', async () => {
  const { site, cluster, revert } = await appendedSince('a', 1)
  await cluster.complete(cluster.store('a').compact({ revision: 2 }))
  await cluster.advance(2000)
  revert('a')
  await start(site)
  await site.expectRecords('first', 'second', 'third')
})

describe('a quorum on old disks waits for a member that is down', () => {
  async function withoutC() {
    const { site, cluster, revert } = await appendedSince('abc', 3)
    const idOfC = cluster.idOf('c')
    cluster.bucket.isUnreachable = () => true
    await archive(site, 'unarchived', 'unarchived')
    revert('ab')
    cluster.bucket.isUnreachable = () => false
    await start(site, 'ab')
    expect(await site.problems()).toContain('partitions-waiting')
    return { site, idOfC }
  }

  test('and continues from its records once it starts', async () => {
    const { site } = await withoutC()
    await start(site, 'c')
    await site.expectRecords('first', 'second', 'third', 'unarchived', 'unarchived')
  })

  test("and continues from the backup's after accept-loss, or the member's removal", async () => {
    const { site, idOfC } = await withoutC()
    const { cluster } = site
    await acceptLoss(site, 0)
    expect(await site.read(0)).toEqual(['first', 'second', 'third'])
    await cluster.complete(cluster.store('a').cluster.removeMember({ id: idOfC }))
    await site.expectRecords('first', 'second', 'third')
  })
})

test('a partition waits for a backup that fails after it has shown the old disk', async () => {
  const { site, cluster, revert } = await appendedSince('a', 1)
  revert('a')
  const { tip } = RecordReader.prototype
  using _failing = vi.spyOn(RecordReader.prototype, 'tip').mockImplementationOnce(async function (
    this: RecordReader,
    ...given
  ) {
    const found = await tip.apply(this, given)
    cluster.bucket.isUnreachable = () => true
    return found
  })
  await start(site)
  await cluster.advance(15_000)
  expect(await site.problems()).toContain('partitions-waiting')
  cluster.bucket.isUnreachable = () => false
  await cluster.advance(settleMs)
  await site.expectRecords('first', 'second', 'third')
})

describe('no partition is held', () => {
  test('after a crash, or for a replica that lags', async () => {
    const { site, cluster } = await appendedSince('abc', 3)
    cluster.kill('c')
    await cluster.advance(settleMs)
    await archive(site, 'fourth')
    site.killAll()
    await start(site, 'bc')
    await site.expectRecords('first', 'second', 'third', 'fourth')
    await cluster.advance(2000)
    expect(wasHeld(site)).toBe(false)
  })

  test('of a re-created topic', async () => {
    const { site, cluster } = await appendedSince('a', 1)
    await site.delete()
    await site.create()
    site.killAll()
    await start(site)
    await cluster.advance(2000)
    await site.expectRecords()
    expect(wasHeld(site)).toBe(false)
  })

  test('after recover --to, although the backup has later records', async () => {
    const { site, cluster } = await appendedSince('a', 1)
    const timeMs = Date.UTC(2030, 0, 1) + Math.floor(cluster.clock.nowMs()) - 3000
    site.killAll()
    await site.recover('a', { to: { kind: 'time', timeMs } })
    for (const _ of ['seed', 'restart']) {
      await start(site)
      await cluster.advance(3000)
      await site.expectRecords('first', 'second')
      site.killAll()
    }
    expect(wasHeld(site)).toBe(false)
  })

  test('after accept-loss, although the backup has the lost records', async () => {
    const { site, cluster } = await appendedSince('abc', 3)
    cluster.bucket.rejects = (_, name) => name.includes('records')
    site.killAll()
    for (const name of site.names) cluster.machine(name).disk.erase(`${dataDirectory}/partitions`)
    await start(site)
    await cluster.advance(3000)
    await acceptLoss(site, 0)
    await cluster.advance(settleMs)
    site.killAll()
    await start(site)
    await cluster.advance(2000)
    expect(await site.read(0)).toEqual([])
    expect(wasHeld(site)).toBe(false)
  })
})

test('a restart reads only the latest record segments', async () => {
  const { site } = await appendedSince('a', 1, Array(60).fill('earlier'))
  site.killAll()
  // The writer reads all of them, but only once the member has its own result.
  const { tip } = RecordReader.prototype
  using header = vi.spyOn(RecordReader.prototype, 'header')
  let count = 0
  using _counted = vi.spyOn(RecordReader.prototype, 'tip').mockImplementationOnce(async function (
    this: RecordReader,
    ...given
  ) {
    const found = await tip.apply(this, given)
    count = header.mock.calls.length
    return found
  })
  await start(site)
  expect(await site.read(0)).toHaveLength(62)
  expect(count).toBeGreaterThan(0)
  expect(count).toBeLessThan(20)
})
