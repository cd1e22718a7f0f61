import { X509Certificate } from 'node:crypto'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { connect as connectPlain } from 'node:net'
import { join } from 'node:path'
import { Etcd3 } from 'etcd3'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { connect } from '../../../src/index.js'
import type { Identity } from '../../../src/net/tls/certificates.js'
import {
  Authority,
  daysFromNow,
  revocationPem,
  selfSigned,
  writeIdentity,
} from '../../support/certificates.js'
import { createMetastore } from '../../support/embedded-server.js'
import { testHost } from '../../support/hosts.js'
import type { Line } from '../../support/recording-logger.js'
import { type ServedMember, serveMember } from '../../support/served-member.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { connectTls, type Reception } from '../../support/tls-client.js'
import { waitFor } from '../../support/wait-for.js'

const authority = await Authority.create()
const revoked = await authority.issue({ commonName: 'revoked' })
const alice = await authority.issue({ commonName: 'alice' })
/** grpc-js sends an IP address as the TLS server name, which Node 26 rejects. */
const grpcOptions = { 'grpc.ssl_target_name_override': 'localhost' }

let folder: TemporaryFolder
/** Flags for a server certificate without client authentication. */
let serverFlags: readonly string[]
/** Flags that require client certificates. */
let clientFlags: readonly string[]

beforeAll(async () => {
  folder = await temporaryFolder('tls')
  const server = writeIdentity(
    folder.path,
    'server',
    await authority.issue({ commonName: 'server' }),
  )
  const root = writeIdentity(folder.path, 'root', authority.identity)
  serverFlags = ['--cert-file', server.cert, '--key-file', server.key]
  clientFlags = ['--client-cert-auth', '--trusted-ca-file', root.cert]
})

afterAll(() => folder.remove())

interface Served extends ServedMember {
  readonly port: number
  /** Connects with an optional client certificate. */
  connect(identity?: Identity): Promise<Reception>
}

/** A member in this process that listens at one https URL. */
async function serve(...flags: readonly string[]): Promise<Served> {
  const member = await serveMember('--listen-client-urls', 'https://127.0.0.1:0', ...flags)
  const port = Number(new URL(member.url).port)
  return {
    ...member,
    port,
    connect: (identity) => connectTls(port, { ca: authority.identity.cert, ...identity }),
  }
}

function rejections(lines: readonly Line[]): Line[] {
  return lines.filter(({ message }) => message.startsWith('rejected TLS connection: '))
}

test('clients connect to an https URL without a client certificate', async () => {
  await using server = await serve(...serverFlags)
  expect(server.url).toMatch(/^https:\/\/127\.0\.0\.1:\d+$/)
  const rootCertificate = Buffer.from(authority.identity.cert)
  const client = new Etcd3({ hosts: server.url, credentials: { rootCertificate }, grpcOptions })
  await client.put('greeting').value('hello')
  expect(await client.get('greeting')).toBe('hello')
  client.close()
})

describe('with --client-cert-auth', async () => {
  let server: Served

  beforeAll(async () => {
    const list = join(folder.path, 'revoked.crl')
    writeFileSync(list, await authority.revoke(revoked))
    const allowed = ['--client-cert-allowed-hostname', 'other.example,127.0.0.1']
    server = await serve(...serverFlags, ...clientFlags, '--client-crl-file', list, ...allowed)
  })

  afterAll(() => server[Symbol.asyncDispose]())

  test('serves a client with a certificate signed by the CA', async () => {
    expect(await server.connect(alice)).toBe('served')
  })

  test.each<readonly [string, Identity | undefined, string]>([
    ['none', undefined, 'the client sent no certificate'],
    [
      'an expired one',
      await authority.issue({ commonName: 'expired', notAfter: daysFromNow(-0.5) }),
      "the client's certificate has expired",
    ],
    [
      'one that is not valid yet',
      await authority.issue({ commonName: 'early', notBefore: daysFromNow(0.5) }),
      "the client's certificate is not valid yet; check for clock skew",
    ],
    [
      'one that it has signed itself',
      await selfSigned({ commonName: 'self' }),
      "the client's certificate is self-signed and not trusted",
    ],
    [
      'one of another authority',
      await (await Authority.create('stranger')).issue({ commonName: 'strange' }),
      "the client's certificate is signed by an untrusted CA",
    ],
    ['a revoked one', revoked, "the client's certificate has been revoked"],
    [
      'one for another host',
      await authority.issue({ commonName: 'elsewhere', hosts: ['elsewhere.example'] }),
      "the client's certificate is not valid for any of the allowed hosts",
    ],
  ])('rejects a client that presents %s, and logs the reason', async (_, identity, reason) => {
    expect(await server.connect(identity)).toBe('closed')
    const logged = () =>
      rejections(server.lines).find(({ message }) => message.endsWith(`: ${reason}`))
    await expect.poll(logged).toBeDefined()
    const line = logged()
    expect(line?.fields?.client).toMatch(/^127\.0\.0\.1:\d+$/)
    const subject = identity && /^CN=(expired|early|self|strange|revoked|elsewhere)$/
    if (subject !== undefined) expect(line?.fields?.certificate).toMatch(subject)
    expect(await server.connect(alice)).toBe('served')
  })
})

test.each([
  ['HTTP/1', 'GET /version HTTP/1.1\r\n\r\n'],
  ['HTTP/2', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'],
])('rejects a plaintext %s client, and logs it', async (_, text) => {
  await using server = await serve(...serverFlags)
  const socket = connectPlain(server.port, '127.0.0.1').on('error', () => {})
  const closed = new Promise((resolve) => socket.once('close', resolve))
  socket.resume().write(text)
  await closed
  await expect
    .poll(() => rejections(server.lines).map(({ message }) => message))
    .toEqual([
      'rejected TLS connection: the remote side is not using TLS; use http:// on both sides, or https:// on both',
    ])
})

test('rejects a TLS client at an http URL, and the built-in server logs it', async () => {
  await using server = await serve('--listen-client-urls', 'http://127.0.0.1:0')
  expect(await server.connect()).toBe('closed')
  const rejection = 'rejected a connection: the client sent a TLS handshake to a plaintext port'
  const logged = () => server.lines.some(({ message }) => message === rejection)
  await expect.poll(logged).toBe(testHost === 'own')
})

test('reloaded files apply to new connections without breaking existing ones', async () => {
  const [certFile, keyFile] = [join(folder.path, 'changed.crt'), join(folder.path, 'changed.key')]
  const listFile = join(folder.path, 'changed.crl')
  const write = ({ cert, key }: Identity) => {
    writeFileSync(certFile, cert)
    writeFileSync(keyFile, key)
  }
  write(await authority.issue())
  writeFileSync(listFile, revocationPem(await authority.revoke(revoked)))
  const identityFlags = ['--cert-file', certFile, '--key-file', keyFile]
  await using server = await serve(...identityFlags, ...clientFlags, '--client-crl-file', listFile)
  const credentials = {
    rootCertificate: Buffer.from(authority.identity.cert),
    privateKey: Buffer.from(alice.key),
    certChain: Buffer.from(alice.cert),
  }
  const client = new Etcd3({ hosts: server.url, credentials, grpcOptions })
  await client.put('greeting').value('hello')

  const stranger = await Authority.create('new authority')
  const earlierKey = readFileSync(keyFile)
  write(await stranger.issue())
  expect(await connectTls(server.port, { ...alice, ca: stranger.identity.cert })).toBe('served')
  writeFileSync(keyFile, earlierKey)
  expect(await connectTls(server.port, { ...alice, ca: stranger.identity.cert })).toBe('served')
  expect(server.lines).toContainEqual({
    level: 'warn',
    message: 'failed to reload TLS files; keeping the previous ones',
    fields: { reason: `--key-file ${keyFile}: does not match the certificate in --cert-file` },
  })

  write(await authority.issue())
  expect(await client.get('greeting')).toBe('hello')
  writeFileSync(listFile, await authority.revoke(revoked, alice))
  expect(await server.connect(alice)).toBe('closed')
  client.close()
})

test('--auto-tls generates a certificate and reuses it', async () => {
  const dataDirectory = join(folder.path, 'auto')
  const flags = ['--auto-tls', '--data-dir', dataDirectory, '--self-signed-cert-validity', '2']
  const read = () => readFileSync(join(dataDirectory, 'tls', 'client.crt'), 'utf8')
  const server = await serve(...flags)
  const certificate = read()
  expect(await connectTls(server.port, { ca: certificate })).toBe('served')
  expect(statSync(join(dataDirectory, 'tls', 'client.key')).mode & 0o777).toBe(0o600)
  const yearsLeft = new Date(new X509Certificate(certificate).validTo).getFullYear()
  expect(yearsLeft - new Date().getFullYear()).toBe(2)
  await server[Symbol.asyncDispose]()

  await using again = await serve(...flags)
  expect(read()).toBe(certificate)
  expect(await connectTls(again.port, { ca: certificate })).toBe('served')
})

test('the embedded server and the bundled client support TLS', async () => {
  const file = (name: string) => join(folder.path, name)
  const tls = { certFile: file('server.crt'), keyFile: file('server.key') }
  await using server = await createMetastore({ tls: { ...tls, trustedCaFile: file('root.crt') } })
  expect(server.endpoints).toEqual([expect.stringMatching(/^https:\/\/127\.0\.0\.1:\d+$/)])
  const ca = authority.identity.cert
  await using client = connect(server.endpoints, { tls: { ca, ...alice } })
  await client.put('greeting', 'hello')
  expect(await server.client.get('greeting')).toBe('hello')
  await using distrustful = connect(server.endpoints)
  await expect(distrustful.get('greeting')).rejects.toThrow(
    'the remote certificate is signed by an untrusted CA',
  )
})

test('a pending handshake does not delay shutdown', async () => {
  const server = await serve(...serverFlags)
  const socket = connectPlain(server.port, '127.0.0.1').on('error', () => {})
  const closed = new Promise((resolve) => socket.once('close', resolve))
  socket.resume().write(Buffer.from('1603010200', 'hex'))
  await waitFor('the server has the connection', () => socket.bytesWritten === 5)
  await server[Symbol.asyncDispose]()
  await closed
})

test('enforces --tls-min-version and --cipher-suites', async () => {
  await using modern = await serve(...serverFlags, '--tls-min-version', 'TLS1.3')
  const ca = authority.identity.cert
  expect(await connectTls(modern.port, { ca, maxVersion: 'TLSv1.2' })).toBe('closed')
  expect(await connectTls(modern.port, { ca })).toBe('served')
  const suite = 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'
  await using narrow = await serve(...serverFlags, '--cipher-suites', suite)
  const with12 = { ca, maxVersion: 'TLSv1.2' } as const
  const [allowed, other] = ['ECDHE-ECDSA-AES128-GCM-SHA256', 'ECDHE-ECDSA-AES256-GCM-SHA384']
  expect(await connectTls(narrow.port, { ...with12, ciphers: allowed })).toBe('served')
  expect(await connectTls(narrow.port, { ...with12, ciphers: other })).toBe('closed')
  expect(await connectTls(narrow.port, { ca, minVersion: 'TLSv1.3' })).toBe('served')
})

describe('an unusable file fails startup with a line that names it', () => {
  const file = (name: string) => join(folder.path, name)

  test.each<readonly [string, () => readonly string[], () => string]>([
    [
      'no such file',
      () => ['--cert-file', file('none'), '--key-file', file('server.key')],
      () =>
        `--cert-file ${file('none')}: cannot be read: ENOENT: no such file or directory, open '${file('none')}'`,
    ],
    [
      'a key in place of the certificate',
      () => ['--cert-file', file('server.key'), '--key-file', file('server.key')],
      () => `--cert-file ${file('server.key')}: is not a PEM certificate`,
    ],
    [
      'the key of another certificate',
      () => ['--cert-file', file('server.crt'), '--key-file', file('root.key')],
      () => `--key-file ${file('root.key')}: does not match the certificate in --cert-file`,
    ],
    [
      'no revocation list',
      () => [...serverFlags, ...clientFlags, '--client-crl-file', file('server.crt')],
      () =>
        `--client-crl-file ${file('server.crt')}: is not a valid certificate revocation list (RFC 5280)`,
    ],
  ])('%s', async (_, flags, message) => {
    await expect(serve(...flags())).rejects.toMatchObject({
      code: 'configuration-invalid',
      message: message(),
    })
  })
})
