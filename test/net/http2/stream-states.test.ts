import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { errorCodes, frameTypes } from '../../../src/net/http2/protocol.js'
import type { FrameClient } from '../../support/frame-client.js'
import {
  data,
  frame,
  get,
  headers,
  priority,
  resetStream,
  uint32,
  windowUpdate,
} from '../../support/frames.js'
import { TestServer } from './test-server.js'

const streams = 10
let server: TestServer
let client: FrameClient

beforeEach(async () => {
  server = await TestServer.start({ maxConcurrentStreams: streams })
  client = await server.client()
})

afterEach(() => server[Symbol.asyncDispose]())

describe('RFC 9113, 5.1: an idle stream', () => {
  test.each([
    ['DATA', data(1, 'x')],
    ['RST_STREAM', resetStream(1)],
    ['WINDOW_UPDATE', windowUpdate(1, 100)],
    ['WINDOW_UPDATE with a zero increment', windowUpdate(1, 0)],
    ['DATA on an even stream ID', data(2, 'x')],
    ['RST_STREAM on an even stream ID', resetStream(2)],
    ['WINDOW_UPDATE on an even stream ID', windowUpdate(2, 100)],
    ['PUSH_PROMISE', frame(frameTypes.pushPromise, 4, 1, uint32(2))],
  ])('%s is a connection PROTOCOL_ERROR', async (_name, bytes) => {
    client.send(bytes)
    await client.expectConnectionError(errorCodes.protocolError)
  })

  test('PRIORITY is ignored and does not open the stream', async () => {
    client.send(priority(5, 0), get(1))
    await client.response(1)
  })

  test('never receives RST_STREAM', async () => {
    client.send(frame(frameTypes.priority, 0, 9, Buffer.alloc(4)))
    await client.expectConnectionError(errorCodes.frameSizeError)
    expect(client.unread(frameTypes.resetStream)).toEqual([])
  })
})

describe('RFC 9113, 5.1: a half-closed (remote) stream', () => {
  beforeEach(async () => {
    client.send(headers(1))
    await client.settled()
    for (const request of server.requests) request.onComplete = () => {}
    client.send(data(1, '', true))
  })

  test.each([
    ['DATA', data(1, 'x')],
    ['HEADERS', get(1)],
    ['empty DATA', data(1, '')],
  ])('%s is a STREAM_CLOSED error', async (_name, bytes) => {
    client.send(bytes)
    await client.expectStreamError(1, errorCodes.streamClosed)
    expect(server.requests[0]?.wasReset).toBe(true)
  })

  test('WINDOW_UPDATE and PRIORITY are accepted', async () => {
    client.send(windowUpdate(1, 10), priority(1, 0))
    await client.settled()
    server.requests[0]?.echo()
    await client.response(1)
  })

  test('RST_STREAM cancels the request', async () => {
    client.send(resetStream(1))
    await client.settled()
    expect(server.requests[0]?.wasReset).toBe(true)
    server.requests[0]?.echo()
    await client.settled()
    expect(client.unread(frameTypes.headers)).toEqual([])
  })
})

describe('RFC 9113, 5.1: a closed stream', () => {
  beforeEach(async () => {
    client.send(get(1))
    await client.response(1)
  })

  test('DATA is a STREAM_CLOSED error', async () => {
    client.send(data(1, 'x'))
    await client.expectStreamError(1, errorCodes.streamClosed)
  })

  test('HEADERS is a connection STREAM_CLOSED error', async () => {
    client.send(get(1))
    await client.expectConnectionError(errorCodes.streamClosed)
  })

  test('WINDOW_UPDATE, PRIORITY and RST_STREAM are accepted', async () => {
    client.send(windowUpdate(1, 10), priority(1, 0), resetStream(1))
    await client.settled()
  })
})

describe('RFC 9113, 5.1: a stream that the client has reset', () => {
  beforeEach(async () => {
    client.send(headers(1), resetStream(1))
    await client.settled()
    expect(server.requests[0]?.wasReset).toBe(true)
  })

  test('DATA is a STREAM_CLOSED error', async () => {
    client.send(data(1, 'x'))
    await client.expectStreamError(1, errorCodes.streamClosed)
  })

  test('HEADERS is a connection STREAM_CLOSED error', async () => {
    client.send(get(1))
    await client.expectConnectionError(errorCodes.streamClosed)
  })

  test('another RST_STREAM, WINDOW_UPDATE and PRIORITY are accepted', async () => {
    client.send(resetStream(1), windowUpdate(1, 1), priority(1, 0))
    await client.settled()
  })
})

describe('RFC 9113, 5.1: a stream that the server has reset', () => {
  test('frames already in flight are ignored', async () => {
    client.send(headers(1))
    await client.settled()
    server.requests[0]?.stream.reset(errorCodes.cancel)
    await client.expectStreamError(1, errorCodes.cancel)
    const underWay = [data(1, 'x'), windowUpdate(1, 5), priority(1, 0), get(1, [['a', 'b']])]
    client.send(...underWay, data(1, '', true), resetStream(1))
    await client.settled()
    expect(client.unread(frameTypes.resetStream)).toEqual([])
  })

  test('its body still counts against the connection window', async () => {
    client.send(headers(1))
    await client.settled()
    await client.next(frameTypes.windowUpdate, 0)
    server.requests[0]?.stream.reset(errorCodes.cancel)
    await client.settled()
    const body = data(1, Buffer.alloc(16_384))
    client.send(...Array.from({ length: 200 }, () => body))
    await client.next(frameTypes.windowUpdate, 0)
  })
})

describe('RFC 9113, 5.1.1: stream ids', () => {
  test('an even ID is a PROTOCOL_ERROR', async () => {
    client.send(get(2))
    await client.expectConnectionError(errorCodes.protocolError)
  })

  test('a decreasing ID is a connection error', async () => {
    client.send(get(5), get(3))
    await client.expectConnectionError(errorCodes.streamClosed)
    expect(server.requests).toHaveLength(1)
  })

  test('gaps and the maximum ID are allowed', async () => {
    client.send(get(5), get(99), get(0x7fff_ffff))
    await client.response(5)
    await client.response(99)
    await client.response(0x7fff_ffff)
  })
})

describe('RFC 9113, 5.1.2: concurrency', () => {
  test('a stream over the limit gets REFUSED_STREAM without affecting the others', async () => {
    for (let index = 0; index <= streams; index++) client.send(headers(2 * index + 1))
    await client.expectStreamError(2 * streams + 1, errorCodes.refusedStream)
    client.send(data(1, 'one', true))
    expect((await client.response(1)).body.toString()).toBe('one')
    client.send(get(2 * streams + 3))
    await client.response(2 * streams + 3)
    expect(server.requests).toHaveLength(streams + 1)
  })

  test('reset streams do not count toward the limit', async () => {
    for (let index = 0; index < 5 * streams; index++) {
      client.send(headers(2 * index + 1), resetStream(2 * index + 1))
    }
    client.send(get(10 * streams + 1))
    await client.response(10 * streams + 1)
  })
})

describe('RFC 9113, 6.3: PRIORITY', () => {
  test('on stream 0 is a PROTOCOL_ERROR', async () => {
    client.send(priority(0, 1))
    await client.expectConnectionError(errorCodes.protocolError)
  })

  test('with a self-dependency is a stream PROTOCOL_ERROR', async () => {
    client.send(headers(1), priority(1, 1))
    await client.expectStreamError(1, errorCodes.protocolError)
  })
})

describe('RFC 9113, 6.4: RST_STREAM', () => {
  test('on stream 0 is a PROTOCOL_ERROR', async () => {
    client.send(resetStream(0))
    await client.expectConnectionError(errorCodes.protocolError)
  })

  test('with an unknown error code still resets the stream', async () => {
    client.send(headers(1), resetStream(1, 0xdead_beef))
    await client.settled()
    expect(server.requests[0]?.wasReset).toBe(true)
  })
})
