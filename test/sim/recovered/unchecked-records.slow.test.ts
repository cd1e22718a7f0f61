// Members start on old disks while their backup is away, and serve without `second` and `third`. Then it returns.

import { describe, expect, test, vi } from 'vitest'
import { BackupFeed } from '../../../src/topics/controller/routing/backup-feed.js'
import { acceptNotCurrent, statusOf } from './archived-site.js'
import { appendedSince, start, startedUnchecked } from './old-disk-site.js'
import { settleMs } from './site.js'
import type { TopicSite } from './topic-site.js'

/** Returns the timeline that the problem's remedy names. */
async function expectReported({ cluster }: TopicSite): Promise<string> {
  cluster.bucket.isUnreachable = () => false
  await cluster.advance(3 * settleMs)
  const { detail, remedy } =
    cluster.running
      .flatMap((name) => cluster.machine(name).port.services.statuses.own().problems.findings)
      .find(({ id }) => id === 'backup-not-current') ?? {}
  expect(detail).toContain('may also give up topic records')
  return /--from backup --timeline (\w+)/.exec(remedy)[1]
}

/** The cluster has these records, and so does a restore. */
async function expectSettled(site: TopicSite, records: string[]): Promise<void> {
  await site.append('later')
  await site.expectRecords(...records, 'later')
  await site.cluster.advance(settleMs)
  expect(await site.problems()).toEqual([])
  expect(statusOf(site)).toMatch(/^up to date/)
  await site.loseAll()
  await site.expectRecords(...records, 'later')
}

async function recoverWith(site: TopicSite, request: Parameters<TopicSite['recover']>[1]) {
  site.killAll()
  expect(await site.recover('a', request)).toMatchObject({ action: 'seed' })
  await site.serve('a')
  await site.join(...site.names.slice(1))
  await site.expectVoters()
}

describe.for([
  { names: 'a', replicas: 1, records: [] },
  { names: 'a', replicas: 1, records: ['x', 'y'] },
  { names: 'abc', replicas: 3, records: ['x'] },
])('after $names appended $records', ({ names, replicas, records }) => {
  test('--from backup brings the archived records back', async () => {
    const { site } = await startedUnchecked(names, replicas, records)
    await recoverWith(site, { from: 'backup', timeline: await expectReported(site) })
    await expectSettled(site, ['first', 'second', 'third'])
  })

  test("--from local keeps the cluster's", async () => {
    const { site } = await startedUnchecked(names, replicas, records)
    await expectReported(site)
    await recoverWith(site, { from: 'local' })
    await expectSettled(site, ['first', ...records])
  })
})

test.for([['x'], ['x', 'y', 'z']])(
  'restarts neither hide nor decide it after %s, and accept keeps the cluster',
  async (records) => {
    const { site, cluster } = await startedUnchecked('a', 1, records)
    for (const _ of ['before the report', 'after it']) {
      site.killAll()
      cluster.bucket.isUnreachable = () => false
      await start(site)
      await expectReported(site)
    }
    await acceptNotCurrent(site)
    await expectSettled(site, ['first', ...records])
  },
)

test('a snapshot that is due first does not join the archived timeline', async () => {
  const { site, cluster } = await startedUnchecked('a', 1, ['x'], ['--backup-every=30s'])
  await cluster.advance(30_000)
  const { findChanged } = BackupFeed.prototype
  const resumed = Promise.withResolvers<void>()
  using _held = vi.spyOn(BackupFeed.prototype, 'findChanged').mockImplementation(async function (
    this: BackupFeed,
    ...given
  ) {
    await resumed.promise
    return findChanged.apply(this, given)
  })
  cluster.bucket.isUnreachable = () => false
  await cluster.advance(60_000)
  resumed.resolve()
  await recoverWith(site, { from: 'backup', timeline: await expectReported(site) })
  await site.expectRecords('first', 'second', 'third')
})

test('a hole in the archived records does not hide it', async () => {
  const { site, cluster } = await startedUnchecked('a', 1, ['x'])
  const { objects } = cluster.bucket
  const holding = (record: string) => [...objects].filter(([, bytes]) => bytes.includes(record))
  for (const [key] of holding('second')) if (key.includes('-records-')) objects.delete(key)
  await expectReported(site)
})

test('a backup directory that was empty at the start is compared once it is mounted', async () => {
  const { site, cluster, revert } = await appendedSince('a', 1)
  const { objects } = cluster.bucket
  const mounted = new Map(objects)
  revert('a')
  objects.clear()
  await start(site)
  await site.append('x')
  await cluster.advance(settleMs)
  objects.clear()
  for (const [key, bytes] of mounted) objects.set(key, bytes)
  await recoverWith(site, { from: 'backup', timeline: await expectReported(site) })
  await site.expectRecords('first', 'second', 'third')
})

test.for([
  { names: 'a', replicas: 1 },
  { names: 'abc', replicas: 3 },
])(
  'an ordinary restart of $names during an outage reports nothing',
  async ({ names, replicas }) => {
    const { site, cluster } = await appendedSince(names, replicas)
    site.killAll()
    cluster.bucket.isUnreachable = () => true
    await start(site)
    await site.append('fourth')
    cluster.bucket.isUnreachable = () => false
    await cluster.advance(2 * settleMs)
    await expectSettled(site, ['first', 'second', 'third', 'fourth'])
  },
)
