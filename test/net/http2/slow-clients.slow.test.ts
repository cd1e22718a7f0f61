import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { PreparedHeaders } from '../../../src/net/http2/index.js'
import { errorCodes, frameTypes } from '../../../src/net/http2/protocol.js'
import type { FrameClient } from '../../support/frame-client.js'
import {
  data,
  get,
  headers,
  resetStream,
  settings,
  times,
  windowUpdate,
} from '../../support/frames.js'
import { waitFor } from '../../support/wait-for.js'
import { TestServer } from './test-server.js'

const largestWindow = 0x7fff_ffff
const kilobyte = 1024
const megabyte = 1024 * 1024
const emptyBuffer = Buffer.alloc(0)
/** Ticks for which a client may stall. */
const allowedTicks = 6
const responseHeaders = new PreparedHeaders([{ name: ':status', value: '200' }])

function idOf(index: number): number {
  return 2 * index + 1
}

describe('a client that does not read', () => {
  let server: TestServer
  let client: FrameClient

  beforeEach(async () => {
    server = await TestServer.start({
      maxConcurrentStreams: 100_000,
      onRequest: (request) => {
        request.onComplete = () => {}
      },
    })
    client = await server.client()
  })

  afterEach(() => server[Symbol.asyncDispose]())

  /** Opens all requests before any gets a response. */
  async function begin(count: number): Promise<void> {
    client.send(times(count, (index) => headers(idOf(index))))
    await client.settled()
    expect(server.requests).toHaveLength(count)
  }

  /** Starts requests and stops reading, so that the first response fills the server's socket. */
  async function stopReading(count: number): Promise<void> {
    client.send(settings([4, largestWindow]), windowUpdate(0, largestWindow - 65_535))
    await begin(count)
    client.socket.pause()
    server.requests[0]?.answer(Buffer.alloc(50 * megabyte))
    await waitFor(
      'the socket is full',
      () => (server.sockets[0]?.writableLength ?? 0) >= 256 * 1024,
    )
  }

  async function connectionIsClosed(): Promise<void> {
    await waitFor('the connection is closed', () => server.closedConnections === 1)
  }

  describe('because its windows are closed', () => {
    beforeEach(async () => {
      client.send(settings([4, 0]))
      await client.settled()
    })

    test('has its requests reset once 256 MiB of responses are pending', async () => {
      await begin(400)
      const body = Buffer.alloc(megabyte)
      for (const request of server.requests) request.answer(body)
      await client.settled()
      const resets = client.unread(frameTypes.resetStream)
      expect(resets.map(({ streamId }) => streamId)).toEqual(
        Array.from({ length: 145 }, (_, index) => idOf(255 + index)),
      )
      expect(new Set(resets.map(({ payload }) => payload.readUInt32BE(0)))).toEqual(
        new Set([errorCodes.enhanceYourCalm]),
      )
      expect(server.requests.filter(({ wasReset }) => wasReset)).toHaveLength(145)
      client.send(
        times(254, (index) => resetStream(idOf(index))),
        windowUpdate(0, megabyte),
        windowUpdate(idOf(254), megabyte),
      )
      expect((await client.response(idOf(254))).body.length).toBe(megabyte)
    })

    test('cannot open streams with 33,000 short responses pending', async () => {
      await begin(33_000)
      for (const request of server.requests) request.answer(Buffer.from('short'))
      client.send(headers(idOf(33_000)))
      await client.expectStreamError(idOf(33_000), errorCodes.refusedStream)
      client.send(
        times(1000, (index) => resetStream(idOf(index))),
        headers(idOf(33_001)),
      )
      await client.settled()
      expect(server.requests).toHaveLength(33_001)
    })

    test('can open streams again once pending responses are sent', async () => {
      for (const first of [0, 20_000]) {
        client.send(
          settings([4, 0]),
          times(20_000, (index) => get(idOf(first + index))),
        )
        await client.settled()
        for (const { stream } of server.requests.slice(first)) {
          stream.respond(responseHeaders, false)
          stream.send(emptyBuffer, Buffer.from('x'))
          stream.end([])
        }
        client.send(settings([4, 1]))
        await expect.poll(() => client.unread(frameTypes.data).length).toBe(first + 20_000)
      }
      expect(client.unread(frameTypes.resetStream)).toEqual([])
    })

    test('is disconnected if more than 64 MiB is pending and it barely opens its window', async () => {
      await begin(65)
      for (const request of server.requests) request.answer(Buffer.alloc(megabyte))
      server.tick(allowedTicks)
      client.send(windowUpdate(1, kilobyte))
      await client.settled()
      server.tick(1)
      await connectionIsClosed()
    })

    test('stays connected if less data is pending', async () => {
      await begin(1)
      server.requests[0]?.answer(Buffer.alloc(megabyte))
      server.tick(100)
      await client.settled()
      expect(server.closedConnections).toBe(0)
    })

    test('stays connected if it opens its window by 64 KiB before the timeout', async () => {
      await begin(65)
      for (const request of server.requests) request.answer(Buffer.alloc(megabyte))
      for (let round = 0; round < 3; round++) {
        server.tick(allowedTicks)
        client.send(windowUpdate(1, 64 * kilobyte), windowUpdate(0, 64 * kilobyte))
        await client.settled()
      }
      server.tick(allowedTicks)
      expect(server.closedConnections).toBe(0)
    })

    test('does not affect other connections', async () => {
      await begin(300)
      for (const request of server.requests) request.answer(Buffer.alloc(megabyte))
      const other = await server.client()
      other.send(get(1))
      await other.settled()
      server.requests.at(-1)?.echo()
      expect((await other.response(1)).fields[':status']).toBe('200')
    })
  })

  describe('from its socket', () => {
    test('is not read from until it resumes reading', async () => {
      await stopReading(1)
      const update = windowUpdate(1, 1)
      const updates = Buffer.alloc(200_000 * update.length, update)
      client.send(updates)
      const [socket] = server.sockets
      await waitFor('nothing more is read', () => socket?.isPaused() === true)
      const readBytes = socket?.bytesRead ?? 0
      expect(readBytes).toBeLessThan(updates.length)
      client.socket.resume()
      expect((await client.response(1)).body.length).toBe(50 * megabyte)
      await client.settled()
      expect(socket?.bytesRead).toBeGreaterThan(updates.length)
    })

    test('is disconnected once 32 MiB of headers are unread', async () => {
      await stopReading(3000)
      const [socket] = server.sockets
      // A tilde is shorter than its Huffman code, so this avoids slow Huffman encoding.
      const fields = [{ name: 'x', value: '~'.repeat(20_000) }]
      for (const { stream } of server.requests.slice(1, 1400)) stream.respond(fields, true)
      await waitFor('they are written', () => (socket?.writableLength ?? 0) > 19 * megabyte)
      expect(socket?.destroyed).toBe(false)
      for (const { stream } of server.requests.slice(1400)) stream.respond(fields, true)
      await connectionIsClosed()
      expect(socket?.writableLength).toBeLessThan(64 * megabyte)
    })

    test('is disconnected after several ticks, even while responses are being written', async () => {
      await stopReading(20)
      const [socket] = server.sockets
      for (let round = 1; round <= allowedTicks; round++) {
        server.tick(1)
        const before = socket?.writableLength ?? 0
        server.requests[round]?.answer(Buffer.alloc(0))
        await waitFor('it is written', () => (socket?.writableLength ?? 0) > before)
      }
      expect(socket?.destroyed).toBe(false)
      server.tick(1)
      await connectionIsClosed()
    })
  })
})

describe('a client with large windows', () => {
  let server: TestServer
  let client: FrameClient

  beforeEach(async () => {
    server = await TestServer.start({
      maxConcurrentStreams: 10_000,
      initialWindowBytes: 3 * megabyte,
    })
    client = await server.client()
  })

  afterEach(() => server[Symbol.asyncDispose]())

  test('cannot open streams with more than 64 MiB of responses pending', async () => {
    const body = Buffer.alloc(megabyte)
    client.send(settings([4, 0]))
    for (let id = 1; id < 200; id += 2) {
      client.send(headers(id))
      await client.settled()
      server.requests.at(-1)?.answer(body)
    }
    expect(server.requests).toHaveLength(64)
    expect(client.unread(frameTypes.resetStream)[0]?.payload.readUInt32BE(0)).toBe(
      errorCodes.refusedStream,
    )
    client.send(
      times(64, (n) => resetStream(2 * n + 1)),
      headers(301),
      data(301, '', true),
    )
    await client.next(frameTypes.headers, 301)
  })

  test('can open its windows one byte at a time', async () => {
    client.send(settings([4, 0]), headers(1), headers(3))
    await client.settled()
    for (const request of server.requests) request.answer(Buffer.alloc(2000, 'z'))
    client.send(times(2000, () => Buffer.concat([windowUpdate(1, 1), windowUpdate(3, 1)])))
    expect((await client.response(1)).body.length).toBe(2000)
    expect((await client.response(3)).body.length).toBe(2000)
  })

  test('can fill its stream window with an unconsumed body', async () => {
    client.send(headers(1))
    await client.settled()
    for (const request of server.requests) request.consumes = false
    client.send(times(193, () => data(1, Buffer.alloc(16_384))))
    await client.expectStreamError(1, errorCodes.flowControlError)
  })

  test('can send 64 MiB of unconsumed bodies before requests are reset', async () => {
    for (let id = 1; id < 60; id += 2) {
      client.send(headers(id))
      await client.settled()
      const request = server.requests.at(-1)
      if (request !== undefined) request.consumes = false
      client.send(times(150, () => data(id, Buffer.alloc(16_384))))
      await client.settled()
    }
    const resets = client.unread(frameTypes.resetStream)
    expect(resets.length).toBeGreaterThan(0)
    expect(new Set(resets.map(({ payload }) => payload.readUInt32BE(0)))).toEqual(
      new Set([errorCodes.enhanceYourCalm]),
    )
    expect(server.requests.filter(({ wasReset }) => !wasReset)).toHaveLength(27)
    client.send(get(101))
    await client.response(101)
  })

  test('can leave 100 requests incomplete after their responses before older ones are reset', async () => {
    client.send(times(150, (n) => headers(2 * n + 1)))
    await client.settled()
    for (const request of server.requests) request.answer(Buffer.from('early'))
    await client.settled()
    const resets = client.unread(frameTypes.resetStream)
    expect(resets.map(({ streamId }) => streamId)).toEqual(
      Array.from({ length: 50 }, (_, n) => 2 * n + 1),
    )
    client.send(times(150, (n) => data(2 * n + 1, '', true)))
    await client.settled()
    expect(client.unread(frameTypes.resetStream)).toHaveLength(50)
  })
})

describe.each([
  { protocol: 'TCP', overTls: false },
  { protocol: 'TLS', overTls: true },
])('small writes over $protocol', ({ overTls }) => {
  /** The write buffer must be reused only after the socket has drained. */
  test('arrive intact when the client pauses and resumes reading', async () => {
    await using server = await TestServer.start({ overTls })
    const client = await server.client()
    const openWindow = windowUpdate(0, largestWindow - 65_535)
    client.send(settings([4, largestWindow]), openWindow, headers(1))
    await client.settled()
    const [socket] = server.sockets
    const [request] = server.requests
    const expected: Buffer[] = []
    const send = (count: number) => {
      for (let sent = 0; sent < count; sent++) {
        const part = Buffer.alloc(1000, expected.length % 251)
        expected.push(part)
        request?.stream.send(emptyBuffer, part)
      }
    }
    request?.stream.respond([{ name: ':status', value: '200' }], false)
    client.socket.pause()
    while ((socket?.writableLength ?? 0) === 0) {
      send(20)
      await nextTurn()
    }
    for (let turn = 0; turn < 50; turn++) {
      send(2)
      await nextTurn()
    }
    client.socket.resume()
    while ((socket?.writableLength ?? 0) > 0) await nextTurn()
    for (let turn = 0; turn < 50; turn++) {
      send(2)
      await nextTurn()
    }
    request?.stream.end([{ name: 'done', value: 'yes' }])
    const { body } = await client.response(1)
    expect(body.equals(Buffer.concat(expected))).toBe(true)
  })
})
