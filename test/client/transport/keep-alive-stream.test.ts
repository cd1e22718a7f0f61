import { once } from 'node:events'
import { createServer, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { connectStore } from '../../../src/client/index.js'
import { LeaseGrantResponse, LeaseKeepAliveResponse } from '../../../src/wire/index.js'

const id = 1n
const framed = (message: Buffer) => Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message])

/** A server with a limit of eight streams, which grants and renews a lease but never serves a read. */
async function openStore() {
  const renewalStreams: ServerHttp2Stream[] = []
  const server = createServer({ settings: { maxConcurrentStreams: 8 } })
  server.on('stream', (stream: ServerHttp2Stream, { ':path': path = '' }) => {
    stream.on('error', () => {})
    if (!path.includes('Lease')) return
    const isGrant = path.endsWith('Grant')
    if (!isGrant) renewalStreams.push(stream)
    const codec = isGrant ? LeaseGrantResponse : LeaseKeepAliveResponse
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true })
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
    stream.on('data', () => stream.write(framed(codec.encode(codec.create({ id, ttl: 60 })))))
    stream.on('end', () => stream.end())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const store = connectStore([`127.0.0.1:${(server.address() as AddressInfo).port}`], {})
  onTestFinished(() => {
    store.close()
    server.close()
  })
  await store.leaseGrant({ ttl: 60 })
  return { store, renewalStreams }
}

test('renewals do not wait behind requests that use up the stream limit', async () => {
  const { store, renewalStreams } = await openStore()
  for (let at = 0; at < 50; at++) store.range({ key: Buffer.from('k') }).catch(() => {})
  await new Promise(setImmediate)
  for (let round = 0; round < 3; round++) {
    expect(await store.leaseKeepAlive({ id })).toMatchObject({ id, ttl: 60 })
  }
  expect(renewalStreams).toHaveLength(1)
})

test('an idle standby stream does not delay a graceful shutdown', async () => {
  const { renewalStreams } = await openStore()
  const session = renewalStreams[0]?.session
  await new Promise<void>((resolve) => session?.close(resolve))
  expect(session?.destroyed).toBe(true)
})
