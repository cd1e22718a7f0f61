import { once } from 'node:events'
import { connect, constants } from 'node:http2'
import { status } from '@grpc/grpc-js'
import { afterEach, describe, expect, test } from 'vitest'
import { type ResponseSink, type StreamHandler, stream } from '../../../src/net/rpc/method.js'
import { data, resetStream } from '../../support/frames.js'
import { hostKinds, runningCalls } from '../../support/hosts.js'
import {
  collect,
  deferred,
  framed,
  numbered,
  openRaw,
  type Running,
  sendNumbered,
  serve,
  statusOf,
  textMethod,
} from '../../support/test-service.js'
import { waitFor } from '../../support/wait-for.js'
import { FrameCaller } from './frame-caller.js'

describe.each(hostKinds)('the %s host', (kind) => {
  const path = '/test.Text/Talk'
  let running: Running

  afterEach(() => running.close())

  async function talking(handler: StreamHandler<string, string>): Promise<void> {
    running = await serve(kind, [stream(textMethod('Talk', 'bidi-stream'), handler)])
  }

  const echo: StreamHandler<string, string> = async (requests, sink) => {
    for await (const request of requests) sink.send(request)
    sink.send('bye')
  }

  describe('a streaming call', () => {
    test('receives its requests in order, followed by the half-close', async () => {
      await talking(echo)
      const call = running.client.stream(path)
      for (const request of ['a', 'b', 'c']) call.write(request)
      call.end()
      expect(await collect(call)).toEqual({
        responses: ['a', 'b', 'c', 'bye'],
        status: status.OK,
        message: '',
      })
      expect(runningCalls(running.host)).toBe(0)
    })

    test('can respond to each request before the next one is sent', async () => {
      await talking(echo)
      const call = running.client.stream(path)
      const responses: string[] = []
      call.on('data', (response: string) => {
        responses.push(response)
        if (responses.length < 20) call.write(`${responses.length}`)
        else call.end()
      })
      call.write('0')
      await new Promise((resolve) => call.on('status', resolve))
      expect(responses).toEqual([...Array.from({ length: 20 }, (_, index) => `${index}`), 'bye'])
    })

    test('can respond without reading a request', async () => {
      await talking(async (_requests, sink) => {
        sink.send('first')
      })
      const call = running.client.stream(path)
      expect(await collect(call)).toMatchObject({ responses: ['first'], status: status.OK })
    })

    test('ends when the handler returns before it has read all requests', async () => {
      await talking(async (requests, sink) => {
        for await (const request of requests) {
          sink.send(request)
          break
        }
      })
      const call = running.client.stream(path)
      for (const request of ['a', 'b', 'c']) call.write(request)
      expect(await collect(call)).toMatchObject({ responses: ['a'], status: status.OK })
    })

    test('ends with the status of the handler’s error, after all responses', async () => {
      await talking(async (_requests, sink) => {
        sink.send('first')
        throw new Error('14 gone')
      })
      expect(await collect(running.client.stream(path))).toEqual({
        responses: ['first'],
        status: 14,
        message: '14 gone',
      })
    })

    test('fails with INTERNAL on a malformed request and stops its handler', async () => {
      const ended = deferred<unknown>()
      await talking((requests, sink) => echo(requests, sink, never).catch(ended.resolve))
      const call = running.client.stream(path)
      call.write('fine')
      call.write('garbage')
      expect(await collect(call)).toEqual({
        responses: ['fine'],
        status: status.INTERNAL,
        message: 'grpc: failed to unmarshal the received message: malformed protobuf message',
      })
      expect(await ended.promise).toMatchObject({ code: 'malformed-message' })
    })

    test('fails with RESOURCE_EXHAUSTED on an oversized message and stops its handler', async () => {
      const ended = deferred<unknown>()
      await talking((requests, sink) => echo(requests, sink, never).catch(ended.resolve))
      const call = running.client.stream(path)
      call.write('x'.repeat(1001))
      expect(await collect(call)).toMatchObject({
        status: status.RESOURCE_EXHAUSTED,
        message: 'grpc: received message larger than max (1001 vs. 1000)',
      })
      await ended.promise
      expect(runningCalls(running.host)).toBe(0)
    })

    test('fails if a response cannot be encoded, without throwing to the sender', async () => {
      const sent = deferred<boolean>()
      await talking(async (requests, sink) => {
        sent.resolve(sink.send('not encodable'))
        for await (const _ of requests);
      })
      expect(await collect(running.client.stream(path))).toMatchObject({
        status: status.UNKNOWN,
        message: 'cannot be encoded',
      })
      expect(await sent.promise).toBe(true)
    })
  })

  describe('a cancelled streaming call', () => {
    test('ends the request stream and aborts the signal while the handler is reading', async () => {
      const first = deferred<string>()
      const ended = deferred<unknown>()
      await talking(async (requests, _sink, context) => {
        try {
          for await (const request of requests) first.resolve(request)
        } finally {
          ended.resolve(context.signal.reason)
        }
      })
      // grpc-js would half-close before it resets, and the handler could see either first.
      const caller = await FrameCaller.connect(running.port)
      const id = caller.begin(path)
      caller.client.send(data(id, framed('hello')))
      await first.promise
      caller.client.send(resetStream(id))
      expect(await ended.promise).toMatchObject({ code: 'context-canceled' })
      caller.client.close()
      await waitFor('no call runs', () => runningCalls(running.host) === 0)
    })

    test('aborts the signal when the handler is not reading', async () => {
      const started = deferred()
      const aborted = deferred()
      await talking(async (requests, _sink, context) => {
        for await (const _ of requests) break
        started.resolve()
        await new Promise<void>((resolve) => context.signal.addEventListener('abort', resolve))
        aborted.resolve()
      })
      const call = running.client.stream(path)
      for (let index = 0; index < 100; index++) call.write('x'.repeat(1000))
      await started.promise
      call.cancel()
      await aborted.promise
      await waitFor('no call runs', () => runningCalls(running.host) === 0)
    })

    test('aborts the signal when the connection is lost', async () => {
      const ended = deferred<unknown>()
      await talking((requests, sink, context) => echo(requests, sink, context).catch(ended.resolve))
      const session = connect(`http://127.0.0.1:${running.port}`)
      session.on('error', () => {})
      const call = openRaw(session, path)
      call.on('error', () => {})
      call.write(framed('hello'))
      await new Promise((resolve) => call.once('data', resolve))
      session.destroy()
      expect(await ended.promise).toMatchObject({ code: 'context-canceled' })
    })

    test('ends at its deadline', async () => {
      const ended = deferred<unknown>()
      await talking((requests, sink, context) =>
        echo(requests, sink, context).catch((reason) => {
          ended.resolve(reason)
          throw reason
        }),
      )
      expect(await statusAfterDeadline()).toMatchObject({ code: 4 })
      expect(await ended.promise).toMatchObject({ code: 'deadline-exceeded' })
    })

    test("reports the handler's error as its status after the deadline", async () => {
      await talking(async (requests) => {
        try {
          for await (const _ of requests);
        } catch {
          throw new Error('14 timed out')
        }
      })
      expect(await statusAfterDeadline()).toEqual({ code: 14, message: '14 timed out' })
    })

    /** Avoids the gRPC client, which would enforce the deadline itself. */
    async function statusAfterDeadline(): Promise<unknown> {
      const session = connect(`http://127.0.0.1:${running.port}`)
      const call = openRaw(session, path, { 'grpc-timeout': '20m' })
      const [headers] = await once(call, 'response')
      call.close(constants.NGHTTP2_NO_ERROR)
      session.close()
      return statusOf(headers)
    }
  })

  describe('backpressure', () => {
    test('`send` returns false for a slow client, and the handler is notified on drain', async () => {
      const heldBack = deferred<number>()
      const total = 3000
      await talking((_requests, sink) => sendNumbered(sink, total, heldBack.resolve))
      const call = running.client.stream(path)
      call.pause()
      const sentBeforeReading = await heldBack.promise
      expect(sentBeforeReading).toBeLessThan(total)
      const collected = collect(call)
      call.resume()
      const { responses, status: ended } = await collected
      expect(ended).toBe(status.OK)
      expect(responses.map((response) => response.slice(0, 6))).toEqual(
        Array.from({ length: total }, (_, index) => numbered(index).slice(0, 6)),
      )
    })

    test('a handler that does not read blocks its client', async () => {
      const mayRead = deferred()
      let read = 0
      await talking(async (requests) => {
        await mayRead.promise
        for await (const _ of requests) read++
      })
      const call = running.client.stream(path)
      const total = 2000
      let written = 0
      const writeMore = (): void => {
        if (written < total) call.write(numbered(written++), writeMore)
      }
      writeMore()
      await settled(() => written)
      expect(written).toBeLessThan(total)
      mayRead.resolve()
      await waitFor('all is written', () => written === total)
      call.end()
      await collect(call)
      expect(read).toBe(total)
    })

    test('`send` does nothing once the call has ended', async () => {
      const leftOver = deferred<ResponseSink<string>>()
      await talking(async (_requests, sink) => leftOver.resolve(sink))
      const call = running.client.stream(path)
      expect(await collect(call)).toMatchObject({ responses: [], status: status.OK })
      expect((await leftOver.promise).send('too late')).toBe(true)
    })
  })

  /** Waits until the value is positive and stable. */
  async function settled(value: () => number): Promise<void> {
    let before = 0
    await expect
      .poll(
        () => {
          const still = value() > 0 && value() === before
          before = value()
          return still
        },
        { interval: 100, timeout: 20_000 },
      )
      .toBe(true)
  }

  const never = {
    signal: new AbortController().signal,
    abort: () => {},
    onEnd: () => {},
    timeoutMs: undefined,
    peer: { address: '', certificate: undefined },
    caller: { user: undefined },
    timing: undefined,
    receivedBytes: 0,
    sentBytes: 0,
    metadata: () => undefined,
  }
})
