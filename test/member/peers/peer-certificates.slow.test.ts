import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { describe, expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { peerConnectionOptions } from '../../../src/member/peers/peer-connections.js'
import { Credentials, connectTls, TlsServer } from '../../../src/net/tls/index.js'
import {
  Authority,
  defaultProtocol,
  selfSigned,
  writeIdentity,
} from '../../support/certificates.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const root = await Authority.create()
const intermediate = await root.issue({ commonName: 'intermediate', purpose: 'ca' })
const leaf = await selfSigned({ commonName: 'peer', issuer: intermediate })
const chained = { ...leaf, cert: leaf.cert + intermediate.cert }
const stranger = await selfSigned()
const nameOnly = await root.issue({ commonName: 'peer', hosts: ['127.0.0.1'] })

async function openTls(folder, name, { identity = chained, revokes = [], ...check }) {
  const file = (path) => ({ setting: name, path })
  const { cert, key } = writeIdentity(folder, name, identity)
  writeFileSync(`${cert}.crl`, await root.revoke(...revokes))
  const files = {
    certificate: file(cert),
    key: file(key),
    authorities: file(writeIdentity(folder, `${name}-ca`, root.identity).cert),
    revocationList: file(`${cert}.crl`),
  }
  const credentials = await Credentials.open(files, defaultProtocol, silentLogger)
  return { credentials, clients: { isRequired: true, ...check }, warnings: silentLogger }
}

/** Whether data gets from the listening member to the dialing one. */
async function connects(dialing, listening, configuration = { peerTls: {} }) {
  await using folder = await temporaryFolder('peer-certificates')
  const peers = await openTls(folder.path, 'dialing', dialing)
  const options = peerConnectionOptions({ configuration, tls: { peers } })
  const server = new TlsServer(await openTls(folder.path, 'listening', listening), (socket) =>
    socket.on('error', () => {}).end('hello'),
  )
  const listener = createServer((socket) => server.accept(socket))
  await once(listener.listen(0, '127.0.0.1'), 'listening')
  const socket = connectTls({ host: '127.0.0.1', port: listener.address().port }, options)
  let hasData = false
  socket.on('error', () => {}).on('data', () => (hasData = true))
  await new Promise((resolve) => socket.on('close', resolve))
  listener.close()
  return hasData
}

describe.each([
  ['an outgoing', (own, identity) => connects(own, { identity })],
  ['an incoming', (own, identity) => connects({ identity }, own)],
])('%s connection', (_, accepts) => {
  test.each([
    ['a trusted chain', {}],
    ['a certificate that is not in the CRL', { revokes: [nameOnly] }],
    ['an allowed common name', { allowedCommonNames: ['other', 'peer'] }],
    ['an allowed host name', { allowedHosts: ['other', 'localhost'] }],
    ['an allowed IP address', { allowedHosts: ['127.0.0.1'] }],
  ])('accepts %s', async (_, own) => {
    expect(await accepts(own, chained)).toBe(true)
  })

  test.each([
    ['an untrusted certificate', {}, stranger],
    ['a revoked certificate', { revokes: [leaf] }, chained],
    ['a revoked intermediate CA', { revokes: [intermediate] }, chained],
    ['another common name', { allowedCommonNames: ['other'] }, chained],
    ['another host', { allowedHosts: ['other', '127.0.0.2'] }, chained],
    ['a host that is only the common name', { allowedHosts: ['peer'] }, nameOnly],
  ])('rejects %s', async (_, own, identity) => {
    expect(await accepts(own, identity)).toBe(false)
  })
})

test('a member with a generated certificate dials self-signed peers', async () => {
  expect(await connects({}, { identity: stranger }, { peerTls: { ownCertificate: {} } })).toBe(true)
})

test("a peer's certificate must be valid for the configured server name", async () => {
  expect(await connects({}, {}, { peerServerName: 'localhost' })).toBe(true)
  expect(await connects({}, {}, { peerServerName: 'other' })).toBe(false)
})
