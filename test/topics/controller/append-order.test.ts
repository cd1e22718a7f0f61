import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { AppendOrder } from '../../../src/topics/controller/routing/append-order.js'
import { SimulatedTopic } from './simulated-topic.js'

test('concurrent appends stay in order when they wait for a new leader', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  topic.crash(1n, false)
  const appends = []
  for (let sequence = 0; sequence < 16; sequence++) {
    appends.push(topic.beginAppend(`${sequence}`, 2n, { producerId: 7n, sequence }))
    await topic.clock.advance(3)
  }
  const responses = await topic.clock.complete(Promise.all(appends))
  expect(responses.map(({ baseOffset }) => baseOffset)).toEqual([...appends.keys()])
  const gap = topic.append('gap', 2n, { producerId: 7n, sequence: 17 })
  await expect(gap).rejects.toMatchObject({ code: 'sequence-out-of-order' })
})

test('an append whose predecessor found no leader gets the same error', async () => {
  const order = new AppendOrder()
  const codes = ['partition-leaderless', 'sequence-out-of-order'] as const
  const appends = codes.map((code, sequence) =>
    order
      .append({ topic: 't', partition: 0, producerId: 7n, sequence }, () =>
        Promise.reject(new MetastoreError(code)),
      )
      .catch((error: MetastoreError) => error.code),
  )
  expect(await Promise.all(appends)).toEqual(['partition-leaderless', 'partition-leaderless'])
})
