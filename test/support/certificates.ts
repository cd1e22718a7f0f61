import 'reflect-metadata'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  PemConverter,
  X509Certificate,
  X509CertificateGenerator,
  X509CrlGenerator,
} from '@peculiar/x509'
import {
  type CertificateOptions,
  type Identity,
  issueCertificate,
  signingKeyOf,
} from '../../src/net/tls/certificates.js'

const dayMs = 86_400_000

const signingAlgorithm = { name: 'ECDSA', hash: 'SHA-256' }

type Wishes = Partial<CertificateOptions>

export function daysFromNow(days: number): Date {
  return new Date(Date.now() + days * dayMs)
}

/**
 * Creates a self-signed certificate for 127.0.0.1 and localhost, valid from yesterday until
 * tomorrow. It has no key identifiers, so that CAs with one subject are as hard to tell apart as
 * those that users make.
 */
export async function selfSigned(wishes: Wishes = {}): Promise<Identity> {
  const { cert, key } = await issueCertificate({
    commonName: 'test',
    purpose: 'peer',
    hosts: ['127.0.0.1', 'localhost'],
    notBefore: daysFromNow(-1),
    notAfter: daysFromNow(1),
    ...wishes,
  })
  const issued = new X509Certificate(cert)
  const stripped = await X509CertificateGenerator.create({
    subject: issued.subjectName,
    issuer: issued.issuerName,
    notBefore: issued.notBefore,
    notAfter: issued.notAfter,
    publicKey: issued.publicKey,
    extensions: issued.extensions.filter((each) => !('keyId' in each)),
    signingKey: await signingKeyOf(wishes.issuer?.key ?? key),
    signingAlgorithm,
  })
  return { cert: `${stripped.toString('pem')}\n`, key }
}

/** A certificate authority. */
export class Authority {
  readonly identity: Identity

  private constructor(identity: Identity) {
    this.identity = identity
  }

  static async create(commonName = 'test authority'): Promise<Authority> {
    return new Authority(await selfSigned({ commonName, purpose: 'ca' }))
  }

  /** Like {@link selfSigned}, but signed by this CA. */
  issue(wishes: Wishes = {}): Promise<Identity> {
    return selfSigned({ ...wishes, issuer: this.identity })
  }

  /** Returns a DER-encoded CRL that revokes these certificates. */
  async revoke(...identities: readonly Identity[]): Promise<Buffer> {
    const list = await X509CrlGenerator.create({
      issuer: new X509Certificate(this.identity.cert).subjectName,
      nextUpdate: daysFromNow(1),
      entries: identities.map(({ cert }) => ({
        serialNumber: new X509Certificate(cert).serialNumber,
      })),
      signingKey: await signingKeyOf(this.identity.key),
      signingAlgorithm,
    })
    return Buffer.from(list.rawData)
  }
}

export function pem(label: string, bytes: Buffer): string {
  return `${PemConverter.encode(Uint8Array.from(bytes), label)}\n`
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
