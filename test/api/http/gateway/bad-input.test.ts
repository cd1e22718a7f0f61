import { once } from 'node:events'
import { pipeline } from 'node:stream/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { waitFor } from '../../../support/wait-for.js'
import { type HttpMember, readAll, serveHttp } from '../http-member.js'

const key = 'YQ=='

let server: HttpMember

beforeAll(async () => {
  server = await serveHttp()
})

afterAll(() => server[Symbol.asyncDispose]())

/** Checks that the server still serves other clients. */
async function expectServed(): Promise<void> {
  const { status } = await server.post('/v3/kv/put', { key })
  expect(status).toBe(200)
}

describe('a request body', () => {
  test.each([
    ['that is not JSON', 'greeting=hello', 3, /invalid character 'g'/],
    ['with a malformed object', '{"key": nothing}', 3, /malformed JSON/],
    ['that is truncated', '{"key":', 3, /unexpected EOF/],
    ['with a list', '[{"key":"YQ=="}]', 3, /invalid character '\['/],
    ['with a number for bytes', '{"key":5}', 3, /RangeRequest\.key/],
    ['that is too long', JSON.stringify({ key: 'a'.repeat(5_000_000) }), 8, /exceeds \d+ bytes/],
  ])('%s is rejected', async (_what, body, code, message) => {
    const answer = await server.post('/v3/kv/range', body)
    const text = expect.stringMatching(message)
    const error_code = code === 8 ? 'request-too-large' : undefined
    expect(JSON.parse(answer.text)).toEqual({ code, message: text, error: text, error_code })
    expect(answer.status).toBe(code === 8 ? 429 : 400)
    await expectServed()
  })

  test('with too deeply nested transactions is rejected', async () => {
    const depth = 20_000
    const body = `${'{"success":[{"request_txn":'.repeat(depth)}{}${'}]}'.repeat(depth)}`
    expect((await server.post('/v3/kv/txn', body)).status).toBe(400)
    await expectServed()
  })

  test('has its unknown fields ignored', async () => {
    const answer = await server.post('/v3/kv/put', '{"key":"YQ==","x":1,"__proto__":{}}')
    expect(answer.status).toBe(200)
  })

  test('that never ends is read up to the limit, then the connection is closed', async () => {
    const socket = await server.open()
    const answer = readAll(socket)
    socket.write('POST /v3/kv/put HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n')
    const chunk = `10000\r\n${'{'.repeat(0x10000)}\r\n`
    const endless = function* () {
      for (;;) yield chunk
    }
    await pipeline(endless, socket).catch(() => {})
    await answer
    expect(socket.bytesWritten).toBeLessThan(50_000_000)
    await expectServed()
  })
})

describe('a client', () => {
  test('that sends too many headers is rejected', async () => {
    const socket = await server.open()
    const answer = readAll(socket)
    const fields = Array.from({ length: 5000 }, (_, at) => `x-${at}: ${'y'.repeat(20)}\r\n`)
    socket.write(`GET /version HTTP/1.1\r\nhost: localhost\r\n${fields.join('')}\r\n`)
    expect(await answer).toMatch(/^HTTP\/1\.1 431 /)
    await expectServed()
  })

  test('that pipelines requests gets the responses in order', async () => {
    const socket = await server.open()
    const answer = readAll(socket)
    const request = (path: string, more = '') =>
      `GET ${path} HTTP/1.1\r\nhost: localhost\r\n${more}\r\n`
    const paths = Array.from({ length: 200 }, (_, at) => (at % 2 === 0 ? '/livez' : '/nowhere'))
    const last = request('/version', 'connection: close\r\n')
    socket.write(`${paths.map((path) => request(path)).join('')}${last}`)
    const statuses = [...(await answer).matchAll(/^HTTP\/1\.1 (\d+)/gm)].map(([, status]) => status)
    expect(statuses).toEqual([...paths.map((path) => (path === '/livez' ? '200' : '404')), '200'])
  })

  test('that pipelines writes of different sizes has them applied in order', async () => {
    const socket = await server.open()
    const answer = readAll(socket)
    const put = (value, more = '') => {
      const body = JSON.stringify({ key, value })
      return `POST /v3/kv/put HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n${more}\r\n${body}`
    }
    const invalid = put(5)
    const puts = [8000, 4, 20_000, 4, 200_000].map((length) => put('a'.repeat(length)))
    socket.write(puts.join(invalid) + put('', 'connection: close\r\n'))
    const revisions = [...(await answer).matchAll(/"revision":"(\d+)"/g)].map(([, at]) =>
      Number(at),
    )
    expect(revisions.map((revision) => revision - revisions[0])).toEqual([0, 1, 2, 3, 4, 5])
  })

  test.each(['websocket', 'h2c'])(
    'that requests an upgrade to %s stays on HTTP/1.1',
    async (to) => {
      const headers = { connection: 'upgrade', upgrade: to }
      expect((await server.get('/version', headers)).status).toBe(200)
    },
  )

  test('that requests a tunnel is disconnected', async () => {
    const socket = await server.open()
    const answer = readAll(socket)
    socket.write('CONNECT example.org:80 HTTP/1.1\r\nhost: example.org\r\n\r\n')
    expect(await answer).toBe('')
    await expectServed()
  })

  test('that disconnects before the response cancels the call', async () => {
    const socket = await server.open()
    const body = JSON.stringify({ create_request: { key } })
    const length = Buffer.byteLength(body)
    socket.write(`POST /v3/watch HTTP/1.1\r\nhost: x\r\ncontent-length: ${length}\r\n\r\n${body}`)
    await once(socket, 'data')
    expect(server.member.store.watchStatus().watchers).toBe(1)
    socket.destroy()
    await waitFor('the watch ends', () => server.member.store.watchStatus().watchers === 0)
  })
})

test.each([
  '/../../../etc/passwd',
  '/v3/../../etc/passwd',
  '/%2e%2e/%2e%2e/etc/passwd',
  '/v3/kv/..%2f..%2fpackage.json',
  '//etc/passwd',
  '/livez/__proto__',
  '/v3/constructor',
])('%s is not found', async (path) => {
  const answer = await server.get(path)
  expect(answer.status).toBe(404)
  expect(answer.text).not.toContain('root:')
})
