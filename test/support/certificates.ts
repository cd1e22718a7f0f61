import { createPrivateKey, X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { AsnConvert } from '@peculiar/asn1-schema'
import {
  CertificateList,
  RevokedCertificate,
  TBSCertList,
  Time,
  Version,
} from '@peculiar/asn1-x509'
import {
  type CertificateOptions,
  ecdsaWithSha256,
  type Identity,
  issueCertificate,
  pem,
  signatureOf,
  subjectOf,
} from '../../src/net/tls/issue-certificate.js'

const dayMs = 86_400_000
const loopback = ['127.0.0.1', 'localhost']

type Wishes = Partial<CertificateOptions>

function issue(wishes: Wishes): Identity {
  const [notBefore, notAfter] = [daysFromNow(-1), daysFromNow(1)]
  return issueCertificate({ commonName: 'test', hosts: loopback, notBefore, notAfter, ...wishes })
}

export function daysFromNow(days: number): Date {
  return new Date(Date.now() + days * dayMs)
}

/**
 * Creates a self-signed certificate for 127.0.0.1 and localhost, valid from yesterday until
 * tomorrow.
 */
export function selfSigned(wishes: Wishes = {}): Identity {
  return issue(wishes)
}

/** A certificate authority. */
export class Authority {
  readonly identity: Identity

  constructor(commonName = 'test authority') {
    this.identity = issue({ commonName, hosts: [], isAuthority: true })
  }

  /** Like {@link selfSigned}, but signed by this CA. */
  issue(wishes: Wishes = {}): Identity {
    return issue({ ...wishes, issuer: this.identity })
  }

  /** Returns a DER-encoded CRL that revokes these certificates. */
  revoke(...identities: readonly Identity[]): Buffer {
    const now = new Date()
    const content = new TBSCertList({
      version: Version.v2,
      signature: ecdsaWithSha256,
      issuer: subjectOf(this.identity),
      thisUpdate: new Time(now),
      nextUpdate: new Time(daysFromNow(1)),
      revokedCertificates: identities.map((identity) => {
        const serialNumber = Buffer.from(new X509Certificate(identity.cert).serialNumber, 'hex')
        const userCertificate = Uint8Array.from(serialNumber).buffer
        return new RevokedCertificate({ userCertificate, revocationDate: new Time(now) })
      }),
    })
    const list = new CertificateList({
      tbsCertList: content,
      signatureAlgorithm: ecdsaWithSha256,
      signature: signatureOf(content, createPrivateKey(this.identity.key)),
    })
    return Buffer.from(AsnConvert.serialize(list))
  }
}

/** Converts a CRL to PEM. */
export function revocationPem(list: Buffer): string {
  return pem('X509 CRL', list)
}

/** Writes `name.crt` and `name.key` to the folder. */
export function writeIdentity(folder: string, name: string, { cert, key }: Identity) {
  const files = { cert: join(folder, `${name}.crt`), key: join(folder, `${name}.key`) }
  writeFileSync(files.cert, cert)
  writeFileSync(files.key, key)
  return files
}

export const defaultProtocol = {
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.3',
  ciphers: undefined,
} as const
