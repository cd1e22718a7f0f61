import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { connect, createSecureContext, createServer } from 'node:tls'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { problemOf } from '../../../src/net/tls/certificate-check.js'
import type { Identity } from '../../../src/net/tls/certificates.js'
import { Credentials, connectionOptions, connectTls } from '../../../src/net/tls/index.js'
import { readRevocationList } from '../../../src/net/tls/revocation-list.js'
import { Authority, defaultProtocol, writeIdentity } from '../../support/certificates.js'
import { cases } from '../../support/effort.js'
import { hostKinds } from '../../support/hosts.js'
import { seed } from '../../support/seed.js'
import { seededRandom } from '../../support/seeded-random.js'
import { serveMember } from '../../support/served-member.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { oddCertificate, randomOddities, singleOddities } from './odd-certificates.js'

const authority = await Authority.create()
const ca = authority.identity.cert
/** The first CA has the same subject, so that each certificate is verified twice. */
const bothCas = (await Authority.create()).identity.cert + ca
const usual = oddCertificate({}, authority.identity)
const random = seededRandom(seed)

/** Trusted and self-signed certificates, except those that OpenSSL refuses to send. */
const identities = [
  ...singleOddities,
  ...Array.from({ length: cases(40) }, () => randomOddities(random)),
]
  .flatMap((oddities) => [oddCertificate(oddities, authority.identity), oddCertificate(oddities)])
  .filter((identity) => {
    try {
      return Boolean(createSecureContext(identity))
    } catch {
      return false
    }
  })

let folder: TemporaryFolder
let files: { cert: string; key: string; ca: string; crl: string }

beforeEach(async () => {
  folder = await temporaryFolder('certificate-fuzz')
  files = {
    ...writeIdentity(folder.path, 'own', usual),
    ca: writeIdentity(folder.path, 'ca', { cert: bothCas, key: '' }).cert,
    crl: join(folder.path, 'crl'),
  }
  writeFileSync(files.crl, await authority.revoke(await authority.issue()))
})

afterEach(() => folder[Symbol.asyncDispose]())

function openCredentials(): Promise<Credentials> {
  const file = (path: string) => ({ setting: '--file', path })
  const named = {
    certificate: file(files.cert),
    key: file(files.key),
    authorities: file(files.ca),
    revocationList: file(files.crl),
  }
  return Credentials.open(named, defaultProtocol, silentLogger)
}

/** Sends a gRPC range request. Returns its status, or `closed`. */
function range(url: string, identity: Identity): Promise<string> {
  return new Promise((resolve) => {
    // Unlike Node's own, this socket closes when the server rejects it with a TLS 1.3 alert.
    const createConnection = () =>
      connectTls({ host: '127.0.0.1', port: Number(new URL(url).port) }, { ...identity, ca })
    const session = connectHttp2(url, { createConnection }).on('error', () => {})
    const stream = session.request({
      ':method': 'POST',
      ':path': '/etcdserverpb.KV/Range',
      'content-type': 'application/grpc',
      te: 'trailers',
    })
    let status = 'closed'
    const read = (headers: Record<string, unknown>) => {
      status = String(headers['grpc-status'] ?? status)
    }
    stream.on('response', read).on('trailers', read)
    stream.on('error', () => {}).resume()
    stream.on('close', () => {
      session.close()
      resolve(status)
    })
    stream.end(Buffer.from('00000000030a0161', 'hex'))
  })
}

/** Sends an HTTP/1.1 request. Returns the response, which is empty if the connection was rejected. */
function health(url: string, identity: Identity): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port: Number(new URL(url).port), ...identity, ca })
    let response = ''
    socket.on('data', (bytes) => {
      response += bytes
    })
    socket.on('error', () => {}).on('close', () => resolve(response))
    socket.write('GET /livez HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n')
  })
}

function openSockets(): number {
  return process.getActiveResourcesInfo().filter((type) => type === 'TCPSocketWrap').length
}

test.each(hostKinds)(
  'unusual client certificates cause no errors on the client, metrics and peer ports (%s)',
  { timeout: 120_000 },
  async (kind) => {
    const earlierSockets = openSockets()
    const peerUrl = `https://127.0.0.1:${await freePort()}`
    await using served = await serveMember(
      '--grpc-server',
      kind,
      '--listen-client-urls',
      'https://127.0.0.1:0',
      '--listen-metrics-urls',
      'https://127.0.0.1:0',
      '--cert-file',
      files.cert,
      '--key-file',
      files.key,
      '--client-cert-auth',
      '--trusted-ca-file',
      files.ca,
      '--client-crl-file',
      files.crl,
      '--listen-peer-urls',
      peerUrl,
      '--initial-advertise-peer-urls',
      peerUrl,
      '--peer-cert-file',
      files.cert,
      '--peer-key-file',
      files.key,
      '--peer-client-cert-auth',
      '--peer-trusted-ca-file',
      files.ca,
      '--peer-crl-file',
      files.crl,
      '--peer-cert-allowed-cn',
      'test',
    )
    const [metricsUrl = ''] = served.member.metricsUrls
    const [clientOutcomes, peerOutcomes] = [new Set<string>(), new Set<string>()]
    for (const identity of identities) {
      clientOutcomes.add(await range(served.url, identity))
      peerOutcomes.add(await range(peerUrl, identity))
      expect(await health(metricsUrl, identity)).toMatch(/^(HTTP\/1.1 200|$)/)
    }
    expect(clientOutcomes).toEqual(new Set(['0', 'closed']))
    // The peer port has no KV service.
    expect(peerOutcomes).toEqual(new Set(['12', 'closed']))
    expect(served.lines.filter(({ fields }) => fields?.error !== undefined)).toEqual([])
    expect(await range(served.url, usual)).toBe('0')
    await expect.poll(openSockets).toBeLessThanOrEqual(earlierSockets)
  },
)

test('an unusual server certificate affects only the outgoing connection', async () => {
  const check = { allowedCommonNames: ['test'], allowedHosts: ['127.0.0.1'] }
  const options = connectionOptions(await openCredentials(), check)
  const server = createServer((socket) => socket.on('error', () => {}).end('hello'))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const outcomes = new Set<string>()
  for (const identity of identities) {
    server.setSecureContext(identity)
    const socket = connectTls({ host: '127.0.0.1', port }, options)
    outcomes.add(await once(socket, 'data').then(String, () => 'rejected'))
    socket.destroy()
  }
  await new Promise((resolve) => server.close(resolve))
  expect(outcomes).toEqual(new Set(['hello', 'rejected']))
}, 120_000)

test("the member's own certificate may have no subject", async () => {
  const identity = oddCertificate({ subject: 'empty' }, authority.identity)
  writeIdentity(folder.path, 'own', identity)
  expect(String((await openCredentials()).current.context.cert)).toBe(identity.cert)
})

test('the loaded certificate stays in use when its file becomes unusable', async () => {
  const credentials = await openCredentials()
  const loaded = credentials.current
  const damaged = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'
  writeFileSync(files.cert, usual.cert + damaged)
  expect(credentials.current).toEqual({ ...loaded, isStale: true })
  rmSync(files.cert)
  symlinkSync(files.cert, files.cert)
  expect(credentials.current).toEqual({ ...loaded, isStale: true })
})

test('a certificate with a negative serial number can be revoked', async () => {
  const { cert } = oddCertificate({ serialNumber: 'negative' }, authority.identity)
  const list = (await authority.revoke(usual)).toString('hex')
  // Replace serial number 0x1234 with -5, padded to the same length.
  const revoked = readRevocationList(Buffer.from(list.replace('02021234', '0202fffb'), 'hex'))
  expect(problemOf(new X509Certificate(cert), {}, revoked)).toBe('has been revoked')
  expect(problemOf(new X509Certificate(usual.cert), {}, revoked)).toBeUndefined()
})
