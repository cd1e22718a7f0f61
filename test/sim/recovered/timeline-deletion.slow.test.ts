import { expect, test } from 'vitest'
import { readCatalogue } from '../../../src/archive/format/index.js'
import { deleteOldTimeline } from '../../remedies/accept-steps.js'
import { readerOf } from '../world/bucket.js'
import { backupFlags } from './site.js'
import { TopicSite } from './topic-site.js'

test('a replaced timeline stays until the current one has all topic records', async () => {
  const site = await TopicSite.open({ replicas: 3, flags: [...backupFlags, '--backup-every=20s'] })
  const { cluster } = site
  await site.append('one')
  await cluster.advance(3000)
  const [{ id }] = (await readCatalogue(readerOf(cluster.bucket.objects))).timelines
  site.killAll()
  for (const name of 'bc') cluster.wipeDisk(name)
  await site.bringBack('a')
  await cluster.advance(25_000)
  await expect(deleteOldTimeline(cluster, id)).rejects.toThrow(
    /still need its topic records.* snapshot, \S+\.db, .*--backup-every/,
  )
  await site.bringBack('bc')
  await cluster.advance(45_000)
  await deleteOldTimeline(cluster, id)
  expect([...cluster.bucket.objects.keys()].filter((key) => key.includes(id))).toEqual([])
  site.killAll()
  for (const name of 'abc') cluster.wipeDisk(name)
  await site.bringBack('abc')
  await cluster.advance(5000)
  await site.expectRecords('one')
})
