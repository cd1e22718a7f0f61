import { once } from 'node:events'
import { type ClientHttp2Session, connect } from 'node:http2'
import { request as httpsRequest } from 'node:https'
import { Socket } from 'node:net'
import { text as readText } from 'node:stream/consumers'
import { connect as connectTls } from 'node:tls'
import type { JsonObject } from '@bufbuild/protobuf'
import { expect, onTestFinished, test, vi } from 'vitest'
import { identityOf } from '../../src/base/budgets/fair-queue.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { clientOf } from '../../src/net/rpc/client-id.js'
import { GrpcJsHost } from '../../src/net/rpc/grpc-js-host.js'
import { markWithoutCertificate } from '../../src/net/tls/missing-certificate.js'
import { methodRows } from '../../src/wire/methods.js'
import { Authority, writeIdentity } from '../support/certificates.js'
import { serveMember } from '../support/served-member.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { turnOnAuth } from '../support/users.js'
import { sendGrpc, sendJson } from './permissions/requests.js'
import { base64 } from './permissions/samples.js'

const setting = '--login-without-client-cert'
const authenticate = '/etcdserverpb.Auth/Authenticate'
const others = [...methodRows.keys()].filter((path) => path !== authenticate)
const denied = 'etcdserver: permission denied'
const key = base64('a')
const authority = await Authority.create()
const ca = authority.identity.cert
const rootCertificate = await authority.issue({ commonName: 'root' })

/** A member with the users of `turnOnAuth`. The io-threads project repeats these tests. */
async function start(flags = [setting]) {
  const folder = await temporaryFolder('login-without-certificate')
  onTestFinished(() => folder.remove())
  const own = writeIdentity(folder.path, 'member', await authority.issue())
  const [port, metricsPort] = await freePorts(2)
  const url = `https://127.0.0.1:${port}`
  const served = await serveMember(
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-metrics-urls=https://127.0.0.1:${metricsPort}`,
    `--cert-file=${own.cert}`,
    `--key-file=${own.key}`,
    `--trusted-ca-file=${writeIdentity(folder.path, 'ca', authority.identity).cert}`,
    '--anonymous-client-urls',
    '--bcrypt-cost=4',
    ...flags,
  )
  onTestFinished(() => served.member.close())
  const { store } = served.member
  await turnOnAuth(store)
  const open = (tls = {}) => {
    const session = connect(url, { ca, ...tls }).on('error', () => {})
    onTestFinished(() => session.destroy())
    return session
  }
  return { store, port, metricsPort, open }
}

/** A view of `session` whose requests carry `token`. */
function withToken(session: ClientHttp2Session, token: string) {
  const request = (headers) => session.request({ ...headers, authorization: token })
  return { request } as ClientHttp2Session
}

async function logIn(session: ClientHttp2Session, name: string, password: string) {
  const { isOk, text } = await sendGrpc(session, authenticate, { name, password })
  expect(isOk, text).toBe(true)
  return JSON.parse(text).token as string
}

/** Expects each method to fail with `error`, over gRPC and on each JSON route. */
async function expectRejected(session: ClientHttp2Session, paths: string[], error: string) {
  for (const path of paths) {
    expect(await sendGrpc(session, path, {}), path).toEqual({ isOk: false, text: error })
    for (const route of methodRows.get(path).routes)
      expect((await sendJson(session, route, {})).text, route).toContain(error)
  }
}

/** Sends an HTTP/1.1 request on a new connection. Returns the status and body, or the error code. */
function http1(port: number, path: string, body?: JsonObject, options = {}): Promise<string> {
  const method = body === undefined ? 'GET' : 'POST'
  return new Promise((resolve) => {
    httpsRequest({ host: '127.0.0.1', port, path, method, ca, agent: false, ...options })
      .on('response', async (response) =>
        resolve(`${response.statusCode} ${await readText(response)}`),
      )
      .on('error', (error: NodeJS.ErrnoException) => resolve(error.code))
      .end(body && JSON.stringify(body))
  })
}

/** Opens a watch stream, and returns the lines that it has received. */
function watch(session: ClientHttp2Session) {
  const stream = session.request({ ':method': 'POST', ':path': '/v3/watch' })
  const lines: string[] = []
  stream.setEncoding('utf8').on('data', (line: string) => lines.push(line))
  const create = (key: string) => stream.write(JSON.stringify({ create_request: { key } }))
  create(key)
  return { create, received: () => lines.join('') }
}

test('every method but Authenticate needs a valid session of a user other than root', async () => {
  const { open } = await start()
  const session = open()
  await expectRejected(session, others, 'etcdserver: user name is empty')
  await expectRejected(withToken(session, 'forged.1'), others, 'etcdserver: invalid auth token')
  const rootToken = await logIn(open(rootCertificate), 'root', 'secret')
  await expectRejected(withToken(session, rootToken), others, denied)
  const asRoot = await sendGrpc(session, authenticate, { name: 'root', password: 'secret' })
  expect(asRoot.text).toContain('authentication failed')
})

test("a session has its user's permissions, until the user is removed", async () => {
  const { open, store, port } = await start()
  const session = open()
  const token = await logIn(withToken(session, 'expired.1'), 'ann', 'hers')
  const ann = withToken(session, token)
  const put = (key: string) =>
    sendGrpc(ann, '/etcdserverpb.KV/Put', { key, value: 'eHh4'.repeat(50_000) })
  expect((await put(key)).isOk).toBe(true)
  expect((await put(base64('b'))).text).toBe(denied)
  expect((await sendGrpc(ann, '/grpc.health.v1.Health/Check', {})).isOk).toBe(true)
  expect(await http1(port, '/v3/kv/range', { key }, { headers: { authorization: token } })).toMatch(
    /^200/,
  )
  expect(await http1(port, '/v3/kv/range', { key })).toContain('user name is empty')
  await store.auth.change({ userDelete: { name: 'ann' } })
  expect((await put(key)).text).toBe('etcdserver: invalid auth token')
})

test('a user who is granted the root role gains nothing from it', async () => {
  const { open, store } = await start()
  const session = open()
  const ann = withToken(session, await logIn(session, 'ann', 'hers'))
  const stream = watch(ann)
  await expect.poll(stream.received).toContain('created')
  await store.auth.change({ userGrantRole: { user: 'ann', role: 'root' } })
  stream.create(base64('b'))
  await expect.poll(stream.received).toContain(denied)
  // A member that lags learns of the role only after the gate.
  using _lagging = vi.spyOn(store.auth, 'isRoot').mockReturnValue(false)
  await expectRejected(ann, ['/etcdserverpb.Maintenance/Hash'], denied)
})

test.each([
  ['/etcdserverpb.KV/RangeStream', { userGrantRole: { user: 'ann', role: 'root' } }, denied],
  ['/metastore.v1.Topics/AppendMany', { disable: {} }, denied],
  [
    '/etcdserverpb.KV/RangeStream',
    { userChangePassword: { name: 'ann', password: 'new' } },
    'etcdserver: invalid auth token',
  ],
])('%s rejects a request that was held back until after %j', async (path, change, error) => {
  const { open, store } = await start()
  const session = open()
  const ann = withToken(session, await logIn(session, 'ann', 'hers'))
  using identified = vi.spyOn(store.auth, 'identify')
  const call = ann.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
  const message = new Promise<string>((resolve) => {
    const onFields = (fields) => 'grpc-status' in fields && resolve(fields['grpc-message'] ?? '')
    call.on('response', onFields).on('trailers', onFields).resume()
  })
  // Calls on one connection start in order.
  await sendGrpc(ann, '/etcdserverpb.Auth/AuthStatus', {})
  expect(identified.mock.calls.length).toBeGreaterThan(1)
  await store.auth.change(change)
  const request = path.includes('KV') ? [0, 0, 0, 0, 3, 10, 1, 97] : [0, 0, 0, 0, 0]
  call.end(Buffer.from(request))
  expect(decodeURIComponent(await message)).toBe(error)
})

test('a certificate no longer logs in a user who is bound to tokens', async () => {
  const { open, store } = await start()
  const session = open(await authority.issue({ commonName: 'ann' }))
  const get = () => sendGrpc(session, '/etcdserverpb.KV/Range', { key })
  const admission = store.auth.admissionOf(store.auth.identify(() => ({ commonName: 'ann' })))
  expect((await get()).isOk).toBe(true)
  const binding = { issuer: 'https://ci.example', claims: [{ name: 'id', value: '42' }] }
  await store.auth.changeUser({ name: 'ann', binding })
  expect((await get()).text).toBe('etcdserver: user name is empty')
  // A member that lags has forwarded this one.
  expect(() => store.auth.confirm(admission, 'user')).toThrow('user name is empty')
  await store.auth.changeUser({ name: 'ann', noPassword: true })
  expect((await get()).isOk).toBe(true)
})

test('turning authentication off shuts out clients without a certificate, and only them', async () => {
  const { open, store } = await start()
  const session = open()
  const ann = withToken(session, await logIn(session, 'ann', 'hers'))
  const [uncertified, certified] = [watch(ann), watch(open(rootCertificate))]
  for (const { received } of [uncertified, certified])
    await expect.poll(received).toContain('created')
  await store.auth.change({ disable: {} })
  await store.put({ key: Buffer.from('a') })
  await expect.poll(certified.received).toContain('events')
  await expect.poll(uncertified.received).toContain(denied)
  expect(uncertified.received()).not.toContain('events')
  for (const each of [session, ann]) await expectRejected(each, [...methodRows.keys()], denied)

  // The body is rejected before it has arrived in full.
  const upload = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.KV/Put',
    'content-type': 'application/grpc',
  })
  upload.on('error', () => {}).write(Buffer.from([0, 0, 16, 0, 0]))
  const [headers] = await once(upload, 'response')
  expect(decodeURIComponent(headers['grpc-message'])).toBe(denied)
})

test('a member without its data holds no request', async () => {
  const { open, store } = await start()
  using _shut = vi.spyOn(store.gate, 'isOpen', 'get').mockReturnValue(false)
  using held = vi.spyOn(store.gate, 'untilOpen')
  await expectRejected(open(), [...methodRows.keys()], 'etcdserver: no leader')
  expect(held).not.toHaveBeenCalled()
})

test('other HTTP paths and the metrics port still need a certificate', async () => {
  const { port, metricsPort, open } = await start()
  const session = open()
  for (const path of ['/', '/ui/', '/health', '/livez', '/readyz', '/metrics', '/version', '/v3']) {
    expect(await http1(port, path), path).toBe('403 this path requires a client certificate\n')
    const [headers] = await once(session.request({ ':path': path }).resume(), 'response')
    expect(headers[':status'], path).toBe(403)
  }
  expect(await http1(port, '/v3/../metrics')).toMatch(/^404/)
  for (const each of [port, metricsPort])
    expect(await http1(each, '/livez', undefined, rootCertificate)).toMatch(/^200/)
  expect(await http1(metricsPort, '/livez')).toMatch(/^E/)
})

test('an untrusted certificate is rejected, and a resumed TLS session gains nothing', async () => {
  const { port } = await start()
  const untrusted = await (await Authority.create()).issue({ commonName: 'root' })
  expect(await http1(port, '/v3/auth/status', {}, untrusted)).toMatch(/^E/)

  const first = connectTls({ host: '127.0.0.1', port, ca }).resume()
  const [session] = await once(first, 'session')
  first.destroy()
  expect(await http1(port, '/version', undefined, { session })).toMatch(/^403/)
})

test('clients without a certificate leave half of the connections to the others', async () => {
  const { open, port } = await start([setting, '--max-client-connections=4', '--io-threads=0'])
  const sessions = [open(), open()]
  for (const session of sessions) await logIn(session, 'ann', 'hers')
  expect(await http1(port, '/version')).toMatch(/^E/)
  expect(await http1(port, '/version', undefined, rootCertificate)).toMatch(/^200/)
  sessions[0].destroy()
  await expect.poll(() => http1(port, '/version')).toMatch(/^403/)
})

test('clients without a certificate share one identity until they log in', () => {
  const identity = (address: string, user?: string) =>
    identityOf(clientOf({ address, certificate: undefined, lacksCertificate: true }, { user }))
  expect(identity('10.0.0.1:1')).toBe(identity('10.0.0.2:2'))
  expect(identity('10.0.0.1:1', 'ann')).toBe('user ann')
})

test('the grpc-js host, which cannot tell such clients apart, closes their connections', () => {
  const options = {
    routes: [],
    errorToStatus: vi.fn(),
    maxReceiveBytes: 1,
    maxConcurrentStreams: 1,
  }
  const host = new GrpcJsHost(options)
  onTestFinished(() => host.destroy())
  const socket = new Socket()
  markWithoutCertificate(socket)
  host.accept(socket)
  expect(socket.destroyed).toBe(true)
})

test('without the setting, a client without a certificate cannot log in', async () => {
  const { port } = await start([])
  expect(await http1(port, '/v3/auth/authenticate', { name: 'ann', password: 'hers' })).toMatch(
    /^E/,
  )
})
