import {
  createPrivateKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto'
import { isIP } from 'node:net'
import { AsnConvert, OctetString } from '@peculiar/asn1-schema'
import {
  AlgorithmIdentifier,
  AttributeTypeAndValue,
  AttributeValue,
  BasicConstraints,
  Certificate,
  ExtendedKeyUsage,
  Extension,
  Extensions,
  GeneralName,
  id_ce_basicConstraints,
  id_ce_extKeyUsage,
  id_ce_subjectAltName,
  id_kp_clientAuth,
  id_kp_serverAuth,
  Name,
  RelativeDistinguishedName,
  SubjectAlternativeName,
  SubjectPublicKeyInfo,
  TBSCertificate,
  Validity,
  Version,
} from '@peculiar/asn1-x509'

/** A certificate and its private key, as PEM. */
export interface Identity {
  readonly cert: string
  readonly key: string
}

export interface CertificateOptions {
  readonly commonName: string
  /** The IP addresses and host names for which the certificate is valid. */
  readonly hosts: readonly string[]
  readonly notBefore: Date
  readonly notAfter: Date
  /** Whether this is a CA certificate. */
  readonly isAuthority?: boolean
  /** If unset, the certificate is self-signed. */
  readonly issuer?: Identity
}

const commonNameId = '2.5.4.3'
export const ecdsaWithSha256 = new AlgorithmIdentifier({ algorithm: '1.2.840.10045.4.3.2' })

/**
 * Generates an ECDSA P-256 key pair and a certificate for server and client authentication (RFC
 * 5280).
 */
export function issueCertificate(options: CertificateOptions): Identity {
  const { commonName, hosts, notBefore, notAfter, issuer } = options
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
  const subject = nameOf(commonName)
  const content = new TBSCertificate({
    version: Version.v3,
    serialNumber: randomSerialNumber(),
    signature: ecdsaWithSha256,
    issuer: issuer === undefined ? subject : subjectOf(issuer),
    validity: new Validity({ notBefore, notAfter }),
    subject,
    subjectPublicKeyInfo: AsnConvert.parse(
      publicKey.export({ type: 'spki', format: 'der' }),
      SubjectPublicKeyInfo,
    ),
    extensions: new Extensions([
      extension(id_ce_basicConstraints, new BasicConstraints({ cA: options.isAuthority ?? false })),
      extension(id_ce_extKeyUsage, new ExtendedKeyUsage([id_kp_serverAuth, id_kp_clientAuth])),
      ...(hosts.length === 0 ? [] : [extension(id_ce_subjectAltName, alternativeNames(hosts))]),
    ]),
  })
  const certificate = new Certificate({
    tbsCertificate: content,
    signatureAlgorithm: ecdsaWithSha256,
    signatureValue: signatureOf(
      content,
      issuer === undefined ? privateKey : createPrivateKey(issuer.key),
    ),
  })
  return {
    cert: pem('CERTIFICATE', Buffer.from(AsnConvert.serialize(certificate))),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  }
}

/** Returns the certificate's subject, for use as the issuer name of anything it signs. */
export function subjectOf({ cert }: Identity): Name {
  return AsnConvert.parse(new X509Certificate(cert).raw, Certificate).tbsCertificate.subject
}

/** Signs the encoded `content` using ECDSA with SHA-256. */
export function signatureOf(content: object, key: KeyObject): ArrayBuffer {
  const signature = sign('sha256', Buffer.from(AsnConvert.serialize(content)), key)
  return Uint8Array.from(signature).buffer
}

export function pem(label: string, bytes: Buffer): string {
  const lines = bytes.toString('base64').match(/.{1,64}/g) ?? []
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`
}

function nameOf(commonName: string): Name {
  const value = new AttributeValue({ utf8String: commonName })
  const attribute = new AttributeTypeAndValue({ type: commonNameId, value })
  return new Name([new RelativeDistinguishedName([attribute])])
}

function alternativeNames(hosts: readonly string[]): SubjectAlternativeName {
  const names = hosts.map((host) =>
    isIP(host) === 0 ? new GeneralName({ dNSName: host }) : new GeneralName({ iPAddress: host }),
  )
  return new SubjectAlternativeName(names)
}

function extension(extnID: string, value: object): Extension {
  return new Extension({ extnID, extnValue: new OctetString(AsnConvert.serialize(value)) })
}

/** Always positive and nonzero. */
function randomSerialNumber(): ArrayBuffer {
  const bytes = Uint8Array.from(randomBytes(16))
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x40
  return bytes.buffer
}
