import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ask, type HttpMember, serveHttp } from './http-member.js'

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

test('pages work under advertised and listed names, and are told how to allow others', async () => {
  const server = await serve(
    '--advertise-client-urls=http://DB-1.example:2379',
    '--host-whitelist=*,Proxy.example',
  )
  const putFrom = (host: string) =>
    server.post('/v3/kv/put', put, { host, origin: `http://${host}` })
  expect((await putFrom('db-1.example:32379')).status).toBe(200)
  expect((await putFrom('proxy.example')).status).toBe(200)
  expect(await putFrom('a.db-1.example')).toMatchObject({
    status: 403,
    text: expect.stringContaining("--host-whitelist '*,a.db-1.example'"),
  })
  const upgrade = { connection: 'upgrade', upgrade: 'websocket' }
  const upgradeFrom = (host: string) =>
    server.get('/v3/watch', { ...upgrade, host, origin: `http://${host}` })
  // This handshake has no key, so 400 means that it passed the access rules.
  expect((await upgradeFrom('db-1.example')).status).toBe(400)
  expect((await upgradeFrom('site.example')).status).toBe(403)
})

test('--host-whitelist lets probes and scrapes through', async () => {
  const server = await serve(
    '--host-whitelist=db.example',
    '--listen-metrics-urls=http://127.0.0.1:0',
  )
  const headers = { host: 'other.example' }
  for (const path of ['/health?serializable=true', '/livez', '/readyz/data_corruption']) {
    expect((await server.get(path, headers)).status).toBe(200)
  }
  expect((await server.get('/metrics')).status).toBe(200)
  expect((await server.get('/metrics', headers)).status).toBe(421)
  expect((await server.get('/debug/vars')).status).toBe(421)
  const port = Number(new URL(server.member.metricsUrls[0] ?? '').port)
  expect((await ask(port, { path: '/metrics', headers }, '')).status).toBe(200)
})
