import { expect, onTestFinished, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors.js'
import { BodyBudget } from '../../../src/net/rpc/body-budget.js'
import { unary } from '../../../src/net/rpc/method.js'
import { data, resetStream } from '../../support/frames.js'
import { newHost } from '../../support/hosts.js'
import { framed, textMethod } from '../../support/test-service.js'
import { FrameCaller } from './frame-caller.js'

const ask = '/test.Text/Ask'
const message = framed('x'.repeat(15_000))
const [head, tail] = [message.subarray(0, 12_000), message.subarray(12_000)]

async function setUp() {
  const budget = new BodyBudget(20_000)
  const limits = {
    budget,
    anonymousBytes: 4096,
    maxElements: 10,
    tooManyElements: () => new MetastoreError('request-too-large'),
    rejection: () => undefined,
    finalRejection: async () => undefined,
    isAuthenticated: () => true,
  }
  const route = unary({ ...textMethod('Ask', 'unary'), limits }, (text) => String(text.length))
  const options = {
    routes: [route],
    errorToStatus: (thrown: unknown) => ({ code: 2, message: String(thrown) }),
    maxReceiveBytes: 100_000,
    maxConcurrentStreams: 10,
  }
  const host = newHost('own', options, (error) => {
    throw error
  })
  const port = await host.bind('127.0.0.1', 0)
  const first = await FrameCaller.connect(port)
  const second = await FrameCaller.connect(port)
  onTestFinished(async () => {
    first.client.close()
    second.client.close()
    await host.destroy()
  })
  const id = first.begin(ask)
  first.client.send(data(id, head))
  await first.client.settled()
  expect(budget.usedBytes).toBe(head.length)
  return { budget, first, second, id }
}

test('a stalled request is evicted in favour of one on another connection', async () => {
  const { budget, first, second, id } = await setUp()
  const secondId = second.begin(ask)
  second.client.send(data(secondId, head), data(secondId, tail, true))
  expect(await second.ending(secondId)).toMatchObject({ code: 0, messages: ['15000'] })
  expect(await first.ending(id)).toMatchObject({ code: 8, messages: [] })
  expect(budget.usedBytes).toBe(0)
})

test('a cancelled request returns its bytes to the budget', async () => {
  const { budget, first, id } = await setUp()
  first.client.send(resetStream(id))
  await first.client.settled()
  expect(budget.usedBytes).toBe(0)
})
