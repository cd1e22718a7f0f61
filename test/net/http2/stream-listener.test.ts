import { setImmediate as nextTurn } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { frameTypes } from '../../../src/net/http2/protocol.js'
import { data, get, headers, settings, windowUpdate } from '../../support/frames.js'
import { type Request, TestServer } from './test-server.js'

const nothing = Buffer.alloc(0)
const largestWindow = 0x7fff_ffff
const initialWindowSetting = 4
const responseFields = [{ name: ':status', value: '200' }]

function mistake(): never {
  throw new Error('mistake')
}

async function untilTrue(condition: () => boolean): Promise<void> {
  while (!condition()) await nextTurn()
}

/** Fills the socket so that response data is buffered. */
function fill({ stream }: Request): void {
  stream.respond(responseFields, false)
  while (stream.pendingBytes === 0) stream.send(nothing, Buffer.alloc(16_000))
}

describe('a stream listener', () => {
  test('may reset the stream in onSent, and nothing is sent after that', async () => {
    await using server = await TestServer.start()
    const client = await server.client()
    client.send(settings([initialWindowSetting, 10]), headers(1))
    await client.settled()
    const [request] = server.requests as [Request]
    request.stream.respond(responseFields, false)
    request.stream.send(nothing, Buffer.alloc(20))
    request.stream.end([{ name: 'done', value: 'yes' }])
    request.onSent = () => request.stream.reset(8)
    client.send(windowUpdate(1, 100))
    await client.settled()
    expect(client.unread(frameTypes.resetStream, 1)).toHaveLength(1)
    expect(client.unread(frameTypes.headers, 1)).toHaveLength(1)
  })

  test('may send empty parts while the window is closed, and they do not count as pending', async () => {
    await using server = await TestServer.start()
    const client = await server.client()
    client.send(settings([initialWindowSetting, 1]), headers(3))
    await client.settled()
    const [{ stream }] = server.requests as [Request]
    stream.respond(responseFields, false)
    stream.send(nothing, Buffer.alloc(1))
    client.send(settings([initialWindowSetting, 0]))
    await client.settled()
    for (let piece = 0; piece < 33_000; piece++) stream.send(nothing, nothing)
    expect(stream.pendingBytes).toBe(0)
    client.send(get(7))
    await client.settled()
    expect(client.unread(frameTypes.resetStream, 7)).toEqual([])
  })

  test('that throws in onSent closes only its own connection', async () => {
    await using server = await TestServer.start()
    const [first, second] = [await server.client(), await server.client()]
    const open = windowUpdate(0, largestWindow - 65_535)
    first.send(settings([initialWindowSetting, largestWindow]), open, headers(1))
    await first.settled()
    second.send(headers(1))
    await second.settled()
    const [failing, other] = server.requests as [Request, Request]
    fill(failing)
    failing.onSent = mistake
    other.answer(Buffer.from('fine'))
    await untilTrue(() => server.internalErrors.length > 0)
    expect((await second.response(1)).body.toString()).toBe('fine')
    expect(server.internalErrors.splice(0)).toEqual([new Error('mistake')])
  })

  test('that throws in onReset does not stop other listeners from being notified', async () => {
    await using server = await TestServer.start()
    const client = await server.client()
    client.send(headers(1), data(1, 'a'), headers(3))
    await client.settled()
    const [failing, other] = server.requests as [Request, Request]
    failing.onReset = mistake
    client.socket.resetAndDestroy()
    await untilTrue(() => server.closedConnections === 1)
    expect(other.wasReset).toBe(true)
    expect(server.internalErrors.splice(0)).toEqual([new Error('mistake')])
  })
})
