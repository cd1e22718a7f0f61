import { expect, test } from 'vitest'
import { frameTypes } from '../../../src/net/http2/protocol.js'
import { get, headers, resetStream, settings, times, windowUpdate } from '../../support/frames.js'
import { TestServer } from './test-server.js'

test('102,000 frames from a client with 5,000 unread responses are processed within 5 s', async () => {
  await using server = await TestServer.start({ maxConcurrentStreams: 10_000 })
  const client = await server.client()
  client.send(
    settings([4, 0]),
    times(5000, (n) => get(2 * n + 1)),
  )
  await client.settled()
  for (const request of server.requests) request.onComplete = () => {}
  client.send(times(5000, (n) => Buffer.concat([headers(10_001 + 2 * n)])))
  await client.settled()
  for (const request of server.requests.slice(5000)) request.answer(Buffer.from('a little'))
  const began = performance.now()
  client.send(times(100_000, () => windowUpdate(0, 1)))
  client.send(times(2000, (n) => headers(20_001 + 2 * n)))
  client.send(times(2000, (n) => resetStream(20_001 + 2 * n)))
  await client.settled()
  expect(performance.now() - began).toBeLessThan(5000)
  expect(client.unread(frameTypes.data)).toEqual([])
})
