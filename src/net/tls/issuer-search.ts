// Of several trusted CAs with one subject, OpenSSL tries only the first, unless the certificate has
// an authority key identifier. Go tries them all. So if two CAs share a subject, a chain that fails
// is verified again, in full, against each CA that really signed a part of it.
import { X509Certificate } from 'node:crypto'
import type { SecureContextOptions, TLSSocket } from 'node:tls'
import { decodeLossy } from '../../base/encoding/text-decoding.js'
import { chainOf, peerCertificateOf } from './certificate-fields.js'
import { trusting } from './trust.js'
import { handleOf, type Presenter, verifyChain } from './verify-chain.js'

/** These bound the work that one rejected chain can cause. */
export const maxChainLength = 10
const maxIssuers = 4

const pemCertificate = /^-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gm
const parsedFiles = new WeakMap<object, readonly X509Certificate[]>()

/** Returns the code of the error in a client's chain, or undefined if the chain is trusted. */
export function clientVerificationError(
  socket: TLSSocket,
  context: SecureContextOptions,
): string | undefined {
  if (socket.authorized) return undefined
  const error = verifyAgain(socket, 'client', context)
  if (error !== null) return String(error?.code ?? socket.authorizationError)
  socket.authorized = true
  return undefined
}

/** Makes an outgoing connection try all CAs. Node still checks the server's name afterward. */
export function retryServerVerification(socket: TLSSocket, ca: SecureContextOptions['ca']): void {
  if (ca === undefined) return
  // Node's own listener asks the handle for the result.
  socket.prependOnceListener('secure', () => {
    const handle: ReturnType<typeof handleOf> | undefined = handleOf(socket)
    if (!handle?.verifyError?.()) return
    const error = verifyAgain(socket, 'server', { ca })
    if (error === undefined) return
    // For this handshake only, not for a renegotiation.
    const { verifyError } = handle
    handle.verifyError = () => {
      handle.verifyError = verifyError
      return error
    }
  })
}

/** Returns null if a CA accepts the chain, or undefined if the original error stands. */
function verifyAgain(
  socket: TLSSocket,
  presenter: Presenter,
  context: SecureContextOptions,
): NodeJS.ErrnoException | null | undefined {
  try {
    const authorities = authoritiesIn(context.ca)
    const leaf = authorities.length > 1 ? peerCertificateOf(socket) : undefined
    if (leaf === undefined) return undefined
    const chain = chainOf(leaf).slice(0, maxChainLength)
    // A presented CA counts too, because OpenSSL prefers a trusted one that has its subject.
    if (!shareSubject([...authorities, ...chain.slice(1)])) return undefined
    const issuers = authorities.filter((ca) => chain.some((each) => vouchesFor(ca, each)))
    let error: NodeJS.ErrnoException | undefined
    for (const issuer of issuers.slice(0, maxIssuers)) {
      const result = verifyChain(chain, presenter, { ...context, ...trusting(issuer.toString()) })
      if (result === null) return null
      error ??= result
    }
    return error
  } catch {
    // A malformed certificate, or a runtime without Node's internals.
    return undefined
  }
}

/** Whether two different certificates have one subject. Like OpenSSL, ignores case and extra spaces. */
function shareSubject(authorities: readonly X509Certificate[]): boolean {
  const subjects = authorities.map(({ subject = '' }) =>
    subject
      .toLowerCase()
      .replace(/(?:\\? )+/g, ' ')
      .replace(/(?<==) | $/gm, ''),
  )
  return new Set(subjects).size < new Set(authorities.map((ca) => ca.fingerprint256)).size
}

export function vouchesFor(authority: X509Certificate, certificate: X509Certificate): boolean {
  if (certificate.raw.equals(authority.raw)) return true
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey)
}

export function authoritiesIn(ca: SecureContextOptions['ca']): readonly X509Certificate[] {
  const parse = (): X509Certificate[] =>
    [ca ?? []]
      .flat()
      .flatMap((file) => decodeLossy(Buffer.from(file)).match(pemCertificate) ?? [])
      .map((pem) => new X509Certificate(pem))
  if (typeof ca !== 'object') return parse()
  return parsedFiles.getOrInsertComputed(ca, parse)
}
