import { expect, test } from 'vitest'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { FairBudget } from '../../../../src/base/budgets/fair-budget.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { errorOf } from '../../../../src/consensus/peers/outgoing-request.js'
import {
  AppendOrder,
  type OrderOptions,
} from '../../../../src/topics/controller/routing/append-order.js'
import { Producers } from '../../../../src/topics/partitions/records/producers.js'
import type { BatchHeader } from '../../../../src/topics/partitions/records/record-batch.js'
import { AppendResponse } from '../../../../src/wire/index.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import { SimulatedTopic } from '../simulated-topic.js'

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

test.each([
  ['the leader', [1n]],
  ['a follower', [2n]],
  ['all members', [1n, 2n, 3n]],
])('small appends wait for the large ones that they overtook, through %s', async (_, members) => {
  const topic = await SimulatedTopic.withReplicas(3)
  const arrivals = [1, 3, 4, 2, 0]
  const appends = []
  for (const sequence of arrivals) {
    const text = 'x'.repeat(sequence === 0 ? 1_000_000 : 10)
    const via = members[sequence % members.length]
    appends.push(topic.beginAppend(text, via, { producerId: 7n, sequence }))
    await topic.clock.advance(30)
  }
  const responses = await topic.clock.complete(Promise.all(appends))
  expect(responses.map(({ baseOffset }) => baseOffset)).toEqual(arrivals)
})

/** A partition that commits in 10 ms. `append` returns the outcome and its time. */
function setUp({ sendsFields = true } = {}) {
  const clock = new SimulatedClock()
  const order = new AppendOrder(clock, new FairBudget(1024))
  const producers = new Producers()
  const append = async (sequence: number, options: OrderOptions = {}, failure?: MetastoreError) => {
    const origin = { producerId: 7n, sequence, records: [] }
    const send = async () => {
      const outcome = failure ?? producers.add({ ...origin, dateMs: 0 } as BatchHeader, sequence)
      await new Promise<void>((resolve) => clock.schedule(10, resolve))
      if (typeof outcome !== 'number')
        throw sendsFields ? outcome : errorOf({ code: outcome.code, text: outcome.message })
      return AppendResponse.create({ baseOffset: outcome })
    }
    const outcome = await order.append({ ...origin, topic: 't', partition: 0 }, send, options).then(
      () => 'stored',
      ({ code }: MetastoreError) => code,
    )
    return `${outcome} at ${clock.nowMs()}`
  }
  return { producers, clock, append }
}

test('appends wait while a slow link makes progress, and then share one commit', async () => {
  const { clock, append } = setUp()
  const early = [5, 3, 4].map((sequence) =>
    append(sequence, { watchUploads: () => () => clock.nowMs() < 12_000 }),
  )
  for (const sequence of [0, 1, 2]) {
    await clock.advance(4000)
    void append(sequence)
  }
  expect(await clock.complete(Promise.all(early))).toEqual(Array(3).fill('stored at 12010'))
})

test.each([
  ['soon without a deadline', 15, undefined, 270],
  ['after 10 s to a patient client', 1, 60_000, 10_020],
  ["within the client's timeout", 1, 1000, 510],
  ['at once if it is wider than a pipeline', 16, undefined, 10],
])('a gap is reported %s', async (_, sequence, timeoutMs, atMs) => {
  const { clock, append } = setUp()
  const outcome = await clock.complete(append(sequence, { timeoutMs }))
  expect(outcome).toBe(`sequence-out-of-order at ${atMs}`)
})

test('an append waits for slow predecessors although a 0.11.0 leader sends no fields', async () => {
  const { clock, append, producers } = setUp({ sendsFields: false })
  const early = append(3)
  // They arrive through another member, and together take longer than the wait without progress.
  for (const sequence of [0, 1, 2]) {
    const header = { producerId: 7n, sequence, records: [], dateMs: 0 }
    clock.schedule(150 * (sequence + 1), () => producers.add(header, sequence))
  }
  expect(await clock.complete(early)).toMatch(/^stored at/)
})

test.each([true, false])(
  'an append that is too old fails at once (fields: %s)',
  async (sendsFields) => {
    const { clock, append } = setUp({ sendsFields })
    for (let sequence = 0; sequence < 20; sequence++) await clock.complete(append(sequence))
    expect(await clock.complete(append(1))).toBe('sequence-out-of-order at 210')
  },
)

test('a canceled append stops waiting, and leaves its retry waiting', async () => {
  const { clock, append } = setUp()
  const signal = new CancelSource()
  const appends = Promise.all([
    append(1, { signal, timeoutMs: 60_000 }),
    append(1, { timeoutMs: 60_000 }),
  ])
  clock.schedule(1000, () => signal.abort(undefined))
  clock.schedule(2000, () => void append(0))
  expect(await clock.complete(appends)).toEqual(['sequence-out-of-order at 1000', 'stored at 2010'])
})

test.each([
  ['partition-leaderless', 'partition-leaderless at 10'],
  ['no-space', 'sequence-out-of-order at 20'],
] as const)(
  'an append does not wait for a predecessor that failed with %s',
  async (code, outcome) => {
    const { clock, append } = setUp()
    void append(0, {}, new MetastoreError(code))
    expect(await clock.complete(append(1))).toBe(outcome)
  },
)
