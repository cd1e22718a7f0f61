// Node's types declare these fields as always present and well-formed, but a remote certificate
// guarantees neither.
import type { X509Certificate } from 'node:crypto'
import type { PeerCertificate } from 'node:tls'

const maxSubjectLength = 200

/** The subject on one line, for logs. Empty if it is absent (RFC 5280 allows that) or cannot be decoded. */
export function subjectText(certificate: X509Certificate): string {
  const subject: string | undefined = certificate.subject
  return (subject ?? '').replaceAll('\n', ', ').slice(0, maxSubjectLength)
}

/** Returns undefined unless the subject has exactly one common name. */
export function commonNameOf(
  certificate: Partial<PeerCertificate> | undefined,
): string | undefined {
  const name: unknown = certificate?.subject?.CN
  return typeof name === 'string' ? name : undefined
}

/** RFC 5280 forbids negative serial numbers, but some CAs issue them and OpenSSL accepts them. */
export function serialNumberOf({ serialNumber }: X509Certificate): bigint {
  const magnitude = BigInt(`0x0${serialNumber.replace('-', '')}`)
  return serialNumber.startsWith('-') ? -magnitude : magnitude
}
