import { constants, createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2'
import { createServer, type Server } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import type { CallStatus } from '../../../src/net/rpc/call-context.js'
import {
  type ClientCallListener,
  ClientConnection,
} from '../../../src/net/rpc/client-connection.js'
import { stream, unary } from '../../../src/net/rpc/method.js'
import { FakeClock } from '../../support/fake-clock.js'
import { hostKinds } from '../../support/hosts.js'
import { type Running, serve, textMethod } from '../../support/test-service.js'
import { waitFor } from '../../support/wait-for.js'

/** Records a call's events. */
class CallRecorder implements ClientCallListener {
  readonly messages: string[] = []
  readonly ends: CallStatus[] = []
  drains = 0

  onMessage(bytes: Buffer): void {
    this.messages.push(bytes.toString())
  }

  onDrain(): void {
    this.drains++
  }

  onEnd(status: CallStatus): void {
    this.ends.push(status)
  }

  async end(): Promise<CallStatus | undefined> {
    await waitFor('the call has ended', () => this.ends.length > 0)
    return this.ends[0]
  }
}

const opened: ClientConnection[] = []
const losses: string[] = []

function connectTo(port: number, host = '127.0.0.1', onClosing?: () => void): ClientConnection {
  const connection = new ClientConnection({
    host,
    port,
    // It never advances, so a busy machine cannot miss a ping.
    clock: new FakeClock(),
    pingIntervalMs: 50,
    maxReceiveBytes: 1000,
    onLost: (reason) => losses.push(reason),
    ...(onClosing === undefined ? {} : { onClosing }),
  })
  opened.push(connection)
  return connection
}

afterEach(() => {
  for (const connection of opened.splice(0)) connection.destroy()
  losses.length = 0
})

test('a connection can be destroyed as soon as a call ends, as happens on member removal', async () => {
  const server = createHttp2Server()
  server.on('stream', (answered: ServerHttp2Stream) => {
    answered.on('error', () => {})
    answered.respond({ ':status': 200 }, { waitForTrailers: true })
    answered.on('wantTrailers', () => answered.sendTrailers({ 'grpc-status': '7' }))
    answered.end('x')
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const address = server.address()
  const port = typeof address === 'object' && address !== null ? address.port : 0
  // A use-after-free crashes Node only intermittently.
  for (let round = 0; round < 100; round++) {
    const connection = connectTo(port)
    const ended = Array.from({ length: 4 }, () => {
      return new Promise<void>((resolve) => {
        const onEnd = () => {
          connection.destroy()
          resolve()
        }
        connection.call('/a', {}, { onMessage: () => {}, onDrain: () => {}, onEnd })
      })
    })
    await Promise.all(ended)
  }
  await new Promise((resolve) => server.close(resolve))
})

describe.each(hostKinds)('a client of the %s host', (kind) => {
  let running: Running

  afterEach(() => running.close())

  test('makes a unary call with metadata', async () => {
    running = await serve(kind, [
      unary(textMethod('Ask', 'unary'), (request, context) => {
        return `${request}, ${context.metadata('name')}`
      }),
    ])
    const recorder = new CallRecorder()
    const call = connectTo(running.port).call('/test.Text/Ask', { name: 'you' }, recorder)
    call?.send(Buffer.from('hello'))
    call?.halfClose()
    expect(await recorder.end()).toMatchObject({ code: 0, message: '' })
    expect(recorder.messages).toEqual(['hello, you'])
  })

  test('receives the status of a failed call with an arbitrary message', async () => {
    running = await serve(kind, [
      unary(textMethod('Fail', 'unary'), (request) => {
        throw new Error(request)
      }),
    ])
    const connection = connectTo(running.port)
    for (const text of ['9 plain', '7 schön 100 % — ümlaut']) {
      const recorder = new CallRecorder()
      const call = connection.call('/test.Text/Fail', {}, recorder)
      call?.send(Buffer.from(text))
      call?.halfClose()
      expect(await recorder.end()).toMatchObject({ code: Number(text[0]), message: text })
    }
  })

  test('streams in both directions and reports the end after the last message', async () => {
    running = await serve(kind, [
      stream(textMethod('Echo', 'bidi-stream'), async (requests, sink) => {
        for await (const request of requests) sink.send(request)
        throw new Error('5 enough')
      }),
    ])
    const recorder = new CallRecorder()
    const call = connectTo(running.port).call('/test.Text/Echo', {}, recorder)
    const texts = Array.from({ length: 500 }, (_, at) => `${at} `.repeat(1 + (at % 200)))
    for (const text of texts) call?.send(Buffer.from(text))
    call?.halfClose()
    expect(await recorder.end()).toMatchObject({ code: 5, message: '5 enough' })
    expect(recorder.messages).toEqual(texts)
  })

  test('cancels a call and emits no further events', async () => {
    let cancelled = false
    running = await serve(kind, [
      stream(textMethod('Wait', 'bidi-stream'), async (_requests, sink, context) => {
        sink.send('begun')
        await new Promise<void>((resolve) => {
          context.signal.addEventListener('abort', () => resolve())
        })
        cancelled = true
      }),
    ])
    const recorder = new CallRecorder()
    const call = connectTo(running.port).call('/test.Text/Wait', {}, recorder)
    await waitFor('it has begun', () => recorder.messages.length === 1)
    call?.cancel()
    await waitFor('it is cancelled there', () => cancelled)
    expect(recorder.ends).toEqual([])
  })

  test('fails only the call with an oversized message', async () => {
    running = await serve(kind, [
      unary(textMethod('Large', 'unary'), (request) => 'x'.repeat(Number(request))),
    ])
    const connection = connectTo(running.port)
    const ask = (size: string): CallRecorder => {
      const recorder = new CallRecorder()
      const call = connection.call('/test.Text/Large', {}, recorder)
      call?.send(Buffer.from(size))
      call?.halfClose()
      return recorder
    }
    expect(await ask('1001').end()).toMatchObject({
      code: 8,
      message: 'grpc: received message larger than max (1001 vs. 1000)',
    })
    expect(await ask('1000').end()).toMatchObject({ code: 0 })
    expect(losses).toEqual([])
  })

  test('pauses and resumes reading', async () => {
    let room = true
    let sent = 0
    running = await serve(kind, [
      stream(textMethod('Flood', 'bidi-stream'), async (_requests, sink) => {
        for (room = true; room; sent++) room = sink.send('x'.repeat(900))
        await new Promise<void>((resolve) => sink.onDrain(resolve))
      }),
    ])
    const recorder = new CallRecorder()
    const call = connectTo(running.port).call('/test.Text/Flood', {}, recorder)
    call?.pause()
    await waitFor('the server holds back', () => !room)
    expect(recorder.messages.length).toBeLessThan(sent)
    call?.resume()
    expect(await recorder.end()).toMatchObject({ code: 0 })
    expect(recorder.messages.length).toBe(sent)
  })

  test('fails its calls when the connection is destroyed', async () => {
    running = await serve(kind, [
      stream(textMethod('Wait', 'bidi-stream'), async (_requests, sink, context) => {
        sink.send('begun')
        await new Promise<void>((resolve) => {
          context.signal.addEventListener('abort', () => resolve())
        })
      }),
    ])
    const connection = connectTo(running.port)
    const recorder = new CallRecorder()
    connection.call('/test.Text/Wait', {}, recorder)
    await waitFor('it has begun', () => recorder.messages.length === 1)
    connection.destroy()
    connection.destroy()
    expect(await recorder.end()).toMatchObject({ code: 14 })
    expect(connection.call('/test.Text/Wait', {}, recorder)).toBeUndefined()
    expect(losses).toEqual([])
  })
})

describe('a client connection', () => {
  test('to an unreachable server is lost and fails its calls', async () => {
    const server = await listen(createServer())
    const { port } = server.address() as { port: number }
    await new Promise((resolve) => server.close(resolve))
    const recorder = new CallRecorder()
    connectTo(port).call('/test.Text/Ask', {}, recorder)
    expect(await recorder.end()).toMatchObject({ code: 14 })
    await waitFor('it is lost', () => losses.length === 1)
    expect(losses[0]).toContain('ECONNREFUSED')
  })

  test('to a server that does not speak HTTP/2 is lost', async () => {
    const server = await listen(
      createServer((socket) => {
        socket.on('error', () => {})
        socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'.repeat(10))
      }),
    )
    const recorder = new CallRecorder()
    connectTo((server.address() as { port: number }).port).call('/test.Text/Ask', {}, recorder)
    expect(await recorder.end()).toMatchObject({ code: 14 })
    await waitFor('it is lost', () => losses.length === 1)
    server.close()
  })

  test('to a web server fails its calls with the HTTP status', async () => {
    const server = createHttp2Server()
    server.on('stream', (answer) => {
      answer.on('error', () => {})
      answer.respond({ ':status': 404 })
      answer.end('no such page')
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const recorder = new CallRecorder()
    const connection = connectTo((server.address() as { port: number }).port)
    connection.call('/test.Text/Ask', {}, recorder)
    expect(await recorder.end()).toMatchObject({ code: 14, message: 'HTTP status 404' })
    connection.destroy()
    server.close()
  })
})

describe('a client connection to a server that refuses streams', () => {
  test('reports GOAWAY and lets open calls finish', async () => {
    const server = createHttp2Server()
    const answers: ServerHttp2Stream[] = []
    server.on('stream', (answer) => answers.push(answer))
    server.on('session', (session) => session.on('error', () => {}))
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    let closing = false
    const connection = connectTo((server.address() as { port: number }).port, '127.0.0.1', () => {
      closing = true
    })
    const recorder = new CallRecorder()
    connection.call('/test.Text/Ask', {}, recorder)
    await waitFor('the call has come', () => answers.length === 1)
    answers[0]?.session?.goaway()
    await waitFor('it hears of that', () => closing)
    answers[0]?.respond({ ':status': 200, 'grpc-status': '5', 'grpc-message': 'answered' })
    answers[0]?.end()
    expect(await recorder.end()).toEqual({ code: 5, message: 'answered', refused: false })
    server.close()
  })

  test('reports which calls the server has not processed', async () => {
    const server = createHttp2Server()
    server.on('stream', (answer) => {
      answer.on('error', () => {})
      answer.close(constants.NGHTTP2_REFUSED_STREAM)
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const recorder = new CallRecorder()
    const connection = connectTo((server.address() as { port: number }).port)
    connection.call('/test.Text/Ask', {}, recorder)
    expect(await recorder.end()).toMatchObject({ code: 14, refused: true })
    connection.destroy()
    server.close()
  })
})

async function listen(server: Server): Promise<Server> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return server
}
