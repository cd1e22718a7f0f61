import { once } from 'node:events'
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2'
import type { AddressInfo } from 'node:net'
import {
  type ConnectionOptions,
  connect,
  createServer,
  type Server,
  type TLSSocket,
} from 'node:tls'
import { credentials, status } from '@grpc/grpc-js'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Host, HostOptions } from '../../../src/net/rpc/host.js'
import {
  type StreamHandler,
  stream,
  type UnaryHandler,
  unary,
} from '../../../src/net/rpc/method.js'
import type { Identity } from '../../../src/net/tls/certificates.js'
import { selfSigned } from '../../support/certificates.js'
import { hostKinds, newHost, runningCalls } from '../../support/hosts.js'
import {
  collect,
  deferred,
  errorToStatus,
  framed,
  openRaw,
  sendNumbered,
  TextClient,
  textMethod,
} from '../../support/test-service.js'
import { waitFor } from '../../support/wait-for.js'

const megabyte = 1024 * 1024
const askPath = '/test.Text/Ask'
const talkPath = '/test.Text/Talk'
const identity = await selfSigned()

describe.each(hostKinds)('the %s host over TLS', (kind) => {
  let answer: UnaryHandler<string, string>
  let handle: StreamHandler<string, string>
  let host: Host
  let server: Server
  let port: number
  let client: TextClient
  const sockets: TLSSocket[] = []
  const internalErrors: unknown[] = []

  beforeEach(async () => {
    answer = (request) => request
    handle = async (requests, sink) => {
      for await (const request of requests) sink.send(request)
      sink.send('bye')
    }
    const hostOptions: HostOptions = {
      routes: [
        unary(textMethod('Ask', 'unary'), (...call: Parameters<typeof answer>) => answer(...call)),
        stream(textMethod('Talk', 'bidi-stream'), (...call) => handle(...call)),
      ],
      errorToStatus,
      maxReceiveBytes: 8 * megabyte,
      maxConcurrentStreams: 1000,
    }
    host = newHost(kind, hostOptions, (error) => internalErrors.push(error))
    const options = {
      ...identity,
      ALPNProtocols: ['h2', 'http/1.1'],
      noDelay: true,
      ca: identity.cert,
      requestCert: true,
      rejectUnauthorized: false,
    }
    server = createServer(options, (socket) => host.accept(socket))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    port = (server.address() as AddressInfo).port
    client = new TextClient(port, credentials.createSsl(Buffer.from(identity.cert)))
  })

  afterEach(async () => {
    client.close()
    for (const socket of sockets.splice(0)) socket.destroy()
    await host.close({ graceMs: 100 })
    await new Promise((resolve) => server.close(resolve))
    expect(internalErrors.splice(0)).toEqual([])
  })

  async function open(options: ConnectionOptions = { ALPNProtocols: ['h2'] }): Promise<TLSSocket> {
    const socket = connect({ port, host: '127.0.0.1', ca: identity.cert, ...options })
    sockets.push(socket)
    socket.on('error', () => {})
    await once(socket, 'secureConnect')
    return socket
  }

  function openSession(socket: TLSSocket): ClientHttp2Session {
    const session = connectHttp2(`https://127.0.0.1:${port}`, { createConnection: () => socket })
    session.on('error', () => {})
    return session
  }

  test('serves many concurrent unary calls', async () => {
    const requests = Array.from({ length: 300 }, (_, index) => `${index}`)
    const answers = await Promise.all(requests.map((request) => client.unary(askPath, request)))
    expect(answers).toEqual(requests)
  })

  test('exposes a trusted client certificate to the handler', async () => {
    const names: unknown[] = []
    answer = (request, { peer }) => {
      names.push(peer.certificate?.subject.CN)
      return request
    }
    await client.unary(askPath, '')
    const pem = (each: Identity) =>
      [identity.cert, each.key, each.cert].map((text) => Buffer.from(text))
    for (const shown of [identity, await selfSigned()]) {
      const [root, key, cert] = pem(shown)
      const known = new TextClient(port, credentials.createSsl(root, key, cert))
      await known.unary(askPath, '')
      known.close()
    }
    expect(names).toEqual([undefined, 'test', undefined])
  })

  test('transfers 2 MB messages in both directions', async () => {
    const large = 'l'.repeat(2 * megabyte)
    const answers = await Promise.all([1, 2, 3].map(() => client.unary(askPath, large)))
    expect(answers.every((answer) => answer === large)).toBe(true)
  })

  test('runs streaming calls to completion', async () => {
    const call = client.stream(talkPath)
    for (const request of ['a', 'b', 'c']) call.write(request)
    call.end()
    expect(await collect(call)).toEqual({
      responses: ['a', 'b', 'c', 'bye'],
      status: status.OK,
      message: '',
    })
  })

  test('applies backpressure to the handler without losing data', async () => {
    const total = 3000
    const heldBack = deferred<number>()
    handle = (_requests, sink) => sendNumbered(sink, total, heldBack.resolve)
    const call = client.stream(talkPath)
    call.pause()
    expect(await heldBack.promise).toBeLessThan(total)
    const collected = collect(call)
    call.resume()
    const { responses } = await collected
    expect(responses.map((response) => Number.parseInt(response, 10))).toEqual(
      Array.from({ length: total }, (_, index) => index),
    )
  })

  test('aborts a call when its client disconnects', async () => {
    const running = deferred()
    handle = async (requests) => {
      running.resolve()
      for await (const _ of requests);
    }
    const socket = await open()
    const call = openRaw(openSession(socket), talkPath)
    call.on('error', () => {})
    call.write(framed('hello'))
    await running.promise
    socket.destroy()
    await waitFor('no call runs', () => runningCalls(host) === 0)
    expect(await client.unary(askPath, 'others go on')).toBe('others go on')
  })

  test('closes a connection that the client has half-closed', async () => {
    const running = deferred()
    answer = () => {
      running.resolve()
      return new Promise(() => {})
    }
    const socket = await open()
    const call = openRaw(openSession(socket), askPath)
    call.on('error', () => {})
    call.write(framed('hello'))
    await running.promise
    socket.end()
    await once(socket, 'close')
  })

  test.each([
    ['offers another protocol', ['http/1.1']],
    ['offers no protocol', undefined],
  ])('closes the connection of a client that %s', async (_name, ALPNProtocols) => {
    const socket = await open({ ALPNProtocols })
    const received: Buffer[] = []
    socket.on('data', (bytes: Buffer) => received.push(bytes))
    await once(socket, 'close')
    expect(Buffer.concat(received).length).toBe(0)
    expect(await client.unary(askPath, 'others go on')).toBe('others go on')
  })

  test('lets calls finish on shutdown before closing their connections', async () => {
    const goOn = deferred()
    const running = deferred()
    answer = async () => {
      running.resolve()
      await goOn.promise
      return 'at last'
    }
    const answered = client.unary(askPath, 'wait')
    await running.promise
    const closed = host.close({ graceMs: 10_000 })
    goOn.resolve()
    expect(await answered).toBe('at last')
    await closed
  })
})
