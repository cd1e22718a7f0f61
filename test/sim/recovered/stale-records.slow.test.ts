import { expect, test } from 'vitest'
import * as wire from '../../../src/wire/index.js'
import { put } from '../scenarios/requests.js'
import { backupFlags } from './site.js'
import { TopicSite } from './topic-site.js'

async function open(names = 'a'): Promise<TopicSite> {
  const site = await TopicSite.open({ flags: backupFlags, names })
  await site.cluster.advance(3000)
  return site
}

async function writeKeys({ cluster }: TopicSite, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    await put(cluster, cluster.running[0], 'key', `${second}`)
    await cluster.advance(1000)
  }
}

async function warningsOfRestore(site: TopicSite): Promise<string> {
  const { cluster, names } = site
  site.killAll()
  cluster.bucket.rejects = () => false
  await site.loseAll()
  return names
    .flatMap((name) => cluster.logs(name).flatMap(({ fields }) => fields.warning ?? []))
    .join()
}

test('a topic is named if none of its records fit, although manifests do', async () => {
  const site = await open()
  site.cluster.bucket.rejects = (_, name) => /-records-.*\.seg$/.test(name)
  await site.append('lost')
  await writeKeys(site, 30)
  expect(await warningsOfRestore(site)).toMatch(/older than the keys.*: orders \(by 3\d s\)$/)
})

test('records that were never confirmed count as old as the start of their backup', async () => {
  const site = await open()
  const { bucket } = site.cluster
  // The next run's manifest lists the empty partition.
  await site.cluster.stop('a')
  await site.cluster.start('a')
  await site.cluster.advance(3000)
  await site.append('lost')
  await writeKeys(site, 30)
  site.killAll()
  for (const name of [...bucket.objects.keys()])
    if (/-records-.*\.seg$|\.records$/.test(name)) bucket.objects.delete(name)
  expect(await warningsOfRestore(site)).toMatch(/older than the keys.*: orders \(by [34]\d s\)$/)
})

test('only the topic with a partition that could not be read is named', async () => {
  const site = await open('abc')
  const quiet = { name: 'quiet', partitions: 1, replicationFactor: 3 }
  await site.call('create', wire.CreateTopicRequest.create(quiet))
  await site.append('first')
  await writeKeys(site, 2)
  site.cluster.kill('c')
  await site.cluster.advance(5000)
  await writeKeys(site, 20)
  expect(await warningsOfRestore(site)).toMatch(/in between: orders \(by 2\d s\)$/)
})

test('a slow upload does not vouch for the records that arrive during it', async () => {
  const site = await open()
  const { bucket } = site.cluster
  const bulk = { name: 'bulk', partitions: 1, replicationFactor: 1 }
  await site.call('create', wire.CreateTopicRequest.create(bulk))
  await site.append('first')
  await site.cluster.advance(10_000)
  bucket.rejects = (_, name) => name.includes('records')
  const request = wire.AppendRequest.create({ topic: 'bulk', records: [Buffer.alloc(1_000_000)] })
  for (let count = 0; count < 10; count++) await site.call('append', request)
  // The first segment of the backlog is slow, and the second is the last that fits.
  let segments = 0
  bucket.uploadMs = (name) => (/-records-.*\.seg$/.test(name) && ++segments === 1 ? 20_000 : 0)
  bucket.rejects = (_, name) => name.includes('records') && segments >= 2
  while (segments === 0) await site.cluster.advance(100)
  await site.append('lost')
  await writeKeys(site, 22)
  const warnings = await warningsOfRestore(site)
  await site.expectRecords('first')
  expect(warnings).toMatch(/older than the keys.*orders \(by 2\d s\)/)
})

test('a topic that has caught up is not named', async () => {
  const site = await open()
  site.cluster.bucket.rejects = (_, name) => name.includes('records')
  await site.append('late')
  await writeKeys(site, 20)
  site.cluster.bucket.rejects = () => false
  await site.cluster.advance(15_000)
  expect(await warningsOfRestore(site)).toBe('')
  await site.expectRecords('late')
})

test('a quiet topic is not named after a single write that follows a long pause', async () => {
  const site = await open()
  await site.append('first')
  await site.cluster.advance(61_000)
  await writeKeys(site, 1)
  expect(await warningsOfRestore(site)).toBe('')
})

test('a quiet topic costs a segment per 5 s of writes to keys', async () => {
  const site = await open()
  const segments = () =>
    [...site.cluster.bucket.objects.keys()].filter((name) => /-records-.*\.seg$/.test(name)).length
  const before = segments()
  await writeKeys(site, 30)
  expect(segments() - before).toBeLessThanOrEqual(6)
  expect(await warningsOfRestore(site)).toBe('')
})
