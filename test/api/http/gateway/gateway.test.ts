import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { waitFor } from '../../../support/wait-for.js'
import { type HttpMember, serveHttp } from '../http-member.js'

let server: HttpMember

beforeAll(async () => {
  server = await serveHttp()
})

afterAll(() => server[Symbol.asyncDispose]())

const base64 = (text: string) => Buffer.from(text).toString('base64')

test('?utf8=1 lets keys and values be plain text', async () => {
  await server.post('/v3/kv/put?utf8=1', { key: 'größe', value: '1,80 m "nett"' })
  const plain = await server.post('/v3/kv/range?utf8=1', { key: 'größe' })
  expect(JSON.parse(plain.text).kvs).toMatchObject([{ key: 'größe', value: '1,80 m "nett"' }])
  const usual = await server.post('/v3/kv/range', { key: base64('größe') })
  expect(JSON.parse(usual.text).kvs).toMatchObject([{ value: base64('1,80 m "nett"') }])
})

test('?utf8=1 uses base64 for binary data', async () => {
  const value = { base64: Buffer.of(0xff, 0, 1).toString('base64') }
  const put = { request_put: { key: 'bytes', value } }
  const txn = { success: [put, { requestRange: { key: 'bytes' } }] }
  const answer = await server.post('/v3/kv/txn?utf8=1', txn)
  const [, { response_range: range }] = JSON.parse(answer.text).responses
  expect(range.kvs).toMatchObject([{ key: 'bytes', value }])
})

test('a watch streams one line per response', async () => {
  const options = { host: '127.0.0.1', port: server.port, method: 'POST', path: '/v3/watch?utf8=1' }
  const sent = request(options)
  sent.write('{"create_request":{"key":"a"}}')
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  const lines = response.setEncoding('utf8')[Symbol.asyncIterator]()
  const next = async () => JSON.parse((await lines.next()).value).result
  expect(await next()).toMatchObject({ created: true })
  await server.post('/v3/kv/put?utf8=1', { key: 'a', value: '1' })
  expect(await next()).toMatchObject({ events: [{ kv: { key: 'a', value: '1' } }] })
  sent.write('\n{"create_request":{"key":"b","watch_id":"7"}}')
  expect(await next()).toMatchObject({ created: true, watch_id: '7' })
  sent.destroy()
  await waitFor('both watches end', () => server.member.store.watchStatus().watchers === 0)
})

test('events are not buffered for a slow watcher', async () => {
  const socket = await server.open()
  const body = '{"create_request":{"key":"AA==","range_end":"AA=="}}'
  const length = `content-length: ${body.length}`
  socket.write(`POST /v3/watch HTTP/1.1\r\nhost: x\r\n${length}\r\n\r\n${body}`)
  await once(socket, 'data')
  socket.pause()
  const value = Buffer.alloc(1_000_000).toString('base64')
  const isBehind = () => server.member.store.watchStatus().behind === 1
  for (let put = 0; put < 100 && !isBehind(); put++) {
    expect((await server.post('/v3/kv/put', { key: base64('large'), value })).status).toBe(200)
  }
  expect(isBehind()).toBe(true)
  socket.destroy()
})

test('--enable-grpc-gateway=false disables only the gateway', async () => {
  await using without = await serveHttp('--enable-grpc-gateway=false')
  expect((await without.post('/v3/kv/range', { key: 'YQ==' })).status).toBe(404)
  expect((await without.get('/version')).status).toBe(200)
})

test('--listen-metrics-urls serves health checks but not the API', async () => {
  await using both = await serveHttp('--listen-metrics-urls', 'http://127.0.0.1:0')
  const [url = ''] = both.member.metricsUrls
  expect((await fetch(`${url}/health`)).status).toBe(200)
  expect((await fetch(`${url}/readyz`)).status).toBe(200)
  expect((await fetch(`${url}/v3/kv/range`, { method: 'POST', body: '{}' })).status).toBe(404)
  expect((await both.get('/health')).status).toBe(200)
})
