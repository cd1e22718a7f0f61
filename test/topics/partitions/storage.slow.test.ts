import { afterEach, expect, test } from 'vitest'
import type { PartitionGroups } from '../../../src/topics/partitions/index.js'
import { PartitionMembers, recordsOf, textsOf } from './partition-members.js'

const topic = 7n
const replicas = [1n, 2n, 3n]
/** Small enough to recycle segments constantly. */
const smallLog = { segmentBytes: 16 * 1024, maxSealedBytes: 32 * 1024 }
let members: PartitionMembers

afterEach(async () => {
  await members.close()
  expect(members.fatal).toEqual([])
})

/** Appends records with these numbers, ten at a time. */
async function appendNumbers(first: number, count: number, id = topic): Promise<void> {
  for (let at = first; at < first + count; at += 10) {
    const texts = Array.from({ length: 10 }, (_, position) => `${at + position}`.padEnd(100))
    const leader = members.at(await members.leaderOf(id))
    await members.clock.complete(leader.append(id, recordsOf(...texts)))
  }
}

async function readNumbers(groups: PartitionGroups, id = topic): Promise<number[]> {
  const numbers: number[] = []
  for (let offset = 0; ;) {
    const read = await members.clock.complete(groups.read(id, offset, { maxBytes: 1000 }))
    if (read.records.length === 0) return numbers
    numbers.push(...textsOf(read.records).map(Number))
    offset = read.nextOffset
  }
}

function upTo(count: number): number[] {
  return [...Array(count).keys()]
}

test('records survive a restart of all members', async () => {
  members = await PartitionMembers.start(replicas, {})
  await members.create(topic)
  await appendNumbers(0, 50)
  for (const id of replicas) await members.kill(id)
  for (const id of replicas) {
    const groups = await members.open(id)
    expect([groups.list(), groups.status(topic)]).toEqual([[topic], undefined])
    await members.clock.complete(groups.start({ id: topic, replicas }))
  }
  await appendNumbers(50, 10)
  expect(await readNumbers(members.at(await members.leaderOf(topic)))).toEqual(upTo(60))
})

test('the log reclaims space despite idle groups', async () => {
  members = await PartitionMembers.start([1n], smallLog)
  for (const id of [11n, 12n, 13n]) {
    await members.create(id, [1n])
    await appendNumbers(0, 10, id)
  }
  await appendNumbers(10, 2000, 12n)
  const files = await members.clock.complete(members.disk(1n).list('/partitions/log'))
  expect(files.length).toBeLessThan(7)
  expect(files).not.toContain('0000000000000001.log')
  await members.kill(1n)
  const groups = await members.open(1n)
  for (const id of [11n, 12n, 13n]) {
    await members.clock.complete(groups.start({ id, replicas: [1n] }))
    await members.leaderOf(id)
    await members.clock.until(() => groups.status(id)?.endOffset === (id === 12n ? 2010 : 10))
    expect(await readNumbers(groups, id)).toEqual(upTo(id === 12n ? 2010 : 10))
  }
})

test('a restarted replica catches up on records compacted from the log', async () => {
  members = await PartitionMembers.start(replicas, smallLog)
  await members.create(topic)
  await appendNumbers(0, 100)
  await members.kill(3n)
  await appendNumbers(100, 2000)
  const groups = await members.open(3n)
  await members.clock.complete(groups.start({ id: topic, replicas }))
  await members.clock.until(() => groups.status(topic)?.endOffset === 2100)
  expect(await readNumbers(groups)).toEqual(upTo(2100))
})

test('deduplication survives a record transfer and a restart', async () => {
  members = await PartitionMembers.start(replicas, smallLog)
  await members.create(topic)
  const append = async (to: bigint) => {
    const options = { origin: { producerId: 5n, sequence: 0 } }
    return members.clock.complete(members.at(to).append(topic, recordsOf('0'), options))
  }
  await members.kill(3n)
  expect(await append(await members.leaderOf(topic))).toEqual({ baseOffset: 0 })
  await appendNumbers(1, 2000)
  await members.clock.complete((await members.open(3n)).start({ id: topic, replicas }))
  await members.clock.until(() => members.at(3n).status(topic)?.endOffset === 2001)
  await members.kill(3n)
  await members.clock.complete((await members.open(3n)).start({ id: topic, replicas }))
  const leader = members.at(await members.leaderOf(topic))
  await members.clock.until(
    () => leader.status(topic)?.followers.every(({ match }) => match > 200) === true,
  )
  await members.clock.complete(leader.transferLeadership(topic, 3n))
  expect(await append(3n)).toEqual({ baseOffset: 0 })
  expect(members.at(3n).status(topic)?.endOffset).toBe(2001)
})

for (const storage of [undefined, smallLog]) {
  test(`replicas can be replaced, ${storage === undefined ? 'in memory' : 'on disk'}`, async () => {
    members = await PartitionMembers.start([1n, 2n, 3n, 4n], storage)
    await members.create(topic, replicas)
    await appendNumbers(0, 100)
    const joining = members.at(4n).start({ id: topic, replicas: [4n, 2n, 3n], joins: true })
    await members.clock.complete(joining)
    const change = (leader: bigint) =>
      members.clock.complete(members.at(leader).changeReplicas(topic, [4n, 2n, 3n]))
    await expect(change(1n)).rejects.toMatchObject({ code: 'leader-changed' })
    await change(await members.leaderOf(topic))
    await members.clock.complete(members.at(1n).remove(topic))
    expect(await members.leaderOf(topic)).not.toBe(1n)
    await members.clock.until(() => members.at(4n).status(topic)?.endOffset === 100)
    await appendNumbers(100, 10)
    await members.clock.until(() => members.at(4n).status(topic)?.endOffset === 110)
    expect(await readNumbers(members.at(4n))).toEqual(upTo(110))
    expect(members.at(4n).status(topic)?.replicas).toEqual([2n, 3n, 4n])
  })
}

test('retention applies to all replicas, including one that was down', async () => {
  members = await PartitionMembers.start(replicas, smallLog)
  await members.create(topic, replicas)
  await appendNumbers(0, 500)
  await members.kill(3n)
  await appendNumbers(500, 500)
  await members.clock.advance(10_000)
  await appendNumbers(1000, 10)
  const leader = members.at(await members.leaderOf(topic))
  await members.clock.complete(leader.removeOld(topic, { maxAgeMs: 9_000 }))
  await members.clock.until(() => leader.status(topic)?.firstOffset === 1000)
  const before = members.clock.complete(leader.read(topic, 999))
  await expect(before).rejects.toThrow('the partition starts at offset 1000')
  await appendNumbers(1010, 990)
  await members.clock.complete((await members.open(3n)).start({ id: topic, replicas }))
  for (const id of replicas) {
    const groups = members.at(id)
    await members.clock.until(() => groups.status(topic)?.endOffset === 2000)
    expect(groups.status(topic)?.firstOffset).toBe(1000)
    await members.clock.advance(1_000)
    const folder = '/partitions/records/0000000000000007'
    const files = await members.clock.complete(members.disk(id).list(folder))
    expect([id, files]).toEqual([id, ['00000000000003e8.records']])
    const read = await members.clock.complete(groups.read(topic, 1000, { maxRecords: 1 }))
    expect(textsOf(read.records).map(Number)).toEqual([1000])
  }
})

test('a removed group leaves no data on disk', async () => {
  members = await PartitionMembers.start([1n], smallLog)
  await members.create(topic)
  await appendNumbers(0, 2000)
  const disk = members.disk(1n)
  const records = '/partitions/records'
  expect(await members.clock.complete(disk.list(records))).toEqual(['0000000000000007'])
  await members.clock.complete(members.at(1n).remove(topic))
  expect(await members.clock.complete(disk.list(records))).toEqual([])
  await members.kill(1n)
  expect((await members.open(1n)).list()).toEqual([])
})

test('a member with a full disk gives up leadership, stays readable and later catches up', async () => {
  members = await PartitionMembers.start(replicas, smallLog)
  await members.create(topic, replicas)
  await appendNumbers(0, 100)
  const disk = members.disk(1n)
  disk.capacityBytes = disk.usedBytes
  const full = members.at(1n)
  const outcomes: unknown[] = []
  await members.clock.until(() => {
    full.append(topic, [Buffer.alloc(5_000)]).catch((error) => outcomes.push(error.code))
    return outcomes.includes('no-space')
  })
  await members.clock.until(() => members.at(2n).status(topic)?.role === 'leader')
  const after = await members.clock.complete(members.at(2n).append(topic, recordsOf('more')))
  expect(after.baseOffset).toBeGreaterThanOrEqual(100)
  expect(full.status(topic)).toMatchObject({ role: 'follower', leaderId: 0n })
  expect((await readNumbers(full)).slice(0, 100)).toEqual(upTo(100))
  disk.capacityBytes = Number.POSITIVE_INFINITY
  await members.clock.until(() => full.status(topic)?.endOffset === after.baseOffset + 1)
  await members.clock.complete(members.at(2n).transferLeadership(topic, 1n))
  const last = await members.clock.complete(full.append(topic, recordsOf('last')))
  expect(last.baseOffset).toBe(after.baseOffset + 1)
})

test('group removal is atomic across a crash', async () => {
  members = await PartitionMembers.start([1n], smallLog)
  const kept: boolean[] = []
  for (let id = 101n; id <= 120n; id++) {
    await members.create(id, [1n])
    await appendNumbers(0, 400, id)
    void members.at(1n).remove(id)
    await members.clock.advance(Number(id - 101n) / 2)
    members.crash(1n, true)
    const groups = await members.open(1n)
    const isKept = groups.list().includes(id)
    kept.push(isKept)
    if (isKept) {
      await members.clock.complete(groups.start({ id, replicas: [1n] }))
      await members.leaderOf(id)
      await members.clock.until(() => groups.status(id)?.endOffset === 400)
      expect(await readNumbers(groups, id)).toEqual(upTo(400))
      await members.clock.complete(groups.remove(id))
    }
    const disk = members.disk(1n)
    expect(await members.clock.complete(disk.list('/partitions/records'))).toEqual([])
  }
  expect(new Set(kept)).toEqual(new Set([true, false]))
})
