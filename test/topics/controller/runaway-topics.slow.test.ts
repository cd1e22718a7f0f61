import { expect, test, vi } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { connectionOf } from '../../../src/base/budgets/fair-queue.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { BcryptPasswords } from '../../../src/store/index.js'
import { Proposer } from '../../../src/store/proposer.js'
import { topicKey } from '../../../src/topics/controller/metadata/metadata-schema.js'
import { BrokerCalls } from '../../../src/topics/controller/routing/broker-calls.js'
import * as wire from '../../../src/wire/index.js'
import { SimulatedTopic } from './simulated-topic.js'

const mebibyte = 1024 * 1024

const codeOf = (request: Promise<unknown>) =>
  request.then(
    () => 'ok',
    (error) => error.code,
  )

function create(cluster: SimulatedTopic, request: Partial<wire.CreateTopicRequest>, options = {}) {
  const spec = wire.CreateTopicRequest.create({ partitions: 1, replicationFactor: 3, ...request })
  return codeOf(cluster.clock.complete(cluster.at(1n).topics.create(spec, options)))
}

/** Member 1 has 256 MiB. It leads `other`, and partitions 0 and 3 of `orders`, which runs away. */
async function setUp(...flags: string[]) {
  const cluster = new SimulatedTopic(1)
  cluster.start(1n, `--memory-limit-bytes=${256 * mebibyte}`, ...flags)
  await cluster.startAll()
  await cluster.create(3, 6)
  await create(cluster, { name: 'other' })
  return cluster
}

test.each([
  { short: [1n, 2n, 3n], disk: 'its leader' },
  { short: [2n, 3n], disk: 'its followers' },
])('the topic that fills the disk of $disk stops first', async ({ short, disk }) => {
  const cluster = await setUp()
  for (const id of short) cluster.disk(id).capacityBytes = 3 * mebibyte
  const large = 'x'.repeat(20_000)
  // Checkpoints and compactions give some space back.
  for (let rejections = 0; rejections < 20; await cluster.clock.advance(200))
    rejections = (await codeOf(cluster.append(large))) === 'ok' ? 0 : rejections + 1
  const reason = new RegExp(`of ${disk} .* has used its share`)
  for (const partition of [0, 3])
    await expect(cluster.append(large, 1n, { partition })).rejects.toThrow(reason)
  expect(await cluster.append('small', 1n, { topic: 'other' })).toBe(0)
  expect(await cluster.read(1n, { topic: 'other' })).toEqual(['small'])

  for (const id of short) cluster.disk(id).capacityBytes = 64 * mebibyte
  await cluster.clock.advance(3000)
  expect(await codeOf(cluster.append('x'.repeat(100_000)))).toBe('ok')
})

test('one follower with a full disk stops no topic', async () => {
  const cluster = await setUp()
  await cluster.append('x'.repeat(mebibyte))
  cluster.disk(3n).capacityBytes = cluster.disk(3n).usedBytes * 1.1
  await cluster.append('measures')
  await cluster.clock.advance(3000)
  expect(await codeOf(cluster.append('x'.repeat(mebibyte)))).toBe('ok')
})

test("one user's waiting reads leave room for another's, on any number of connections", async () => {
  const cluster = await setUp()
  const { topics } = cluster.at(1n)
  const { topicId } = await cluster.describe()
  const signal = new CancelSource()
  const as = (user: string, connection = 0) => ({
    signal,
    client: connectionOf(user, `${connection}`),
  })
  const wait = (count: number, options) => {
    const partitions = Array(count).fill({ topic: 'orders', topicId, partition: 0, offset: 0 })
    return codeOf(topics.wait({ partitions, waitMs: 1000 }, options))
  }
  const request = wire.ReadRequest.create({ topic: 'orders', waitMs: 500 })
  const poll = (options) => codeOf(topics.read(request, options))

  const waits = [wait(10_000, as('ann')), wait(3090, as('ann', 1)), wait(1000, as('ann', 2))]
  const others = [poll(as('ann', 3)), poll(as('ann', 4)), poll(as('bob')), wait(1000, as('bob'))]
  const plain = codeOf(topics.read({ ...request, waitMs: 0 }, as('ann')))
  const codes = await cluster.clock.complete(Promise.all([...waits, ...others, plain]))
  const no = 'too-many-requests'
  expect(codes).toEqual(['ok', 'ok', no, 'ok', no, 'ok', 'ok', 'ok'])
  expect(await cluster.clock.complete(wait(10_000, as('ann')))).toBe('ok')
})

test("one user's pending batches leave room for another's", async () => {
  const cluster = await setUp()
  const send = (client: string, count: number) => {
    const batches = Array(count).fill({ records: [Buffer.of(1)] })
    const request = wire.AppendManyRequest.create({ topic: 'orders' })
    request.batches = batches.map((batch) => wire.AppendRequest.create(batch))
    const sent = cluster.at(1n).topics.appendMany(request, { client })
    return codeOf(sent.then((outcomes) => Promise.all(outcomes)))
  }
  const sent = [...Array.from({ length: 4 }, () => send('ann', 1000)), send('bob', 100)]
  const codes = await cluster.clock.complete(Promise.all(sent))
  expect(codes).toEqual([...Array(3).fill('ok'), 'too-many-requests', 'ok'])
  expect(await cluster.clock.complete(send('ann', 1000))).toBe('ok')
})

test("one user's early appends give up their memory when others wait for it", async () => {
  const cluster = await setUp()
  const { topics, store } = cluster.at(1n)
  const failed: string[] = []
  const sendEarly = (client: string, producerId: bigint, bytes: number) => {
    const request = { topic: 'orders', producerId, sequence: 1, records: [Buffer.alloc(bytes)] }
    const sent = topics.append(wire.AppendRequest.create(request), { client, timeoutMs: 30_000 })
    return sent.catch(({ code }) => void failed.push(`${client} ${code}`))
  }
  const { requests } = store.budget
  const bobs = sendEarly('bob', 1n, 100)
  void sendEarly('ann', 2n, requests.capacity / 4 + 1)
  await cluster.clock.advance(60)
  expect(failed).toEqual([])
  requests.acquire(requests.capacity, {})
  const waiting = requests.acquire(1, {})
  await cluster.clock.advance(300)
  expect(failed).toEqual(['ann sequence-out-of-order'])
  await cluster.append('first', 1n, { producerId: 1n })
  expect(await cluster.clock.complete(bobs)).toEqual({ baseOffset: 1 })
  requests.release(requests.capacity)
  await waiting
})

test("a forwarded request waits for a slot in its client's name", async () => {
  const cluster = await setUp()
  using ask = vi.spyOn(BrokerCalls.prototype, 'ask')
  const { topics } = cluster.at(2n)
  const options = { client: 'ann' }
  const append = wire.AppendRequest.create({ topic: 'orders', records: [Buffer.of(1)] })
  await cluster.clock.complete(topics.append(append, options))
  for (const waitMs of [0, 10]) {
    const read = wire.ReadRequest.create({ topic: 'orders', offset: 1, waitMs })
    await cluster.clock.complete(topics.read(read, options))
  }
  const forwarded = ask.mock.calls.filter(([, { append, read }]) => append ?? read)
  expect(forwarded.map((call) => call[3])).toEqual(['ann', 'ann', 'ann'])
})

test("one topic's producers leave room for another's", async () => {
  const cluster = new SimulatedTopic(1)
  // Enough for 100 producers, besides the 64 of each replica.
  for (const id of cluster.ids) cluster.heapBytes.set(id, 90_000)
  await cluster.startAll()
  await cluster.create(3)
  await create(cluster, { name: 'other' })
  const accepted = async (topic: string, count: number) => {
    const appends = Array.from({ length: count }, (_, at) => ({
      topic,
      producerId: BigInt(at + 1),
    }))
    let total = 0
    for (const [at, append] of appends.entries()) {
      if ((await codeOf(cluster.append('x', 1n, append))) === 'ok') total++
      if (at % 50 === 0) await cluster.clock.advance(100)
    }
    return total
  }
  expect(await accepted('orders', 160)).toBe(64 + 88)
  await cluster.clock.advance(100)
  expect(await accepted('other', 80)).toBe(64 + 10)
  expect(await cluster.append('repeated', 1n, { producerId: 1n })).toBe(0)
  expect(await cluster.append('next', 1n, { producerId: 1n, sequence: 1 })).toBe(152)
  expect(await cluster.append('without a producer')).toBe(153)

  await cluster.clock.advance(45_000)
  expect(await codeOf(cluster.append('early', 1n, { producerId: 500n }))).toBe('too-many-requests')
  const next = { producerId: 2n, sequence: 1 }
  expect(await cluster.append('active', 1n, next)).toBe(154)

  {
    using gate = vi.spyOn(Proposer.prototype, 'requireVersion')
    gate.mockRejectedValue(new MetastoreError('not-capable'))
    await cluster.clock.advance(30_000)
    const withOlderMember = cluster.append('mixed', 1n, { producerId: 500n })
    expect(await codeOf(withOlderMember)).toBe('too-many-requests')
  }
  await cluster.clock.advance(11_000)
  expect(await cluster.append('new', 1n, { producerId: 500n })).toBe(155)
  expect(await cluster.append('active', 1n, next)).toBe(154)
  const forgotten = cluster.append('idle', 1n, { producerId: 3n, sequence: 1 })
  expect(await codeOf(forgotten)).toBe('sequence-out-of-order')
})

test("one user's topics leave replicas for another's, and root may take all", async () => {
  using _ = vi.spyOn(BcryptPasswords.prototype, 'hash').mockResolvedValue('hash')
  const cluster = await setUp('--max-partition-replicas=25')
  const { auth } = cluster.at(1n).store
  const change = (request) => cluster.clock.complete(auth.change(request))
  for (const name of ['root', 'ann', 'bob']) {
    const [key, rangeEnd] = [topicKey(name), topicKey(`${name}~`)]
    const perm = wire.Permission.create({ key, rangeEnd, permType: wire.PermissionType.READWRITE })
    await change({ userAdd: wire.AuthUserAddRequest.create({ name, password: 'secret' }) })
    await change({ roleAdd: { name } })
    await change({ roleGrantPermission: { name, perm } })
    await change({ userGrantRole: { user: name, role: name } })
  }
  await change({ enable: {} })
  const add = (commonName: string, suffix: number, partitions: number, dryRun = false) => {
    const caller = auth.identify(() => ({ commonName }))
    return create(cluster, { name: `${commonName}${suffix}`, partitions, dryRun }, { caller })
  }
  expect(await add('ann', 1, 10)).toBe('ok')
  for (const dryRun of [true, false])
    expect(await add('ann', 2, 7, dryRun)).toBe('too-many-replicas')
  expect(await add('ann', 2, 6)).toBe('ok')
  expect(await add('ann', 3, 1)).toBe('too-many-replicas')
  expect(await add('bob', 1, 1)).toBe('ok')
  expect(await add('root', 1, 1)).toBe('ok')
})

test("the replica limit follows a memory limit that is below the heap's", async () => {
  const cluster = await setUp()
  const request = wire.CreateTopicRequest.create({ name: 'wide', partitions: 7000, dryRun: true })
  const creating = cluster.clock.complete(cluster.at(1n).topics.create(request, {}))
  await expect(creating).rejects.toThrow('has 7 of 6553')
})

test('a request that changes nothing in a topic writes nothing', async () => {
  const cluster = await setUp()
  const { topics, store } = cluster.at(1n)
  const config = [{ name: 'retention.ms', value: '1000' }]
  const alter = () => cluster.clock.complete(topics.alterConfig({ name: 'orders', config }, {}))
  await alter()
  const { revision } = store.header()
  expect((await alter()).topic.config).toEqual(config)
  await cluster.move([])
  await cluster.clock.complete(topics.createPartitions({ name: 'orders', partitions: 6 }, {}))
  expect(store.header().revision).toBe(revision)
})
