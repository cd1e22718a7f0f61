// Node's types declare these fields as always present and well-formed, but a remote certificate
// guarantees neither.
import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'

const maxSubjectLength = 200

/** The subject on one line, for logs. Empty if it is absent (RFC 5280 allows that) or cannot be decoded. */
export function subjectText(certificate: X509Certificate): string {
  const subject: string | undefined = certificate.subject
  return (subject ?? '').replaceAll('\n', ', ').slice(0, maxSubjectLength)
}

/** Returns undefined unless the subject has exactly one common name. */
export function commonNameOf(certificate: X509Certificate): string | undefined {
  const subject: string | undefined = certificate.subject
  // OpenSSL escapes newlines and plus signs in values, so only separators match.
  const names = (subject ?? '').split(/\n| \+ /).filter((part) => part.startsWith('CN='))
  if (names.length !== 1) return undefined
  return names[0]
    ?.slice('CN='.length)
    .replace(/\\(?:([0-9A-F]{2})|(.))/g, (_escape, hex: string | undefined, literal: string) =>
      hex === undefined ? literal : String.fromCharCode(Number.parseInt(hex, 16)),
    )
}

/** Returns undefined if the extension is absent, empty or malformed. Node throws for the last two. */
export function alternativeNamesOf(certificate: X509Certificate): string | undefined {
  try {
    return certificate.subjectAltName
  } catch {
    return undefined
  }
}

const peerCertificates = new WeakMap<TLSSocket, X509Certificate | undefined>()

/** Call after the handshake. Reads only once, because Node consumes the chain as it returns it. */
export function peerCertificateOf(socket: TLSSocket): X509Certificate | undefined {
  return peerCertificates.getOrInsertComputed(socket, () => socket.getPeerX509Certificate())
}

/** Returns a remote certificate, followed by the others that were presented with it. */
export function chainOf(certificate: X509Certificate): X509Certificate[] {
  const chain = [certificate]
  for (let each = certificate.issuerCertificate; each; each = each.issuerCertificate)
    chain.push(each)
  return chain
}

/**
 * Makes `socket.getPeerCertificate()`, which Node and grpc-js call, return only the fields in use.
 * In early releases of Node 26, the original aborts the process if the subject has an attribute that
 * is not a string.
 */
export function guardPeerCertificate(socket: TLSSocket): void {
  let fields: object | undefined
  const read = (): object => {
    const certificate = peerCertificateOf(socket)
    if (certificate === undefined) return {}
    const subjectaltname = alternativeNamesOf(certificate)
    const subject = { CN: commonNameOf(certificate) }
    return { raw: certificate.raw, subjectaltname, subject, certificate }
  }
  Object.defineProperty(socket, 'getPeerCertificate', { value: () => (fields ??= read()) })
}

/** RFC 5280 forbids negative serial numbers, but some CAs issue them and OpenSSL accepts them. */
export function serialNumberOf({ serialNumber }: X509Certificate): bigint {
  const magnitude = BigInt(`0x0${serialNumber.replace('-', '')}`)
  return serialNumber.startsWith('-') ? -magnitude : magnitude
}
