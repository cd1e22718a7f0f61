import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { describe, expect, test } from 'vitest'
import { Http1Server } from '../../../src/api/http/transport/http1.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { ClientConnection } from '../../../src/net/rpc/client-connection.js'
import type { HostOptions } from '../../../src/net/rpc/host.js'
import { unary } from '../../../src/net/rpc/method.js'
import { hostKinds, newHost } from '../../support/hosts.js'
import { errorToStatus, textMethod } from '../../support/test-service.js'

const bug = new Error('bug')
function fail(): never {
  throw bug
}

function sendUntilClosed(port: number, text: string): Promise<unknown> {
  const socket = connect(port, '127.0.0.1').on('error', () => {})
  socket.resume().write(text)
  return new Promise((resolve) => socket.once('close', resolve))
}

describe.each(hostKinds)('on the %s host', (kind) => {
  async function start(options: Partial<HostOptions>) {
    const errors: unknown[] = []
    const onInternalError = (error: unknown) => void errors.push(error)
    const routes = [unary(textMethod('Ask', 'unary'), (request) => request)]
    const limits = { maxReceiveBytes: 1000, maxConcurrentStreams: 10 }
    const all = { routes, errorToStatus, ...limits, onInternalError, ...options }
    const host = newHost(kind, all, onInternalError)
    const port = await host.bind('127.0.0.1', 0)
    return { port, errors, [Symbol.asyncDispose]: () => host.destroy() }
  }

  test.each<[string, Partial<HostOptions>]>([
    ['while accepting', { admit: fail }],
    ['in a socket listener', { web: () => ({ accept: fail, serve: fail, drain() {} }) }],
  ])('an exception %s closes only that connection', async (_, options) => {
    await using host = await start(options)
    await sendUntilClosed(host.port, 'GET / HTTP/1.1\r\n')
    await sendUntilClosed(host.port, 'GET / HTTP/1.1\r\n')
    expect(host.errors).toEqual([bug, bug])
  })

  test('an exception in the listener of an outgoing call closes that connection', async () => {
    await using host = await start({})
    const errors: unknown[] = []
    const reason = await new Promise((onLost) => {
      const connection = new ClientConnection({
        host: '127.0.0.1',
        port: host.port,
        clock: systemClock,
        onLost,
        pingIntervalMs: 60_000,
        maxReceiveBytes: 1000,
        onInternalError: (error) => errors.push(error),
      })
      const call = connection.call(
        '/test.Text/Ask',
        {},
        { onMessage: fail, onDrain() {}, onEnd() {} },
      )
      call?.send(Buffer.from('hello'))
      call?.halfClose()
    })
    expect([reason, errors]).toEqual(['internal error: bug', [bug]])
  })
})

test.each<[string, ConstructorParameters<typeof Http1Server>[0]]>([
  ['the handler', fail],
  ['a promise callback', (exchange) => Promise.reject(bug).catch((error) => exchange.fail(error))],
  ['a body listener', (exchange) => exchange.body.on('data', fail)],
])('an exception in %s of an HTTP/1.1 request closes only that connection', async (_, serve) => {
  const errors: unknown[] = []
  const http1 = new Http1Server(serve, (error) => errors.push(error))
  const server = createServer((socket: Socket) => http1.accept(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  await sendUntilClosed(port, 'POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 1\r\n\r\nx')
  http1.drain()
  await new Promise((resolve) => server.close(resolve))
  expect(errors).toEqual([bug])
})
