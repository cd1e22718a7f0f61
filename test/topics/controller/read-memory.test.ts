import { expect, onTestFinished, test, vi } from 'vitest'
import { CancelSource } from '../../../src/base/cancel-signal.js'
import type { Delivery, DeliveryListener } from '../../../src/base/delivery.js'
import { ReadMemory } from '../../../src/topics/controller/read-memory.js'
import { ReadRequest } from '../../../src/wire/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { SimulatedTopic } from './simulated-topic.js'

const mebibyte = 1024 * 1024

/** A client that reads nothing unless the test reports it. */
class Client implements Delivery {
  listener!: DeliveryListener
  readonly signal = new CancelSource()
  responses = 0
  end = () => {}

  watchDelivery(listener: DeliveryListener) {
    this.listener = listener
  }

  onEnd(listener: () => void) {
    this.end = listener
  }

  discard() {
    this.signal.abort(undefined)
  }

  receive(bytes: number) {
    this.responses++
    this.listener.onQueued(bytes)
  }
}

function setUp(limitMebibytes: number) {
  const clock = new FakeClock()
  const memory = new ReadMemory(clock, limitMebibytes * mebibyte)
  const open = () => {
    const client = new Client()
    const reader = memory.reader(client)
    const read = () =>
      Promise.resolve(reader.reserve(mebibyte, client.signal)).then(
        () => client.receive(mebibyte),
        () => {},
      )
    void read()
    return Object.assign(client, { read, reader })
  }
  return { clock, memory, open }
}

test('readers wait until responses are sent, lost or no longer wanted', async () => {
  const { clock, memory, open } = setUp(2)
  const [first, second, third, fourth, fifth] = Array.from({ length: 5 }, open)
  await clock.advance(1)
  expect([third.responses, fourth.responses, fifth.responses]).toEqual([0, 0, 0])
  fourth.signal.abort(undefined)
  first.listener.onSent(mebibyte)
  second.listener.onLost()
  await clock.advance(1)
  expect([third.responses, fourth.responses, fifth.responses]).toEqual([1, 0, 1])
  expect(memory.usedBytes).toBe(2 * mebibyte)
})

test('a response counts after its call has ended, and a reservation does not', async () => {
  const { clock, memory, open } = setUp(2)
  const client = open()
  await clock.advance(1)
  await client.reader.reserve(mebibyte, client.signal)
  client.end()
  expect(memory.usedBytes).toBe(mebibyte)
})

test('stalled readers are reset only for others that wait, and slow ones never', async () => {
  const { clock, open } = setUp(3)
  const [slow, stalled, spared] = Array.from({ length: 3 }, open)
  await clock.advance(1)
  await clock.advance(60_000)
  slow.listener.onSent(64 * 1024)
  expect(stalled.signal.aborted).toBe(false)
  const late = open()
  await clock.advance(1_000)
  expect([slow, stalled, spared].map(({ signal }) => signal.aborted)).toEqual([false, true, false])
  expect(late.responses).toBe(1)
})

test('a reader that arrives after many stalled ones soon reads at full speed', async () => {
  const { clock, memory, open } = setUp(4)
  const stalled = Array.from({ length: 100 }, open)
  await clock.advance(1)
  const healthy = open()
  await clock.advance(5_600)
  for (let count = 1; count <= 20; count++) {
    expect(healthy.responses).toBe(count)
    healthy.listener.onSent(mebibyte)
    void healthy.read()
    await clock.advance(1)
    expect(memory.usedBytes).toBeLessThanOrEqual(5 * mebibyte)
  }
  await clock.advance(200_000)
  expect(stalled.every(({ responses }) => responses === 1)).toBe(true)
})

test('a new reader is not buried by readers that come back for more', async () => {
  const { clock, open } = setUp(3)
  const holders = Array.from({ length: 3 }, open)
  await clock.advance(1)
  Array.from({ length: 10 }, open)
  const newcomer = open()
  for (const holder of holders) {
    holder.listener.onSent(mebibyte)
    void holder.read()
  }
  await clock.advance(1)
  expect(newcomer.responses).toBe(1)
})

/** Returns the budget of the member that serves the next read. */
function watchMemory() {
  const spy = vi.spyOn(ReadMemory.prototype, 'reader')
  onTestFinished(() => spy.mockRestore())
  return () => spy.mock.contexts[0] as ReadMemory
}

test.each([1n, 2n])('long polls through member %s hold no memory while idle', async (via) => {
  const topic = await SimulatedTopic.withReplicas(1)
  const memory = watchMemory()
  for (const [offset, text] of ['small', 'large'.repeat(10_000)].entries()) {
    const request = ReadRequest.create({ topic: 'orders', offset, waitMs: 30_000 })
    const reading = topic.at(via).topics.read(request, { delivery: new Client() })
    const before = memory()?.usedBytes ?? 0
    await topic.clock.advance(1_000)
    expect(memory().usedBytes).toBe(before)
    await topic.append(text)
    expect((await topic.clock.complete(reading)).records.map(String)).toEqual([text])
    expect(memory().usedBytes).toBe(before + text.length)
  }
})

test('a record that exceeds the reservation is read with a larger one', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.append('', 1n, { records: [Buffer.alloc(2 * mebibyte + 1)] })
  expect((await topic.read(2n)).map(({ length }) => length)).toEqual([2 * mebibyte + 1])
})

test('without memory, a read is rejected after its timeout and a follow keeps waiting', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.append('one')
  const memory = watchMemory()
  await topic.read(2n)
  const other = memory().reader()
  await other.reserve(128 * mebibyte, new CancelSource())
  const following = topic.at(2n).topics.follow(ReadRequest.create({ topic: 'orders' }), {})
  const first = following.next()
  await expect(topic.read(2n)).rejects.toMatchObject({ code: 'too-many-requests' })
  await topic.clock.advance(1_000)
  other.release()
  expect((await topic.clock.complete(first)).value?.records.map(String)).toEqual(['one'])
})

test('a read that is admitted at the last moment still has time to reach the leader', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.append('one')
  const memory = watchMemory()
  await topic.read(2n)
  const other = memory().reader()
  await other.reserve(128 * mebibyte, new CancelSource())
  topic.clock.schedule(9_999.99, () => other.release())
  expect(await topic.read(2n)).toEqual(['one'])
  expect(memory().usedBytes).toBe(0)
})
