import { expect, test } from 'vitest'
import { RecordReader } from '../../../src/archive/format/index.js'
import { DirectoryTarget } from '../../../src/archive/target/directory-target.js'
import { backupFiles } from '../../../src/archive/writer/index.js'
import type { RecordFeed } from '../../../src/archive/writer/record-feed.js'
import { RecordWriter } from '../../../src/archive/writer/record-writer.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { pause } from '../../../src/base/time/clock.js'
import { encodeRecords } from '../../../src/topics/partitions/records/record-batch.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { seededRandom } from '../../support/seeded-random.js'

const line = { epoch: '', term: 0, leaderRevision: 1 }
const origin = { timeline: '0000000000000001', writer: '0000000000000002' }
const [large, small] = [1n, 2n]

/** Two topics of one partition each, whose end offsets the test moves. */
function feedOf(ends: Map<bigint, number>, clock: SimulatedClock): RecordFeed {
  const findChanged = async (known: ReadonlyMap<bigint, number>) =>
    [...known.keys()].filter((id) => known.get(id) !== ends.get(id))
  return {
    partitions: () =>
      [large, small].map((groupId) => {
        return { ...line, groupId, topicId: Number(groupId), name: `${groupId}`, isOffline: false }
      }),
    mayHavePartitions: () => true,
    findChanged,
    async awaitChange(known, signal) {
      await pause(clock, 100, signal)
      return (await findChanged(known)).length > 0
    },
    async *pages(groupId, after) {
      const record = Buffer.alloc(groupId === large ? 100_000 : 35_000)
      const batches = [encodeRecords([record], { producerId: 0n, sequence: 0 }, 1000)]
      const end = ends.get(groupId)
      for (let offset = after?.endOffset ?? 0; offset < end; offset++) {
        const place = { firstOffset: 0, offset, endOffset: offset + 1, isLast: offset + 1 === end }
        yield { ...line, ...place, batches, isRestart: offset === 0 }
      }
    },
  }
}

test("the topic that fills the backup's disk waits first, and catches up once there is space", async () => {
  const [clock, random] = [new SimulatedClock(), seededRandom(1)]
  const disk = new SimulatedDisk(clock, random)
  disk.capacityBytes = 4_000_000
  const target = new DirectoryTarget('/backup', backupFiles(disk, ['/data']), random)
  const ends = new Map([
    [large, 50],
    [small, 1],
  ])
  const feed = feedOf(ends, clock)
  const writer = new RecordWriter({
    target,
    targetSpace: () => disk.space(),
    clock,
    logger: silentLogger,
    intervalMs: 1000,
    everyMs: 3_600_000,
    dateMs: () => 1e12 + clock.nowMs(),
    appliedIndex: () => 1,
    keysMs: () => 0,
    feed: () => feed,
    isWriter: () => true,
    origin: () => origin,
    onStored: () => {},
    onRewind: () => {},
  })
  const archived = async () => {
    await clock.advance(5000)
    const { cursors } = await clock.complete(new RecordReader(target).tip(origin.timeline))
    return [large, small].map((id) => cursors.get(id)?.endOffset)
  }
  const [stopped] = await archived()
  expect(stopped).toBeGreaterThan(15)
  ends.set(small, 4)
  expect(await archived()).toEqual([stopped, 4])
  expect(writer.lagMs).toBeGreaterThan(5000)

  disk.capacityBytes = 40_000_000
  expect(await archived()).toEqual([50, 4])
  expect(writer).toMatchObject({ lagMs: 0, gaps: 0, failures: 0 })
  await clock.complete(writer.close(0))
})
