import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { clientPreface, frameTypes } from '../../../src/net/http2/protocol.js'
import type { FrameClient } from '../../support/frame-client.js'
import { connectionPreface, data, headers, settings, windowUpdate } from '../../support/frames.js'
import { waitFor } from '../../support/wait-for.js'
import { TestServer } from './test-server.js'

const largestWindow = 0x7fff_ffff
const megabyte = 1024 * 1024
let server: TestServer
let client: FrameClient

beforeEach(async () => {
  server = await TestServer.start()
  client = await server.client()
})

afterEach(() => server[Symbol.asyncDispose]())

/** Requests a large response and does not read it. */
async function stopReading(): Promise<void> {
  const openWindow = windowUpdate(0, largestWindow - 65_535)
  client.send(settings([4, largestWindow]), openWindow, headers(1))
  await client.settled()
  client.socket.pause()
  server.requests[0]?.answer(Buffer.alloc(50 * megabyte))
  await waitFor('the socket is full', () => (server.sockets[0]?.writableLength ?? 0) >= 256 * 1024)
}

async function connectionIsClosed(): Promise<void> {
  await waitFor('the connection is closed', () => server.closedConnections === 1)
}

describe('a connection is closed', () => {
  test('when the client sends an incomplete preface', async () => {
    const silent = await server.silentClient()
    const slow = await server.silentClient()
    const withoutSettings = await server.silentClient()
    withoutSettings.send(clientPreface)
    await waitFor('all are connected', () => server.connections.length === 4)
    await client.settled()
    server.tick(1)
    slow.send(clientPreface.subarray(0, 3))
    await waitFor('it is read', () => (server.sockets[2]?.bytesRead ?? 0) > 0)
    server.tick(1)
    await Promise.all([silent.closed(), slow.closed(), withoutSettings.closed()])
    await client.settled()
  })

  test('when the client keeps it open after an error, even if it keeps sending', async () => {
    client.socket.allowHalfOpen = true
    client.send(data(0, 'x'))
    await client.next(frameTypes.goAway)
    server.tick(1)
    client.send(connectionPreface)
    await waitFor('it is read', () => (server.sockets[0]?.bytesRead ?? 0) > 60)
    server.tick(1)
    await connectionIsClosed()
  })

  test('when the client leaves a response unread for seven ticks', async () => {
    await stopReading()
    server.tick(6)
    expect(server.sockets[0]?.destroyed).toBe(false)
    server.tick(1)
    await connectionIsClosed()
    expect(server.requests[0]?.wasReset).toBe(true)
  })

  test('when the client half-closes and stops reading', async () => {
    await stopReading()
    client.socket.end()
    server.tick(7)
    await connectionIsClosed()
  })

  test('when the client does not acknowledge a keepalive ping', async () => {
    await client.settled()
    client.socket.pause()
    server.tick(3, 3)
    expect(client.unread(frameTypes.ping)).toEqual([])
    server.tick(1, 3)
    expect(server.closedConnections).toBe(0)
    server.tick(1, 3)
    await connectionIsClosed()
  })
})

test('a connection stays open while the client acknowledges pings', async () => {
  await client.settled()
  for (let round = 0; round < 5; round++) {
    server.tick(4, 3)
    const { payload } = await client.next(frameTypes.ping)
    expect(payload.length).toBe(8)
    await client.settled()
  }
  expect(server.closedConnections).toBe(0)
})
