import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { TLSSocket } from 'node:tls'
import { expect, test, vi } from 'vitest'
import { RateLimitedLogger, silentLogger } from '../../../src/base/logging/logger.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { commonNameOf } from '../../../src/net/tls/certificate-fields.js'
import type { Identity } from '../../../src/net/tls/certificates.js'
import {
  Credentials,
  connectionOptions,
  connectTls,
  TlsServer,
} from '../../../src/net/tls/index.js'
import {
  Authority,
  daysFromNow,
  defaultProtocol,
  selfSigned,
  writeIdentity,
} from '../../support/certificates.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const root = await Authority.create('root')
const intermediate = (commonName: string, notAfter = daysFromNow(1)) =>
  root.issue({ commonName, purpose: 'ca', notAfter })
const middle = await intermediate('middle')
const expired = await intermediate('expired', daysFromNow(-0.5))

/** A certificate that is presented together with its chain, up to the root. */
async function leafOf(issuer: Identity, commonName = 'leaf'): Promise<Identity> {
  const { cert, key } = await selfSigned({ commonName, issuer })
  return { cert: cert + issuer.cert + root.identity.cert, key }
}

const good = await selfSigned({ commonName: 'leaf', issuer: middle })

interface Side {
  readonly identity?: Identity
  readonly clientIdentity?: Identity
  readonly trusts?: Identity
}

function open(
  folder: string,
  name: string,
  { identity = good, clientIdentity, trusts = middle }: Side,
) {
  const file = (path: string) => ({ setting: name, path })
  const own = writeIdentity(folder, name, identity)
  const client = clientIdentity && writeIdentity(folder, `${name}-client`, clientIdentity)
  const files = {
    certificate: file(own.cert),
    key: file(own.key),
    clientCertificate: client && file(client.cert),
    clientKey: client && file(client.key),
    authorities: file(writeIdentity(folder, `${name}-ca`, trusts).cert),
  }
  return Credentials.open(files, defaultProtocol, silentLogger)
}

/** Returns the common name that the server saw, or which side rejected the other. */
async function handshake(server: Side, client: Side, reloadedCa?: Identity): Promise<string> {
  await using folder = await temporaryFolder('trust')
  const tls = new TlsServer(
    {
      credentials: await open(folder.path, 'server', server),
      clients: { isRequired: true },
      warnings: new RateLimitedLogger(silentLogger, systemClock),
    },
    (socket) => {
      const certificate = socket.getPeerX509Certificate()
      socket.end(`${certificate && commonNameOf(certificate)}`)
    },
  )
  if (reloadedCa !== undefined) writeFileSync(`${folder.path}/server-ca.crt`, reloadedCa.cert)
  const options = connectionOptions(await open(folder.path, 'client', client), {})
  const listener = createServer((socket) => tls.accept(socket))
  await once(listener.listen(0, '127.0.0.1'), 'listening')
  const { port } = listener.address() as AddressInfo
  const socket = connectTls({ host: '127.0.0.1', port }, options).on('error', () => {})
  let outcome = 'server rejected'
  socket.on('secureConnect', () => (outcome = 'client rejected'))
  socket.on('data', (name) => (outcome = String(name)))
  await new Promise((resolve) => socket.on('close', resolve))
  listener.close()
  return outcome
}

test.each<readonly [string, Side, Side]>([
  ['an intermediate CA', {}, {}],
  [
    'an intermediate CA, with full chains',
    { identity: await leafOf(middle) },
    { identity: await leafOf(middle) },
  ],
  ['the certificate itself', { trusts: good }, { trusts: good }],
])('both sides accept %s as the trust anchor', async (_, server, client) => {
  expect(await handshake(server, client)).toBe('leaf')
})

test.each<readonly [string, Identity, Identity]>([
  ['a sibling CA', await leafOf(await intermediate('sibling')), middle],
  ['a sibling CA with the same name', await leafOf(await intermediate('middle')), middle],
  ['the root above the anchor', await leafOf(root.identity), middle],
  ['an expired anchor', await leafOf(expired), expired],
  ['an anchor that is not a CA', await leafOf(good, 'below'), good],
])('both sides reject a certificate from %s', async (_, identity, trusts) => {
  expect(await handshake({ trusts }, { identity })).toBe('client rejected')
  expect(await handshake({ identity }, { trusts })).toBe('server rejected')
})

const bundle = (...all: Identity[]) => ({ cert: all.map(({ cert }) => cert).join(''), key: '' })
const twin = await intermediate('middle')
const newRoot = await Authority.create('root')
const [pinned, alsoPinned] = [
  await selfSigned({ commonName: 'leaf' }),
  await selfSigned({ commonName: 'leaf' }),
]
const belowNewRoot = await newRoot.issue({ commonName: 'middle', purpose: 'ca' })

test.each<readonly [string, Identity, Identity, Identity]>([
  ['intermediate CAs', good, middle, twin],
  ['root CAs', await newRoot.issue({ commonName: 'leaf' }), newRoot.identity, root.identity],
  ['roots above an intermediate CA', await leafOf(belowNewRoot), newRoot.identity, root.identity],
  ['pinned certificates', pinned, pinned, alsoPinned],
  ['intermediate CAs, one only presented,', await leafOf(twin), root.identity, middle],
])('both sides try two %s with one subject, in either order', async (_, identity, own, other) => {
  for (const trusts of [bundle(own, other), bundle(other, own)]) {
    expect(await handshake({ identity, trusts }, { identity, trusts })).toBe('leaf')
  }
})

const expiredTwin = await intermediate('middle', daysFromNow(-0.5))
const leafTwin = await root.issue({ commonName: 'middle' })

test.each<readonly [string, Identity, Identity]>([
  ['is from a third one', await leafOf(await intermediate('middle')), twin],
  ['has expired', await selfSigned({ issuer: twin, notAfter: daysFromNow(-0.5) }), twin],
  ['is not valid yet', await selfSigned({ issuer: twin, notBefore: daysFromNow(0.5) }), twin],
  ['is from an expired one', await leafOf(expiredTwin), expiredTwin],
  ['is from one that is not a CA', await leafOf(leafTwin), leafTwin],
  ['is from a leaf of one', await leafOf(await selfSigned({ issuer: twin })), twin],
  ['only comes with a trusted one', { ...pinned, cert: pinned.cert + good.cert + twin.cert }, twin],
])(
  'with two CAs of one subject, both sides reject a certificate that %s',
  async (_, identity, ca) => {
    for (const trusts of [bundle(middle, ca), bundle(ca, middle)]) {
      expect(await handshake({ trusts }, { identity })).toBe('client rejected')
      expect(await handshake({ identity }, { trusts })).toBe('server rejected')
    }
  },
)

test.each<readonly [string, Identity, number]>([
  ['two CAs with different subjects', bundle(middle, await intermediate('other')), 0],
  ['one CA that is listed twice', bundle(middle, middle), 0],
  ['two CAs with one subject', bundle(middle, twin), 2],
])('a rejected chain is verified again only if needed: %s', async (_, trusts, retries) => {
  const identity = await selfSigned({ issuer: middle, notAfter: daysFromNow(-0.5) })
  // A second verification reads the certificate from a socket in memory, which has no port.
  const read = TLSSocket.prototype.getPeerX509Certificate
  let count = 0
  using spy = vi.spyOn(TLSSocket.prototype, 'getPeerX509Certificate')
  spy.mockImplementation(function (this: TLSSocket) {
    if (this.localPort === undefined) count++
    return read.call(this)
  })
  expect(await handshake({ trusts }, { identity })).toBe('client rejected')
  expect(await handshake({ identity }, { trusts })).toBe('server rejected')
  expect(count).toBe(retries)
})

test('subjects that differ only in case and spaces count as one', async () => {
  const [own, other] = [await intermediate('my ca'), await intermediate(' My  CA ')]
  const identity = await selfSigned({ commonName: 'leaf', issuer: own })
  for (const trusts of [bundle(own, other), bundle(other, own)]) {
    expect(await handshake({ identity, trusts }, { identity, trusts })).toBe('leaf')
  }
})

test('a server from the second CA of one subject must still have the right name', async () => {
  const identity = await selfSigned({ issuer: twin, hosts: ['elsewhere.test'] })
  expect(await handshake({ identity }, { trusts: bundle(middle, twin) })).toBe('server rejected')
})

test('an intermediate CA is trusted after a reload', async () => {
  expect(await handshake({ trusts: await selfSigned() }, {}, middle)).toBe('leaf')
})

test('the client certificate is used only for outgoing connections', async () => {
  const server = { clientIdentity: await selfSigned() }
  const client = { identity: await selfSigned(), clientIdentity: await leafOf(middle, 'dialer') }
  expect(await handshake(server, client)).toBe('dialer')
})
