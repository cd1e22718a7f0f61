import { once } from 'node:events'
import { connect, constants } from 'node:http2'
import { Metadata, status } from '@grpc/grpc-js'
import { afterEach, describe, expect, test } from 'vitest'
import type { CallContext } from '../../../src/net/rpc/call-context.js'
import { type UnaryHandler, unary } from '../../../src/net/rpc/method.js'
import { hostKinds, runningCalls } from '../../support/hosts.js'
import {
  deferred,
  framed,
  openRaw,
  type Running,
  serve,
  statusOf,
  textMethod,
} from '../../support/test-service.js'
import { waitFor } from '../../support/wait-for.js'

describe.each(hostKinds)('the %s host', (kind) => {
  const path = '/test.Text/Ask'
  let running: Running

  afterEach(() => running.close())

  async function answering(handler: UnaryHandler<string, string>): Promise<void> {
    running = await serve(kind, [unary(textMethod('Ask', 'unary'), handler)])
  }

  describe('a unary call', () => {
    test("responds with the handler's return value", async () => {
      await answering((request) => `you said ${request}`)
      expect(await running.client.unary(path, 'hello')).toBe('you said hello')
    })

    test("responds with the handler's resolved value", async () => {
      await answering(async (request) => `later ${request}`)
      expect(await running.client.unary(path, '')).toBe('later ')
    })

    test('may send one message in several parts', async () => {
      const answer = `in parts${[0, 20_000, 1, 70_000].map((size) => `,${'x'.repeat(size)}`).join('')}`
      await answering(() => answer)
      expect(await running.client.unary(path, '')).toBe(answer)
    })

    test('can run concurrently with 299 others', async () => {
      await answering((request) => new Promise((resolve) => setImmediate(resolve, request)))
      const requests = Array.from({ length: 300 }, (_, index) => `request ${index}`)
      const answers = await Promise.all(requests.map((text) => running.client.unary(path, text)))
      expect(answers).toEqual(requests)
      expect(runningCalls(running.host)).toBe(0)
    })

    test('ends with the status of the handler’s error', async () => {
      await answering(() => {
        throw new Error('9 not now')
      })
      await expect(running.client.unary(path, '')).rejects.toMatchObject({
        code: 9,
        details: '9 not now',
      })
    })

    test('can fail with an arbitrary status message', async () => {
      const text = '5 % ü 漢 \u{1f600} new\nline "quoted"'
      await answering(() => {
        throw new Error(`${text} \ud800`)
      })
      await expect(running.client.unary(path, '')).rejects.toMatchObject({
        code: 5,
        details: `${text} \ufffd`,
      })
    })

    test('fails if the response cannot be encoded', async () => {
      await answering(() => 'not encodable')
      await expect(running.client.unary(path, '')).rejects.toMatchObject({
        code: status.UNKNOWN,
        details: 'cannot be encoded',
      })
    })

    test('fails with INTERNAL on a malformed request', async () => {
      await answering(() => 'never')
      await expect(running.client.unary(path, 'garbage')).rejects.toMatchObject({
        code: status.INTERNAL,
        details: 'grpc: error unmarshalling request: malformed protobuf message',
      })
      expect(runningCalls(running.host)).toBe(0)
    })

    test('fails with RESOURCE_EXHAUSTED on an oversized request', async () => {
      await answering((request) => `${request.length}`)
      await expect(running.client.unary(path, 'x'.repeat(1001))).rejects.toMatchObject({
        code: status.RESOURCE_EXHAUSTED,
        details: 'grpc: received message larger than max (1001 vs. 1000)',
      })
      expect(await running.client.unary(path, 'x'.repeat(1000))).toBe('1000')
      expect(runningCalls(running.host)).toBe(0)
    })

    test('fails with INTERNAL if the request is missing', async () => {
      await answering(() => 'never')
      const call = running.client.stream(path)
      call.resume()
      call.end()
      const ended = await new Promise<{ code: number }>((resolve) => call.on('status', resolve))
      expect(ended.code).toBe(status.INTERNAL)
      expect(runningCalls(running.host)).toBe(0)
    })
  })

  describe('the call context', () => {
    test('exposes metadata, deadline and client address', async () => {
      const seen: unknown[] = []
      await answering((_request, context) => {
        seen.push(context.metadata('token'), context.metadata('some-bin'), context.metadata('none'))
        seen.push(context.peer.address, context.timeoutMs, context.signal.aborted)
        return ''
      })
      const metadata = new Metadata()
      metadata.add('Token', 'first')
      metadata.set('some-bin', Buffer.from([1, 2]))
      await running.client.unary(path, '', { metadata, deadline: Date.now() + 60_000 })
      await running.client.unary(path, '')
      const [token, binary, missing, peer, timeoutMs, aborted, ...withoutDeadline] = seen
      expect([token, binary, missing, aborted]).toEqual(['first', 'AQI=', undefined, false])
      expect(peer).toMatch(/^127\.0\.0\.1:\d+$/)
      expect(timeoutMs).toBeGreaterThan(50_000)
      expect(timeoutMs).toBeLessThanOrEqual(60_000)
      expect(withoutDeadline[4]).toBeUndefined()
    })

    test('aborts its signal when the client cancels', async () => {
      const started = deferred<CallContext>()
      const aborted = deferred<unknown>()
      await answering((_request, context) => {
        context.signal.addEventListener('abort', () => aborted.resolve(context.signal.reason))
        started.resolve(context)
        return new Promise(() => {})
      })
      let cancel = () => {}
      const call = running.client.unary(path, '', { onCall: (given) => (cancel = given) })
      await started.promise
      cancel()
      await expect(call).rejects.toMatchObject({ code: status.CANCELLED })
      expect(await aborted.promise).toMatchObject({ code: 'context-canceled' })
    })

    test('returns an aborted signal if first accessed after cancellation', async () => {
      const started = deferred<CallContext>()
      const looked = deferred<unknown>()
      await answering(async (_request, context) => {
        started.resolve(context)
        await waitFor('the cancel comes', () => context.signal.aborted)
        looked.resolve(context.signal.reason)
        return ''
      })
      let cancel = () => {}
      const call = running.client.unary(path, '', { onCall: (given) => (cancel = given) })
      await started.promise
      cancel()
      await expect(call).rejects.toMatchObject({ code: status.CANCELLED })
      expect(await looked.promise).toMatchObject({ code: 'context-canceled' })
    })

    test('aborts its signal at the deadline and lets the handler choose the status', async () => {
      await answering((_request, context) => {
        return new Promise((_resolve, reject) => {
          context.signal.addEventListener('abort', () => reject(context.signal.reason))
        })
      })
      const session = connect(`http://127.0.0.1:${running.port}`)
      const call = openRaw(session, path, { 'grpc-timeout': '20m' })
      call.end(framed('hello'))
      const [headers] = await once(call, 'response')
      expect(statusOf(headers)).toEqual({ code: 4, message: 'context deadline exceeded' })
      expect(runningCalls(running.host)).toBe(0)
      session.close()
    })

    test('aborts its signal when the connection is lost', async () => {
      const started = deferred()
      const aborted = deferred()
      await answering((_request, context) => {
        context.signal.addEventListener('abort', () => aborted.resolve())
        started.resolve()
        return new Promise((_resolve, reject) => {
          context.signal.addEventListener('abort', () => reject(context.signal.reason))
        })
      })
      const session = connect(`http://127.0.0.1:${running.port}`)
      session.on('error', () => {})
      const call = openRaw(session, path)
      call.on('error', () => {})
      call.write(framed('hello'))
      await started.promise
      session.destroy()
      await aborted.promise
      await waitFor('no call runs', () => runningCalls(running.host) === 0)
    })

    test('is not created for a call cancelled before its request arrives', async () => {
      await answering(() => 'never')
      const session = connect(`http://127.0.0.1:${running.port}`)
      const call = openRaw(session, path)
      call.on('error', () => {})
      await waitFor('the call runs', () => runningCalls(running.host) === 1)
      call.close(constants.NGHTTP2_CANCEL)
      await waitFor('no call runs', () => runningCalls(running.host) === 0)
      session.close()
    })
  })
})
