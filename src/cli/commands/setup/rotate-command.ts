// Replaces a cluster's CAs and keys. After each step, folders work together with those of the step
// before, so they can be copied in any order. Repeating a step finishes an interrupted run.

import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { inheritOwner } from '../../../base/disk/inherit-owner.js'
import { platformFiles } from '../../../base/disk/platform-files.js'
import { publishFile } from '../../../base/disk/publish-file.js'
import { readTextFile } from '../../../base/disk/text-file.js'
import { quote, shellWord } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { advise } from '../../../domain/remedies/advise.js'
import { commonNameOf } from '../../../net/tls/certificate-fields.js'
import { type Identity, issueCertificate, type Validity } from '../../../net/tls/certificates.js'
import { formatTable, printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { nextCasFile, readPlan } from './admin-folder.js'
import { adminFolder, type ClusterPlan, maxFileBytes } from './cluster-plan.js'
import { clientIdentity, createCas } from './folder-contents.js'
import {
  type CertificateFile,
  caNames,
  findIssuedFiles,
  hostsOf,
  type IssuedFiles,
  type LeafFile,
  ownCas,
  readCertificates,
} from './issued-files.js'
import { rebuildAdminFolder } from './lost-admin.js'
import { ignoreInGit } from './new-files.js'
import { type NextCas, readNextCas } from './next-cas.js'
import { parseDays, validityFor } from './validity.js'

interface Rotation extends IssuedFiles {
  /** The path of admin/. */
  readonly admin: string
  readonly plan: ClusterPlan
  readonly next: NextCas
  readonly validity: Validity
  readonly warn: (warning: string) => void
}

/** `run` returns the files to copy. */
const steps = [
  {
    name: 'start',
    run: trustNextCas,
    outcome: 'the folders trust both the old and the new CAs',
    advice: 'Restart clients that read their CA file only once.',
  },
  {
    name: 'keys',
    run: replaceKeys,
    outcome: 'the folders have new keys, and the old ones still work',
    advice: 'Restart the clients: the last step closes connections that use an old key.',
  },
  {
    name: 'finish',
    run: dropOldCas,
    outcome: 'the folders no longer trust the old CAs',
    advice: 'Old keys work until every member has its files. Replace your safe copy of admin/.',
  },
] as const

/** Runs `metastore cert rotate`. */
export async function rotateCertificates(
  command: Subcommand<'cert rotate'>,
  process: CommandProcess,
): Promise<void> {
  const [name = ''] = command.operands
  const index = steps.findIndex((each) => each.name === name)
  const step = steps[index]
  const following = steps[index + 1]
  if (step === undefined) {
    throw configurationError(`cert rotate: unknown step ${quote(name)}: use start, keys or finish`)
  }
  const rotation = await openRotation(command, process)
  const files = await step.run(rotation)
  const folders = [...new Set(files.map(dirname))]
  const rows = folders.map((folder) => {
    const names = files.filter((path) => dirname(path) === folder).map((path) => basename(path))
    return [`  ${folder}`, names.join(' '), destinationOf(folder, rotation)]
  })
  const dirFlag = command.flags.dir ? ` --dir ${shellWord(command.flags.dir)}` : ''
  const lines = [
    `Step ${index + 1} of ${steps.length}: ${step.outcome}. Copy these files, in any order:`,
    ...formatTable(rows),
    step.advice,
    'When all are in place, run:',
    `  metastore status --check${following ? ` && metastore cert rotate ${following.name}${dirFlag}` : ''}`,
  ]
  await printResult(lines, { step: name, files, next: following?.name }, command, process)
}

function destinationOf(folder: string, { leaves, plan }: Rotation): string {
  const leaf = leaves.find(({ path }) => dirname(path) === folder)
  const name = (leaf && commonNameOf(leaf.certificate)) ?? 'root'
  if (leaf === undefined || leaf.purpose === 'client') return `to the clients of user ${name}`
  const member = plan.members.find((each) => each.name === name)
  return member ? `to ${member.host}` : 'nowhere: it is not in admin/cluster.json'
}

async function openRotation(
  { operands, flags }: Subcommand<'cert rotate'>,
  { stderr }: CommandProcess,
): Promise<Rotation> {
  const warn = (warning: string) => printProblem(stderr, `warning: ${warning}`)
  const directory = flags.dir || '.'
  const nowMs = Date.now()
  const validity = validityFor(parseDays(flags.days), nowMs)
  const admin = join(directory, adminFolder)
  const started = readNextCas(directory)
  if (started === undefined && operands[0] !== 'start') {
    throw new Error(
      `no rotation is in progress in ${admin}: it has finished, or needs "metastore cert rotate start"`,
    )
  }
  if (!existsSync(admin)) {
    await rebuildAdminFolder(directory)
    warn(`${admin} was missing, and has been rebuilt from the members' folders`)
  }
  const plan = readPlan(directory)
  // After an interrupted `start`, a new CA may have issued certificates although admin/ lacks it.
  const files = findIssuedFiles(directory, plan, (ca) => [
    ...ownCas(admin, ca, plan),
    ...(started ? [new X509Certificate(started[ca].cert)] : []),
  ])
  for (const warning of files.warnings) warn(warning)
  requireMembers(plan, files)
  for (const { path } of files.caFiles) await ignoreInGit(dirname(path))
  const next = started ?? (await createNextCas(admin, plan, nowMs))
  return { ...files, admin, plan, next, validity, warn }
}

async function createNextCas(admin: string, plan: ClusterPlan, nowMs: number): Promise<NextCas> {
  // Some TLS libraries try only one of two CAs that have the same name.
  const { ca, peerCa } = await createCas(`${plan.token} ${randomBytes(4).toString('hex')}`, nowMs)
  await publishFile(join(admin, nextCasFile), ca.cert + ca.key + peerCa.cert + peerCa.key)
  return { ca, 'peer-ca': peerCa }
}

/** A member that is left out would be cut off from the others. */
function requireMembers({ members }: ClusterPlan, { leaves }: IssuedFiles): void {
  const isComplete = (folder: string) =>
    [...caNames, 'server'].every((name) => existsSync(join(folder, `${name}.crt`)))
  const present = leaves
    .filter(({ purpose, path }) => purpose === 'peer' && isComplete(dirname(path)))
    .map(({ certificate }) => commonNameOf(certificate))
  const missing = members.find(({ name }) => !present.includes(name))
  if (missing === undefined) return
  throw new Error(
    `the folder of member ${missing.name} is missing or incomplete; copy it here from ${missing.host}, without data/. ` +
      advise('forget-removed-member', { name: missing.name }),
  )
}

async function trustNextCas({ admin, caFiles, next, validity }: Rotation): Promise<string[]> {
  for (const { path, ca } of caFiles.filter((file) => !trustsNext(file, next))) {
    await publishFile(path, readCertificates(path).join('') + next[ca].cert)
  }
  const root = { path: join(admin, 'root.crt'), keyPath: join(admin, 'root.key') }
  if (!existsSync(root.path)) await writeLeaf(root, await clientIdentity(next, 'root', validity))
  return caFiles.map(({ path }) => path)
}

async function replaceKeys({ leaves, caFiles, next, validity }: Rotation): Promise<string[]> {
  requireStep(
    'start',
    caFiles.find((file) => !trustsNext(file, next)),
  )
  for (const leaf of leaves.filter((each) => !hasNextKey(each, next))) {
    const identity = await issueCertificate({
      commonName: commonNameOf(leaf.certificate) ?? '',
      purpose: leaf.purpose,
      hosts: hostsOf(leaf.certificate),
      issuer: next[leaf.ca],
      ...validity,
    })
    // A replaced file keeps its owner, but a lost one has none.
    const isLost = !existsSync(leaf.keyPath)
    await writeLeaf(leaf, identity)
    if (isLost && leaf.purpose !== 'client') await inheritOwner(leaf.keyPath)
  }
  return leaves.flatMap(({ path, keyPath }) => [path, keyPath])
}

async function dropOldCas({
  admin,
  plan,
  leaves,
  caFiles,
  next,
  warn,
}: Rotation): Promise<string[]> {
  requireStep(
    'keys',
    leaves.find((leaf) => !hasNextKey(leaf, next)),
  )
  for (const { path, ca } of caFiles) {
    const own = ownCas(admin, ca, plan)
    const others = readCertificates(path).filter(
      (each) =>
        !commonNameOf(each)?.includes(plan.token) &&
        !own.some(({ publicKey }) => each.verify(publicKey)),
    )
    if (others.length > 0) warn(`${path} still trusts the CAs that were added to it by hand`)
    await publishFile(path, next[ca].cert + others.join(''))
  }
  for (const ca of caNames) await publishFile(join(admin, `${ca}.key`), next[ca].key)
  await platformFiles.remove(join(admin, nextCasFile))
  return caFiles.map(({ path }) => path)
}

function requireStep(step: string, behind: CertificateFile | undefined): void {
  if (behind === undefined) return
  throw new Error(
    `${behind.path} is not ready for this step; run "metastore cert rotate ${step}" and copy its files first`,
  )
}

function trustsNext({ path, ca }: CertificateFile, next: NextCas): boolean {
  const { publicKey } = new X509Certificate(next[ca].cert)
  return readCertificates(path).some((each) => each.verify(publicKey))
}

function hasNextKey({ certificate, keyPath, ca }: LeafFile, next: NextCas): boolean {
  return (
    certificate.verify(new X509Certificate(next[ca].cert).publicKey) &&
    existsSync(keyPath) &&
    certificate.checkPrivateKey(createPrivateKey(readTextFile(keyPath, maxFileBytes)))
  )
}

async function writeLeaf(
  { path, keyPath }: Pick<LeafFile, 'path' | 'keyPath'>,
  { cert, key }: Identity,
): Promise<void> {
  await publishFile(keyPath, key)
  await publishFile(path, cert)
}
