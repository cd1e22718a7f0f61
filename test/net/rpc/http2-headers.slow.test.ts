import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { errorCodes, frameTypes } from '../../../src/net/http2/protocol.js'
import type { CallContext } from '../../../src/net/rpc/call-context.js'
import { unary } from '../../../src/net/rpc/method.js'
import { data, headers } from '../../support/frames.js'
import { hostDifferences } from '../../support/host-differences.js'
import { hostKinds, runningCalls } from '../../support/hosts.js'
import { framed, type Running, serve, textMethod } from '../../support/test-service.js'
import { waitFor } from '../../support/wait-for.js'
import { callFields, FrameCaller } from './frame-caller.js'

const ask = '/test.Text/Ask'

describe.each(hostKinds)('the %s host', (kind) => {
  let running: Running
  let caller: FrameCaller
  let seen: CallContext[]
  let failure: string | undefined

  beforeEach(async () => {
    seen = []
    failure = undefined
    running = await serve(kind, [
      unary(textMethod('Ask', 'unary'), (request: string, context) => {
        seen.push(context)
        if (failure !== undefined) throw new Error(failure)
        return request
      }),
    ])
    caller = await FrameCaller.connect(running.port)
  })

  afterEach(async () => {
    caller.client.close()
    await running.close()
  })

  describe('grpc-timeout', () => {
    test.each([
      ['1H', 3_600_000],
      ['2M', 120_000],
      ['30S', 30_000],
      ['99999m', 99_999],
      ['99999999u', 99_999.999],
    ])('%s sets the deadline', async (text, timeoutMs) => {
      expect((await caller.call(ask, 'x', { 'grpc-timeout': text })).code).toBe(0)
      const seenMs = seen[0]?.timeoutMs ?? 0
      expect(seenMs).toBeGreaterThan(timeoutMs - 5000)
      expect(seenMs).toBeLessThanOrEqual(timeoutMs + 1)
    })
  })

  describe('metadata', () => {
    test.each([
      ['AQID', 'AQID'],
      ['AQI=', 'AQI='],
      ['AQI', 'AQI='],
      ['', ''],
    ])('with a -bin key: %s', async (sent, base64) => {
      await caller.call(ask, 'x', { 'some-bin': sent })
      expect(seen[0]?.metadata('some-bin')).toBe(base64)
    })

    test('with multiple values is joined', async () => {
      const fields = [...callFields(ask), ['who', 'a'] as const, ['who', 'b'] as const]
      caller.client.send(headers(1, { fields }), data(1, framed('x'), true))
      expect(await caller.ending(1)).toMatchObject({ code: 0 })
      expect(seen[0]?.metadata('who')).toBe('a, b')
    })
  })

  describe('the status message', () => {
    test.each([
      'plain',
      ' leads with a space',
      'ends with a space ',
      ' ',
      '100 %',
      '%41',
      'line\nfeed',
      'ü 漢 \u{1f600}',
      '"quoted"',
    ])('may be %j', async (text) => {
      failure = text
      const { code, message, encodedMessage, messages } = await caller.call(ask, 'x')
      expect(code).toBeGreaterThan(0)
      expect(message).toBe(text)
      expect(messages).toEqual([])
      expect(encodedMessage).toMatch(hostDifferences.statusText[kind])
    })
  })

  test.each(['application/grpc', 'application/grpc+proto'])(
    'content type %s is accepted as gRPC',
    async (type) => {
      expect(await caller.call(ask, 'x', { 'content-type': type })).toMatchObject({ code: 0 })
    },
  )
})

describe.each(hostKinds)('unusual requests to the %s host', (kind) => {
  let running: Running
  let caller: FrameCaller
  let seen: CallContext[]

  beforeEach(async () => {
    seen = []
    running = await serve(kind, [
      unary(textMethod('Ask', 'unary'), (request: string, context) => {
        seen.push(context)
        if (request !== 'wait') return request
        return new Promise((_resolve, reject) => {
          context.signal.addEventListener('abort', () => reject(context.signal.reason))
        })
      }),
    ])
    caller = await FrameCaller.connect(running.port)
  })

  afterEach(async () => {
    caller.client.close()
    await running.close()
  })

  test.each(['application/json', 'text/plain'])(
    'content type %s is not treated as gRPC',
    async (type) => {
      const ending = await caller.call(ask, 'x', { 'content-type': type })
      expect(ending).toMatchObject({ httpStatus: '415' })
      expect(seen).toEqual([])
    },
  )

  test('content type application/grpcx is not treated as gRPC', async () => {
    const ending = await caller.call(ask, 'x', { 'content-type': 'application/grpcx' })
    expect(ending).toMatchObject(hostDifferences.almostGrpc[kind])
  })

  test.each(['GET', 'PUT', 'post'])('HTTP method %s is rejected', async (method) => {
    const ending = await caller.call(ask, 'x', { ':method': method })
    expect(ending).toMatchObject(hostDifferences.methodButPost[kind])
  })

  test.each(['http://localhost:2379', '#initially=[localhost:2379]'])(
    'handles :authority "%s", which some etcd clients send',
    async (authority) => {
      const id = caller.begin(ask, { ':authority': authority })
      caller.client.send(data(id, framed('x'), true))
      if (hostDifferences.urlAsAuthority[kind] === undefined) {
        expect(await caller.ending(id)).toMatchObject({ code: 0, messages: ['x'] })
      } else if (/^1\.6[78]\./.test(process.versions.nghttp2 ?? '')) {
        // These nghttp2 releases treat a malformed header as a connection error. Not every Node
        // release closes the socket afterwards.
        const goAway = await caller.client.next(frameTypes.goAway)
        expect(goAway.payload.readUInt32BE(4)).toBe(errorCodes.protocolError)
      } else {
        await caller.client.expectStreamError(id, errorCodes.protocolError)
      }
    },
  )

  test('handles 300 metadata keys', async () => {
    const metadata = Array.from({ length: 300 }, (_, index) => [`key${index}`, 'v'] as const)
    const id = caller.begin(ask, Object.fromEntries(metadata))
    caller.client.send(data(id, framed('x'), true))
    if (hostDifferences.manyFields[kind] === 'served') {
      expect(await caller.ending(id)).toMatchObject({ code: 0, messages: ['x'] })
    } else {
      await caller.client.expectStreamError(id, errorCodes.enhanceYourCalm)
    }
  })

  test('a gRPC client stays connected after two bursts of 400 cancellations', async () => {
    await running.client.unary(ask, 'first')
    for (let round = 0; round < 2; round++) {
      const cancels: (() => void)[] = []
      const calls = Array.from({ length: 400 }, () =>
        running.client
          .unary(ask, 'wait', { onCall: (cancel) => cancels.push(cancel) })
          .catch((error: { code: number }) => error.code),
      )
      await waitFor('all run', () => runningCalls(running.host) === 400)
      for (const cancel of cancels) cancel()
      expect(new Set(await Promise.all(calls))).toEqual(new Set([1]))
    }
    await running.client.unary(ask, 'last')
    expect(seen.at(-1)?.peer.address).toBe(seen[0]?.peer.address)
  })

  test.each(['', '1', 'S', '1h'])(
    'malformed grpc-timeout "%s" fails with INTERNAL',
    async (text) => {
      const ending = await caller.call(ask, 'x', { 'grpc-timeout': text })
      expect(ending).toMatchObject({ httpStatus: '200', code: 13 })
      expect(seen).toEqual([])
    },
  )

  test.each(['1.5S', '-1S', '+1S', '123456789S', '1 S', '0x1S'])(
    'grpc-timeout "%s" is malformed even though it contains a valid timeout',
    async (text) => {
      const ending = await caller.call(ask, 'x', { 'grpc-timeout': text })
      expect(ending).toMatchObject(hostDifferences.malformedTimeout[kind])
    },
  )

  test.each(['0m', '1n', '1u'])('grpc-timeout %s expires immediately', async (text) => {
    expect(await caller.call(ask, 'wait', { 'grpc-timeout': text })).toMatchObject({ code: 4 })
  })
})
