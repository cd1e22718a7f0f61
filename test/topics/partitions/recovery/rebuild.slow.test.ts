import { afterEach, expect, test } from 'vitest'
import { type DiskCopy, failed } from '../../../sim/simulated-disk.js'
import { PartitionMembers, recordsOf, textsOf } from '../partition-members.js'

const group = 7n
const root = '/partitions'
const damage = { file: 'some.records', reason: 'bad checksum' }
/** Small enough that records soon move to their files. */
const smallLog = { segmentBytes: 16 * 1024, maxSealedBytes: 32 * 1024 }
let members: PartitionMembers
let replicas: bigint[]
let appended: string[]

afterEach(async () => {
  await members.close()
  expect(members.fatal).toEqual([])
})

async function create(count: number, recordFileBytes?: number): Promise<void> {
  replicas = [1n, 2n, 3n, 4n, 5n].slice(0, count)
  appended = []
  members = await PartitionMembers.start(replicas, { ...smallLog, recordFileBytes })
  await members.create(group)
  await append(3)
}

async function append(count: number, size = 10): Promise<void> {
  const leads = (id: bigint) => members.at(id).status(group)?.role === 'leader'
  await members.clock.until(() => members.ids.some(leads))
  const leader = members.at(members.ids.find(leads) ?? 0n)
  for (let left = count; left > 0; left--) {
    const text = `${appended.length}`.padEnd(size)
    const result = await members.clock.complete(leader.append(group, recordsOf(text)))
    expect(result.baseOffset).toBe(appended.push(text) - 1)
  }
}

async function restart(id: bigint, copy?: DiskCopy): Promise<void> {
  if (members.ids.includes(id)) await members.kill(id)
  if (copy !== undefined) members.disk(id).restore('', copy)
  const groups = await members.open(id)
  await members.clock.complete(groups.start({ id: group, replicas }))
}

function conditionOf(id: bigint) {
  return members.at(id).status(group)?.condition
}

function changesAt(id: bigint): string[] {
  const changes: string[] = []
  members.at(id).onConditionChange((_, condition) => changes.push(condition))
  return changes
}

/** Every running replica becomes healthy, accepts a new record and has all earlier ones. */
async function expectHealed(): Promise<void> {
  const { clock, ids } = members
  await clock.until(() => ids.every((id) => conditionOf(id) === 'healthy'), 10_000)
  await append(1)
  for (const id of ids) {
    await clock.until(() => members.at(id).status(group)?.endOffset === appended.length, 5_000)
    const { records } = await clock.complete(members.at(id).read(group, 0, { maxBytes: 2 ** 24 }))
    expect(textsOf(records)).toEqual(appended)
  }
}

function corruptRecords(id: bigint, position: number): string {
  const [file = ''] = members.disk(id).filesUnder(`${root}/records`)
  members.disk(id).file(file).corrupt(position, 0)
  return file
}

test.each([
  [2, 1n],
  [2, 2n],
  [3, 1n],
  [3, 3n],
  [5, 1n],
])('with %i replicas, damaged replica %i is rebuilt', async (count, id) => {
  await create(count)
  await members.clock.advance(2000)
  const changes = changesAt(id)
  members.at(id).reportDamage(group, damage)
  expect(members.at(id).status(group)).toMatchObject({ condition: 'rebuilding', damage })
  await expect(members.at(id).read(group, 0)).rejects.toMatchObject({ code: 'not-leader' })
  await expectHealed()
  expect(changes).toEqual(['rebuilding', 'healthy'])
})

test('a damaged replica does not elect one that lacks acknowledged records', async () => {
  await create(3)
  await members.kill(3n)
  await append(5)
  await members.kill(2n)
  members.at(1n).reportDamage(group, damage)
  const changes = changesAt(1n)
  await restart(3n)
  members.sent.length = 0
  await members.clock.until(() => conditionOf(1n) === 'lost')
  expect(members.sent.filter(({ from, type }) => from === 1n && type.includes('vote'))).toEqual([])
  await expect(members.at(1n).read(group, 0)).rejects.toMatchObject({ code: 'partition-data-lost' })
  await restart(2n)
  await expectHealed()
  expect(changes).toEqual(['rebuilding', 'lost', 'rebuilding', 'healthy'])
})

test.each([
  [2, 1n],
  [2, 2n],
  [3, 1n],
  [3, 2n],
])('in an idle group of %i, replica %i recovers from an old copy', async (count, id) => {
  await create(count)
  const copy = members.disk(id).copy('')
  await append(5)
  await members.clock.advance(2000)
  await restart(id, copy)
  await members.clock.until(() => members.at(id).status(group)?.endOffset === 8, 5_000)
  await expectHealed()
})

test('a leader restored from a copy does not win with the vote of a lagging replica', async () => {
  await create(3)
  await members.clock.advance(1000)
  const copy = members.disk(1n).copy('')
  await members.kill(3n)
  await append(5)
  await members.clock.advance(1000)
  await members.kill(1n)
  await members.kill(2n)
  await restart(1n, copy)
  await restart(3n)
  await restart(2n)
  await expectHealed()
})

test('a read that finds a bad checksum can be retried on the next leader', async () => {
  await create(3)
  await append(40, 2000)
  const file = corruptRecords(1n, 100)
  const reading = members.clock.complete(members.at(1n).read(group, 0))
  await expect(reading).rejects.toMatchObject({ code: 'leader-changed' })
  expect(members.at(1n).status(group)).toMatchObject({ role: 'follower', damage: { file } })
  await expectHealed()
})

test.each([2, 3])('%i replicas damaged in different places repair each other', async (count) => {
  await create(count)
  await append(40, 2000)
  for (const id of replicas) {
    const file = corruptRecords(id, 3000 * Number(id))
    members.at(id).reportDamage(group, { file, reason: 'bad checksum' })
  }
  await expectHealed()
})

test('a repair removes stray bytes after the last batch of a full file', async () => {
  await create(3, 1024)
  await append(80, 2000)
  const [file = '', next] = members.disk(1n).filesUnder(`${root}/records`)
  expect(next).toBeDefined()
  const extend = async () => {
    const handle = await members.disk(1n).open(file, 'read-write')
    await handle.write(Buffer.alloc(100, 1), await handle.size())
    await handle.close()
  }
  await members.clock.complete(extend())
  const reading = members.clock.complete(members.at(1n).read(group, 0))
  await expect(reading).rejects.toMatchObject({ code: 'leader-changed' })
  await expectHealed()
})

test('a batch that is corrupt on every replica is the only one lost', async () => {
  await create(2)
  await append(40, 2000)
  for (const id of replicas) {
    members.at(id).reportDamage(group, { file: corruptRecords(id, 3000), reason: 'bad checksum' })
  }
  await members.clock.until(() => replicas.every((id) => conditionOf(id) === 'lost'), 20_000)
  expect(await members.clock.complete(members.at(2n).acceptLoss(group))).toBe(true)
  await members.clock.until(() => replicas.every((id) => conditionOf(id) === 'healthy'), 10_000)
  await append(1)
  const read = (offset: number) => members.clock.complete(members.at(1n).read(group, offset))
  expect(textsOf((await read(0)).records)).toEqual(appended.slice(0, 4))
  expect(textsOf((await read(4)).records).slice(0, 38)).toEqual(appended.slice(5, 43))
})

test('a replica whose record file fails with EIO is replaced', async () => {
  await create(3)
  await append(40, 2000)
  const [file = ''] = members.disk(1n).filesUnder(`${root}/records`)
  members.disk(1n).file(file).read = () => {
    throw failed('EIO', file)
  }
  const reading = members.clock.complete(members.at(1n).read(group, 0))
  await expect(reading).rejects.toMatchObject({ code: 'leader-changed' })
  await expectHealed()
})

test('a replica whose record file disappears is replaced', async () => {
  await create(3)
  await append(40, 2000)
  members.disk(1n).erase(`${root}/records`)
  const reading = members.clock.complete(members.at(1n).read(group, 0))
  await expect(reading).rejects.toMatchObject({ code: 'leader-changed' })
  await expectHealed()
})

test('a rebuild survives a crash at any point', async () => {
  await create(3)
  await append(20, 2000)
  for (let delayMs = 10; delayMs < 900; delayMs *= 1.5) {
    members.at(2n).reportDamage(group, damage)
    await members.clock.advance(delayMs)
    members.crash(2n, true)
    await restart(2n)
    await expectHealed()
  }
})

test('a move completes although one of its replicas is damaged meanwhile', async () => {
  await create(3)
  const joining = await members.open(4n)
  await members.clock.complete(joining.start({ id: group, replicas, joins: true }))
  const move = (id: bigint) => members.at(id).changeReplicas(group, [...replicas, 4n])
  const interrupted = move(1n).catch(() => {})
  members.at(2n).reportDamage(group, damage)
  await members.clock.complete(interrupted)
  await members.clock.until(() => conditionOf(2n) === 'healthy')
  await members.clock.complete(move(await members.leaderOf(group)))
  await expectHealed()
})

test('a damaged replica that is not a member yet leaves the leader alone', async () => {
  await create(3)
  const { term } = members.at(1n).status(group) ?? {}
  const joining = await members.open(4n)
  await members.clock.complete(joining.start({ id: group, replicas, joins: true }))
  joining.reportDamage(group, damage)
  await members.clock.advance(3000)
  expect(members.at(1n).status(group)).toMatchObject({ role: 'leader', term })
})

test('accepting a loss combines the records of damaged and lagging replicas', async () => {
  await create(3)
  await append(40, 2000)
  await members.kill(3n)
  await append(2)
  for (const id of [1n, 2n]) {
    await members.kill(id)
    members.disk(id).erase(`${root}/records`)
  }
  for (const id of replicas) await restart(id)
  await members.clock.until(() => conditionOf(2n) === 'lost', 3_000)
  expect(await members.clock.complete(members.at(2n).acceptLoss(group))).toBe(true)
  await expectHealed()
})

test('accepting a loss keeps records that only one damaged replica has', async () => {
  await create(2, 1024)
  await append(8, 300_000)
  await members.clock.advance(1000)
  for (const id of replicas) {
    await members.kill(id)
    const files = members.disk(id).filesUnder(`${root}/records`)
    expect(files.length).toBeGreaterThan(2)
    members.disk(id).erase(files[Number(id) - 1] ?? '')
  }
  for (const id of replicas) await restart(id)
  await members.clock.until(() => conditionOf(1n) === 'lost', 3_000)
  expect(await members.clock.complete(members.at(1n).acceptLoss(group))).toBe(true)
  await expectHealed()
})

test('a loss is accepted only when the partition is lost', async () => {
  await create(3)
  expect(await members.at(1n).acceptLoss(group)).toBe(false)
  members.at(1n).reportDamage(group, damage)
  expect(await members.at(1n).acceptLoss(group)).toBe(false)
  await expectHealed()
})

test.each([
  [1, [1n]],
  [2, [1n, 2n]],
  [3, [1n, 2n]],
  [3, [1n, 2n, 3n]],
  [5, [1n, 2n, 3n]],
])(
  '%i replicas, of which %s are damaged, restart once the loss is accepted',
  async (count, ids) => {
    await create(count)
    await members.clock.advance(1000)
    for (const id of ids) members.at(id).reportDamage(group, damage)
    await members.clock.until(() => ids.every((id) => conditionOf(id) === 'lost'), 1_000)
    const accepting = ids.map((id) => members.at(id).acceptLoss(group))
    expect(await members.clock.complete(Promise.all(accepting))).toContain(true)
    await expectHealed()
  },
)

test('a replica that missed an accepted loss gives up its own records', async () => {
  await create(3)
  await members.clock.advance(1000)
  await members.kill(3n)
  await append(5)
  await members.kill(2n)
  await members.kill(1n)
  members.disk(1n).erase(root)
  await restart(1n)
  await restart(3n)
  await members.clock.until(() => conditionOf(1n) === 'lost')
  expect(await members.clock.complete(members.at(1n).acceptLoss(group))).toBe(true)
  appended.length = 3
  await append(7, 20)
  await restart(2n)
  await members.clock.until(() => conditionOf(2n) !== 'healthy')
  await expectHealed()
  const copy = members.disk(2n).filesUnder(`${root}/set-aside`).join()
  expect(copy).toContain('log.aside')
  expect(copy).not.toContain('made-by-repair')
})

test('a replica can be removed during its rebuild', async () => {
  await create(3)
  members.at(3n).reportDamage(group, damage)
  await members.clock.complete(members.at(3n).remove(group))
  expect([members.at(3n).has(group), members.at(3n).list()]).toEqual([false, []])
})
