import { expect, test } from 'vitest'
import { KvService, WatchService } from '../../src/wire/generated/services.js'
import {
  PutRequest,
  RangeRequest,
  RangeResponse,
  SortOrder,
  SortTarget,
  WatchCreateRequest,
  WatchRequest,
} from '../../src/wire/index.js'
import { cases } from '../support/effort.js'
import { bytes } from '../support/requests.js'
import { seededRandom } from '../support/seeded-random.js'
import { digestOf, framed, linkedMember, mebibyte } from './overload/linked-member.js'

const data = { key: bytes('data/'), rangeEnd: bytes('data0') }
const rangeOf = (request) => framed(RangeRequest.encode(RangeRequest.create(request)))
const putOf = (key: string, size: number) =>
  framed(PutRequest.encode(PutRequest.create({ key: bytes(key), value: Buffer.alloc(size) })))
const watchOf = (request) =>
  framed(
    WatchRequest.encode(WatchRequest.create({ createRequest: WatchCreateRequest.create(request) })),
  )
const times = <T>(count: number, make: (at: number) => T) =>
  Array.from({ length: count }, (_, at) => make(at))
const slowBytesPerSecond = 125_000

/** Resolves once the stream has delivered `size` more bytes. */
function receive(stream, size: number) {
  let missing = size
  return new Promise<void>((resolve) =>
    stream.on('data', ({ length }) => {
      missing -= length
      if (missing <= 0) resolve()
    }),
  )
}

test.each(times(cases(8), (at) => at + 1))(
  'a healthy client does not depend on the others (seed %i)',
  async (seed) => {
    const { below } = seededRandom(seed)
    const availableBytes = [128, 256, 512, 4096][seed % 4] * mebibyte
    await using member = await linkedMember(availableBytes, below(2) === 0)
    const { links, budget } = member
    const valueBytes = [20_000, 200_000, 1_000_000][below(3)]
    for (let at = 0; at < 4e6 / valueBytes; at++) await member.put(`data/${at}`, valueBytes)
    let peakBytes = 0
    links.onStep = () => {
      peakBytes = Math.max(peakBytes, budget.used)
    }

    const healthy = member.client()
    const events = healthy.open(WatchService.watch, watchOf({ key: bytes('config') })).resume()
    await links.pass(500)
    const count = (method, body: Buffer, event?: Promise<void>) => {
      const calling = healthy.call(method, body).then(({ status }) => expect(status).toBe('0'))
      return links.roundTrips(Promise.all([calling, event]))
    }
    const work = async () => ({
      put: await count(KvService.put, putOf('own', 100_000)),
      get: await count(KvService.range, rangeOf({ key: bytes('own') })),
      event: await count(KvService.put, putOf('config', 1e6), receive(events, 1e6)),
      list: await count(KvService.range, rangeOf(data)),
    })
    // As on etcd, a connection's window may have to grow first.
    await work()
    const alone = await work()
    expect(alone).toEqual({ put: 1, get: 1, event: 1, list: 1 })

    const others = times(20 + below(40), (at) => {
      const kind = ['slow', 'paused', 'cut off', 'disconnected'][below(4)]
      const client = member.client(slowBytesPerSecond, kind === 'paused' ? 65_535 : undefined)
      const watch = { key: bytes('config'), rangeEnd: bytes(`config${at}`), watchId: BigInt(at) }
      const streams = [client.open(WatchService.watch, watchOf(watch))]
      if (below(3) > 0) streams.push(client.open(KvService.range, rangeOf(data)).end())
      if (below(4) === 0) streams.push(client.open(KvService.put, putOf('other', 300_000)).end())
      if (kind !== 'paused') for (const stream of streams) stream.resume()
      if (kind === 'cut off') links.clock.schedule(below(6000), client.cut)
      if (kind === 'disconnected') links.clock.schedule(below(6000), client.disconnect)
      return client
    })
    for (const pauseMs of [200, 1000, 8000]) {
      await links.pass(pauseMs)
      const beside = await work()
      // The smallest budget cannot keep every window wide, so an upload may have to ask for one.
      const upload = availableBytes === 128 * mebibyte ? expect.toBeOneOf([1, 2]) : 1
      expect(beside, `beside ${others.length} others`).toEqual({
        ...alone,
        put: upload,
        event: upload,
      })
    }
    expect(member.resets).toEqual([])
    expect(peakBytes).toBeLessThanOrEqual(budget.capacity)
  },
)

test.each([
  ['in key order', {}],
  ['in reverse, with a limit', { sortOrder: SortOrder.DESCEND, limit: 140 }],
  ['with a filter', { minModRevision: 20 }],
  ['without values', { keysOnly: true }],
  ['at an earlier revision', { revision: 140 }],
])('a slow reader gets a range %s, although it is deleted and compacted', async (_, options) => {
  await using member = await linkedMember(512 * mebibyte)
  const { store, links, budget } = member
  for (let at = 0; at < 160; at++) {
    await member.put(`data/${(at * 7) % 160}é`.padEnd(16_000), at % 50 === 0 ? 200_000 : 1000)
  }
  const request = { ...data, ...options }
  const digest = digestOf(RangeResponse.encode(await links.complete(store.range(request))))
  const reading = member.client(500_000).call(KvService.range, rangeOf(request))
  await links.pass(1500)
  expect(budget.used).toBeLessThan(400_000)
  const { header } = await links.complete(store.deleteRange(data))
  await links.complete(store.compact({ revision: header.revision, physical: true }))
  expect(await links.complete(reading)).toEqual({ status: '0', digest })
})

test('a response that cannot be read again holds up no get, and is reset only for a list', async () => {
  await using member = await linkedMember(64 * mebibyte, true)
  const { links } = member
  for (let at = 0; at < 80; at++) await member.put(`data/${at}`, 100_000)
  const sorted = rangeOf({ ...data, sortTarget: SortTarget.MOD })
  member.client(undefined, 65_535).open(KvService.range, sorted).end()
  const { call } = member.client()
  await links.pass(10_000)
  expect(await links.roundTrips(call(KvService.range, rangeOf({ key: bytes('data/1') })))).toBe(1)
  expect(member.resets).toEqual([])
  expect(await links.complete(call(KvService.range, sorted))).toMatchObject({ status: '0' })
  expect([member.resets.length, member.budget.responses.resetCount]).toEqual([1, 1])
})

test('opening 4,000 watches takes one round trip', async () => {
  await using member = await linkedMember(512 * mebibyte)
  const client = member.client()
  await member.links.pass(500)
  const creates = times(4000, (at) => watchOf({ key: bytes(`key/${at}`.padEnd(100)) }))
  client.open(WatchService.watch, Buffer.concat(creates)).resume()
  await member.links.pass(300)
  expect(member.store.watchStatus().watchers).toBe(4000)
})

test.each([
  [1, 150, 1_000_000, 128],
  [1, 250, 1_000_000, 4096],
  [150, 1, 1_000_000, 128],
  [40, 40, 100_000, 128],
  [2000, 1, 60_000, 128],
])(
  '%i connections that each send %i puts of %i bytes only wait, with %i MiB',
  async (connections, puts, size, mebibytes) => {
    await using member = await linkedMember(mebibytes * mebibyte)
    const clients = times(connections, () => member.client())
    // Like keep-alive streams, these are older than the puts. Node's client sends older streams first.
    const watches = clients
      .slice(-50)
      .map(({ open }) => open(WatchService.watch, watchOf(data)).resume())
    await member.links.pass(500)
    const body = putOf('key', size)
    const calls = clients.flatMap(({ call }) => times(puts, () => call(KvService.put, body)))
    await member.links.pass(500)
    for (const watch of watches) watch.write(watchOf(data))
    const created = Promise.all(watches.map((watch) => receive(watch, 1)))
    expect(await member.links.roundTrips(created)).toBeLessThanOrEqual(2)
    const results = await member.links.complete(Promise.all(calls))
    expect(new Set(results.map(({ status }) => status))).toEqual(new Set(['0']))
    await member.links.pass(2500)
    await member.links.complete(clients[0].call(KvService.put, body))
    expect(await member.links.roundTrips(clients[0].call(KvService.put, body))).toBe(1)
  },
)

test('each of 100 replicas puts 30 kB in one round trip', async () => {
  await using member = await linkedMember(512 * mebibyte, true)
  const clients = times(100, () => member.client())
  await member.links.pass(500)
  const calls = clients.map(({ call }) => call(KvService.put, putOf('key', 30_000)))
  expect(await member.links.roundTrips(Promise.all(calls))).toBe(1)
})

test('watchers that replay more than the budget holds take turns', async () => {
  await using member = await linkedMember(32 * mebibyte)
  for (let at = 0; at < 400; at++) await member.put(`data/${at}`, 4000)
  const replays = times(100, (at) => {
    const request = watchOf({ ...data, startRevision: 2 + at })
    return receive(member.client(1e6, 65_535).open(WatchService.watch, request), 1e6)
  })
  await member.links.complete(Promise.all(replays))
  expect(member.resets).toEqual([])
})
