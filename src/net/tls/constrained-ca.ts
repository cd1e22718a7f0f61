// Limits a CA to a list of hosts (RFC 5280, section 4.2.1.10). The libraries are slow to load, so import this file lazily.

import 'reflect-metadata'
import { isIP } from 'node:net'
import {
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  Extension,
  GeneralName,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509'
import { Constructed, Primitive, Sequence } from 'asn1js'
import { type Identity, signingKeyOf } from './certificates.js'

const nameConstraintsId = '2.5.29.30'
const contextSpecific = 3
const tags = { permitted: 0, excluded: 1, dnsName: 2, ipAddress: 7 } as const

/**
 * Returns a trust anchor with the name and key of `ca`, under which only server certificates for
 * `hosts` are valid. Those must include a DNS name and an IP address: a kind of name that the
 * constraints do not mention is unconstrained.
 */
export async function constrainCa(ca: Identity, hosts: readonly string[]): Promise<string> {
  const { subjectName, publicKey, notBefore, notAfter, extensions } = new X509Certificate(ca.cert)
  const certificate = await X509CertificateGenerator.create({
    subject: subjectName,
    issuer: subjectName,
    notBefore,
    notAfter,
    publicKey,
    signingKey: await signingKeyOf(ca.key),
    extensions: [
      ...extensions,
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth]),
      new Extension(nameConstraintsId, true, nameConstraints(hosts)),
    ],
  })
  return `${certificate.toString('pem')}\n`
}

function nameConstraints(hosts: readonly string[]): ArrayBuffer {
  const names = hosts.filter((host) => !isIP(host))
  const permitted = [
    ...names.map((name) => dnsSubtree(name.replace(/^\*\./, ''))),
    ...hosts.filter((host) => isIP(host)).map(ipSubtree),
  ]
  // A permitted name includes its subdomains, which for a host such as "app" is a top-level domain.
  const excluded = names
    .filter((name) => !name.startsWith('*.') && !names.some((each) => each.endsWith(`.${name}`)))
    .map((name) => dnsSubtree(`.${name}`))
  const lists = [subtrees(tags.permitted, permitted), subtrees(tags.excluded, excluded)]
  return new Sequence({ value: lists.flat() }).toBER()
}

/** An empty list must be left out. */
function subtrees(tagNumber: number, value: Sequence[]): Constructed[] {
  if (value.length === 0) return []
  return [new Constructed({ idBlock: { tagClass: contextSpecific, tagNumber }, value })]
}

function dnsSubtree(name: string): Sequence {
  return subtree(tags.dnsName, Buffer.from(name))
}

function ipSubtree(host: string): Sequence {
  // The encoded name has a tag and a length before the address.
  const address = Buffer.from(new GeneralName('ip', host).rawData).subarray(2)
  const mask = Buffer.alloc(address.length, 0xff)
  return subtree(tags.ipAddress, Buffer.concat([address, mask]))
}

function subtree(tagNumber: number, valueHex: Uint8Array): Sequence {
  const base = new Primitive({ idBlock: { tagClass: contextSpecific, tagNumber }, valueHex })
  return new Sequence({ value: [base] })
}
