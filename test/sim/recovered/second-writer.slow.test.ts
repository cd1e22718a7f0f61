import { expect, test } from 'vitest'
import {
  encodeRecordRun,
  encodeRecordSegment,
  RecordReader,
  readCatalogue,
} from '../../../src/archive/format/index.js'
import { verify } from '../recovery/backup-restore.js'
import { readerOf } from '../world/bucket.js'
import { startDateMs } from '../world/environment.js'
import { backupFlags, settleMs } from './site.js'
import { TopicSite } from './topic-site.js'

/** A second writer has found no records, stored them again, and stopped. The first has gone on. */
async function withRivalRun() {
  const site = await TopicSite.open({ flags: backupFlags, names: 'a' })
  await site.append('first')
  await site.cluster.advance(settleMs)
  const { objects } = site.cluster.bucket
  const reader = new RecordReader(readerOf(objects), undefined)
  const [{ id: timeline }] = (await readCatalogue(readerOf(objects))).timelines
  const [own] = await reader.runs(timeline)
  const run = {
    timeline,
    writer: 'f'.repeat(16),
    startMs: startDateMs + Math.floor(site.cluster.clock.nowMs()),
  }
  const stamps = { sinceMs: run.startMs + 1, savedMs: run.startMs + 1, afterMs: 0 }
  const chunks = []
  for await (const chunk of reader.chunks(own)) chunks.push({ ...chunk, ...stamps })
  for (const { key, bytes } of [encodeRecordRun(run, 0, []), encodeRecordSegment(run, chunks)])
    objects.set(key, bytes)
  await site.cluster.advance(10)
  await site.append('second')
  await site.cluster.advance(2000)
  return { site, ...run }
}

test('a second writer that has stopped hides no later record', async () => {
  const { site } = await withRivalRun()
  await site.loseAll()
  await site.expectRecords('first', 'second')
})

test("a writer moves on to a run after another writer's, since retention relies on their order", async () => {
  const { site, timeline, writer } = await withRivalRun()
  await site.cluster.advance(70_000)
  const reader = new RecordReader(readerOf(site.cluster.bucket.objects), undefined)
  expect((await reader.runs(timeline)).map((run) => run.writer === writer)).toEqual([
    false,
    true,
    false,
  ])
  expect(await verify(readerOf(site.cluster.bucket.objects))).toEqual([])
  await site.loseAll()
  await site.expectRecords('first', 'second')
})
