import type { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { commonNameOf, serialNumberOf } from './certificate-fields.js'

/** Which certificates are accepted among those that an authority has signed. */
export interface CertificateCheck {
  /** Of which its common name has to be one; undefined: any. */
  readonly allowedCommonNames?: readonly string[] | undefined
  /** Host names or IP addresses, for one of which it has to be good; undefined: any. */
  readonly allowedHosts?: readonly string[] | undefined
}

/** Why the certificate is refused, as what follows its name in a sentence; undefined: it is not. */
export function problemOf(
  certificate: X509Certificate,
  { allowedCommonNames, allowedHosts }: CertificateCheck,
  revokedSerialNumbers: ReadonlySet<bigint>,
): string | undefined {
  if (isRevoked(certificate, revokedSerialNumbers)) return 'has been revoked'
  if (allowedCommonNames !== undefined) {
    const commonName = commonNameOf(certificate.toLegacyObject())
    if (!allowedCommonNames.some((name) => name === commonName)) {
      return 'has a common name that is not allowed'
    }
  }
  if (allowedHosts?.some((host) => isFor(certificate, host)) === false) {
    return 'is not valid for any of the allowed hosts'
  }
  return undefined
}

/** Also when an authority between it and the root has been revoked. */
function isRevoked(certificate: X509Certificate, serialNumbers: ReadonlySet<bigint>): boolean {
  if (serialNumbers.size === 0) return false
  for (let each: X509Certificate | undefined = certificate; each !== undefined; ) {
    if (serialNumbers.has(serialNumberOf(each))) return true
    each = each.issuerCertificate
  }
  return false
}

function isFor(certificate: X509Certificate, host: string): boolean {
  const found =
    isIP(host) === 0 ? certificate.checkHost(host, { subject: 'never' }) : certificate.checkIP(host)
  return found !== undefined
}
