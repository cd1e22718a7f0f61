import { X509Certificate } from 'node:crypto'
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { publishFile } from '../../../base/disk/publish-file.js'
import { readTextFile } from '../../../base/disk/text-file.js'
import { advise } from '../../../domain/remedies/advise.js'
import { type Identity, renewCertificate } from '../../../net/tls/certificates.js'
import { printLine, printProblem } from '../../output/printing.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { readCluster } from './admin-folder.js'
import { maxFileBytes } from './cluster-plan.js'
import { findIssuedFiles } from './issued-files.js'
import { caDays, dateOf, parseDays, validityFor } from './validity.js'

/** Longer than the default validity, so that a yearly renewal reaches a CA well before it expires. */
const caRenewalDays = 730

const firstCertificate = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----\r?\n?/

interface Renewal {
  readonly path: string
  readonly text: string
  readonly expires: Date
}

interface RenewalOptions {
  readonly cas: readonly Identity[]
  readonly days: number
  readonly nowMs: number
}

/**
 * Runs `metastore cert renew`. Keys stay, so no order of copying can pair a certificate with the
 * wrong key. All files are checked before the first is replaced.
 */
export async function renewCertificates(
  { operands, flags }: Subcommand<'cert renew'>,
  { stdout, stderr }: CommandProcess,
): Promise<void> {
  const days = parseDays(flags.days)
  const directory = flags.dir || '.'
  const { plan, ca, peerCa } = readCluster(directory)
  const options = { cas: [ca, peerCa], days, nowMs: Date.now() }
  const renewals: Renewal[] = []
  if (operands.length === 0) {
    const issuers = options.cas.map(({ cert }) => new X509Certificate(cert))
    const { leaves, caFiles, warnings } = findIssuedFiles(directory, plan, () => issuers)
    for (const warning of warnings) printProblem(stderr, `warning: ${warning}`)
    const found = await Promise.all(
      [...leaves, ...caFiles].map(({ path }) => renewalOf(path, options)),
    )
    renewals.push(...found.filter((each) => each !== undefined))
  }
  for (const operand of new Set(operands)) {
    const paths = await certificateFiles(operand)
    const found = await Promise.all(paths.map((path) => renewalOf(path, options)))
    if (!found.some(Boolean)) throw new Error(`${operand} has no certificate that needs renewal`)
    renewals.push(...found.filter((each) => each !== undefined))
  }
  for (const { path, text, expires } of renewals) {
    await publishFile(path, text)
    if (!flags.json) printLine(stdout, `Renewed ${path} until ${dateOf(expires)}`)
  }
  if (flags.json) {
    printLine(stdout, JSON.stringify(renewals.map(({ path, expires }) => ({ path, expires }))))
  }
}

async function certificateFiles(path: string): Promise<string[]> {
  if (!(await stat(path)).isDirectory()) return [path]
  const names = (await readdir(path)).filter((name) => /^[^.].*\.crt$/.test(name))
  return names.sort().map((name) => join(path, name))
}

/** Returns undefined for a CA certificate that is someone else's or has enough time left. */
async function renewalOf(
  path: string,
  { cas, days, nowMs }: RenewalOptions,
): Promise<Renewal | undefined> {
  if (path.endsWith('.p12')) {
    throw new Error(`${path} cannot be renewed; ${advise('replace-browser-certificate')}`)
  }
  const text = readTextFile(path, maxFileBytes)
  const certificate = parseCertificate(path, text)
  // Signing anything else would grant whatever names it claims.
  const issuer = cas.find(({ cert }) => certificate.verify(new X509Certificate(cert).publicKey))
  if (certificate.ca) {
    const { notAfter } = validityFor(Math.max(days, caRenewalDays), nowMs)
    if (issuer === undefined || new Date(certificate.validTo) > notAfter) return undefined
  }
  if (issuer === undefined) {
    throw new Error(`${path} was not issued by this cluster's CAs; nothing was renewed`)
  }
  const validity = validityFor(certificate.ca ? caDays : days, nowMs)
  const renewed = await renewCertificate(certificate.toString(), issuer, validity)
  return { path, text: text.replace(firstCertificate, renewed), expires: validity.notAfter }
}

function parseCertificate(path: string, text: string): X509Certificate {
  try {
    return new X509Certificate(firstCertificate.exec(text)?.[0] ?? '')
  } catch (error) {
    throw new Error(`${path} is not a PEM certificate; nothing was renewed`, { cause: error })
  }
}
