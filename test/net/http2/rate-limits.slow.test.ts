import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { errorCodes, flags, frameTypes } from '../../../src/net/http2/protocol.js'
import type { FrameClient } from '../../support/frame-client.js'
import {
  continuation,
  data,
  frame,
  get,
  goAway,
  headers,
  paddedData,
  ping,
  post,
  priority,
  resetStream,
  settings,
  settingsAcknowledged,
  times,
  windowUpdate,
} from '../../support/frames.js'
import { waitFor } from '../../support/wait-for.js'
import { TestServer } from './test-server.js'

const nothing = Buffer.alloc(0)
let server: TestServer
let client: FrameClient
let otherClient: FrameClient

beforeEach(async () => {
  server = await TestServer.start({ maxConcurrentStreams: 10_000, maxHeaderListBytes: 20_000 })
  client = await server.client()
  otherClient = await server.client()
})

afterEach(async () => {
  otherClient.send(headers(1), data(1, 'unharmed', true))
  expect((await otherClient.response(1)).body.toString()).toBe('unharmed')
  await server[Symbol.asyncDispose]()
})

describe('a frame flood closes the connection with ENHANCE_YOUR_CALM', () => {
  test.each<[string, Buffer]>([
    ['SETTINGS', times(101, () => settings())],
    ['SETTINGS ACKs', times(10_001, () => settingsAcknowledged)],
    ['PING', times(20_001, () => ping())],
    ['PING ACKs', times(10_001, () => ping('whatever', true))],
    ['PRIORITY', times(10_001, () => priority(1, 0))],
    ['frames of unknown type', times(10_001, () => frame(0xee, 0, 1, nothing))],
    ['GOAWAY', Buffer.concat([headers(1), times(10_001, () => goAway())])],
    ['empty DATA', Buffer.concat([headers(1), times(10_001, () => data(1, ''))])],
    ['padding-only DATA', Buffer.concat([headers(1), times(10_001, () => paddedData(1, '', 0))])],
    [
      'streams opened and reset',
      times(10_001, (n) => Buffer.concat([get(2 * n + 1), resetStream(2 * n + 1)])),
    ],
    ['malformed requests', times(10_001, (n) => get(2 * n + 1, [['x', 'y']]))],
    ['RST_STREAM on one stream', Buffer.concat([headers(1), times(10_001, () => resetStream(1))])],
  ])('%s', async (_name, bytes) => {
    client.send(bytes)
    await client.expectConnectionError(errorCodes.enhanceYourCalm)
    await waitFor('the connection is gone', () => server.closedConnections === 1)
  })

  test('the rate limit recovers over time', async () => {
    for (let round = 0; round < 5; round++) {
      client.send(times(90, () => settings()))
      await client.settled()
      server.nowMs += 10_000
    }
    client.send(get(1))
    await client.response(1)
  })
})

describe('header blocks (CVE-2024-27316)', () => {
  test('split across too many frames cause ENHANCE_YOUR_CALM', async () => {
    client.send(
      headers(1, { endHeaders: false }),
      times(40, () => continuation(1, nothing, false)),
    )
    await client.expectConnectionError(errorCodes.enhanceYourCalm)
  })

  test('over the size limit cause ENHANCE_YOUR_CALM', async () => {
    client.send(headers(1, { endHeaders: false }))
    client.send(times(2, () => continuation(1, Buffer.alloc(16_384), false)))
    await client.expectConnectionError(errorCodes.enhanceYourCalm)
  })

  test('with oversized fields: the request is rejected and the connection stays open', async () => {
    client.send(get(1, [...post, ['x', 'y'.repeat(7000)], ['x', 'y'.repeat(7000)]]))
    await client.response(1)
    client.send(get(3, [...post, ...Array.from({ length: 600 }, () => ['x', 'y'] as const)]))
    await client.expectStreamError(3, errorCodes.protocolError)
    client.send(get(5))
    await client.response(5)
  })

  test('that decode to a far larger size: the request is rejected', async () => {
    const insert = Buffer.concat([Buffer.from('4001617fe11d', 'hex'), Buffer.alloc(3936, 'a')])
    const bomb = Buffer.concat([insert, Buffer.alloc(12_000, 0xbe)])
    client.send(frame(frameTypes.headers, flags.endHeaders | flags.endStream, 1, bomb))
    await client.expectStreamError(1, errorCodes.protocolError)
  })
})

describe('rapid reset (CVE-2023-44487)', () => {
  test('resets the requests and notifies each listener', async () => {
    client.send(times(500, (n) => Buffer.concat([headers(2 * n + 1), resetStream(2 * n + 1)])))
    await client.settled()
    expect(server.requests.every(({ wasReset }) => wasReset)).toBe(true)
    expect(server.requests).toHaveLength(500)
  })

  test('protection lets a client cancel 10,000 requests at once', async () => {
    client.send(times(10_000, (n) => headers(2 * n + 1)))
    await client.settled()
    expect(server.requests).toHaveLength(10_000)
    client.send(
      times(10_000, (n) => resetStream(2 * n + 1)),
      get(20_001),
    )
    await client.response(20_001)
    expect(server.requests.filter(({ wasReset }) => wasReset)).toHaveLength(10_000)
  })

  test('protection does not prevent releasing 10,000 requests on disconnect', async () => {
    client.send(times(10_000, (n) => headers(2 * n + 1)))
    await client.settled()
    client.close()
    await waitFor('the connection is gone', () => server.closedConnections === 1)
    expect(server.requests.filter(({ wasReset }) => wasReset)).toHaveLength(10_000)
  })

  test('protection ignores late frames for 5,000 streams that the server reset', async () => {
    client.send(times(5000, (n) => headers(2 * n + 1)))
    await client.settled()
    for (const { stream } of server.requests) stream.reset(errorCodes.cancel)
    client.send(
      times(5000, (n) => data(2 * n + 1, 'x', true)),
      windowUpdate(0, 1),
    )
    await client.settled()
    expect(client.unread(frameTypes.resetStream)).toHaveLength(5000)
  })
})
