import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { type ConnectionOptions, connect } from 'node:tls'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { RateLimitedLogger, silentLogger } from '../../../src/base/logging/logger.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { ClientConnection } from '../../../src/net/rpc/client-connection.js'
import { testedNodeVersions } from '../../../src/net/tls/alerts.js'
import { Credentials, TlsServer } from '../../../src/net/tls/index.js'
import type { TlsServerOptions } from '../../../src/net/tls/tls-server.js'
import {
  Authority,
  daysFromNow,
  defaultProtocol,
  selfSigned,
  writeIdentity,
} from '../../support/certificates.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

// The CA file starts with another CA of the same name, which must not change any outcome.
const [previous, authority] = [await Authority.create(), await Authority.create()]
const revoked = await authority.issue()
const ca = previous.identity.cert + authority.identity.cert

let folder: TemporaryFolder
let options: TlsServerOptions
let server: TlsServer
let port: number
let served = 0
const listener = createServer((socket) => server.accept(socket))

beforeAll(async () => {
  folder = await temporaryFolder('alerts')
  const own = writeIdentity(folder.path, 'server', await previous.issue())
  const file = (name: string, content: string | Buffer) => {
    writeFileSync(`${folder.path}/${name}`, content)
    return { setting: name, path: `${folder.path}/${name}` }
  }
  const files = {
    certificate: { setting: 'cert', path: own.cert },
    key: { setting: 'key', path: own.key },
    authorities: file('ca', ca),
    revocationList: file('crl', await authority.revoke(revoked)),
  }
  options = {
    credentials: await Credentials.open(files, defaultProtocol, silentLogger),
    clients: { isRequired: true, allowedCommonNames: ['test'] },
    warnings: new RateLimitedLogger(silentLogger, systemClock),
  }
  server = new TlsServer(options, () => served++)
  await once(listener.listen(0, '127.0.0.1'), 'listening')
  port = (listener.address() as AddressInfo).port
})

afterAll(async () => {
  server.close()
  await new Promise((resolve) => listener.close(resolve))
  await folder.remove()
  expect(served).toBe(0)
})

describe.each(['TLSv1.2', 'TLSv1.3'] as const)('with %s', async (maxVersion) => {
  const rejected = 'the remote side rejected the local certificate: '
  test.each<readonly [string, ConnectionOptions, string]>([
    ['is missing', {}, 'the remote side requires a client certificate'],
    ['is self-signed', await selfSigned(), `${rejected}it is signed by an untrusted CA`],
    [
      'is from another CA',
      await (await Authority.create()).issue(),
      `${rejected}it is signed by an untrusted CA`,
    ],
    [
      'has expired',
      await authority.issue({ notAfter: daysFromNow(-0.5) }),
      `${rejected}it has expired`,
    ],
    ['is revoked', revoked, `${rejected}it has been revoked`],
    [
      'has another name',
      await authority.issue({ commonName: 'x' }),
      `${rejected}its name is not allowed`,
    ],
  ])('a peer whose certificate %s learns why', async (_, identity, expected) => {
    let callReason = ''
    const reason = await new Promise((onLost) => {
      const connection = new ClientConnection({
        host: '127.0.0.1',
        port,
        clock: systemClock,
        pingIntervalMs: 1000,
        maxReceiveBytes: 1024,
        tls: { ca, maxVersion, ...identity },
        onLost: (text) => onLost(connection.wasRefused ? 'refused' : text),
      })
      const onEnd = ({ message }: { message: string }) => (callReason = message)
      connection
        .call('/a/b', {}, { onMessage() {}, onDrain() {}, onEnd })
        ?.send(Buffer.alloc(100_000))
    })
    expect(reason).toContain(expected)
    await expect.poll(() => callReason).toBe(reason)
  })
})

test.each(['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'])(
  'the alert is encrypted with %s',
  async (ciphers) => {
    const socket = connect({ host: '127.0.0.1', port, ca, ciphers, ALPNProtocols: ['h2'] })
    const [error] = await once(socket.resume(), 'error')
    socket.destroy()
    expect(error.code).toBe('ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED')
  },
)

test.each([
  ['an untested Node version', { node: '25.0.0' }],
  ['a future Node version', { node: '28.0.0' }],
  ['Deno', { node: '24.0.0', deno: '2.8.0' }],
  ['Bun', { node: '24.0.0', bun: '1.3.11' }],
])('on %s, a rejected client is disconnected without an alert', async (_, versions) => {
  vi.stubGlobal('process', Object.create(process, { versions: { value: versions } }))
  const untested = new TlsServer(options, () => served++)
  vi.unstubAllGlobals()
  const own = createServer((socket) => untested.accept(socket))
  await once(own.listen(0, '127.0.0.1'), 'listening')
  const { port } = own.address() as AddressInfo
  const errors: string[] = []
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    const socket = connect({ host: '127.0.0.1', port, ca, maxVersion, ALPNProtocols: ['h2'] })
    socket.on('error', ({ code }) => errors.push(code)).resume()
    await new Promise((resolve) => socket.on('close', resolve))
  }
  own.close()
  expect(errors.filter((code) => code !== 'ECONNRESET')).toEqual([])
  expect(served).toBe(0)
})

test('alerts are sent on the Node version that the package requires', () => {
  const manifest = readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')
  const required = Number(/\d+/.exec(JSON.parse(manifest).engines.node)?.[0])
  expect(Math.min(...testedNodeVersions)).toBe(required)
})
