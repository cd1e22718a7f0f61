import { AsnConvert } from '@peculiar/asn1-schema'
import { CertificateList } from '@peculiar/asn1-x509'

const pemBlock = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g

/**
 * Returns the serial numbers revoked by a CRL, or by several CRLs in one PEM file. As in etcd, the
 * CRL's signature and expiry are not checked.
 * @throws if the file is not a CRL
 */
export function readRevocationList(file: Buffer): ReadonlySet<bigint> {
  const blocks = [...file.toString('latin1').matchAll(pemBlock)]
  const lists =
    blocks.length === 0 ? [file] : blocks.map(([, text = '']) => Buffer.from(text, 'base64'))
  const serialNumbers = new Set<bigint>()
  for (const list of lists) {
    const { nextUpdate, revokedCertificates = [] } = AsnConvert.parse(
      list,
      CertificateList,
    ).tbsCertList
    // RFC 5280 requires this field. Without it, the library would parse the list as empty.
    if (nextUpdate === undefined) throw new Error('missing nextUpdate field')
    for (const { userCertificate } of revokedCertificates) {
      const unsigned = BigInt(`0x${Buffer.from(userCertificate).toString('hex')}`)
      // DER integers are signed, but some tools omit the leading zero of a positive one. Revoke
      // both interpretations.
      serialNumbers.add(unsigned).add(BigInt.asIntN(8 * userCertificate.byteLength, unsigned))
    }
  }
  return serialNumbers
}
