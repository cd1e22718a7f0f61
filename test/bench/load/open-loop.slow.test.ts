import { once } from 'node:events'
import { createServer, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { framed } from '../../support/test-service.js'
import { waitFor } from '../../support/wait-for.js'
import { Latencies } from './latencies.js'
import { openLoop } from './open-loop.js'

function respond(stream: ServerHttp2Stream): void {
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true })
  stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
  stream.end(framed(''))
}

test('an open loop keeps sending while the server stalls, so the stall shows in the latencies', async () => {
  const held: { stream: ServerHttp2Stream; arrivedMs: number }[] = []
  let isStalled = true
  const server = createServer().on('stream', (stream) => {
    stream.on('error', () => {}).resume()
    if (isStalled) held.push({ stream, arrivedMs: performance.now() })
    else respond(stream)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())

  let stallMs = 0
  const stall = waitFor('100 unanswered requests', () => held.length >= 100).then(() => {
    isStalled = false
    stallMs = performance.now() - (held[0]?.arrivedMs ?? 0)
    for (const { stream } of held) respond(stream)
  })
  const result = await openLoop(
    {
      port: (server.address() as AddressInfo).port,
      calls: { kind: 'scattered puts', keys: 100 },
      connections: 2,
      callsPerSecond: 500,
      warmUpMs: 0,
      index: 0,
      of: 1,
    },
    stall,
  )
  expect(result.failed).toBe(0)
  expect(result.calls).toBeGreaterThanOrEqual(100)
  const latencies = new Latencies()
  latencies.add(result.latencies)
  // The first request spans the whole stall on any machine. The factor allows for rounding.
  expect(latencies.summary()?.maxMs).toBeGreaterThan(stallMs * 0.9)
})
