import { expect, test } from 'vitest'
import { anonymous } from '../../../../src/base/caller.js'
import { AuthUserAddRequest, type ChangeAuth, ReadRequest } from '../../../../src/wire/index.js'
import { partitionsDirectory } from '../simulated-brokers.js'
import { SimulatedTopic } from '../simulated-topic.js'

test('reads are capped regardless of the requested limits', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  const all = { maxRecords: 2 ** 31 - 1, maxBytes: 2 ** 31 - 1 }
  await topic.append('', 1n, { records: Array(4).fill(Buffer.alloc(1024 * 1024)) })
  expect((await topic.read(1n, all)).length).toBe(3)
  await topic.append('', 1n, { records: Array(100_001).fill(Buffer.of()) })
  expect((await topic.read(1n, { ...all, offset: 4 })).length).toBe(100_000)
})

test('a new leader serves reads only once it has all acknowledged records', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  await topic.append('one')
  for (const id of topic.ids) topic.crash(id, true)
  await topic.startAll()
  const leader = () => topic.ids.find((id) => topic.status(id)?.role === 'leader')
  await topic.clock.until(() => leader() !== undefined)
  expect(await topic.read(leader())).toEqual(['one'])
})

test('a stale leader serves no reads', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  await topic.clock.advance(1_000)
  topic.network().isolate(1n)
  topic.network(topic.groupId).isolate(1n)
  for (const id of [2n, 3n]) topic.network(1n).cut(1n, id)
  await topic.clock.until(() => topic.status(2n)?.role === 'leader')
  await topic.append('one', 2n)
  topic.heal()
  expect(await topic.read(1n)).toEqual(['one'])
})

test('a follower gets no records from a re-created topic', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.append('old')
  const following = topic.at(1n).topics.follow(ReadRequest.create({ topic: 'orders' }), {})
  await topic.clock.complete(following.next())
  await topic.delete()
  await topic.create(1)
  for (const text of ['new', 'newer']) await topic.append(text)
  await expect(topic.clock.complete(following.next())).rejects.toMatchObject({
    code: 'topic-not-found',
  })
})

test('a follower stops receiving records after losing read permission', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  const { store, topics } = topic.at(1n)
  const change = (init: Partial<ChangeAuth>) => topic.clock.complete(store.auth.change(init))
  for (const name of ['root', 'ann']) {
    await change({ userAdd: AuthUserAddRequest.create({ name, options: { noPassword: true } }) })
    await change({ userGrantRole: { user: name, role: 'root' } })
  }
  await change({ enable: {} })
  const caller = { ...anonymous, user: 'ann' }
  const following = topics.follow(ReadRequest.create({ topic: 'orders' }), { caller })
  await topic.append('one')
  await topic.clock.complete(following.next())
  const next = following.next().catch((error) => error)
  await change({ userRevokeRole: { name: 'ann', role: 'root' } })
  await topic.append('secret')
  expect(await topic.clock.complete(next)).toMatchObject({ code: 'permission-denied' })
})

test('a retried append does not reach a re-created topic', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.read(3n)
  topic.isolate(3n)
  const appending = topic.beginAppend('old', 3n, { producerId: 1n }).catch((error) => error)
  await topic.delete()
  await topic.create(1)
  topic.heal()
  expect(await topic.clock.complete(appending)).toMatchObject({ code: 'topic-not-found' })
  expect(await topic.read()).toEqual([])
})

test('a timed-out append reports whether its outcome is unknown', async () => {
  const topic = await SimulatedTopic.withReplicas(2)
  topic.crash(2n, false)
  await expect(topic.append('one', 1n, { producerId: 1n })).rejects.toThrow(
    'may or may not have been appended',
  )
  await expect(topic.append('two')).rejects.toThrow('partition 0 of topic orders has no leader')
})

test('an append that times out on the disk has an unknown outcome', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  topic.disk(1n).hung = new Promise(() => {})
  await expect(topic.append('one')).rejects.toThrow('may or may not have been appended')
})

function fill(topic: SimulatedTopic, directory: string, ids: bigint[]): void {
  const full = Object.assign(new Error('full'), { code: 'ENOSPC' })
  for (const id of ids)
    topic.disk(id).failure = (operation, path) =>
      operation === 'write' && path.startsWith(directory) ? full : undefined
}

/** Fills the disks and waits for their partitions to detect it. */
async function fillDisk(topic: SimulatedTopic, directory = partitionsDirectory, ids = [1n]) {
  fill(topic, directory, ids)
  await topic.append('two', 1n, { producerId: 1n }).catch(() => {})
  await topic.clock.advance(5_000)
}

test('a member with a full disk routes to the new leaders', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  await fillDisk(topic)
  await topic.append('two', 1n, { producerId: 1n })
  expect(await topic.read()).toEqual(['two'])
})

test('a former leader that cannot store the change of leader reads from the new one', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  await fillDisk(topic, '')
  await topic.append('two', 2n, { producerId: 1n })
  expect([await topic.read(1n), await topic.read(2n)]).toEqual([['two'], ['two']])
})

test('a full leader misses no record of a successor that is not recorded yet', async () => {
  const topic = await SimulatedTopic.withReplicas(3, (groups) => ({
    ...groups,
    onLeaderChange: (listener) =>
      groups.onLeaderChange((id, leaderId, term) => {
        if (leaderId === 1n) listener(id, leaderId, term)
      }),
  }))
  await fillDisk(topic)
  await topic.append('three', 2n)
  expect(await topic.read(1n)).toContain('three')
})

test('records are readable while every disk is full, but only with a quorum', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  await topic.append('one')
  await fillDisk(topic, partitionsDirectory, [1n, 2n, 3n])
  for (const id of [1n, 2n, 3n]) expect(await topic.read(id)).toEqual(['one'])
  topic.crash(3n, false)
  expect(await topic.read(1n)).toEqual(['one'])
  topic.crash(2n, false)
  await expect(topic.read(1n)).rejects.toMatchObject({ code: 'partition-leaderless' })
})

test('a full follower serves no read without the records that it has yet to apply', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  fill(topic, partitionsDirectory, [2n])
  await topic.append('one')
  topic.crash(1n, false)
  expect(topic.status(2n)).toMatchObject({ isRetired: true, endOffset: 0 })
  await expect(topic.read(2n)).rejects.toMatchObject({ code: 'partition-leaderless' })
})

test('the only replica can be read when its disk is full', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.append('one')
  await fillDisk(topic)
  expect([await topic.read(1n), await topic.read(2n)]).toEqual([['one'], ['one']])
  await expect(topic.append('three')).rejects.toMatchObject({ code: 'no-space' })
})
