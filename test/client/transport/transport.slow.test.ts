import { constants, createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2'
import { createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { connectStore } from '../../../src/client/index.js'
import { connect } from '../../../src/index.js'
import { TopicsService } from '../../../src/wire/generated/services.js'
import { createMetastore } from '../../support/embedded-server.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { take } from '../client-fixture.js'
import { listen, proxyTo, respondEmpty, scriptedServer } from './scripted-servers.js'

const megabyte = Buffer.alloc(1_000_000, 'x')

afterEach(() => {
  vi.unstubAllEnvs()
  vi.useRealTimers()
})

describe('the network transport', () => {
  test('acknowledges 40 concurrent puts of 1 MB', async () => {
    await using server = await createMetastore()
    await using client = connect(server.endpoints, { timeoutMs: 60_000 }).bytes()
    const puts = Array.from({ length: 40 }, (_, at) => client.put(`key/${at}`, megabyte))
    expect(new Set(await Promise.all(puts)).size).toBe(40)
    expect((await server.store.range({ key: Buffer.from('key/0') })).header?.revision).toBe(41)
  })

  test('receives 8 MB in one round trip', async () => {
    await using server = await createMetastore()
    for (let at = 0; at < 8; at++) await server.client.bytes().put(`key/${at}`, megabyte)
    // The longest delay possible: once the response has begun, no window update gets through.
    const proxy = proxyTo(server.endpoints[0], (from, to) => {
      from.on('data', (bytes) => to.bytesRead < 10_000 && to.write(bytes))
    })
    await using client = connect(await listen(proxy)).bytes()
    expect(await client.list('key/')).toHaveLength(8)
  })

  test.for<[string, (stream: ServerHttp2Stream) => void]>([
    ['drops the connection', (stream) => stream.session?.destroy()],
    ['cancels the stream', (stream) => stream.close(constants.NGHTTP2_CANCEL)],
    ['fails the stream', (stream) => stream.close(constants.NGHTTP2_INTERNAL_ERROR)],
    ['is overloaded', (stream) => stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM)],
    ['sends no status', (stream) => stream.respond({}, { endStream: true })],
    [
      'relays a text that grpc-js uses for unsent requests',
      (stream) =>
        stream.respond(
          { 'grpc-status': '14', 'grpc-message': 'No connection established' },
          { endStream: true },
        ),
    ],
    ['is a failing proxy', (stream) => stream.respond({ ':status': 502 }, { endStream: true })],
  ])('does not repeat a write if the server %s', async ([, fail]) => {
    const { seen, endpoint } = await scriptedServer((stream, count) =>
      count === 1 ? fail(stream) : respondEmpty(stream),
    )
    await using client = connect(endpoint)
    await expect(client.put('key', 'value')).rejects.toMatchObject({ code: 'connection-lost' })
    expect(seen.requests).toBe(1)
    expect(await client.put('key', 'value')).toBe(7)
  })

  test('repeats a write whose stream was refused', async () => {
    const { seen, endpoint } = await scriptedServer((stream, count) =>
      count < 3 ? stream.close(constants.NGHTTP2_REFUSED_STREAM) : respondEmpty(stream),
    )
    await using client = connect(endpoint)
    expect(await client.put('key', 'value')).toBe(7)
    expect(seen.requests).toBe(3)
  })

  test('reports each attempt that it repeats', async () => {
    const { endpoint } = await scriptedServer((stream, count) =>
      count < 3 ? stream.close(constants.NGHTTP2_REFUSED_STREAM) : respondEmpty(stream),
    )
    const store = connectStore([endpoint], {})
    const onRetry = vi.fn()
    await store.call(TopicsService.read, {}, { onRetry }).finally(() => store.close())
    expect(onRetry).toHaveBeenCalledTimes(2)
  })

  test('repeats a large write that was refused while it was being sent', async () => {
    let streams = 0
    const server = createHttp2Server().on('stream', (stream: ServerHttp2Stream) => {
      stream.on('error', () => {})
      if (++streams === 1) stream.close(constants.NGHTTP2_REFUSED_STREAM)
      else stream.resume().on('end', () => respondEmpty(stream))
    })
    await using client = connect(await listen(server)).bytes()
    expect(await client.put('key', megabyte)).toBe(7)
  })

  test('ignores proxies in the environment', async () => {
    let connections = 0
    const proxy = await listen(createServer(() => connections++))
    for (const name of ['grpc_proxy', 'https_proxy', 'http_proxy'])
      vi.stubEnv(name, `http://${proxy}`)
    for (const name of ['no_grpc_proxy', 'no_proxy']) vi.stubEnv(name, '')
    await using server = await createMetastore()
    await using client = connect(server.endpoints)
    expect([await client.put('key', 'value'), connections]).toEqual([2, 0])
  })

  test('connects to a Unix socket and to a host name', async () => {
    await using folder = await temporaryFolder('client')
    await using server = await createMetastore()
    const [endpoint = ''] = server.endpoints
    await using bySocket = connect(await listen(proxyTo(endpoint), join(folder.path, 'socket')))
    await using byName = connect(endpoint.replace('127.0.0.1', 'localhost'))
    await bySocket.put('key', 'value')
    expect(await byName.get('key')).toBe('value')
    const missing = join(folder.path, 'missing')
    await using lost = connect(`unix://${missing}`, { dialTimeoutMs: 1 })
    await expect(lost.get('key')).rejects.toMatchObject({
      code: 'unreachable',
      message: expect.stringContaining(
        `cannot reach ${missing}: connect ENOENT ${missing}; restart that server`,
      ),
    })
  })

  test('keeps its connection when fake timers advance, and reconnects under them', async () => {
    await using server = await createMetastore()
    const sockets: Socket[] = []
    const proxy = proxyTo(server.endpoints[0]).on('connection', (socket) => sockets.push(socket))
    await using client = connect(await listen(proxy))
    vi.useFakeTimers()
    const changes = client.watch('key')
    await client.put('key', 'one')
    vi.advanceTimersByTime(3_600_000)
    await client.put('key', 'two')
    expect(sockets).toHaveLength(1)
    sockets[0]?.destroy()
    await server.client.put('key', 'three')
    expect((await take(changes, 3)).map(({ value }) => value)).toEqual(['one', 'two', 'three'])
  })
})
