import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { connect, createServer, type Socket } from 'node:net'
import { status } from '@grpc/grpc-js'
import { afterEach, describe, expect, test } from 'vitest'
import { stream, unary } from '../../../src/net/rpc/method.js'
import { hostKinds } from '../../support/hosts.js'
import {
  collect,
  deferred,
  framed,
  makeHost,
  openRaw,
  type Running,
  serve,
  TextClient,
  textMethod,
} from '../../support/test-service.js'
import { FrameCaller } from './frame-caller.js'

describe.each(hostKinds)('the %s host', (kind) => {
  const ask = unary(textMethod('Ask', 'unary'), (request: string) => request)
  let running: Running

  afterEach(() => running.close())

  test('a successful call ends with the same two trailers as in etcd', async () => {
    running = await serve(kind, [ask])
    const session = connectHttp2(`http://127.0.0.1:${running.port}`)
    const call = openRaw(session, '/test.Text/Ask').end(framed('hello')).resume()
    const [trailers] = await once(call, 'trailers')
    session.close()
    expect(Object.entries(trailers)).toEqual([
      ['grpc-status', '0'],
      ['grpc-message', ''],
    ])
  })

  describe('a call without a route', () => {
    test.each([
      ['/test.Text/Nothing', 'unknown method Nothing for service test.Text'],
      ['/test.Other/Ask', 'unknown service test.Other'],
    ])('to %s is UNIMPLEMENTED', async (path, details) => {
      running = await serve(kind, [ask])
      await expect(running.client.unary(path, '')).rejects.toMatchObject({
        code: status.UNIMPLEMENTED,
        details,
      })
      expect(await collect(running.client.stream(path))).toMatchObject({
        status: status.UNIMPLEMENTED,
        message: details,
      })
    })

    test('with a malformed path is UNIMPLEMENTED', async () => {
      running = await serve(kind, [ask])
      const session = connectHttp2(`http://127.0.0.1:${running.port}`)
      const call = openRaw(session, '/nothing')
      const [headers] = await once(call, 'response')
      expect(headers).toMatchObject({ 'grpc-status': '12' })
      expect(decodeURIComponent(headers['grpc-message'])).toBe('malformed method name: "/nothing"')
      session.close()
    })

    test('is never started on a non-HTTP/2 connection, which is closed', async () => {
      running = await serve(kind, [ask])
      const socket = connect(running.port, '127.0.0.1')
      socket.on('error', () => {})
      socket.write('not http/2 at all\r\n\r\n'.repeat(10))
      socket.resume()
      await once(socket, 'close')
      expect(await running.client.unary('/test.Text/Ask', 'still here')).toBe('still here')
    })
  })

  describe('binding', () => {
    test('serves the same routes on several addresses', async () => {
      running = await serve(kind, [ask])
      const second = await running.host.bind('127.0.0.1', 0)
      expect(second).not.toBe(running.port)
      const client = new TextClient(second)
      expect(await client.unary('/test.Text/Ask', 'second')).toBe('second')
      expect(await running.client.unary('/test.Text/Ask', 'first')).toBe('first')
      client.close()
    })

    test('fails with an error that names the address if it is in use', async () => {
      running = await serve(kind, [ask])
      await expect(running.host.bind('127.0.0.1', running.port)).rejects.toMatchObject({
        code: 'address-unusable',
        message: `cannot listen on 127.0.0.1:${running.port}: the address is already in use`,
      })
      expect(await running.client.unary('/test.Text/Ask', 'still here')).toBe('still here')
    })

    test('fails on a non-local address', async () => {
      running = await serve(kind, [ask])
      await expect(running.host.bind('203.0.113.7', 0)).rejects.toMatchObject({
        code: 'address-unusable',
        message: 'cannot listen on 203.0.113.7:0: the address is not available on this machine',
      })
    })

    test('is rejected after the host has closed', async () => {
      running = await serve(kind, [ask])
      await running.host.close({ graceMs: 0 })
      await expect(running.host.bind('127.0.0.1', 0)).rejects.toMatchObject({
        code: 'server-stopped',
      })
    })

    test('duplicate routes are rejected', () => {
      expect(() => makeHost(kind, [ask, ask])).toThrow('duplicate route for /test.Text/Ask')
    })
  })

  describe('accepting', () => {
    test('serves a connection that was accepted elsewhere', async () => {
      running = await serve(kind, [ask])
      const listener = createServer((socket) => running.host.accept(socket))
      await once(listener.listen(0, '127.0.0.1'), 'listening')
      const address = listener.address()
      const client = new TextClient(typeof address === 'object' ? (address?.port ?? 0) : 0)
      expect(await client.unary('/test.Text/Ask', 'handed over')).toBe('handed over')
      client.close()
      listener.close()
    })

    test('destroys a connection after the host has closed', async () => {
      running = await serve(kind, [ask])
      await running.host.close({ graceMs: 0 })
      const accepted = deferred<Socket>()
      const listener = createServer(accepted.resolve)
      await once(listener.listen(0, '127.0.0.1'), 'listening')
      const address = listener.address()
      connect(typeof address === 'object' ? (address?.port ?? 0) : 0, '127.0.0.1')
      const socket = await accepted.promise
      running.host.accept(socket)
      expect(socket.destroyed).toBe(true)
      listener.close()
    })
  })

  describe('closing', () => {
    test('lets a unary call finish and accepts no new connections', async () => {
      const started = deferred()
      const release = deferred<string>()
      running = await serve(kind, [
        unary(textMethod('Wait', 'unary'), () => {
          started.resolve()
          return release.promise
        }),
      ])
      const call = running.client.unary('/test.Text/Wait', '')
      await started.promise
      const closed = running.host.close({ graceMs: 20_000 })
      const late = connect(running.port, '127.0.0.1')
      const [error] = await once(late, 'error')
      expect(error).toMatchObject({ code: 'ECONNREFUSED' })
      release.resolve('in time')
      expect(await call).toBe('in time')
      await closed
    })

    test('aborts a streaming call immediately', async () => {
      const started = deferred()
      running = await serve(kind, [
        stream(textMethod('Talk', 'bidi-stream'), async (requests) => {
          started.resolve()
          for await (const _ of requests);
        }),
      ])
      const collected = collect(running.client.stream('/test.Text/Talk'))
      await started.promise
      await running.host.close({ graceMs: 20_000 })
      expect(await collected).toMatchObject({ message: 'etcdserver: server stopped' })
    })

    test('lets a brief stream finish', async () => {
      const started = deferred()
      const release = deferred()
      const method = { ...textMethod('Talk', 'server-stream'), isBrief: true as const }
      running = await serve(kind, [
        stream(method, async (_requests, sink) => {
          started.resolve()
          await release.promise
          sink.send('in time')
        }),
      ])
      const collected = collect(running.client.stream('/test.Text/Talk').end('a'))
      await started.promise
      const closed = running.host.close({ graceMs: 20_000 })
      release.resolve()
      expect(await collected).toMatchObject({ status: 0, responses: ['in time'] })
      await closed
    })

    test("sends a streaming call's status even if the handler ignores the error", async () => {
      const started = deferred()
      running = await serve(kind, [
        stream(textMethod('Talk', 'bidi-stream'), async (_requests, _sink, context) => {
          started.resolve()
          await new Promise<void>((resolve) => context.signal.addEventListener('abort', resolve))
        }),
      ])
      const collected = collect(running.client.stream('/test.Text/Talk'))
      await started.promise
      await running.host.close({ graceMs: 20_000 })
      expect(await collected).toMatchObject({ message: 'etcdserver: server stopped' })
    })

    test('aborts a unary call after the grace period, and waits for its status', async () => {
      const started = deferred()
      running = await serve(kind, [
        unary(textMethod('Wait', 'unary'), (_request, context) => {
          started.resolve()
          return new Promise((_resolve, reject) => {
            context.signal.addEventListener('abort', () => reject(context.signal.reason))
          })
        }),
      ])
      const call = running.client.unary('/test.Text/Wait', '')
      const refused = expect(call).rejects.toMatchObject({ details: 'etcdserver: server stopped' })
      await started.promise
      await running.host.close({ graceMs: 10 })
      await refused
    })

    test('destroys the connection if a handler never returns', async () => {
      const started = deferred()
      running = await serve(kind, [
        unary(textMethod('Wait', 'unary'), () => {
          started.resolve()
          return new Promise<string>(() => {})
        }),
      ])
      const call = running.client.unary('/test.Text/Wait', '')
      const refused = expect(call).rejects.toBeDefined()
      await started.promise
      await running.host.close({ graceMs: 10 })
      await refused
    })

    test('closes an idle connection', async () => {
      running = await serve(kind, [ask])
      const socket = connect(running.port, '127.0.0.1')
      await once(socket, 'connect')
      const closed = once(socket, 'close')
      socket.resume()
      await running.host.close({ graceMs: 20_000 })
      await closed
    })

    test('is idempotent', async () => {
      running = await serve(kind, [ask])
      expect(await running.client.unary('/test.Text/Ask', 'a')).toBe('a')
      const first = running.host.close({ graceMs: 20_000 })
      expect(running.host.close({ graceMs: 20_000 })).toBe(first)
      await first
      await running.host.close({ graceMs: 20_000 })
    })
  })
})

/** The test service's status code for errors that do not have one. */
const unknownStatus = 2

test('the built-in host does not wait for half-open clients', async () => {
  const started = deferred()
  const running = await serve('own', [
    stream(textMethod('Talk', 'bidi-stream'), async (requests) => {
      started.resolve()
      for await (const _ of requests);
    }),
  ])
  const caller = await FrameCaller.connect(running.port)
  const call = caller.begin('/test.Text/Talk')
  await started.promise
  // If the host waited, the test would time out.
  await running.host.close({ graceMs: 3_600_000 })
  expect((await caller.ending(call)).code).toBe(unknownStatus)
  caller.client.close()
  await running.close()
})
