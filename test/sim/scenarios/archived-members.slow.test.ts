import { expect, test } from 'vitest'
import { readCatalogue, readLatestMembers } from '../../../src/archive/format/index.js'
import { peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl, readerOf } from '../world/bucket.js'
import { put, replaced } from './requests.js'

const flags = [
  '--engine=memory',
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--backup-segment-interval=1m',
]
/** Enough for an upload, but not for a change of writer. */
const uploadMs = 150
const takeoverMs = 3000

const isList = (name: string) => name.endsWith('.members')

async function start(names: string[], ...more: string[]) {
  const cluster = await SimulatedCluster.start({ names, flags: [...flags, ...more] })
  await cluster.advance(takeoverMs)
  return cluster
}

/** The members of each timeline. */
async function archived(objects: ReadonlyMap<string, Buffer>) {
  const target = readerOf(objects)
  const { timelines } = await readCatalogue(target)
  return Promise.all(timelines.map((timeline) => readLatestMembers(target, timeline)))
}

async function membersOf(cluster: SimulatedCluster, asked: string) {
  const members = await cluster.complete(cluster.store(asked).members())
  return members.map(({ id, name, peerUrls, isLearner }) => ({ id, name, peerUrls, isLearner }))
}

async function expectArchived(cluster: SimulatedCluster, asked: string, withinMs: number) {
  await cluster.advance(withinMs)
  expect(await archived(cluster.bucket.objects)).toEqual([await membersOf(cluster, asked)])
  expect(cluster.bucket.overwritten).toEqual([])
}

async function add(cluster: SimulatedCluster, name: string, isLearner = true) {
  const request = { peerUrls: [peerUrlOf(name)], isLearner }
  const { member } = await cluster.complete(cluster.store('a').cluster.addMember(request))
  return member?.id ?? 0n
}

function writerFirst(cluster: SimulatedCluster) {
  const writes = (name: string) =>
    cluster.machine(name).port?.services.statuses.backups().archive.writing
  const writers = cluster.running.filter(writes)
  expect(writers).toHaveLength(1)
  return [...new Set([...writers, ...cluster.running])] as [string, string, string]
}

test('each kind of change is archived at once', async () => {
  const cluster = await start(['a'])
  const service = cluster.store('a').cluster
  const id = await add(cluster, 'b')
  await expectArchived(cluster, 'a', uploadMs)
  await cluster.start('b')
  await cluster.converged()
  await expectArchived(cluster, 'a', uploadMs)
  await cluster.advance(6000)
  await cluster.complete(service.promoteMember({ id }))
  await expectArchived(cluster, 'a', uploadMs)
  await cluster.complete(service.updateMember({ id, peerUrls: ['b', 'z'].map(peerUrlOf) }))
  await expectArchived(cluster, 'a', uploadMs)
  await cluster.complete(service.removeMember({ id }))
  await expectArchived(cluster, 'a', uploadMs)
})

test('a timeline has its members from its first manifest on', async () => {
  const cluster = new SimulatedCluster({ names: ['a'], flags })
  let first = new Map<string, Buffer>()
  cluster.bucket.onChange = (_, name) => {
    if (name.endsWith('/run')) first = new Map(cluster.bucket.objects)
  }
  await cluster.start('a')
  await cluster.until(() => first.size > 0)
  expect(await archived(first)).toEqual([await membersOf(cluster, 'a')])
})

test('entries wait for the change that precedes them, and other writes store no list', async () => {
  const cluster = await start(['a'], '--backup-segment-interval=1s')
  const { bucket } = cluster
  const before = [...bucket.objects.keys()]
  bucket.rejects = (_, name) => isList(name)
  await add(cluster, 'b')
  await put(cluster, 'a', 'key', '1')
  await cluster.advance(2000)
  expect([...bucket.objects.keys()]).toEqual(before)
  bucket.rejects = () => false
  await expectArchived(cluster, 'a', 5000)

  const { size } = bucket.objects
  bucket.rejects = (_, name) => isList(name)
  await put(cluster, 'a', 'key', '2')
  await cluster.advance(2000)
  expect(bucket.objects.size).toBe(size + 1)
})

test('the removal of the writer is archived', async () => {
  const cluster = await start(['a', 'b', 'c'])
  await cluster.advance(5000)
  const [writer, other] = writerFirst(cluster)
  await cluster.complete(cluster.store(other).cluster.removeMember({ id: cluster.idOf(writer) }))
  await expectArchived(cluster, other, takeoverMs)
})

test('the replacement of the writer is archived', async () => {
  const cluster = await start(['a', 'b', 'c'], '--auto-replace')
  const [writer, other] = writerFirst(cluster)
  const formerId = cluster.idOf(writer)
  cluster.kill(writer)
  cluster.wipeDisk(writer)
  cluster.launch(writer)
  await replaced(cluster, writer, formerId)
  await expectArchived(cluster, other, uploadMs)
})

test('a survivor without a leader archives the change that the writer could not', async () => {
  const cluster = await start(['a', 'b', 'c'])
  await cluster.advance(5000)
  const [writer, other, survivor] = writerFirst(cluster)
  cluster.bucket.isUnreachable = () => true
  await add(cluster, 'd')
  await cluster.converged()
  for (const name of [writer, other]) cluster.kill(name)
  await cluster.advance(5000)
  cluster.bucket.isUnreachable = () => false
  await expectArchived(cluster, survivor, 15_000)
})

test('a change that costs the quorum is archived', async () => {
  const cluster = await start(['a'])
  await add(cluster, 'b', false)
  await expectArchived(cluster, 'a', uploadMs)
})

test('a forced cluster has its own members, and leaves those of its parent', async () => {
  const cluster = await start(['a', 'b', 'c'])
  const before = await membersOf(cluster, 'a')
  for (const name of cluster.running) cluster.kill(name)
  await cluster.start('a', ['--force-new-cluster'])
  await cluster.advance(takeoverMs)
  const alone = before.filter(({ name }) => name === 'a')
  expect(await archived(cluster.bucket.objects)).toEqual([before, alone])
})

test('a timeline without lists has the members of its base, until a writer continues it', async () => {
  const cluster = await start(['a'])
  const { objects } = cluster.bucket
  const ofBase = await membersOf(cluster, 'a')
  await add(cluster, 'b')
  await cluster.stop('a')
  for (const name of [...objects.keys()].filter(isList)) objects.delete(name)
  expect(await archived(objects)).toEqual([ofBase])
  await cluster.start('a')
  await expectArchived(cluster, 'a', takeoverMs)
})
