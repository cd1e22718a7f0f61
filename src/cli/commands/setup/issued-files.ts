// Finds a cluster's certificates in the folders that `init` and `cert` wrote.

import { X509Certificate } from 'node:crypto'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { readTextFile } from '../../../base/disk/text-file.js'
import { messageOf } from '../../../base/errors/errors.js'
import { advise } from '../../../domain/remedies/advise.js'
import { commonNameOf } from '../../../net/tls/certificate-fields.js'
import { adminFolder, type ClusterPlan, maxFileBytes, parseSans } from './cluster-plan.js'

export const caNames = ['ca', 'peer-ca'] as const
export type CaName = (typeof caNames)[number]

const kinds = [
  { name: 'client', purpose: 'client', ca: 'ca' },
  { name: 'peer', purpose: 'peer', ca: 'peer-ca' },
  { name: 'root', purpose: 'client', ca: 'ca' },
  { name: 'server', purpose: 'server', ca: 'ca' },
] as const

export interface CertificateFile {
  readonly path: string
  /** The CA that the file trusts, or that issued it. */
  readonly ca: CaName
}

export interface LeafFile extends CertificateFile {
  readonly keyPath: string
  readonly purpose: 'client' | 'peer' | 'server'
  readonly certificate: X509Certificate
}

export interface IssuedFiles {
  readonly leaves: readonly LeafFile[]
  /** The CA files beside the leaves. Those of admin/ come last. */
  readonly caFiles: readonly CertificateFile[]
  /** One for each certificate that is left out. */
  readonly warnings: readonly string[]
}

/**
 * Leaves out what the cluster's CAs did not sign: signing it would grant whatever names it claims.
 * Also leaves out the folder of a forgotten member, whose access must run out.
 */
export function findIssuedFiles(
  directory: string,
  plan: ClusterPlan,
  issuersOf: (ca: CaName) => readonly X509Certificate[],
): IssuedFiles {
  const entries = visibleEntries(directory).filter((name) => name !== adminFolder)
  const leaves: LeafFile[] = []
  const caFiles: CertificateFile[] = []
  const warnings: string[] = []
  for (const entry of [...entries, adminFolder]) {
    const folder = join(directory, entry)
    if (entry.endsWith('.p12')) {
      warnings.push(`skipped ${folder}; ${advise('reissue-browser-certificate')}`)
    }
    const countBefore = leaves.length
    for (const { name, purpose, ca } of kinds) {
      const path = join(folder, `${name}.crt`)
      if (!existsSync(path)) continue
      const [certificate] = readCertificates(path)
      if (issuersOf(ca).some(({ publicKey }) => certificate.verify(publicKey))) {
        leaves.push({ path, keyPath: join(folder, `${name}.key`), purpose, ca, certificate })
      } else warnings.push(`skipped ${path}, which this cluster's CAs did not issue`)
    }
    const peer = leaves.slice(countBefore).find(({ purpose }) => purpose === 'peer')
    const member = peer && commonNameOf(peer.certificate)
    if (peer && !plan.members.some(({ name }) => name === member)) {
      leaves.length = countBefore
      warnings.push(`skipped ${folder}, because admin/ has no member ${member}`)
    }
    if (leaves.length === countBefore && entry !== adminFolder) continue
    const candidates = caNames.map((ca) => ({ path: join(folder, `${ca}.crt`), ca }))
    caFiles.push(...candidates.filter(({ path }) => existsSync(path)))
  }
  return { leaves, caFiles, warnings }
}

/** A CA file can list others' CAs too. The cluster's own come first, or have its token. */
export function ownCas(admin: string, ca: CaName, { token }: ClusterPlan): X509Certificate[] {
  const listed = readCertificates(join(admin, `${ca}.crt`))
  return listed.filter((each, index) => index === 0 || commonNameOf(each)?.includes(token))
}

export function visibleEntries(directory: string): string[] {
  return readdirSync(directory)
    .filter((name) => !name.startsWith('.'))
    .sort()
}

export function readCertificates(path: string): [X509Certificate, ...X509Certificate[]] {
  try {
    const blocks = readTextFile(path, maxFileBytes).match(/-----BEGIN CERTIFICATE-----[^-]*.*/g)
    const [first, ...others] = (blocks ?? []).map((block) => new X509Certificate(block))
    if (first === undefined) throw new Error('it has no PEM certificate')
    return [first, ...others]
  } catch (error) {
    throw new Error(`${path} is unusable: ${messageOf(error)}`, { cause: error })
  }
}

export function hostsOf({ subjectAltName }: X509Certificate): string[] {
  const names = subjectAltName?.split(', ') ?? []
  return names.flatMap((name) => parseSans([name.replace(/^(DNS|IP Address):/, '')]))
}
