import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { problemOf } from '../../../src/net/tls/certificate-check.js'
import { commonNameOf } from '../../../src/net/tls/certificate-fields.js'
import { Authority } from '../../support/certificates.js'
import { oddCertificate } from './odd-certificates.js'

const authority = await Authority.create()

test.each(['root', 'a, b + c', 'x\nCN=root', ' #"<;>\\2B ', 'zoë 数'])(
  'the common name %j is read exactly',
  async (commonName) => {
    const { cert } = await authority.issue({ commonName })
    expect(commonNameOf(new X509Certificate(cert))).toBe(commonName)
  },
)

test.each(['with a bit string', 'with a sequence'] as const)(
  'a subject %s can be checked against the allowed names',
  (subject) => {
    const certificate = new X509Certificate(oddCertificate({ subject }).cert)
    expect(problemOf(certificate, { allowedCommonNames: ['other'] }, new Set())).toBe(
      'has a common name that is not allowed',
    )
  },
)
