import { createHash, createPrivateKey, X509Certificate } from 'node:crypto'
import { BmpString, OctetString } from 'asn1js'
import {
  Attribute,
  AuthenticatedSafe,
  CertBag,
  Certificate,
  PFX,
  PKCS8ShroudedKeyBag,
  PrivateKeyInfo,
  SafeBag,
  SafeContents,
} from 'pkijs'
import type { Identity } from '../../../net/tls/certificates.js'

/** From RFC 7292 and RFC 2985. */
const ids = {
  shroudedKeyBag: '1.2.840.113549.1.12.10.1.2',
  certBag: '1.2.840.113549.1.12.10.1.3',
  friendlyName: '1.2.840.113549.1.9.20',
  localKeyId: '1.2.840.113549.1.9.21',
}

/** OpenSSL's default. The password is random, so more would add nothing. */
const iterations = 2048

/** Returns the file that browsers import, encrypted as OpenSSL 3 does (PBES2, AES-256, SHA-256). */
export async function pkcs12(identity: Identity, label: string, text: string): Promise<Uint8Array> {
  const password = new TextEncoder().encode(text).buffer
  const certificate = new X509Certificate(identity.cert).raw
  const privateKey = createPrivateKey(identity.key).export({ type: 'pkcs8', format: 'der' })
  const keyBag = new PKCS8ShroudedKeyBag({ parsedValue: PrivateKeyInfo.fromBER(privateKey) })
  await keyBag.makeInternalValues({
    password,
    // The type also demands an IV, but the library generates it.
    contentEncryptionAlgorithm: { name: 'AES-CBC', length: 256 } as never,
    hmacHashAlgorithm: 'SHA-256',
    iterationCount: iterations,
  })
  const keyId = createHash('sha1').update(certificate).digest()
  const bagAttributes = [
    new Attribute({ type: ids.friendlyName, values: [new BmpString({ value: label })] }),
    new Attribute({ type: ids.localKeyId, values: [new OctetString({ valueHex: keyId })] }),
  ]
  const certBag = new CertBag({ parsedValue: Certificate.fromBER(certificate) })
  const safeContents = [
    new SafeBag({ bagId: ids.certBag, bagValue: certBag, bagAttributes }),
    new SafeBag({ bagId: ids.shroudedKeyBag, bagValue: keyBag, bagAttributes }),
  ].map((bag) => ({ privacyMode: 0, value: new SafeContents({ safeBags: [bag] }) }))
  const authenticatedSafe = new AuthenticatedSafe({ parsedValue: { safeContents } })
  await authenticatedSafe.makeInternalValues({ safeContents: [{}, {}] })
  const file = new PFX({ parsedValue: { integrityMode: 0, authenticatedSafe } })
  await file.makeInternalValues({
    password,
    iterations,
    pbkdf2HashAlgorithm: 'SHA-256',
    hmacHashAlgorithm: 'SHA-256',
  })
  return new Uint8Array(file.toSchema().toBER())
}
