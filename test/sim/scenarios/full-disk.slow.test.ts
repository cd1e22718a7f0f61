import { expect, test } from 'vitest'
import { anonymous } from '../../../src/base/caller.js'
import { hasCode } from '../../../src/base/errors/errors.js'
import {
  AlarmAction,
  AlarmType,
  AlterTopicConfigRequest,
  AppendRequest,
  CreateTopicRequest,
  DeleteTopicRequest,
} from '../../../src/wire/index.js'
import { SimulatedCluster } from '../simulated-cluster.js'

const capacityBytes = 8 * 1024 * 1024
const value = Buffer.alloc(64 * 1024, 'v')

/** Starts one member per name. Those in `small` have a small disk. */
async function startCluster(names: string[], small: string[], flags: string[] = []) {
  const cluster = new SimulatedCluster({ names, flags })
  for (const name of small) cluster.machine(name).disk.capacityBytes = capacityBytes
  for (const name of names) cluster.launch(name)
  await cluster.converged()
  /** Resolves with false if the request was rejected for lack of space. */
  const fits = (request: Promise<unknown>) =>
    cluster.complete(request).then(
      () => true,
      (error: unknown) => (hasCode(error, 'no-space') ? false : Promise.reject(error)),
    )
  const topics = () => cluster.topics('a')
  const name = 'orders'
  return {
    cluster,
    freeBytes: (member: string) => capacityBytes - cluster.machine(member).disk.usedBytes,
    put: (key: string) => fits(cluster.store('a').put({ key: Buffer.from(key), value })),
    append: () =>
      fits(topics().append(AppendRequest.create({ topic: name, records: [value] }), {})),
    create() {
      const request = { name, partitions: 1, replicationFactor: names.length }
      return cluster.complete(topics().create(CreateTopicRequest.create(request), {}))
    },
    retain(bytes: number) {
      const config = [{ name: 'retention.bytes', value: String(bytes) }]
      return cluster.complete(
        topics().alterConfig(AlterTopicConfigRequest.create({ name, config }), {}),
      )
    },
    delete: () => cluster.complete(topics().delete(DeleteTopicRequest.create({ name }), {})),
  }
}

/** Repeats a write until it keeps being rejected, or has written more than a small disk holds. */
async function fill(cluster: SimulatedCluster, write: (count: number) => Promise<boolean>) {
  let count = 0
  // A rejection may be temporary, while the log is being truncated.
  for (let rejections = 0; rejections < 15 && count * value.length < capacityBytes;) {
    if (await write(count)) [count, rejections] = [count + 1, 0]
    else rejections++
    await cluster.clock.advance(100)
  }
  return count * value.length
}

test('a topic stops before the disk is full, and retention or deletion makes room', async () => {
  const { cluster, append, put, freeBytes, ...topic } = await startCluster(['a'], ['a'])
  await topic.create()
  expect(await fill(cluster, append)).toBeGreaterThan(capacityBytes / 4)
  expect([await append(), await put('key')]).toEqual([false, true])
  await topic.retain(4 * value.length)
  await cluster.clock.advance(12_000)
  await topic.retain(-1)
  expect(await fill(cluster, append)).toBeGreaterThan(capacityBytes / 4)
  await topic.delete()
  await cluster.clock.advance(2000)
  expect(freeBytes('a')).toBeGreaterThan(capacityBytes / 2)
})

test('followers with small disks make the leader reject appends', async () => {
  const { cluster, append, freeBytes, ...topic } = await startCluster(['a', 'b', 'c'], ['b', 'c'])
  await topic.create()
  expect(await fill(cluster, append)).toBeLessThan(capacityBytes)
  expect(Math.min(freeBytes('b'), freeBytes('c'))).toBeGreaterThan(capacityBytes / 32)
  expect((await topic.delete()).failures).toEqual([])
})

test('a topic can be deleted after another program has filled the disk', async () => {
  const { cluster, append, put, ...topic } = await startCluster(['a'], ['a'])
  await topic.create()
  await fill(cluster, append)
  const { disk } = cluster.machine('a')
  const other = await cluster.complete(disk.open('/other', 'create'))
  await cluster.complete(other.truncate(capacityBytes - disk.usedBytes))
  expect((await topic.delete()).failures).toEqual([])
  await cluster.clock.advance(2000)
  expect(await put('key')).toBe(true)
})

test('a member restarts on a full disk, and its broker comes online', async () => {
  const { cluster, append, ...topic } = await startCluster(['a'], ['a'])
  await topic.create()
  await append()
  await cluster.stop('a')
  const { disk } = cluster.machine('a')
  disk.capacityBytes = disk.usedBytes
  await cluster.start('a')
  await cluster.clock.advance(2000)
  const { brokers } = await cluster.complete(
    cluster.topics('a').brokers.list({ linearizable: true }),
  )
  expect(brokers.map(({ isOnline }) => isOnline)).toEqual([true])
  expect((await topic.delete()).failures).toEqual([])
})

test('deleting and compacting keys frees a full disk', async () => {
  const { cluster, put } = await startCluster(['a'], ['a'], ['--engine=memory'])
  expect(await fill(cluster, (count) => put(`key ${count}`))).toBeLessThan(capacityBytes)
  const store = cluster.store('a')
  const all = { key: Buffer.from('key'), rangeEnd: Buffer.from('kez') }
  const { header } = await cluster.complete(store.deleteRange(all))
  await cluster.complete(store.compact({ revision: header?.revision ?? 0, physical: true }))
  await cluster.clock.advance(10_000)
  expect(await put('key')).toBe(true)
})

test.each([false, true])(
  'compacting a third of the history frees a full disk (restart: %s)',
  async (restarts) => {
    const { cluster, put } = await startCluster(['a'], ['a'], ['--engine=memory'])
    const overwrite = async () => {
      await cluster.clock.advance(500)
      return put('key')
    }
    const third = Math.floor((await fill(cluster, overwrite)) / value.length / 3)
    for (const round of [1, 2, 3]) {
      await cluster.complete(cluster.store('a').compact({ revision: round * third }))
      if (restarts) {
        await cluster.stop('a')
        await cluster.start('a')
      }
      expect(await fill(cluster, overwrite)).toBeGreaterThan((third * value.length) / 2)
    }
  },
)

test('the NOSPACE alarm stops appends, but not deletion', async () => {
  const { cluster, append, ...topic } = await startCluster(['a'], [])
  await topic.create()
  const alarm = (action: number) =>
    cluster.complete(cluster.store('a').alarm({ action, alarm: AlarmType.NOSPACE, memberId: 1n }))
  await alarm(AlarmAction.ACTIVATE)
  expect(await append()).toBe(false)
  await alarm(AlarmAction.DEACTIVATE)
  expect(await append()).toBe(true)
  await alarm(AlarmAction.ACTIVATE)
  expect((await topic.delete()).failures).toEqual([])
})

test.each([1, 2])(
  'a full follower sends its writers away only if the others go on (%i full)',
  async (fullCount) => {
    const names = ['a', 'b', 'c']
    const { cluster } = await startCluster(names, names)
    const leads = (name: string) => cluster.store(name).getRaftStatus().state === 'leader'
    const leader = cluster.store(names.find(leads) ?? '')
    const full = names.filter((name) => !leads(name)).slice(0, fullCount)
    const follower = cluster.store(full[0] ?? '')
    const key = Buffer.from('key')
    const errorOf = (request: Promise<unknown>) => cluster.complete(request).catch((error) => error)
    const ownDisk = { code: 'no-space', fields: { isOwnDisk: true } }
    const disks = full.map((name) => cluster.machine(name).disk)
    for (const disk of disks) disk.capacityBytes = disk.usedBytes
    await cluster.clock.advance(2000)
    expect(await errorOf(follower.put({ key, value }))).toMatchObject(ownDisk)

    for (const disk of disks) disk.capacityBytes = 0
    const large = Buffer.alloc(1024 * 1024)
    for (let count = 0; count < 10 && !follower.isDiskFull(); count++) {
      await errorOf(leader.put({ key, value: large }))
    }
    expect([follower.isDiskFull(), leader.isDiskFull()]).toEqual([true, false])
    const { code, fields } = await errorOf(follower.deleteRange({ key }, { caller: anonymous }))
    expect({ code, fields }).toEqual(fullCount === 1 ? ownDisk : { code: 'no-space' })
  },
)
