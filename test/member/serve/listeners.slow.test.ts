import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect, createServer, Server, Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { Member } from '../../../src/member/member.js'
import { canReusePorts, Listeners } from '../../../src/net/rpc/listeners.js'
import { system } from '../../../src/system/index.js'
import { ClusterService, KvService } from '../../../src/wire/generated/services.js'
import { MemberAddRequest, PutRequest, RangeRequest } from '../../../src/wire/index.js'
import { ask, readAll } from '../../api/http/http-member.js'
import { Authority, writeIdentity } from '../../support/certificates.js'
import { hostFlags } from '../../support/hosts.js'
import { RawClient } from '../../support/raw-client.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { invoke } from '../configuration/invoke.js'

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
)
const loopbacks = hasIpv6 ? ['127.0.0.1', '::1'] : ['127.0.0.1']
const key = Buffer.from('a')
let folder: TemporaryFolder
const opened: { close(): unknown }[] = []

beforeEach(async () => {
  folder = await temporaryFolder('listeners')
})

afterEach(async () => {
  vi.restoreAllMocks()
  await Promise.all(opened.splice(0).map((each) => each.close()))
  await folder.remove()
})

function closeLater<T extends { close(): unknown }>(resource: T): T {
  opened.push(resource)
  return resource
}

async function start(name: string, ...flags: string[]): Promise<Member> {
  const words = [
    ...`--name=${name} --engine=memory`.split(' '),
    ...hostFlags(),
    `--data-dir=${join(folder.path, name)}`,
    '--listen-client-urls=http://127.0.0.1:0',
    '--advertise-client-urls=',
  ]
  const invocation = invoke({ words: [...words, ...flags] })
  if (invocation.kind === 'print') throw new Error(invocation.text)
  const environment = { ...system, logger: silentLogger, onFatal: () => {} }
  return closeLater(await Member.start(invocation.configuration, environment))
}

function clientOf({ clientUrls: [url = ''] }: Member): RawClient {
  return closeLater(new RawClient(url.replace('http://', '')))
}

async function connects(host: string, port: number): Promise<void> {
  const socket = connect(port, host)
  await once(socket, 'connect')
  socket.destroy()
}

test('with --listen-client-http-urls, each port serves only its protocol', async () => {
  const port = await freePort()
  const member = await start('a', `--listen-client-http-urls=http://127.0.0.1:${port}`)
  await clientOf(member).call(KvService.put, PutRequest.create({ key, value: key }))
  const range = await ask(port, { method: 'POST', path: '/v3/kv/range' }, '{"key":"YQ=="}')
  expect(JSON.parse(range.text).kvs).toMatchObject([{ value: 'YQ==' }])
  expect((await ask(port, { path: '/health' }, '')).status).toBe(200)
  expect(member.advertisedClientUrls).toEqual(member.clientUrls)
  const grpcPort = Number(new URL(member.clientUrls[0] ?? '').port)
  await expect(ask(grpcPort, { path: '/health' }, '')).rejects.toThrow()
  const misdirected = closeLater(new RawClient(`127.0.0.1:${port}`))
  await expect(misdirected.call(KvService.range, RangeRequest.create({ key }))).rejects.toThrow(
    /unknown service/,
  )
})

test.each(['0.0.0.0', '[::]'])('%s covers both families on every listener', async (host) => {
  const flags = ['client', 'client-http', 'peer', 'metrics']
  const ports = await Promise.all(flags.map(() => freePort()))
  const urls = flags.map((flag, at) => `--listen-${flag}-urls=http://${host}:${ports[at]}`)
  await start('a', '--peer-port-firewalled', ...urls)
  const attempts = ports.flatMap((port) => loopbacks.map((loopback) => connects(loopback, port)))
  await expect(Promise.all(attempts)).resolves.toHaveLength(4 * loopbacks.length)
})

test('0.0.0.0 leaves IPv6 to another URL with the same port', async () => {
  const port = await freePort()
  const urls = [`http://0.0.0.0:${port}`, ...(hasIpv6 ? [`http://[::1]:${port}`] : [])]
  expect((await start('a', `--listen-client-urls=${urls.join()}`)).clientUrls).toEqual(urls)
})

test('0.0.0.0 leaves IPv6 to another program with the same port', async () => {
  const port = await freePort()
  if (hasIpv6) await once(closeLater(createServer().listen(port, '::1')), 'listening')
  await start('a', `--listen-client-urls=http://0.0.0.0:${port}`)
  expect((await ask(port, { path: '/health' }, '')).status).toBe(200)
})

test('a port conflict names the address as it was given', async () => {
  const address = `0.0.0.0:${await freePort()}`
  const urls = `--listen-client-urls=http://${address}`
  await start('a', urls)
  await expect(start('b', urls)).rejects.toThrow(`cannot listen on ${address}: `)
})

test('without IPv6, the wildcard address serves IPv4, with TCP keepalive', async () => {
  vi.spyOn(Server.prototype, 'listen').mockImplementationOnce(function (this: Server) {
    this.emit('error', Object.assign(new Error('no IPv6'), { code: 'EAFNOSUPPORT' }))
    return this
  })
  const setKeepAlive = vi.spyOn(Socket.prototype, 'setKeepAlive')
  const accept = (socket: Socket) => socket.end(socket.localAddress ?? '')
  const listeners = closeLater(new Listeners({ accept, onError: () => {} }))
  expect(await readAll(connect(await listeners.listen('::', 0), '127.0.0.1'))).toBe('127.0.0.1')
  expect(setKeepAlive).toHaveBeenCalledWith(true, 30_000)
})

test('--socket-reuse-port shares a port where the runtime can', async () => {
  const port = await freePort()
  const other = closeLater(
    createServer().listen({ host: '127.0.0.1', port, reusePort: canReusePorts }),
  )
  await once(other, 'listening')
  const urls = `--listen-client-urls=http://127.0.0.1:${port}`
  await expect(start('a', urls)).rejects.toThrow('already in use')
  const outcome = await start('a', urls, '--socket-reuse-port').then(() => 'started', String)
  expect(outcome).toContain(canReusePorts ? 'started' : 'already in use')
})

test('a unixs listener completes concurrent handshakes', async () => {
  const path = join(folder.path, 'client.sock')
  await start('a', `--listen-client-urls=unixs://${path}`, '--auto-tls')
  const responses = [1, 2, 3].map(() => {
    const socket = connectTls({ path, rejectUnauthorized: false })
    socket.write('GET /version HTTP/1.0\r\n\r\n')
    return readAll(socket)
  })
  for (const response of await Promise.all(responses)) expect(response).toContain('etcdserver')
})

test.each(['unix', 'unixs'])('a member joins and replicates over %s peer URLs', async (scheme) => {
  const authority = await Authority.create()
  const own = writeIdentity(folder.path, 'peer', await authority.issue({ commonName: 'peer' }))
  const ca = writeIdentity(folder.path, 'ca', authority.identity)
  const tls = [
    `--peer-cert-file=${own.cert}`,
    `--peer-key-file=${own.key}`,
    `--peer-trusted-ca-file=${ca.cert}`,
  ]
  const urls = { a: `${scheme}://${folder.path}/localhost:1`, b: `${scheme}:${folder.path}/b.sock` }
  const flagsOf = (url: string) => [
    `--listen-peer-urls=${url}`,
    `--initial-advertise-peer-urls=${url}`,
    ...(scheme === 'unixs' ? tls : []),
  ]
  const first = clientOf(await start('a', ...flagsOf(urls.a)))
  await first.call(KvService.put, PutRequest.create({ key, value: key }))
  await first.call(ClusterService.memberAdd, MemberAddRequest.create({ peerUrls: [urls.b] }))
  const joining = [`--initial-cluster=a=${urls.a},b=${urls.b}`, '--initial-cluster-state=existing']
  const second = clientOf(await start('b', ...flagsOf(urls.b), ...joining))
  const { kvs } = await second.call(KvService.range, RangeRequest.create({ key }))
  expect(kvs).toHaveLength(1)
})

test('http and https share a port, where only TLS requires a certificate', async () => {
  const authority = await Authority.create()
  const identity = await authority.issue({ commonName: 'own' })
  const own = writeIdentity(folder.path, 'own', identity)
  const ca = writeIdentity(folder.path, 'ca', authority.identity)
  const tls = [`--cert-file=${own.cert}`, `--key-file=${own.key}`, `--trusted-ca-file=${ca.cert}`]
  const port = await freePort()
  const urlsOn = (host: string) => [`http://${host}:${port}`, `https://${host}:${port}`]
  const startOn = (host: string) =>
    start('a', `--listen-client-urls=${urlsOn(host).join()}`, ...tls)
  await expect(startOn('0.0.0.0')).rejects.toThrow('would accept connections without a certificate')
  const member = await startOn('127.0.0.1')
  expect(member.clientUrls).toEqual(urlsOn('127.0.0.1'))
  const silentClosed = once(connect(port, '127.0.0.1'), 'close')
  await clientOf(member).call(KvService.put, PutRequest.create({ key, value: key }))
  expect((await ask(port, { path: '/health' }, '')).status).toBe(200)
  const version = (options: object) => {
    const socket = connectTls({ host: '127.0.0.1', port, rejectUnauthorized: false, ...options })
    socket.write('GET /version HTTP/1.0\r\n\r\n')
    return new Promise((resolve) => {
      socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code))
      readAll(socket).then(resolve, () => {})
    })
  }
  const certified = { cert: readFileSync(own.cert), key: readFileSync(own.key) }
  expect(await version(certified)).toContain('etcdserver')
  expect(await version({})).toBe('ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED')
  await member.close()
  await silentClosed
})
