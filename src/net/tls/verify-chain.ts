// Node exposes OpenSSL's chain verification only as part of a handshake. OpenSSL verifies a chain
// as soon as it arrives, so the first two messages of a TLS 1.2 handshake, fed to a socket in
// memory, are enough to run every check on it.
import type { X509Certificate } from 'node:crypto'
import { Duplex } from 'node:stream'
import { createSecureContext, type SecureContextOptions, TLSSocket } from 'node:tls'
import { contentTypes, plainRecords, vector, version } from './records.js'

/** Who presented a chain, which determines the key usage that it needs. */
export type Presenter = 'client' | 'server'

/** The undocumented native side of a TLS socket (as of Node 26). */
export interface TlsHandle {
  start(): void
  receive(bytes: Buffer): void
  verifyError(): NodeJS.ErrnoException | null
}

const messageTypes = { clientHello: 1, serverHello: 2, certificate: 11 } as const
const keyTypes = ['rsa', 'rsa-pss', 'ec', 'ed25519', 'ed448']
const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')
/** ECDHE with AES-128-GCM, by the type of the server's key. */
const suites = { rsa: hex('c02f'), other: hex('c02b') }
const helloStart = Buffer.concat([version, Buffer.alloc(32), vector(1)])
const noCompression = Buffer.of(0)
const renegotiationInfo = hex('ff01 0001 00')
/** P-256, P-384 and P-521. */
const supportedGroups = Buffer.concat([hex('000a'), vector(2, vector(2, hex('0017 0018 0019')))])
/** ECDSA, EdDSA and RSA, so that a server with any key can respond. */
const signatureAlgorithms = Buffer.concat([
  hex('000d'),
  vector(2, vector(2, hex('0403 0503 0603 0807 0808 0804 0809 080a 080b 0401'))),
])

export function handleOf(socket: TLSSocket): TlsHandle {
  return Reflect.get(socket, '_handle')
}

/**
 * Returns null if OpenSSL accepts `chain`, its error if not, and undefined if the check could not
 * run. This does not prove possession of the key. To verify a client, `context` needs a certificate.
 */
export function verifyChain(
  chain: readonly X509Certificate[],
  presenter: Presenter,
  context: SecureContextOptions,
): NodeJS.ErrnoException | null | undefined {
  const [leaf] = chain
  if (leaf === undefined || !keyTypes.includes(leaf.publicKey.asymmetricKeyType ?? ''))
    return undefined
  const nowhere = new Duplex({ read: () => {}, write: (_bytes, _encoding, done) => done() })
  const socket = new TLSSocket(nowhere, {
    isServer: presenter === 'client',
    requestCert: true,
    rejectUnauthorized: false,
    secureContext: createSecureContext({
      ...context,
      minVersion: 'TLSv1.2',
      maxVersion: 'TLSv1.2',
      ciphers: 'ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES128-GCM-SHA256',
    }),
  }).on('error', () => {})
  try {
    const handle = handleOf(socket)
    if (presenter === 'server') handle.start()
    const hello = presenter === 'client' ? clientHello() : serverHello(leaf)
    const certificates = vector(3, ...chain.map(({ raw }) => vector(3, raw)))
    handle.receive(Buffer.concat([hello, message(messageTypes.certificate, certificates)]))
    // `verifyError` crashes the process unless OpenSSL has taken the certificate.
    if (socket.destroyed || !socket.getPeerX509Certificate()?.raw.equals(leaf.raw)) return undefined
    return handle.verifyError()
  } finally {
    socket.destroy()
  }
}

function clientHello(): Buffer {
  return message(
    messageTypes.clientHello,
    helloStart,
    vector(2, suites.rsa, suites.other),
    vector(1, noCompression),
    vector(2, renegotiationInfo, supportedGroups, signatureAlgorithms),
  )
}

function serverHello({ publicKey }: X509Certificate): Buffer {
  const suite = publicKey.asymmetricKeyType?.startsWith('rsa') ? suites.rsa : suites.other
  return message(
    messageTypes.serverHello,
    helloStart,
    suite,
    noCompression,
    vector(2, renegotiationInfo),
  )
}

function message(type: number, ...parts: readonly Buffer[]): Buffer {
  return plainRecords(contentTypes.handshake, Buffer.concat([Buffer.of(type), vector(3, ...parts)]))
}
