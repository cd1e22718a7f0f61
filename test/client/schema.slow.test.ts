import * as v from 'valibot'
import { expect, test, vi } from 'vitest'
import { settled } from '../support/fake-clock.js'
import { ServedClient, take } from './client-fixture.js'

test('a producer keeps the order of its sends under an asynchronous schema', async () => {
  await using served = await ServedClient.create('embedded')
  let release = () => {}
  const slow = new Promise((resolve) => (release = resolve))
  const isValid = async (value) => (value === 1 ? slow : value > 0)
  const { topics } = served.client.json(v.pipeAsync(v.number(), v.checkAsync(isValid)))
  await topics.create('numbers', { partitions: 1 })
  await using producer = topics.producer('numbers')
  const sends = Promise.allSettled([1, -1, 2].map((value) => producer.send(value)))
  await settled()
  release(true)
  expect(await sends).toMatchObject([
    { value: { offset: 0 } },
    { reason: { name: 'TypeError' } },
    { value: { offset: 1 } },
  ])
  for (const value of [-1, 3]) await served.client.json().topics.producer('numbers').send(value)
  const onError = vi.fn()
  const records = await take(topics.consumer('numbers', { onError }), 3)
  expect(records.map(({ value }) => value)).toEqual([1, 2, 3])
  expect(onError).toHaveBeenCalledOnce()
})
