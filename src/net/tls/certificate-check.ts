import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import type { PeerCertificate } from 'node:tls'
import { alternativeNamesOf, chainOf, commonNameOf } from './certificate-fields.js'
import { isRevoked } from './lost-trust.js'
import type { RevokedSerialNumbers } from './revocation-list.js'

/** Additional restrictions on certificates signed by a trusted CA. */
export interface CertificateCheck {
  /** If set, the common name must be one of these. */
  readonly allowedCommonNames?: readonly string[] | undefined
  /** If set, the certificate must be valid for one of these host names or IP addresses. */
  readonly allowedHosts?: readonly string[] | undefined
}

export const revoked = 'has been revoked'

/**
 * Returns why the certificate is rejected, as a phrase that follows "the certificate", or undefined
 * if it is accepted.
 */
export function problemOf(
  certificate: X509Certificate,
  { allowedCommonNames, allowedHosts }: CertificateCheck,
  revokedSerialNumbers: RevokedSerialNumbers,
): string | undefined {
  if (isRevoked(chainOf(certificate), { revokedSerialNumbers })) return revoked
  if (allowedCommonNames !== undefined) {
    const commonName = commonNameOf(certificate)
    if (!allowedCommonNames.some((name) => name === commonName)) {
      return 'has a common name that is not allowed'
    }
  }
  if (allowedHosts?.some((host) => isValidFor(certificate, host)) === false) {
    return 'is not valid for any of the allowed hosts'
  }
  return undefined
}

/** Only the subject alternative names count. */
export function isValidFor(certificate: X509Certificate, host: string): boolean {
  const found =
    isIP(host) === 0 ? certificate.checkHost(host, { subject: 'never' }) : certificate.checkIP(host)
  return found !== undefined
}

/** Only the result of `guardPeerCertificate` has the certificate's issuers. */
export function x509Of(
  shown: PeerCertificate & { certificate?: X509Certificate },
): X509Certificate {
  return shown.certificate ?? new X509Certificate(shown.raw)
}

/** Compares with the first certificate of a PEM chain. */
export function hasHostsOf(certificate: X509Certificate, chain: Buffer): boolean {
  return alternativeNamesOf(certificate) === alternativeNamesOf(new X509Certificate(chain))
}
