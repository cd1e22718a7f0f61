import { AsnConvert } from '@peculiar/asn1-schema'
import { CertificateList } from '@peculiar/asn1-x509'

const pemBlock = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g

/**
 * The serial numbers of the certificates that a list revokes, or several lists in one PEM file. As in etcd, it counts
 * whoever has signed the list, and also when the list is out of date.
 * @throws when it is none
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
    // RFC 5280 requires it, and the library finds no certificates in a list without it.
    if (nextUpdate === undefined) throw new Error('missing nextUpdate field')
    for (const { userCertificate } of revokedCertificates) {
      const unsigned = BigInt(`0x${Buffer.from(userCertificate).toString('hex')}`)
      // DER integers are signed, but some tools omit the leading zero of a positive one. Revoke both readings.
      serialNumbers.add(unsigned).add(BigInt.asIntN(8 * userCertificate.byteLength, unsigned))
    }
  }
  return serialNumbers
}
