import { afterAll, beforeAll, expect, test } from 'vitest'
import { type HttpMember, serveHttp } from '../http-member.js'

let server: HttpMember

beforeAll(async () => {
  server = await serveHttp()
})

afterAll(() => server[Symbol.asyncDispose]())

const long = 'x'.repeat(1_000_000)
const longHeader = 'x'.repeat(8000)

test.each([
  ['a number', '/v3/kv/range', { key: 'YQ==', limit: long }, {}],
  ['a streaming request field', '/v3/watch', { create_request: { start_revision: long } }, {}],
  ['a topic name', '/v3/metastore/topics/describe', { name: long }, {}],
  ['an origin', '/v3/kv/range', {}, { origin: `http://${longHeader}` }],
])('an error quotes at most 200 bytes of %s', async (_, path, body, headers) => {
  const { status, text } = await server.post(path, body, headers)
  expect(status).toBeGreaterThanOrEqual(400)
  expect(text).toContain('"message"')
  expect(text).toMatch(/x{20}|64-bit integer/)
  expect(text).not.toContain('x'.repeat(201))
})
