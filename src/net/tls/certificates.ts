// Issues X.509 certificates (RFC 5280). The library is slow to load, so import this file lazily.

import 'reflect-metadata'
import { createPrivateKey, generateKeyPairSync, webcrypto } from 'node:crypto'
import { isIP } from 'node:net'
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  cryptoProvider,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  Name,
  PublicKey,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509'

// The library would take the global, which has no `subtle` in Jest's jsdom environment.
cryptoProvider.set(webcrypto)

/** A certificate and its private key, as PEM. */
export interface Identity {
  readonly cert: string
  readonly key: string
}

export interface Validity {
  readonly notBefore: Date
  readonly notAfter: Date
}

export interface CertificateOptions extends Validity {
  readonly commonName: string
  /** `peer` is valid for both ends of a connection. */
  readonly purpose: 'ca' | 'server' | 'client' | 'peer'
  /** The IP addresses and host names for which the certificate is valid. */
  readonly hosts?: readonly string[]
  /** If unset, the certificate is self-signed. */
  readonly issuer?: Identity | undefined
}

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }

const extendedUsages = {
  server: [ExtendedKeyUsage.serverAuth],
  client: [ExtendedKeyUsage.clientAuth],
  peer: [ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth],
} as const

/** Generates an ECDSA P-256 key pair and a certificate for it. */
export async function issueCertificate(options: CertificateOptions): Promise<Identity> {
  const { commonName, issuer, notBefore, notAfter } = options
  const pair = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
  const key = pair.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
  const publicKey = new PublicKey(pair.publicKey.export({ type: 'spki', format: 'der' }))
  // The library would interpret quotes and escapes in a plain string.
  const subject = new Name([{ CN: [{ utf8String: commonName }] }])
  const signer = issuer && new X509Certificate(issuer.cert)
  const certificate = await X509CertificateGenerator.create({
    subject,
    issuer: signer?.subjectName ?? subject,
    notBefore,
    notAfter,
    publicKey,
    signingKey: await signingKeyOf(issuer?.key ?? key),
    signingAlgorithm: algorithm,
    extensions: [
      ...constraintsOf(options),
      await SubjectKeyIdentifierExtension.create(publicKey),
      await AuthorityKeyIdentifierExtension.create(signer?.publicKey ?? publicKey),
    ],
  })
  return { cert: `${certificate.toString('pem')}\n`, key }
}

/** Returns a certificate that differs from `cert` only in its validity and serial number. */
export async function renewCertificate(
  cert: string,
  issuer: Identity,
  validity: Validity,
): Promise<string> {
  const { subjectName, issuerName, publicKey, extensions } = new X509Certificate(cert)
  const certificate = await X509CertificateGenerator.create({
    subject: subjectName,
    issuer: issuerName,
    ...validity,
    publicKey,
    signingKey: await signingKeyOf(issuer.key),
    signingAlgorithm: algorithm,
    extensions,
  })
  return `${certificate.toString('pem')}\n`
}

/** Returns an intermediate certificate through which those who trust `issuer` also trust `ca`. */
export async function crossSign(ca: string, issuer: Identity): Promise<string> {
  const { subjectName, publicKey, notBefore, notAfter, extensions } = new X509Certificate(ca)
  const signer = new X509Certificate(issuer.cert)
  const issuerId = await AuthorityKeyIdentifierExtension.create(signer.publicKey)
  const certificate = await X509CertificateGenerator.create({
    subject: subjectName,
    issuer: signer.subjectName,
    notBefore,
    notAfter,
    publicKey,
    signingKey: await signingKeyOf(issuer.key),
    signingAlgorithm: algorithm,
    extensions: [...extensions.filter(({ type }) => type !== issuerId.type), issuerId],
  })
  return `${certificate.toString('pem')}\n`
}

/** Imports a PEM private key for the library. */
export function signingKeyOf(key: string): Promise<webcrypto.CryptoKey> {
  const bytes = createPrivateKey(key).export({ type: 'pkcs8', format: 'der' })
  return webcrypto.subtle.importKey('pkcs8', bytes, algorithm, false, ['sign'])
}

function constraintsOf({ purpose, hosts = [], issuer }: CertificateOptions): Extension[] {
  if (purpose === 'ca') {
    return [
      new BasicConstraintsExtension(true, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
    ]
  }
  const names = hosts.map((value) => ({ type: isIP(value) ? 'ip' : 'dns', value }) as const)
  return [
    new BasicConstraintsExtension(false, undefined, true),
    new ExtendedKeyUsageExtension([...extendedUsages[purpose]]),
    // OpenSSL 1.1 does not trust a self-signed certificate whose key usage excludes signing it.
    ...(issuer ? [new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true)] : []),
    ...(names.length > 0 ? [new SubjectAlternativeNameExtension(names)] : []),
  ]
}
