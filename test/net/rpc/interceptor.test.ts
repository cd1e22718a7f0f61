import { status } from '@grpc/grpc-js'
import { afterEach, describe, expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { CallContext } from '../../../src/net/rpc/call-context.js'
import type { Interceptor } from '../../../src/net/rpc/interceptor.js'
import { type Route, stream, unary } from '../../../src/net/rpc/method.js'
import { hostKinds, runningCalls } from '../../support/hosts.js'
import { collect, type Running, serve, textMethod } from '../../support/test-service.js'
import { waitFor } from '../../support/wait-for.js'

const askPath = '/test.Text/Ask'
const talkPath = '/test.Text/Talk'

describe.each(hostKinds)('interceptors on the %s host', (kind) => {
  let running: Running
  let log: string[]

  const routes: Route[] = [
    unary(textMethod('Ask', 'unary'), (request: string) => {
      log.push(`handler: ${request}`)
      return request
    }),
    stream(textMethod('Talk', 'bidi-stream'), async (requests, sink) => {
      log.push('handler')
      for await (const request of requests) sink.send(request)
    }),
  ]

  afterEach(() => running.close())

  async function serveWith(...interceptors: Interceptor[]): Promise<void> {
    log = []
    running = await serve(kind, routes, interceptors)
  }

  function logging(name: string): Interceptor {
    return () => ({
      onCall(context) {
        log.push(`${name}: call with token ${context.metadata('token')}`)
        context.onEnd((ended) => log.push(`${name}: ended with ${ended.code}`))
      },
      onRequest: (request) => log.push(`${name}: ${request}`),
    })
  }

  test('wait for one that returns a promise, and stop if it rejects', async () => {
    const waiting: Interceptor = () => ({
      async onCall() {
        await Promise.resolve()
        if (log.includes('handler: first')) throw new MetastoreError('permission-denied')
        log.push('waited')
      },
    })
    await serveWith(waiting, logging('next'))
    expect(await running.client.unary(askPath, 'first')).toBe('first')
    await expect(running.client.unary(askPath, 'second')).rejects.toThrow()
    expect(log).toEqual([
      'waited',
      'next: call with token undefined',
      'next: first',
      'handler: first',
      'next: ended with 0',
    ])
  })

  test('run in order before a unary handler', async () => {
    await serveWith(logging('outer'), logging('inner'))
    expect(await running.client.unary(askPath, 'hello')).toBe('hello')
    expect(log).toEqual([
      'outer: call with token undefined',
      'outer: hello',
      'inner: call with token undefined',
      'inner: hello',
      'handler: hello',
      'outer: ended with 0',
      'inner: ended with 0',
    ])
  })

  test('observe the start, each request and the end of a stream', async () => {
    await serveWith(logging('only'))
    const call = running.client.stream(talkPath)
    call.write('a')
    call.write('b')
    call.end()
    expect(await collect(call)).toMatchObject({ responses: ['a', 'b'], status: status.OK })
    expect(log).toEqual([
      'only: call with token undefined',
      'handler',
      'only: a',
      'only: b',
      'only: ended with 0',
    ])
  })

  test('can reject a call before its handler runs', async () => {
    const refuse = () => {
      throw new Error('7 not you')
    }
    await serveWith(logging('outer'), () => ({ onCall: refuse }), logging('inner'))
    const refused = { code: 7, details: '7 not you' }
    await expect(running.client.unary(askPath, 'hello')).rejects.toMatchObject(refused)
    expect(await collect(running.client.stream(talkPath))).toMatchObject({ status: 7 })
    expect(log).toEqual([
      'outer: call with token undefined',
      'outer: hello',
      'outer: ended with 7',
      'outer: call with token undefined',
      'outer: ended with 7',
    ])
  })

  test('can reject a request, which fails the call', async () => {
    const onRequest = (request: unknown) => {
      if (request === 'bad') throw new Error('3 bad request')
    }
    await serveWith(() => ({ onRequest }))
    await expect(running.client.unary(askPath, 'bad')).rejects.toMatchObject({ code: 3 })
    const call = running.client.stream(talkPath)
    for (const request of ['good', 'bad', 'late']) call.write(request)
    expect(await collect(call)).toEqual({
      responses: ['good'],
      status: 3,
      message: '3 bad request',
    })
    await waitFor('no call runs', () => runningCalls(running.host) === 0)
    expect(log).toEqual(['handler'])
  })

  test('can abort a stream at any time', async () => {
    const contexts: CallContext[] = []
    await serveWith(() => ({
      onCall(context) {
        contexts.push(context)
      },
    }))
    const collected = collect(running.client.stream(talkPath))
    await waitFor('the stream begins', () => contexts.length === 1)
    contexts[0]?.abort(new MetastoreError('no-leader'))
    expect(await collected).toMatchObject({ message: 'etcdserver: no leader' })
  })

  test('observe a call that the client cancels', async () => {
    await serveWith(logging('only'))
    const call = running.client.stream(talkPath)
    call.write('a')
    await waitFor('the request comes', () => log.includes('only: a'))
    call.cancel()
    await waitFor('the call ends', () => log.at(-1)?.startsWith('only: ended') === true)
  })

  test('are created once per method and skipped if undefined', async () => {
    const asked: string[] = []
    await serveWith((method) => {
      asked.push(method.path)
      return method.path === askPath ? undefined : logging('talk')(method)
    })
    for (const request of ['a', 'b']) await running.client.unary(askPath, request)
    expect(asked).toEqual([askPath, talkPath])
    expect(log).toEqual(['handler: a', 'handler: b'])
  })

  test('must set the caller before a handler can read it', async () => {
    const seen: unknown[] = []
    const route = unary(textMethod('Ask', 'unary'), (_request, context) => {
      seen.push(context.caller)
      return ''
    })
    const alice = { user: 'alice' }
    const onCall = (context: CallContext) => {
      context.caller = alice
    }
    running = await serve(kind, [route], [() => ({ onCall })])
    await running.client.unary(askPath, '')
    expect(seen).toEqual([alice])
    await running.close()
    running = await serve(kind, [route])
    await expect(running.client.unary(askPath, '')).rejects.toThrow('invariant violated')
  })
})
