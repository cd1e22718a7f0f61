import { describe, expect, test } from 'vitest'
import { Keepalive, keepaliveSchedule, PingPolicy } from '../../../src/net/http2/keepalive.js'
import { errorCodes, frameTypes } from '../../../src/net/http2/protocol.js'
import { headers, ping } from '../../support/frames.js'
import { TestServer } from './test-server.js'

/** Returns how many of 100 evenly spaced pings are allowed under etcd's minimum of 5 s. */
function allowedPings(
  intervalMs: number,
  hasStreams: boolean,
  hasResponded: boolean,
  minMs = 5000,
) {
  const policy = new PingPolicy(minMs)
  let count = 0
  while (count < 100 && policy.allows(count * intervalMs, hasStreams, hasResponded)) count++
  return count
}

describe('the ping policy', () => {
  test.each([
    ['Kubernetes', 30_000],
    ['etcdctl, whose 2 s grpc-go raises to 10 s', 10_000],
    ['the metastore client, with jitter', 4900],
  ])('allows an idle watch of %s', (_, intervalMs) => {
    expect(allowedPings(intervalMs, true, false)).toBe(100)
  })

  test('allows a ping after every response, even when the stream has closed', () => {
    expect(allowedPings(1, false, true)).toBe(100)
  })

  test('rejects the third early ping', () => {
    expect(allowedPings(1000, true, false)).toBe(3)
    expect(allowedPings(30_000, false, false)).toBe(3)
  })

  test('allows everything without a minimum', () => {
    expect(allowedPings(1, false, false, 0)).toBe(100)
  })
})

test('responses clear early pings, and too many of them end in GOAWAY', async () => {
  await using server = await TestServer.start({ minPingIntervalMs: 5000 })
  const client = await server.client()
  for (let id = 1; id < 20; id += 2) {
    client.send(headers(id, { endStream: true }), ping())
    await client.next(frameTypes.ping)
  }
  expect(client.unread(frameTypes.goAway)).toEqual([])
  client.send(ping(), ping(), ping())
  const { payload } = await client.next(frameTypes.goAway)
  expect(payload.readUInt32BE(4)).toBe(errorCodes.enhanceYourCalm)
  expect(payload.subarray(8).toString()).toBe('too_many_pings')
})

test.each([
  [7_200_000, 20_000],
  [2000, 2000],
  [1000, 60_000],
  [10_000, 1],
])('a silent client is pinged after %i ms and closed %i ms later', (intervalMs, timeoutMs) => {
  const schedule = keepaliveSchedule(intervalMs, timeoutMs)
  const keepalive = new Keepalive()
  const timeUntil = (action: string) => {
    let ticks = 1
    while (keepalive.tick(schedule) !== action) ticks++
    return ticks * schedule.tickMs
  }
  for (const [action, expectedMs] of [
    ['ping', intervalMs],
    ['close', timeoutMs],
  ] as const) {
    const elapsedMs = timeUntil(action)
    expect(elapsedMs).toBeGreaterThanOrEqual(expectedMs)
    expect(elapsedMs).toBeLessThanOrEqual(expectedMs * 1.25 + 200)
  }
})
