import { expect, test } from 'vitest'
import { readCatalogue } from '../../src/archive/format/index.js'
import { MemoryEngine } from '../../src/store/engine/index.js'
import { backgroundErrorLogger } from '../support/listening-logger.js'
import { bytes, rejection } from '../support/requests.js'
import { SimulatedClock } from './simulated-clock.js'
import { SimulatedCluster } from './simulated-cluster.js'
import { openSimulatedMember } from './simulated-member.js'
import { bucketUrl, readerOf } from './world/bucket.js'

const minuteMs = 60_000
const base = ['--heartbeat-interval=1000', '--election-timeout=5000']
const retention = '--auto-compaction-retention=168h'
/** Each has room for about twelve minutes of {@link churn}. */
const smallMemory = '--memory-limit-bytes=1000000'
const smallQuota = '--quota-backend-bytes=130000'
const startOne = (...flags: string[]) =>
  SimulatedCluster.start({ names: ['a'], flags: [...base, ...flags] })
const compactions = (cluster: SimulatedCluster, name = 'a') =>
  cluster.logs(name, 'compacted history early to make room')
const statusOf = (cluster: SimulatedCluster) => cluster.machine('a').port.services.statuses.own()

/** Creates and deletes 10 KB of keys per step. */
async function churn(cluster: SimulatedCluster, steps: number, stepMs = minuteMs) {
  for (let step = 0; step < steps; step++) {
    const store = cluster.store('a')
    const key = bytes(`${store.header().revision}`.padEnd(10_000))
    await cluster.complete(store.put({ key }))
    await cluster.complete(store.deleteRange({ key }))
    await cluster.advance(stepMs)
  }
}

test('a follower makes room for itself', async () => {
  const cluster = await SimulatedCluster.start({ flags: base })
  await cluster.stop('c')
  await cluster.converged()
  await cluster.start('c', [smallMemory])
  await churn(cluster, 15)
  expect(await cluster.converged()).not.toBe('c')
  expect(compactions(cluster, 'c')[0].fields.shortage).toBe('memory')
  expect(statusOf(cluster).historySeconds).toBeGreaterThan(300)
})

test('a restart does not delay making room within the quota', async () => {
  const cluster = await startOne(retention, smallQuota)
  await churn(cluster, 9)
  expect(compactions(cluster)).toEqual([])
  cluster.kill('a')
  await cluster.start('a')
  await churn(cluster, 6)
  expect(compactions(cluster)[0].fields.shortage).toBe('quota')
})

test('the last five minutes stay, and writes resume after them', async () => {
  const cluster = await startOne(smallMemory)
  expect(await rejection(churn(cluster, 20, 1000))).toBe('no-space')
  await cluster.advance(4.5 * minuteMs)
  expect(compactions(cluster)).toEqual([])
  await cluster.advance(minuteMs)
  await churn(cluster, 1)
})

test('an existing cluster keeps its history until its operator follows the warning', async () => {
  const cluster = await startOne(smallMemory, retention, '--early-compaction=off')
  await cluster.stop('a')
  await cluster.start('a', ['--early-compaction=new-cluster'])
  expect(await rejection(churn(cluster, 15))).toBe('no-space')
  expect(statusOf(cluster).problems.findings[0].remedy).toContain('--early-compaction=on')
  await cluster.stop('a')
  await cluster.start('a', ['--early-compaction=on'])
  await cluster.advance(5000)
  await churn(cluster, 1)
})

test('a retention of 0 keeps all history, even if it is set later', async () => {
  const cluster = await startOne(smallMemory)
  await cluster.stop('a')
  await cluster.start('a', ['--auto-compaction-retention=0'])
  expect(await rejection(churn(cluster, 15))).toBe('no-space')
})

// 0.10.0 stored this record for every new cluster.
test('a cluster whose record asks for a retention keeps its history until it has one', async () => {
  const cluster = new SimulatedCluster({ names: ['a'], flags: [...base, smallMemory] })
  await cluster.start('a', ['--auto-compaction-retention=0'])
  await cluster.advance(5000)
  await cluster.stop('a')
  await cluster.start('a', [])
  expect(await rejection(churn(cluster, 15))).toBe('no-space')
  await cluster.stop('a')
  await cluster.start('a', [retention])
  await cluster.advance(5000)
  await churn(cluster, 1)
})

test('only an empty store, or one restored without history, is new', async () => {
  const cluster = await startOne()
  const store = cluster.store('a')
  expect(store.status.isNew(0)).toBe(true)
  await churn(cluster, 1, 0)
  expect([store.status.isNew(0), store.status.isNew(3)]).toEqual([false, false])
  await cluster.complete(store.compact({ revision: 3 }))
  expect([store.status.isNew(0), store.status.isNew(3)]).toEqual([false, true])
})

test('a backup has no gap, and after a restore a broken one does not stop writes', async () => {
  const backup = [`--backup-directory=${bucketUrl}`, '--backup-continuous', '--restore-if-empty']
  const cluster = await startOne(retention, smallMemory, ...backup)
  await churn(cluster, 15)
  expect(statusOf(cluster).problems.findings).toEqual([])
  const { timelines } = await readCatalogue(readerOf(cluster.bucket.objects))
  expect(timelines).toMatchObject([{ periods: [{ last: { revision: 31 } }] }])
  cluster.wipeDisk('a')
  await cluster.start('a')
  expect(cluster.store('a').header().revision).toBeGreaterThan(31)
  cluster.bucket.isUnreachable = () => true
  await churn(cluster, 15)
})

test('on a disk, compacted space is reclaimed before more history goes', async () => {
  const clock = new SimulatedClock()
  const engine = new MemoryEngine()
  let filesBytes = 0
  let foreignBytes = 0
  engine.reclaim = async () => {
    filesBytes = 0
  }
  const disk = () => {
    filesBytes = Math.max(filesBytes, engine.sizes().totalBytes)
    return { freeBytes: 400_000 - filesBytes - foreignBytes, reserveBytes: 100_000 }
  }
  const events = []
  const record = (what: string) => events.push(what)
  const earlyCompaction = { isForNewCluster: false, disk }
  const logger = backgroundErrorLogger(record, {
    'compacted history early to make room': ({ shortage }) => record(shortage),
  })
  const store = await openSimulatedMember(
    clock,
    { engine, earlyCompaction, logger },
    { tickMs: minuteMs },
  )
  for (let minute = 0; minute < 34; minute++) {
    await clock.complete(store.put({ key: bytes('a'), value: Buffer.alloc(10_000) }))
    await clock.advance(minuteMs)
  }
  expect(disk().freeBytes).toBeGreaterThan(100_000)
  foreignBytes = 400_000
  await clock.advance(minuteMs)
  expect(events).toEqual(['disk'])
  await clock.complete(store.close())
})
