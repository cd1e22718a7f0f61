import { randomBytes } from 'node:crypto'
import { mkdir } from 'node:fs/promises'
import { join, resolve, sep } from 'node:path'
import {
  generateBackupKey,
  isS3Url,
  parseS3Url,
  rejectUnsupportedUrl,
} from '../../../archive/target/index.js'
import { shellWord } from '../../../base/encoding/quoting.js'
import { configurationError, messageOf } from '../../../base/errors/errors.js'
import { formatTable, printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import { booleanOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { planFiles } from './admin-folder.js'
import {
  adminFolder,
  type ClusterPlan,
  checkMembers,
  isLoopback,
  type PlannedMember,
  parseMember,
  parseSans,
  urlOf,
} from './cluster-plan.js'
import {
  auditLogFileName,
  backupKeyFileName,
  backupKeyFiles,
  clientIdentity,
  configFileName,
  createCas,
  type Folder,
  identityFiles,
  kept,
  memberFolder,
} from './folder-contents.js'
import { createEntries } from './new-files.js'
import { dateOf, parseDays, validityFor } from './validity.js'

const loginSetting = `
# A client without a certificate can log in, except as a user with the root role.
login-without-client-cert: true
`

/** Runs `metastore init`. */
export async function runInit(command: Subcommand<'init'>, process: CommandProcess): Promise<void> {
  const { operands, flags } = command
  const directory = flags.dir || '.'
  const members = operands.map(parseMember)
  checkMembers(members)
  const names = [...members.map(({ name }) => name), adminFolder]
  const folders = names.map((name) => resolve(directory, name))
  const plan: ClusterPlan = {
    token: randomBytes(8).toString('hex'),
    members,
    hasInitialMembers: true,
    sans: parseSans(flags.san),
    backupUrl: parseBackupUrl(flags['backup-url'], folders),
  }
  const encryptsBackups = choosesEncryption(flags['encrypt-backups'], plan)
  const allowsLogins = booleanOf('login-without-client-cert', flags['login-without-client-cert'])
  const backupKey = encryptsBackups ? await generateBackupKey() : undefined
  const nowMs = Date.now()
  const validity = validityFor(parseDays(flags.days), nowMs)
  const cluster = { plan, backupKey, ...(await createCas(plan.token, nowMs)) }
  const entries = new Map<string, Folder>()
  entries.set(adminFolder, {
    ...planFiles(directory, plan, encryptsBackups),
    ...backupKeyFiles(backupKey),
    ...identityFiles('ca', cluster.ca),
    ...identityFiles('peer-ca', cluster.peerCa),
    ...identityFiles('root', await clientIdentity(cluster, 'root', validity)),
  })
  for (const member of members) {
    const folder = await memberFolder(cluster, member, validity)
    // Not part of the plan, because `cert member` copies the settings that the folders share.
    const text = `${folder[configFileName]}${allowsLogins ? loginSetting : ''}`
    entries.set(member.name, { ...folder, [configFileName]: text })
  }
  await createEntries(directory, entries)

  for (const warning of [...memberWarnings(members), ...(await prepareBackup(plan))]) {
    printProblem(process.stderr, `warning: ${warning}`)
  }
  const result = {
    members: members.map((member) => describeMember(directory, member)),
    adminPath: join(directory, adminFolder),
    backupUrl: plan.backupUrl,
    backupKeyPath: encryptsBackups ? join(directory, adminFolder, backupKeyFileName) : undefined,
    expires: validity.notAfter,
  }
  const lines = [
    "Copy each member's folder to its host, and start it there:",
    ...formatTable(members.map((each) => [`  ${each.host}`, startCommand(directory, each)])),
    'Then connect as root:',
    `  . ${shellWord(join(result.adminPath, 'env'))} && metastore status`,
    `Keep ${result.adminPath}${sep} secret, and keep a copy: it has the CA keys.`,
    ...(encryptsBackups
      ? [
          `Backups are encrypted with ${result.backupKeyPath}. If you lose that key, you lose the backups: keep a copy away from them and from the members.`,
        ]
      : []),
    ...diskCosts(plan),
    `Run "metastore cert renew" before ${dateOf(result.expires)}, when the certificates expire.`,
  ]
  await printResult(lines, result, command, process)
}

function diskCosts({ backupUrl }: ClusterPlan): string[] {
  const { backupDays, auditFiles, auditFileMib } = kept
  const audit = `Each member logs changes of users, rules and members to ${auditLogFileName} in its folder, using up to ${auditFiles * auditFileMib} MiB.`
  // The daily snapshots must begin before the first restorable moment.
  const backup = `Backups reach back ${backupDays} days (backup-retention): allow for ${backupDays + 2} copies of the data, plus all changes in that time.`
  return backupUrl === undefined ? [audit] : [backup, audit]
}

/** What `--json` prints for a member. */
export function describeMember(directory: string, member: PlannedMember) {
  return {
    name: member.name,
    path: join(directory, member.name),
    clientUrl: urlOf(member, 'client'),
    peerUrl: urlOf(member, 'peer'),
    metricsUrl: urlOf(member, 'metrics'),
  }
}

export function startCommand(directory: string, { name }: PlannedMember): string {
  return `metastore --config-file ${shellWord(join(directory, name, configFileName))}`
}

function choosesEncryption(given: string | undefined, { backupUrl }: ClusterPlan): boolean {
  const isOn = booleanOf('encrypt-backups', given)
  if (backupUrl !== undefined) return isOn ?? true
  if (isOn) throw configurationError('--encrypt-backups needs --backup-url')
  return false
}

/** A directory becomes absolute, because all members must use the same one. */
function parseBackupUrl(text: string | undefined, folders: readonly string[]): string | undefined {
  if (text === undefined) return undefined
  try {
    if (text === '') throw new Error('must not be empty')
    if (/^~(?:\/|$)/.test(text)) throw new Error('"~" is not expanded; use an absolute path')
    rejectUnsupportedUrl(text)
    if (isS3Url(text)) return parseS3Url(text) && text
    const path = resolve(text)
    const folder = folders.find((each) => `${path}${sep}`.startsWith(`${each}${sep}`))
    if (folder !== undefined) throw new Error(`must be outside ${folder}`)
    return path
  } catch (error) {
    throw configurationError(`--backup-url: ${messageOf(error)}`, error)
  }
}

function memberWarnings(members: readonly PlannedMember[]): string[] {
  const local = members.find(isLoopback)
  return [
    ...(members.length === 2 ? ['two members tolerate no failure; use three'] : []),
    ...(local !== undefined && !members.every(isLoopback)
      ? [`members on other machines cannot reach ${local.name} at ${local.host}`]
      : []),
  ]
}

/**
 * Creates the backup directory if the members run on this machine, and returns warnings. Elsewhere
 * it is a mount, and creating it would hide that the mount is missing.
 */
async function prepareBackup({ backupUrl, members }: ClusterPlan): Promise<string[]> {
  if (backupUrl === undefined) return ['the cluster has no backup, because --backup-url is not set']
  if (isS3Url(backupUrl)) return []
  const need = `the members wait until ${backupUrl} exists and is writable`
  if (!members.every(isLoopback)) return [`${need}; it must be one directory that they all share`]
  return mkdir(backupUrl, { recursive: true, mode: 0o700 }).then(
    () => [],
    (error) => [`${need}: ${messageOf(error)}`],
  )
}
