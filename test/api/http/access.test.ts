import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type HttpMember, serveHttp } from './http-member.js'

const put = { key: 'YQ==', value: 'YQ==' }
const servers: HttpMember[] = []

async function serve(...flags: readonly string[]): Promise<HttpMember> {
  const server = await serveHttp(...flags)
  servers.push(server)
  return server
}

afterAll(async () => {
  for (const server of servers) await server[Symbol.asyncDispose]()
})

describe('by default', () => {
  let server: HttpMember

  beforeAll(async () => {
    server = await serve()
  })

  test('non-browser clients can use any host name', async () => {
    expect((await server.post('/v3/kv/put', put, { host: 'db.example' })).status).toBe(200)
  })

  test.each([
    ['a cross-origin page', 'http://site.example', 'localhost:2379'],
    ['a page using DNS rebinding', 'http://site.example:2379', 'site.example:2379'],
    ['a page with a null origin', 'null', 'localhost:2379'],
    ['a page from another local port', 'http://localhost:3000', 'localhost:2379'],
  ])('%s cannot write', async (_who, origin, host) => {
    const { revision } = server.member.store.header()
    const answer = await server.post('/v3/kv/put', put, {
      origin,
      host,
      'content-type': 'text/plain',
    })
    expect(answer).toMatchObject({ status: 403 })
    expect(answer.headers).not.toHaveProperty('access-control-allow-origin')
    expect(server.member.store.header().revision).toBe(revision)
  })

  test.each(['localhost:2379', '127.0.0.1:2379', '[::1]:2379'])(
    'a same-origin page at %s can write',
    async (host) => {
      const answer = await server.post('/v3/kv/put', put, { origin: `http://${host}`, host })
      expect(answer.status).toBe(200)
    },
  )
})

test('--cors allows an origin', async () => {
  const server = await serve('--cors', 'https://site.example,https://other.example')
  const headers = { origin: 'https://site.example' }
  const answer = await server.post('/v3/kv/put', put, headers)
  expect(answer).toMatchObject({
    status: 200,
    headers: { 'access-control-allow-origin': 'https://site.example', vary: 'origin' },
  })
  const refused = await server.post('/v3/kv/put', put, { origin: 'https://third.example' })
  expect(refused.status).toBe(403)
})

test('--host-whitelist restricts host names', async () => {
  const server = await serve('--host-whitelist', 'db.example,localhost')
  const statusFor = async (host: string, origin?: string) => {
    const headers = origin === undefined ? { host } : { host, origin }
    return (await server.post('/v3/kv/put', put, headers)).status
  }
  expect(await statusFor('db.example:2379')).toBe(200)
  expect(await statusFor('db.example:2379', 'http://db.example:2379')).toBe(200)
  expect(await statusFor('localhost')).toBe(200)
  expect(await statusFor('site.example')).toBe(421)
})
