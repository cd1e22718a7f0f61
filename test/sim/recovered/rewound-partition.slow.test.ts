import { expect, test, vi } from 'vitest'
import { BackupFeed } from '../../../src/topics/controller/routing/backup-feed.js'
import { acceptNotCurrent, archive, archived, writerFirst } from './archived-site.js'
import { settleMs } from './site.js'

test.each([
  ['a writer that keeps running', false],
  ['a new writer', true],
])('%s notices a rewound partition that has grown back', async (_, restartsAll) => {
  const site = await archived(['first'], { names: 'abc' })
  const { cluster } = site
  const name = writerFirst(site)[1]
  const partition = await site.partitionOn(name)
  const old = cluster.copyOf(cluster.machine(name).disk)
  const restart = async (names: string[], disk = cluster.machine(name).disk) => {
    for (const each of names) cluster.kill(each)
    if (cluster.running.length > 0) {
      // A leader that knows how long the member's log was would have it replaced.
      const leader = await cluster.converged()
      const other = cluster.running.find((each) => each !== leader)
      await cluster.complete(cluster.store(leader).moveLeader(cluster.idOf(other)))
    }
    cluster.machine(name).disk = disk
    site.launch(...names)
    await cluster.converged()
  }
  // The old disk then repeats the partition's term.
  await restart([name])
  await cluster.advance(3000)
  await archive(site, 'lost')
  // The writer must not see the partition while it is shorter.
  const { findChanged } = BackupFeed.prototype
  const resumed = Promise.withResolvers<void>()
  using _held = vi.spyOn(BackupFeed.prototype, 'findChanged').mockImplementation(async function (
    this: BackupFeed,
    ...given
  ) {
    await resumed.promise
    return findChanged.apply(this, given)
  })
  // Otherwise the member would notice its old disk, and recover the partition.
  cluster.bucket.isUnreachable = (host) => host === name
  await restart(restartsAll ? site.names : [name], old)
  cluster.bucket.isUnreachable = () => false
  await cluster.advance(3000)
  await site.append('later', [partition])
  resumed.resolve()
  await cluster.advance(settleMs)
  expect(await site.problems()).toContain('backup-not-current')
  await acceptNotCurrent(site)
  site.killAll()
  await site.loseAll()
  expect(await site.read(partition)).toEqual(['first', 'later'])
})
