import { on, once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { bytes } from '../../../support/requests.js'
import { turnOnAuth } from '../../../support/users.js'
import { waitFor } from '../../../support/wait-for.js'
import { textFrame, upgradeRequest } from '../../../support/websocket-frames.js'
import { type HttpMember, serveHttp } from '../http-member.js'

async function open(member: HttpMember, path: string, headers = {}, protocols: string[] = []) {
  const socket = new WebSocket(`ws://127.0.0.1:${member.port}/v3/${path}?utf8=1`, protocols, {
    headers,
  })
  const messages = on(socket, 'message')
  const closed = new Promise((resolve) => socket.once('close', resolve))
  await once(socket, 'open')
  const next = async () => JSON.parse((await messages.next()).value[0].toString())
  const ask = (request: unknown) => {
    socket.send(JSON.stringify(request))
    return next()
  }
  return { socket, closed, next, ask }
}

const create = { create_request: { key: 'a' } }

describe('a WebSocket', () => {
  let server: HttpMember
  beforeAll(async () => {
    server = await serveHttp('--host-whitelist', '127.0.0.1', '--max-request-bytes', '65536')
  })
  afterAll(() => server.member.close())

  test('carries a watch in both directions, which ends when the client closes', async () => {
    const { socket, ask, next } = await open(server, 'watch')
    expect(await ask(create)).toMatchObject({ result: { created: true } })
    await server.member.store.put({ key: bytes('a'), value: bytes('1') })
    expect((await next()).result.events).toMatchObject([{ kv: { key: 'a', value: '1' } }])
    expect(await ask({ cancel_request: {} })).toMatchObject({ result: { canceled: true } })
    socket.close()
    await waitFor('the stream to close', () => server.member.store.watchStatus().streams === 0)
  })

  test('closes after the response of a unary method', async () => {
    const { ask, closed } = await open(server, 'kv/put')
    expect(await ask({ key: 'b' })).toHaveProperty('header.revision')
    expect(await closed).toBe(1000)
  })

  test('closes after invalid JSON or an oversized message', async () => {
    const invalid = await open(server, 'watch')
    expect(await invalid.ask([])).toMatchObject({
      error: { code: 3, grpc_code: 3, http_code: 400 },
    })
    expect(await invalid.closed).toBe(1000)
    const large = await open(server, 'watch')
    large.socket.send(Buffer.alloc(1_200_000))
    expect(await large.closed).toBe(1009)
  })

  test('holds events back from a client that does not read, and loses none', async () => {
    const { socket, ask, next } = await open(server, 'watch')
    await ask({ create_request: { key: 'slow' } })
    socket.pause()
    const put = { key: bytes('slow'), value: Buffer.alloc(60_000, 'x') }
    let count = 0
    for (; server.member.store.watchStatus().behind === 0 && count < 1000; count++) {
      await server.member.store.put(put)
    }
    expect(count).toBeLessThan(1000)
    socket.resume()
    while (count > 0) count -= (await next()).result.events.length
    expect(count).toBe(0)
    socket.close()
  })

  test.each([
    ['closes', (socket: Socket) => socket.write(Buffer.of(0x88, 0x80, 0, 0, 0, 0))],
    ['disconnects', (socket: Socket) => socket.destroy()],
    ['omits the mask', (socket: Socket) => socket.write(Buffer.of(0x81, 0))],
  ])('frees its response if the client %s in the middle of a frame', async (_, leave) => {
    const { store } = server.member
    // Each zero takes six bytes of JSON, so the frame exceeds the kernel's buffers.
    const value = Buffer.alloc(60_000)
    await Promise.all(
      Array.from({ length: 30 }, (_, at) => store.put({ key: bytes(`w${at}`), value })),
    )
    const socket = connect(server.port, '127.0.0.1').on('error', () => {})
    socket.write(upgradeRequest('kv/range?utf8=1'))
    await once(socket, 'readable')
    socket.read()
    socket.write(textFrame({ key: 'w', range_end: 'x' }))
    await waitFor('the frame to start', () => socket.readableLength > 0)
    expect(store.budget.used).toBeGreaterThan(0)
    leave(socket)
    await expect.poll(() => store.budget.used).toBe(0)
    socket.destroy()
  })

  test.each([
    ['watch', { origin: 'https://site.example' }, 403],
    ['watch', { host: 'site.example' }, 421],
    ['nothing', {}, 404],
  ])('to %s with %o is declined with %i', async (path, headers, status) => {
    await expect(open(server, path, headers)).rejects.toThrow(`response: ${status}`)
  })

  test('is not opened by a malformed handshake or another kind of upgrade', async () => {
    const upgrade = (to: string) => ({ connection: 'upgrade', upgrade: to })
    expect((await server.get('/v3/watch', upgrade('websocket'))).status).toBe(400)
    for (const to of ['h2c', 'websocket']) {
      expect((await server.post('/v3/kv/put', { key: 'YQ==' }, upgrade(to))).status).toBe(200)
    }
  })

  test('is closed on shutdown', async () => {
    const own = await serveHttp()
    const { ask, next, closed } = await open(own, 'watch')
    await ask(create)
    await own.member.close()
    expect(await next()).toMatchObject({ error: { code: 14, grpc_code: 14, http_code: 503 } })
    expect(await closed).toBe(1000)
  })
})

describe('with authentication, a WebSocket', () => {
  let server: HttpMember
  let token: string
  beforeAll(async () => {
    server = await serveHttp('--bcrypt-cost', '4', '--cors', '*')
    await turnOnAuth(server.member.store)
    token = (await server.member.store.auth.authenticate({ name: 'ann', password: 'hers' })).token
  })
  afterAll(() => server.member.close())

  async function rejection(headers: object, protocols: string[] = []) {
    const { socket, ask } = await open(server, 'watch', headers, protocols)
    const { result } = await ask(create)
    socket.close()
    return result.cancel_reason
  }

  test('takes the token from the header, the subprotocols or the cookie', async () => {
    expect(await rejection({})).toContain('user name is empty')
    expect(await rejection({ authorization: token })).toBeUndefined()
    expect(await rejection({ 'grpc-metadata-token': `Bearer ${token}` })).toBeUndefined()
    expect(await rejection({}, ['Bearer', token])).toBeUndefined()
    expect(await rejection({ cookie: `a=b; token=${token}` })).toBeUndefined()
  })

  test('ignores the cookie from an origin that only a wildcard allows', async () => {
    const headers = { cookie: `token=${token}`, origin: 'https://site.example' }
    expect(await rejection(headers)).toContain('user name is empty')
  })

  test('rejects a large anonymous message before it is complete', async () => {
    const { socket, next } = await open(server, 'kv/put')
    socket.send(Buffer.alloc(5000, ' '), { fin: false })
    expect((await next()).error.message).toContain('user name is empty')
    socket.terminate()
  })

  test('does not count pings as a message', async () => {
    const { socket, ask } = await open(server, 'auth/status')
    for (let count = 0; count < 40; count++) {
      socket.ping(Buffer.alloc(125))
      await once(socket, 'pong')
    }
    expect(await ask({})).toMatchObject({ enabled: true })
  })

  test('renews a lease until the password changes', async () => {
    const { id } = await server.member.store.leaseGrant({ ttl: 60 })
    await server.member.store.put({ key: bytes('a'), lease: id })
    const { ask } = await open(server, 'lease/keepalive', { authorization: token })
    expect(await ask({ ID: String(id) })).toMatchObject({ result: { TTL: '60' } })
    const userChangePassword = { name: 'ann', password: 'new', hashedPassword: '' }
    await server.member.store.auth.change({ userChangePassword })
    expect(await ask({ ID: String(id) })).toMatchObject({
      error: { code: 16, grpc_code: 16, http_code: 401 },
    })
  })
})
