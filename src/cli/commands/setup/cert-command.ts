// The `cert` commands that issue new keys.

import { randomBytes, X509Certificate } from 'node:crypto'
import { join, resolve } from 'node:path'
import { shellWord } from '../../../base/encoding/quoting.js'
import { advise } from '../../../domain/remedies/advise.js'
import { printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { readCluster, readPlan, updatePlan } from './admin-folder.js'
import { readBackupKey } from './backup-key.js'
import { extendBrowserCa, writeBrowserCa } from './browser-ca.js'
import { checkName, parseMember, parseSans, urlOf, withMember } from './cluster-plan.js'
import {
  clientIdentity,
  configFileName,
  envScript,
  identityFiles,
  memberFolder,
} from './folder-contents.js'
import { describeMember, startCommand } from './init-command.js'
import { markAddedLater } from './later-members.js'
import { siblingFiles, updateMemberLists } from './member-lists.js'
import { createEntries } from './new-files.js'
import { issueDuringRotation, readNextCas } from './next-cas.js'
import { withSharedSettings } from './shared-settings.js'
import { dateOf, parseDays, validityFor } from './validity.js'

type Issuing = Subcommand<'cert member' | 'cert client' | 'cert browser'>

function openCluster({ flags }: Issuing) {
  const directory = flags.dir || '.'
  const nowMs = Date.now()
  const validity = validityFor(parseDays(flags.days), nowMs)
  const cluster = readCluster(directory)
  for (const { cert } of [cluster.ca, cluster.peerCa]) {
    if (Date.parse(new X509Certificate(cert).validTo) > nowMs) continue
    throw new Error('the CA has expired; run "metastore cert renew"')
  }
  return { directory, validity, cluster }
}

function report(
  command: Issuing,
  process: CommandProcess,
  result: { readonly path: string; readonly expires: Date },
  nextSteps: readonly string[],
): Promise<void> {
  const summary = `Wrote ${result.path}, valid until ${dateOf(result.expires)}.`
  return printResult([summary, ...nextSteps], result, command, process)
}

/** Runs `metastore cert member`. */
export async function issueMember(
  command: Subcommand<'cert member'>,
  process: CommandProcess,
): Promise<void> {
  const given = parseMember(command.operands[0] ?? '')
  const sans = parseSans(command.flags.san)
  const { directory, validity, cluster } = openCluster(command)
  const before = cluster.plan
  const known = before.members.find(({ name }) => name === given.name)
  const member = { ...given, sans: sans.length > 0 ? sans : (known?.sans ?? []) }
  const plan = withMember(before, member)
  const backupKey = await readBackupKey(directory)
  const { like } = command.flags
  const siblings = like
    ? [resolve(directory, like, configFileName)]
    : siblingFiles(directory, cluster)
  const folder = await memberFolder({ ...cluster, plan, backupKey }, member, validity)
  const {
    text,
    copied,
    warnings: unknown,
  } = withSharedSettings(folder[configFileName] ?? '', siblings)
  await createEntries(directory, new Map([[member.name, { ...folder, [configFileName]: text }]]))
  await updatePlan(directory, before, plan)
  const { updated, warnings } = await updateMemberLists(directory, { ...cluster, plan })
  if (!known) warnings.push(...(await markAddedLater(directory, member.name, updated)))
  for (const warning of [...unknown, ...warnings])
    printProblem(process.stderr, `warning: ${warning}`)

  const result = { ...describeMember(directory, member), expires: validity.notAfter, updated }
  const start = startCommand(directory, member)
  const { name, host } = member
  const nextSteps = known
    ? advise('start-replacement', { name, host, command: start }).split('\n')
    : [
        'Add the member to the cluster:',
        `  metastore member add ${member.name} --peer-urls ${shellWord(result.peerUrl)}`,
        `Then copy the folder to ${member.host} and start it there:`,
        `  ${start}`,
      ]
  const notes = updated.map((path) => `Updated initial-cluster in ${path}.`)
  notes.push(...(await extendBrowserCa(directory, { ...cluster, plan }, before)))
  if (copied.length > 0) notes.unshift(`As in ${siblings[0]}: ${copied.join(', ')}.`)
  await report(command, process, result, [...notes, ...nextSteps])
}

async function issueUser(command: Subcommand<'cert client' | 'cert browser'>) {
  const user = checkName('user', command.operands[0] ?? '')
  const { directory, validity, cluster } = openCluster(command)
  const identity = await clientIdentity(cluster, user, validity)
  const { plan, ca } = cluster
  return { user, directory, cluster, plan, identity, trusted: ca.cert, expires: validity.notAfter }
}

/** Like {@link issueUser}, but also works during a rotation, and then has notes on it. */
async function issueClientUser(command: Subcommand<'cert client'>) {
  const directory = command.flags.dir || '.'
  const next = readNextCas(directory)
  if (next === undefined) return { ...(await issueUser(command)), notes: [] }
  const user = checkName('user', command.operands[0] ?? '')
  const validity = validityFor(parseDays(command.flags.days), Date.now())
  const plan = readPlan(directory)
  const issued = await issueDuringRotation(directory, { plan, next }, user, validity)
  const notes = [
    'A rotation is in progress. Keep a copy of the folder here, so that "metastore cert rotate finish" removes the old CA from its ca.crt.',
    ...(issued.needsFirstStep ? [advise('await-first-rotation-step')] : []),
  ]
  return { ...issued, user, directory, plan, expires: validity.notAfter, notes }
}

function warnOfRoot(user: string, path: string, { stderr }: CommandProcess): void {
  if (user === 'root') printProblem(stderr, `warning: ${path} gives every permission, as root`)
}

/** Runs `metastore cert client`. */
export async function issueClient(
  command: Subcommand<'cert client'>,
  process: CommandProcess,
): Promise<void> {
  const { user, directory, plan, identity, trusted, expires, notes } =
    await issueClientUser(command)
  const path = join(directory, user)
  const folder = {
    'ca.crt': trusted,
    ...identityFiles('client', identity),
    env: envScript(plan, { user, identity: 'client', folder: user, path: resolve(path) }),
  }
  await createEntries(directory, new Map([[user, folder]]))
  warnOfRoot(user, path, process)
  const grant = [
    'If the user is new, give it access:',
    `  metastore user add ${user} --cert-only --write ${user}/`,
  ]
  const result = { user, path, expires }
  await report(command, process, result, [
    ...notes,
    ...(user === 'root' ? [] : grant),
    `To connect as ${user}:`,
    `  . ${shellWord(join(path, 'env'))}`,
  ])
}

/** Runs `metastore cert browser`. */
export async function issueBrowser(
  command: Subcommand<'cert browser'>,
  process: CommandProcess,
): Promise<void> {
  const { user, directory, cluster, identity, expires } = await issueUser(command)
  const { token, members } = cluster.plan
  const password = randomBytes(12).toString('hex')
  const { pkcs12 } = await import('./pkcs12.js')
  const file = await pkcs12(identity, `${user} (metastore ${token})`, password)
  const name = `${user}.p12`
  await createEntries(directory, new Map([[name, file]]))
  const caPath = await writeBrowserCa(directory, cluster)
  const result = { user, path: join(directory, name), caPath, password, expires }
  warnOfRoot(user, result.path, process)
  await report(command, process, result, [
    `Password: ${password}`,
    `Import it into your browser, trust the CA in ${caPath}, and open:`,
    ...members.slice(0, 1).map((member) => `  ${urlOf(member, 'client')}/`),
  ])
}
