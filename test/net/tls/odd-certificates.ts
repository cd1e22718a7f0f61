import 'reflect-metadata'
import { createPrivateKey, generateKeyPairSync, sign } from 'node:crypto'
import { X509Certificate } from '@peculiar/x509'
import type { Random } from '../../../src/base/random.js'
import type { Identity } from '../../../src/net/tls/certificates.js'
import { pem } from '../../support/certificates.js'

/** Encodes DER by hand, because the library cannot produce most of these variants. */
function der(tag: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)))
  const { length } = content
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length]
  return Buffer.concat([Buffer.of(tag, ...size), content])
}

const hex = (text: string) => Buffer.from(text, 'hex')
const sequence = (...parts: readonly Buffer[]) => der(0x30, ...parts)
const oid = (encoded: string) => der(0x06, hex(encoded))
const attribute = (id: string, value: Buffer) => sequence(oid(id), value)
const commonName = (value: Buffer) => attribute('550403', value)
const utf8 = (text: string | Buffer) => der(0x0c, text)
const name = (...attributes: readonly Buffer[]) =>
  sequence(...attributes.map((each) => der(0x31, each)))
const extension = (id: string, value: Buffer) => sequence(oid(id), der(0x04, value))
const altNames = (...names: readonly Buffer[]) => extension('551d11', sequence(...names))
const extensions = (...list: readonly Buffer[]) => der(0xa3, sequence(...list))
const validity = (from: string, to: string) => sequence(der(0x18, from), der(0x18, to))
const loopback = der(0x87, hex('7f000001'))
const algorithm = sequence(oid('2a8648ce3d040302'))
const absent = Buffer.alloc(0)

/** The variants of each field. `usual` is well-formed. */
const variants = {
  subject: {
    usual: name(commonName(utf8('test'))),
    empty: name(),
    'without a common name': name(attribute('55040a', utf8('org'))),
    'with two common names': name(commonName(utf8('test')), commonName(utf8('root'))),
    multivalued: sequence(der(0x31, commonName(utf8('a')), commonName(utf8('b')))),
    'with an empty set': sequence(der(0x31)),
    'with an empty name': name(commonName(utf8(''))),
    'with control characters': name(commonName(utf8('test\0\n\u001b[2J'))),
    'with invalid UTF-8': name(commonName(utf8(hex('fffe80')))),
    'with a BMP string': name(commonName(der(0x1e, hex('d8000041')))),
    'with a bit string': name(commonName(der(0x03, hex('00ff')))),
    'with a sequence': name(commonName(sequence())),
    'with an unknown attribute': name(attribute('2a030405', utf8('x'))),
    long: name(commonName(utf8('x'.repeat(20_000)))),
  },
  serialNumber: {
    usual: der(0x02, hex('1234')),
    zero: der(0x02, hex('00')),
    negative: der(0x02, hex('fb')),
    long: der(0x02, hex('7f'.repeat(300))),
  },
  validity: {
    usual: validity('20200101000000Z', '99991231235959Z'),
    reversed: validity('99991231235959Z', '20200101000000Z'),
    malformed: validity('20200101000000Z', 'never'),
    empty: validity('', ''),
  },
  extensions: {
    usual: extensions(altNames(loopback)),
    absent,
    empty: extensions(),
    repeated: extensions(altNames(loopback), altNames(loopback)),
    'without names': extensions(altNames()),
    'with a short address': extensions(altNames(der(0x87, hex('7f00')), loopback)),
    'with quotes': extensions(altNames(der(0x82, '", IP Address:\0\\'), der(0x86, '"'), loopback)),
    'with an empty directory name': extensions(altNames(der(0xa4, name()), loopback)),
    'with malformed names': extensions(extension('551d11', hex('ff'))),
    'with malformed access information': extensions(
      altNames(loopback),
      extension('2b06010505070101', hex('0500')),
    ),
    'with no key usage': extensions(altNames(loopback), extension('551d25', sequence())),
  },
} satisfies Record<string, Record<string, Buffer>>

type Field = keyof typeof variants
/** The variant of each field. Default: `usual`. */
export type Oddities = { readonly [F in Field]?: keyof (typeof variants)[F] }

const fields = Object.keys(variants) as Field[]

/** Each variant once, with all other fields well-formed. */
export const singleOddities: readonly Oddities[] = fields.flatMap((field) =>
  Object.keys(variants[field]).map((variant) => ({ [field]: variant })),
)

export function randomOddities(random: Random): Oddities {
  return Object.fromEntries(
    fields.map((field) => {
      const names = Object.keys(variants[field])
      return [field, random.below(3) === 0 ? 'usual' : names[random.below(names.length)]]
    }),
  )
}

/** Without an issuer, the certificate is self-signed. */
export function oddCertificate(oddities: Oddities, issuer?: Identity): Identity {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
  const subject = variants.subject[oddities.subject ?? 'usual']
  const content = sequence(
    der(0xa0, der(0x02, hex('02'))),
    variants.serialNumber[oddities.serialNumber ?? 'usual'],
    algorithm,
    issuer === undefined
      ? subject
      : Buffer.from(new X509Certificate(issuer.cert).subjectName.toArrayBuffer()),
    variants.validity[oddities.validity ?? 'usual'],
    subject,
    publicKey.export({ type: 'spki', format: 'der' }),
    variants.extensions[oddities.extensions ?? 'usual'],
  )
  const signature = sign('sha256', content, issuer ? createPrivateKey(issuer.key) : privateKey)
  return {
    cert: pem('CERTIFICATE', sequence(content, algorithm, der(0x03, hex('00'), signature))),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  }
}
