import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { connect } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { ResponseMemory } from '../../../../src/base/budgets/response-memory.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { ConnectionLimit } from '../../../../src/net/rpc/connection-limit.js'
import { stream, unary } from '../../../../src/net/rpc/method.js'
import { RequestBody } from '../../../../src/net/rpc/requests/request-body.js'
import { SocketReceiver, SocketSender } from '../../../../src/net/threads/socket-transfer.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { data, settingIds, settings, times, windowUpdate } from '../../../support/frames.js'
import { recordingLogger } from '../../../support/recording-logger.js'
import { errorToStatus, framed, textMethod } from '../../../support/test-service.js'
import { ThreadedHost } from '../../../support/threaded-host.js'
import { bodyOpener, tinyBodyBudget } from '../../../support/tiny-body-budget.js'
import { waitFor } from '../../../support/wait-for.js'
import { FrameCaller } from '../../rpc/frame-caller.js'

const large = framed('x'.repeat(15_000))
const path = (name) => `/test.Text/${name}`

async function start(count, options = {}) {
  const { budget } = tinyBodyBudget(20_000)
  const limits = {
    openBody: bodyOpener(budget, 'a'),
    anonymousBytes: 4096,
    maxElements: 10,
    tooManyElements: () => new MetastoreError('request-too-large'),
    rejection: () => undefined,
    clientOf: () => 'a',
  }
  const waiting = []
  const sinks = []
  const lengths = []
  const cancelled = ({ signal }) => {
    waiting.push(signal)
    return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
  }
  const bytesCodec = { name: 'bytes', encode: (bytes) => bytes }
  const routes = [
    unary({ ...textMethod('Ask', 'unary'), limits }, (text) => {
      lengths.push(text.length)
      return text
    }),
    unary(textMethod('Token', 'unary'), (_, context) => context.metadata('token') ?? 'none'),
    unary(textMethod('Wait', 'unary'), (_, context) => cancelled(context)),
    stream(textMethod('Echo', 'bidi-stream'), async (requests, sink) => {
      for await (const request of requests) sink.send(request)
    }),
    stream(
      { ...textMethod('Watch', 'bidi-stream'), response: bytesCodec },
      async (requests, sink) => {
        sinks.push(sink)
        for await (const _ of requests);
      },
    ),
  ]
  const workers = []
  const onWorker = (worker) => workers.push(worker)
  process.on('worker', onWorker)
  const clock = new FakeClock()
  const responseMemory = new ResponseMemory(clock, { capacity: 1e8, maxResponseBytes: 1e8 })
  const connections = new ConnectionLimit({ max: 300, closes: 'newest', onRejected() {} })
  const lines = []
  const errors = []
  const host = new ThreadedHost(
    {
      routes,
      errorToStatus,
      responseMemory,
      maxReceiveBytes: 100_000,
      maxConcurrentStreams: 1000,
      admit: connections.admit,
      restartClock: clock,
      logger: recordingLogger(lines),
      onInternalError: (error) => errors.push(error),
      ...options,
    },
    count,
  )
  onTestFinished(async () => {
    process.off('worker', onWorker)
    await host.destroy()
    expect(errors).toEqual([])
  })
  const port = await host.bind('127.0.0.1', 0)
  const open = async () => {
    const caller = await FrameCaller.connect(port)
    onTestFinished(() => caller.client.close())
    return caller
  }
  const logged = () => lines.map(({ message }) => message)
  return {
    errors,
    port,
    open,
    workers,
    budget,
    responseMemory,
    connections,
    clock,
    waiting,
    sinks,
    lengths,
    logged,
  }
}

async function ask(caller) {
  expect(await caller.call(path('Ask'), 'a')).toMatchObject({ code: 0, messages: ['a'] })
}

test('a thread that dies takes only its own connections, and frees all that they held', async () => {
  const { open, workers, budget, responseMemory, connections, waiting } = await start(2)
  const [lost, kept] = [await open(), await open()]
  lost.client.send(settings([settingIds.initialWindowSize, 0]))
  lost.client.send(data(lost.begin(path('Ask')), framed('unread'), true))
  lost.client.send(data(lost.begin(path('Wait')), framed(''), true))
  lost.client.send(data(lost.begin(path('Ask')), large.subarray(0, 12_000)))
  await waitFor('memory in use', () => budget.usedBytes > 0 && responseMemory.used > 0)

  await workers[0].terminate()
  await lost.client.closed()
  expect(waiting.map(({ reason }) => reason.code)).toEqual(['context-canceled'])
  expect([budget.usedBytes, responseMemory.used, connections.open]).toEqual([0, 0, 1])
  await ask(kept)
  await ask(await open())
})

test('the main thread serves until the replacement has started, and no descriptor leaks', async () => {
  const { open, workers, clock, logged, connections } = await start(1)
  const descriptors = () => readdirSync('/proc/self/fd').length
  const before = descriptors()
  for (let round = 0; round < 3; round++) {
    const onThread = await open()
    await ask(onThread)
    await workers[round].terminate()
    await onThread.client.closed()
    const onMain = await open()
    await ask(onMain)
    await clock.advance(1000)
    await waitFor('the replacement', () => logged().at(-1) === 'replaced an I/O thread')
    await ask(onMain)
    onMain.client.close()
  }
  await expect.poll(() => connections.open).toBe(0)
  await expect.poll(descriptors).toBeLessThanOrEqual(before)
})

test('if the threads cannot start, the main thread serves', async () => {
  const { open, logged } = await start(2, { script: '/nonexistent/io-thread.js' })
  expect(logged()).toEqual(['cannot start I/O threads; the main thread serves all clients'])
  await ask(await open())
})

test('one connection limit covers all threads, and a burst is spread evenly', async () => {
  const { open, port, connections, workers } = await start(2)
  const callers = await Promise.all(Array.from({ length: 300 }, open))
  await Promise.all(callers.map(ask))
  await once(connect(port, '127.0.0.1').resume(), 'close')
  expect(connections.rejected).toBe(1)
  await workers[0].terminate()
  await expect.poll(() => callers.filter(({ client }) => client.isClosed).length).toBe(150)
  expect(connections.open).toBe(150)
})

test('a large request waits for memory that a request on another thread holds', async () => {
  const { open, budget } = await start(2)
  const [first, second] = [await open(), await open()]
  const id = first.begin(path('Ask'))
  first.client.send(data(id, large.subarray(0, 12_000)))
  await expect.poll(() => budget.usedBytes).toBe(large.length)
  const blocked = second.begin(path('Ask'))
  second.client.send(data(blocked, large, true))
  await expect.poll(() => budget.waitingCount).toBe(1)
  await ask(second)
  first.client.send(data(id, large.subarray(12_000), true))
  expect([(await first.ending(id)).code, (await second.ending(blocked)).code]).toEqual([0, 0])
  await expect.poll(() => budget.usedBytes).toBe(0)
})

test('an unexpected error in a request that waited for memory resets only that request', async () => {
  const { open, budget, errors } = await start(1)
  const [holder, waiter] = [await open(), await open()]
  holder.client.send(data(holder.begin(path('Ask')), large.subarray(0, 12_000)))
  await expect.poll(() => budget.usedBytes).toBe(large.length)
  waiter.client.send(data(waiter.begin(path('Ask')), large, true))
  await expect.poll(() => budget.waitingCount).toBe(1)
  const bug = new Error('bug')
  const run = vi.spyOn(RequestBody.prototype, 'run').mockImplementationOnce(() => {
    throw bug
  })
  onTestFinished(() => run.mockRestore())
  holder.client.close()
  await expect.poll(() => budget.usedBytes + budget.waitingCount).toBe(0)
  expect(errors.splice(0)).toEqual([bug])
  await ask(waiter)
})

test('requests that fit their window run in the order of their arrival', async () => {
  const { open, lengths, budget } = await start(1)
  const caller = await open()
  const sent = [5000, 1, 15_000, 2]
  const ids = sent.map(() => caller.begin(path('Ask')))
  caller.client.send(...ids.map((id, at) => data(id, framed('x'.repeat(sent[at])), true)))
  for (const id of ids) await caller.ending(id)
  expect([lengths, budget.usedBytes]).toEqual([sent, 0])
})

test('small responses count against the budget for as long as they are unread', async () => {
  const { open, responseMemory } = await start(1)
  const caller = await open()
  caller.client.send(settings([settingIds.initialWindowSize, 0]))
  const ids = Array.from({ length: 20 }, () => caller.begin(path('Ask')))
  for (const id of ids) caller.client.send(data(id, framed('x'.repeat(995)), true))
  await expect.poll(() => responseMemory.used).toBe(20 * (1000 + 2048))
  for (const id of ids) caller.client.send(windowUpdate(id, 1000))
  await expect.poll(() => responseMemory.used).toBe(0)
})

test('each call has its own metadata, even if they overlap on one connection', async () => {
  const { open } = await start(1)
  const caller = await open()
  const tokens = ['a', 'a', undefined, 'b', 'a', undefined]
  const ids = tokens.map((token) => caller.begin(path('Token'), token ? { token } : {}))
  for (const id of ids.toReversed()) caller.client.send(data(id, framed(''), true))
  for (const [at, id] of ids.entries()) {
    expect((await caller.ending(id)).messages).toEqual([tokens[at] ?? 'none'])
  }
})

test("a stream's requests cross in batches, and in order", async () => {
  const { open, workers } = await start(1)
  const caller = await open()
  const posted = vi.spyOn(workers[0], 'postMessage')
  const { messages } = await caller.call(
    path('Echo'),
    times(1000, (at) => framed(`${at}`)),
  )
  expect(messages).toEqual(Array.from({ length: 1000 }, (_, at) => `${at}`))
  expect(posted.mock.calls.length).toBeLessThan(50)
})

test('an event crosses once for all of its watchers', async () => {
  const { open, workers, sinks } = await start(1)
  const caller = await open()
  caller.client.send(windowUpdate(0, 10_000_000))
  const ids = Array.from({ length: 100 }, () => caller.begin(path('Watch')))
  await waitFor('the watchers', () => sinks.length === 100)
  const posted = vi.spyOn(workers[0], 'postMessage')
  const events = ['a', 'b'].map((letter) => letter.repeat(20_000))
  for (const event of events.map((text) => Buffer.from(text))) {
    for (const sink of sinks) sink.send(event)
  }
  // A batch that overflows is posted at once.
  expect(posted).not.toHaveBeenCalled()
  for (const id of ids) caller.client.send(data(id, '', true))
  for (const id of ids) expect((await caller.ending(id)).messages).toEqual(events)
})

test('only the holder of the secret receives sockets', async () => {
  const sender = new SocketSender()
  onTestFinished(() => sender.close())
  sender.listen(() => {})
  const stranger = connect({ path: sender.rendezvous.path }).resume()
  stranger.write('a guess')
  await once(stranger, 'close')
  expect(stranger.bytesRead).toBe(0)
  const receiver = new SocketReceiver()
  await receiver.connect(sender.rendezvous)
  expect((await receiver.next())?.destroy()).toBeDefined()
})
