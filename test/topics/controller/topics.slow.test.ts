import { afterAll, beforeAll, expect, test } from 'vitest'
import { prefixRange } from '../../../src/base/encoding/bytes.js'
import { TopicsService, WatchService } from '../../../src/wire/generated/services.js'
import {
  EventType,
  ReadRequest,
  WatchCreateRequest,
  WatchRequest,
} from '../../../src/wire/index.js'
import { waitFor } from '../../support/wait-for.js'
import { TopicsCluster } from './topics-cluster.js'

let cluster: TopicsCluster

beforeAll(async () => {
  cluster = await TopicsCluster.create()
})

afterAll(() => cluster[Symbol.asyncDispose]())

test('a new topic is immediately writable through every member and has its preferred leaders', async () => {
  const { topic, warnings } = await cluster.at('a').create('orders', 3, 3)
  expect(warnings).toEqual([])
  const partitions = topic?.partitions ?? []
  expect(partitions.map(({ replicas }) => replicas.map(({ name }) => name).sort())).toEqual(
    [0, 1, 2].map(() => ['a', 'b', 'c']),
  )
  expect(new Set(partitions.map(({ leaderId }) => leaderId)).size).toBe(3)
  expect(partitions.map(({ leaderId }) => leaderId)).toEqual(
    partitions.map(({ replicas }) => replicas[0]?.brokerId),
  )
  for (const name of ['a', 'b', 'c']) {
    for (const partition of [0, 1, 2]) {
      const offset = await cluster.at(name).append('orders', partition, `${name}1`, `${name}2`)
      expect(offset).toBe(2 * 'abc'.indexOf(name))
    }
  }
  expect(await cluster.at('c').read('orders', 1)).toEqual(['a1', 'a2', 'b1', 'b2', 'c1', 'c2'])
  expect(await cluster.at('b').read('orders', 1, 5)).toEqual(['c2'])
})

test('rejects invalid topics before writing anything', async () => {
  const a = cluster.at('a')
  const { header } = await a.create('checked', 1, 1)
  const rejected = (name: string, partitions: number, replicas: number) =>
    a.failure(a.create(name, partitions, replicas))
  expect(await rejected('x', 0, 1)).toContain('must be between 1 and 10000, got 0')
  expect(await rejected('x', -3, 1)).toContain('got -3')
  expect(await rejected('x', 1, -1)).toContain('replication factor must be at least 1, got -1')
  expect(await rejected('x', 1, 4)).toMatch(
    /^FAILED_PRECONDITION: replication factor 4 exceeds .* online brokers \(3\)$/,
  )
  expect(await rejected('', 1, 1)).toContain('a topic name is required')
  expect(await rejected('x'.repeat(250), 1, 1)).toContain('limit is 249 characters')
  for (const name of ['a/b', 'a b', '..', 'ü']) {
    expect(await rejected(name, 1, 1)).toMatch(/^INVALID_ARGUMENT: invalid topic name/)
  }
  const planned = await a.create('planned', 2, 2, true)
  expect(planned.topic?.partitions.map(({ replicas }) => replicas.length)).toEqual([2, 2])
  expect(await a.failure(a.describe('planned'))).toBe('NOT_FOUND: topic planned does not exist')
  expect(planned.header?.revision).toBe((await a.create('checked', 1, 1)).header?.revision)
  expect(planned.header?.revision).toBeGreaterThanOrEqual(header?.revision ?? 0)
})

test('creating an existing topic returns it unchanged', async () => {
  const { topic } = await cluster.at('a').create('once', 2, 3)
  expect((await cluster.at('b').create('once', 2, 3)).topic).toEqual(topic)
  const other = cluster.at('b').create('once', 3, 3)
  expect(await cluster.at('b').failure(other)).toBe(
    'ALREADY_EXISTS: topic once already exists with 2 partitions and replication factor 3: give the same counts, or first change them with --partitions or --replicas of topic alter',
  )
})

test('an unknown topic cannot be deleted', async () => {
  const a = cluster.at('a')
  const { revision } = cluster.members.member('a').store.header()
  expect(await a.failure(a.delete(''))).toMatch(/^INVALID_ARGUMENT: a topic name or ID is required/)
  expect(await a.failure(a.delete('nothing'))).toBe('NOT_FOUND: topic nothing does not exist')
  expect(cluster.members.member('a').store.header().revision).toBe(revision)
})

test('a deleted topic is removed from all members, and starts empty when re-created', async () => {
  const first = await cluster.at('a').create('again', 3, 3)
  await cluster.at('a').append('again', 1, 'old')
  expect(await cluster.at('b').delete('again')).toMatchObject({
    name: 'again',
    topicId: first.topic?.topicId,
    partitionsDeleted: 3,
    raftGroupsStopped: 3,
    failures: [],
  })
  const c = cluster.at('c')
  expect(await c.failure(c.append('again', 1, 'late'))).toBe(
    'NOT_FOUND: topic again does not exist',
  )
  const second = await c.create('again', 3, 3)
  expect(second.topic?.topicId).toBeGreaterThan(first.topic?.topicId ?? 0)
  expect(await c.read('again', 1)).toEqual([])
  expect(await c.append('again', 1, 'new')).toBe(0)
})

test('a watch delivers topic changes in order and can resume on another member', async () => {
  const watch = (member: string, startRevision: number) => {
    const stream = cluster.at(member).raw.open(WatchService.watch)
    const createRequest = WatchCreateRequest.create({
      ...prefixRange('__metastore/'),
      startRevision,
    })
    stream.send(WatchRequest.create({ createRequest }))
    const seen = () =>
      stream.received
        .flatMap(({ events }) => events)
        .map(({ type, kv }) => `${type === EventType.PUT ? 'put' : 'delete'} ${kv?.key}`)
        .filter((change) => change.includes('/pushed'))
    return { stream, seen }
  }
  const live = watch('b', 0)
  await live.stream.at(0)
  const { topic } = await cluster.at('a').create('pushed', 1, 1)
  await cluster.at('a').delete('pushed')
  const keys = ['__metastore/topics/pushed', '__metastore/leaders/pushed/0']
  const changes = ['put', 'delete'].flatMap((type) => keys.map((key) => `${type} ${key}`))
  const resumed = watch('c', (topic?.topicId ?? 0) + 1)
  for (const { stream, seen } of [live, resumed]) {
    await stream.until(() => seen().at(-1) === changes.at(-1))
    stream.cancel()
  }
  expect([live.seen(), resumed.seen()]).toEqual([changes, changes.slice(1)])
})

test('every member lists the topics', async () => {
  for (const name of ['list1', 'list2', 'list3']) await cluster.at('a').create(name, 1, 1)
  const revisionAt = (name: string) => cluster.members.member(name).store.header().revision
  const created = revisionAt('a')
  for (const name of ['a', 'b', 'c']) {
    await waitFor(`${name} has caught up`, () => revisionAt(name) >= created)
    const { topics, more } = await cluster.at(name).list('list1', 1)
    expect([topics.map((topic) => topic.name), more]).toEqual([['list2'], true])
    expect((await cluster.at(name).list('list2')).topics.map((topic) => topic.name)).toContain(
      'list3',
    )
    const { partitions } = await cluster.at(name).describe('list3')
    expect(partitions[0]?.leaderId).toBe(partitions[0]?.replicas[0]?.brokerId)
  }
})

test('a read beyond the end and an empty append are rejected', async () => {
  const a = cluster.at('a')
  await a.create('bounds', 1, 3)
  await a.append('bounds', 0, 'only')
  expect(await a.read('bounds', 0, 1)).toEqual([])
  expect(await a.failure(a.read('bounds', 0, 2))).toMatch(/^OUT_OF_RANGE/)
  expect(await a.failure(a.read('bounds', 0, -1))).toMatch(/^OUT_OF_RANGE/)
  expect(await a.failure(a.append('bounds', 0))).toMatch(/^INVALID_ARGUMENT/)
  const partition = 'NOT_FOUND: topic bounds has no partition'
  expect(await a.failure(a.append('bounds', 1, 'x'))).toBe(`${partition} 1 (valid range: 0 to 0)`)
  expect(await a.failure(a.read('bounds', -1))).toBe(`${partition} -1 (valid range: 0 to 0)`)
})

test('following a partition delivers each existing and new record once', async () => {
  const a = cluster.at('a')
  await a.create('followed', 1, 3)
  await a.append('followed', 0, '1', '2')
  const request = ReadRequest.create({ topic: 'followed', offset: 1 })
  const stream = cluster.at('b').raw.open(TopicsService.follow)
  stream.send(request)
  const seen = () => stream.received.flatMap(({ records }) => records.map(String))
  expect(await stream.until(() => seen().length === 1)).toBe(true)
  await a.append('followed', 0, '3', '4')
  expect(await stream.until(() => seen().length === 3)).toBe(true)
  expect(seen()).toEqual(['2', '3', '4'])
  await a.delete('followed')
  expect(await stream.until(() => false)).toBe(false)
  expect(stream.ended).toEqual({ code: 'NOT_FOUND', message: 'topic followed does not exist' })
})
