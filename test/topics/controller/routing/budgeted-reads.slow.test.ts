import { expect, test } from 'vitest'
import { ReadRequest } from '../../../../src/wire/index.js'
import { SimulatedTopic } from '../simulated-topic.js'

const mebibyte = 1024 * 1024

const memoryOf = (topic: SimulatedTopic, id: bigint) => topic.at(id).store.budget.responses

/** Takes all of member 2's memory for reads of the default size. */
function exhaust(topic: SimulatedTopic) {
  const { medium } = memoryOf(topic, 2n)
  medium.charge('other', medium.capacity)
  return { release: () => medium.charge('other', -medium.capacity) }
}

test.each([1n, 2n])('long polls through member %s hold no memory while idle', async (via) => {
  const topic = await SimulatedTopic.withReplicas(1)
  for (const [offset, text] of ['small', 'large'.repeat(10_000)].entries()) {
    const request = ReadRequest.create({ topic: 'orders', offset, waitMs: 30_000 })
    const reading = topic.at(via).topics.read(request, {})
    await topic.clock.advance(1_000)
    expect(memoryOf(topic, via).used).toBe(0)
    await topic.append(text)
    expect((await topic.clock.complete(reading)).records.map(String)).toEqual([text])
  }
})

test('a record that exceeds the reservation is read with a larger one', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.append('', 1n, { records: [Buffer.alloc(2 * mebibyte + 1)] })
  expect((await topic.read(2n)).map(({ length }) => length)).toEqual([2 * mebibyte + 1])
})

test('a large read waits for memory beyond the timeout, and a small one overtakes it', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  await topic.append('large'.repeat(10_000))
  await topic.append('small')
  const other = exhaust(topic)
  const read = (offset: number) =>
    topic.at(2n).topics.read(ReadRequest.create({ topic: 'orders', offset }), {})
  const large = read(0)
  await topic.clock.advance(11_000)
  expect(memoryOf(topic, 2n).waitingCount).toBe(1)
  expect((await topic.clock.complete(read(1))).records.map(String)).toEqual(['small'])
  other.release()
  expect((await topic.clock.complete(large)).records).toHaveLength(2)
  expect(memoryOf(topic, 2n).used).toBe(0)
})
