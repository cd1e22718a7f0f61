import { afterAll, beforeAll, expect, test } from 'vitest'
import { type HttpMember, serveHttp } from '../http-member.js'

let server: HttpMember
beforeAll(async () => {
  server = await serveHttp()
})
afterAll(() => server.member.close())

const post = (path: string, body: object, timeout: string) =>
  server.post(`/v3/${path}?utf8=1`, body, { 'grpc-timeout': timeout })

test('Grpc-Timeout cancels a stream', async () => {
  const { text } = await post('watch', { create_request: { key: 'a' } }, '20m')
  expect(text).toContain('{"error":{"code":4,')
  expect(text).toContain('"grpc_code":4,"http_code":504}}')
})

test('Grpc-Timeout cancels a request that waits', async () => {
  await post('lock/lock', { name: 'held' }, '0S')
  expect((await post('lock/lock', { name: 'held' }, '20m')).status).toBe(504)
})

test.each(['0S', '30000000000n', '99999999H'])(
  'Grpc-Timeout %s does not expire',
  async (timeout) => {
    expect((await post('kv/put', { key: 'a' }, timeout)).status).toBe(200)
  },
)

test.each(['5', '5s', 'S', '1.5S'])('Grpc-Timeout %s is rejected', async (timeout) => {
  const { status, text } = await post('kv/put', { key: 'a' }, timeout)
  expect([status, JSON.parse(text).message]).toEqual([400, `invalid grpc-timeout: ${timeout}`])
})
