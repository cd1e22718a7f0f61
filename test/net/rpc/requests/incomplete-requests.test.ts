import { connect } from 'node:http2'
import { buffer } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { stream, unary } from '../../../../src/net/rpc/method.js'
import { data, resetStream } from '../../../support/frames.js'
import { newHost, newHostOnThisThread } from '../../../support/hosts.js'
import { deferred, framed, textMethod } from '../../../support/test-service.js'
import { bodyOpener, tinyBodyBudget } from '../../../support/tiny-body-budget.js'
import { FrameCaller } from '../frame-caller.js'

const ask = '/test.Text/Ask'
const message = framed('x'.repeat(15_000))
const [head, tail] = [message.subarray(0, 12_000), message.subarray(12_000)]

async function setUp(create = newHost) {
  const { budget, clock } = tinyBodyBudget(20_000)
  const limits = {
    openBody: bodyOpener(budget, 'a'),
    watchUploads: ({ peer }) => budget.watchUploads(peer),
    anonymousBytes: 4096,
    maxElements: 10,
    tooManyElements: () => new MetastoreError('request-too-large'),
    rejection: () => undefined,
    finalRejection: async () => undefined,
    clientOf: () => 'a',
  }
  const route = unary({ ...textMethod('Ask', 'unary'), limits }, (text) => String(text.length))
  const [responded, release] = [deferred<boolean>(), deferred()]
  const list = stream(
    { ...textMethod('List', 'server-stream'), limits },
    async (requests, sink, context) => {
      for await (const _ of requests) break
      sink.send('first')
      responded.resolve(context.watchUploads?.() !== undefined)
      await release.promise
    },
  )
  const options = {
    routes: [route, list],
    errorToStatus: (thrown: unknown) => ({ code: 2, message: String(thrown) }),
    maxReceiveBytes: 100_000,
    maxConcurrentStreams: 10,
    initialWindowBytes: 16_384,
  }
  const host = create('own', options, (error) => {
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
  await expect.poll(() => budget.usedBytes).toBe(message.length)
  return { budget, clock, first, second, id, port, responded, release }
}

test('a large request waits for a stalled one, a small one does not, and all succeed', async () => {
  const { budget, clock, first, second, id } = await setUp()
  const large = second.begin(ask)
  second.client.send(data(large, head), data(large, tail, true))
  const small = second.begin(ask)
  second.client.send(data(small, framed('x'), true))
  expect(await second.ending(small)).toMatchObject({ code: 0, messages: ['1'] })
  await expect.poll(() => budget.waitingCount).toBe(1)
  await clock.advance(600)
  expect(await second.ending(large)).toMatchObject({ code: 0, messages: ['15000'] })
  first.client.send(data(id, tail, true))
  expect(await first.ending(id)).toMatchObject({ code: 0, messages: ['15000'] })
  await expect.poll(() => budget.usedBytes).toBe(0)
})

test('messages larger than the window and the budget pass one by one', async () => {
  const { budget, first, id, port } = await setUp()
  first.client.send(resetStream(id))
  const session = connect(`http://127.0.0.1:${port}`)
  onTestFinished(() => session.destroy())
  const call = () => {
    const headers = { ':method': 'POST', ':path': ask, 'content-type': 'application/grpc' }
    return buffer(session.request(headers).end(framed('x'.repeat(90_000))))
  }
  expect(await Promise.all(Array.from({ length: 8 }, call))).toEqual(Array(8).fill(framed('90000')))
  await expect.poll(() => budget.usedBytes).toBe(0)
})

test('a server stream holds the memory of its request until it ends, and can watch uploads', async () => {
  const { budget, first, second, id, responded, release } = await setUp()
  first.client.send(resetStream(id))
  const list = second.begin('/test.Text/List')
  second.client.send(data(list, head), data(list, tail, true))
  expect(await responded.promise).toBe(true)
  expect(budget.usedBytes).toBeGreaterThanOrEqual(15_000)
  release.resolve()
  expect(await second.ending(list)).toMatchObject({ code: 0, messages: ['first'] })
  await expect.poll(() => budget.usedBytes).toBe(0)
})

test('a cancelled request returns its bytes to the budget', async () => {
  const { budget, first, id } = await setUp()
  first.client.send(resetStream(id))
  await expect.poll(() => budget.usedBytes).toBe(0)
})

test('no buffer is allocated ahead of a request that waits for memory', async () => {
  const { budget, second } = await setUp(newHostOnThisThread)
  const start = framed('x'.repeat(90_000)).subarray(0, 16_384)
  const allocate = vi.spyOn(Buffer, 'allocUnsafeSlow')
  onTestFinished(() => allocate.mockRestore())
  second.client.send(data(second.begin(ask), start))
  await expect.poll(() => budget.waitingCount).toBe(1)
  expect(allocate).toHaveBeenCalledWith(start.length)
  expect(allocate).not.toHaveBeenCalledWith(90_005)
})
