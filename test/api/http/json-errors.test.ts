import { expect, test } from 'vitest'
import { serveHttp } from './http-member.js'

test('JSON errors also have the fields of etcd 3.4 and 3.5', async () => {
  await using served = await serveHttp()
  for (const [status, code, response] of [
    [400, 9, await served.post('/v3/auth/authenticate', { name: 'app', password: 'secret' })],
    [404, 5, await served.post('/v3/nothing', {})],
    [501, 12, await served.get('/v3/kv/range')],
  ] as const) {
    const { message, ...rest } = JSON.parse(response.text)
    expect([response.status, rest]).toStrictEqual([status, { code, error: message }])
  }
  expect(JSON.parse((await served.post('/v3/watch', '{')).text)).toEqual({
    error: { code: 3, message: 'unexpected EOF', grpc_code: 3, http_code: 400 },
  })
})

test("a JSON error has its code and fields, beside the text that 0.11.0's web UI matches", async () => {
  await using served = await serveHttp()
  const { status, text } = await served.post('/v3/kv/range', {}, { origin: 'http://other.example' })
  const message =
    'requests from origin http://other.example are not allowed; use --cors http://other.example to allow them'
  expect(status).toBe(403)
  expect(JSON.parse(text)).toEqual({
    code: 7,
    message,
    error: message,
    error_code: 'permission-denied',
    error_fields: { missingSetting: '--cors http://other.example' },
  })
})
