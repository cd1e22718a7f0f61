import { once } from 'node:events'
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2'
import { request as requestTls } from 'node:https'
import { connect as connectTls } from 'node:tls'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { connect } from '../../../src/index.js'
import { Authority, writeIdentity } from '../../support/certificates.js'
import { hostDifferences } from '../../support/host-differences.js'
import { testHost } from '../../support/hosts.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { type HttpMember, readAll, serveHttp } from './http-member.js'

const authority = await Authority.create()
const alice = await authority.issue({ commonName: 'alice' })
const ca = authority.identity.cert

let folder: TemporaryFolder
let plain: HttpMember
let secure: HttpMember

beforeAll(async () => {
  folder = await temporaryFolder('protocols')
  const server = writeIdentity(
    folder.path,
    'server',
    await authority.issue({ commonName: 'server' }),
  )
  const root = writeIdentity(folder.path, 'root', authority.identity)
  plain = await serveHttp()
  secure = await serveHttp(
    '--listen-client-urls',
    'https://127.0.0.1:0',
    '--client-cert-auth',
    '--cert-file',
    server.cert,
    '--key-file',
    server.key,
    '--trusted-ca-file',
    root.cert,
  )
})

afterAll(async () => {
  await plain[Symbol.asyncDispose]()
  await secure[Symbol.asyncDispose]()
  await folder.remove()
})

/** Returns the status and body of a non-gRPC HTTP/2 request. */
async function askHttp2(session: ClientHttp2Session, path: string, body?: unknown) {
  const method = body === undefined ? 'GET' : 'POST'
  const stream = session.request({ ':path': path, ':method': method })
  if (body !== undefined) stream.end(JSON.stringify(body))
  const [headers] = await once(stream, 'response')
  let text = ''
  for await (const part of stream) text += part
  return { status: headers[':status'], text }
}

/** The expected response to a non-gRPC HTTP/2 request, which grpc-js rejects itself. */
const web = hostDifferences.webOverHttp2[testHost]

test('a response of many chunks is the same over HTTP/1.1, HTTP/2 and WebSocket', async () => {
  const value = Buffer.alloc(400_000, 'large').toString('base64')
  const request = { key: btoa('large') }
  await plain.post('/v3/kv/put', { ...request, value })
  const { text } = await plain.post('/v3/kv/range', request)
  expect(JSON.parse(text).kvs[0].value === value).toBe(true)

  const socket = new WebSocket(`ws://127.0.0.1:${plain.port}/v3/kv/range`)
  socket.once('open', () => socket.send(JSON.stringify(request)))
  expect(`${(await once(socket, 'message'))[0]}\n` === text).toBe(true)

  const session = connectHttp2(`http://127.0.0.1:${plain.port}`)
  const overHttp2 = await askHttp2(session, '/v3/kv/range', request)
  session.close()
  expect(overHttp2.status).toBe(web)
  if (web === 200) expect(overHttp2.text === text).toBe(true)
})

test('pipelined requests are canceled when their connection closes', async () => {
  const body = '{"create_request":{"key":"YQ=="}}'
  const head = `POST /v3/watch HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}`
  const streams = () => plain.member.store.watchStatus().streams
  const socket = await plain.open()
  socket.write(`${head}\r\n\r\n${body}`.repeat(3))
  await waitFor('the streams to open', () => streams() === 3)
  socket.destroy()
  await waitFor('the streams to close', () => streams() === 0)
  expect(streams()).toBe(0)
})

test('one port serves gRPC, HTTP/1.1 and HTTP/2', async () => {
  await using client = connect(`127.0.0.1:${plain.port}`)
  await client.put('greeting', 'hello')
  const key = Buffer.from('greeting').toString('base64')
  const answer = await plain.post('/v3/kv/range', { key })
  expect(JSON.parse(answer.text).kvs[0].value).toBe(Buffer.from('hello').toString('base64'))
  const session = connectHttp2(`http://127.0.0.1:${plain.port}`)
  const overHttp2 = await askHttp2(session, '/v3/kv/range', { key })
  session.close()
  expect(overHttp2.status).toBe(web)
  if (web === 200) expect(JSON.parse(overHttp2.text)).toEqual(JSON.parse(answer.text))
})

test('the protocol is detected even if bytes arrive one at a time', async () => {
  const http1 = await plain.open()
  const answer = readAll(http1)
  const request = 'PUT /version HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n'
  http1.setNoDelay()
  for (const byte of request.slice(0, 5)) {
    http1.write(byte)
    // A round trip on another connection ensures that the server has read the byte.
    await plain.get('/livez')
  }
  http1.write(request.slice(5))
  expect(await answer).toMatch(/^HTTP\/1\.1 405 /)
  const http2 = await plain.open()
  http2.write('P')
  await plain.get('/livez')
  http2.write('RI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
  const [settings] = (await once(http2, 'data')) as [Buffer]
  expect(settings[3]).toBe(4)
  http2.destroy()
})

test.each([['h2'], ['http/1.1'], [undefined]])(
  'a TLS client that offers %s is served and identified by its certificate',
  async (protocol) => {
    const offered = protocol === undefined ? {} : { ALPNProtocols: [protocol] }
    const socket = connectTls({ port: secure.port, host: '127.0.0.1', ca, ...alice, ...offered })
    await once(socket, 'secureConnect')
    if (protocol === 'h2') {
      const url = `https://127.0.0.1:${secure.port}`
      const session = connectHttp2(url, { createConnection: () => socket })
      expect((await askHttp2(session, '/version')).status).toBe(web)
      session.destroy()
      return
    }
    const sent = requestTls({ path: '/version', createConnection: () => socket }).end()
    const [response] = await once(sent, 'response')
    expect(response.statusCode).toBe(200)
    socket.destroy()
  },
)

test('closing the member does not wait for idle connections', async () => {
  const server = await serveHttp()
  const socket = await server.open()
  const answer = readAll(socket)
  socket.write('GET /version HTTP/1.1\r\nhost: x\r\n\r\n')
  await once(socket, 'data')
  await server[Symbol.asyncDispose]()
  expect(await answer).toMatch(/^HTTP\/1\.1 200 /)
})
