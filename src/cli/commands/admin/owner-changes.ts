// The user commands that etcd's RPCs cannot serve: those of owners, and those about ownership or
// token logins. Each is one atomic request, whose dry run the server checks too.

import { quote } from '../../../base/encoding/quoting.js'
import type { RemoteStore } from '../../../client/index.js'
import { type Permission, PermissionType } from '../../../wire/index.js'
import { printPreview } from '../../output/dry-run.js'
import { printedCommand } from '../../output/printed-command.js'
import { formatTable, printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { describeAccess, hasSameKeys, permissionJson, permissionsOf } from './access.js'
import { warnIfOpen } from './auth-command.js'
import { keptGrants } from './kept-grants.js'
import { checkNewName } from './new-name.js'
import { readNewPassword } from './new-password.js'
import { checkScope, denial, firstOutside, sendChange, type UserChange } from './owner-scope.js'
import { bindingJson, bindingOf, describeBinding, issuerWarnings } from './token-binding.js'
import { narrowToTopic, topicNotes } from './topic-access.js'
import { isInside, readDirectory, type UserDirectory } from './user-directory.js'

export async function addAtomically(
  store: RemoteStore,
  directory: UserDirectory,
  grant: Permission[],
  command: Subcommand<'user add'>,
  process: CommandProcess,
): Promise<void> {
  const { flags } = command
  const [name = ''] = command.operands
  if (flags.admin) throw denial('only an administrator can add another; ask one, or use --own')
  const before = directory.users.get(name)
  const binding = bindingOf(flags)
  const own = [...new Set(flags.own)]
  // An owner does not see the users of other teams, and cannot create them either.
  const created = before === undefined && (directory.isAdmin || isInside(name, directory.owned))
  const change: UserChange = {
    name,
    create: created,
    grant,
    own,
    trustTeam: flags['trust-team'],
    dryRun: flags['dry-run'],
    ...(binding && { binding }),
  }
  checkScope(directory, change)
  if (created) await checkNewName(store, name, flags)
  const notes = topicNotes(name, grant, before?.permissions ?? [], flags.endpoints[0])
  if (created && binding === undefined) {
    // A dry run asks for no password.
    const login =
      flags['cert-only'] || flags['dry-run']
        ? { noPassword: true }
        : { password: await readNewPassword(name, command, process) }
    await sendChange(store, directory, { ...change, ...login })
  } else {
    const { loginIssuers } = await sendChange(store, directory, change)
    if (binding !== undefined) notes.push(...issuerWarnings(binding, loginIssuers))
  }
  if (!created && (flags['password-stdin'] || flags['cert-only'])) {
    notes.push(`${quote(name)} already exists; how it logs in is unchanged`)
  }
  if (before !== undefined && binding !== undefined) {
    const earlier = before.binding ? describeBinding(before.binding) : 'any password'
    if (earlier !== describeBinding(binding)) notes.push(`the new login replaces ${earlier}`)
  }
  for (const note of notes) printProblem(process.stderr, note)
  const fields = {
    name,
    created,
    permissions: grant.map(permissionJson),
    ...(own.length > 0 && { owns: own }),
    ...bindingJson(binding),
  }
  const parts = [describeAccess(grant, own), binding && `logs in with ${describeBinding(binding)}`]
  const details = parts.filter(Boolean).join('; ')
  const subject = `user ${quote(name)}${details && `: ${details}`}`
  if (flags['dry-run']) {
    const action = `${created ? 'create' : 'update'} ${subject}`
    return printPreview({ action, fields }, command, process)
  }
  await warnIfOpen(store, process)
  await printResult([`${created ? 'Created' : 'Updated'} ${subject}`], fields, command, process)
}

/** Revokes what it can before it reports access that remains, or that the user did not have. */
export async function revokeAtomically(
  store: RemoteStore,
  directory: UserDirectory,
  command: Subcommand<'user remove'>,
  process: CommandProcess,
): Promise<void> {
  const { flags } = command
  const [name = ''] = command.operands
  const dryRun = flags['dry-run']
  const before = directory.users.get(name)
  const held = before?.permissions ?? []
  const owned = before?.ownedPrefixes ?? []
  const isHeld = (each: Permission) =>
    held.some((other) => hasSameKeys(each, other) && each.permType === other.permType)
  const named = permissionsOf(flags).map((each) => (isHeld(each) ? each : narrowToTopic(each)))
  const own = [...new Set(flags.own)]
  checkScope(directory, { name, revoke: named, disown: own })
  const revoke = named.filter(isHeld)
  const disown = own.filter((prefix) => owned.includes(prefix))
  await sendChange(store, directory, { name, revoke, disown, dryRun })

  const isRemoved = (each: Permission) =>
    revoke.some((other) => hasSameKeys(each, other)) || !firstOutside([each], disown)
  const after = dryRun ? directory : await readDirectory(store)
  const remaining = dryRun
    ? held.filter((each) => !isRemoved(each))
    : (after.users.get(name)?.permissions ?? [])
  const keeps = (unwanted: readonly Permission[]) =>
    keptGrants(unwanted, [{ name, permissions: remaining }]).map(({ permission }) => permission)
  const ended = owned.filter((prefix) =>
    permissionsOf({ read: [], write: [prefix] }).some(isRemoved),
  )
  printLeftovers(after, name, ended, flags.endpoints[0], process)

  const user = `user ${quote(name)}`
  const change = describeAccess(revoke, disown)
  const missing = describeAccess(
    named.filter((each) => !isHeld(each)),
    own.filter((prefix) => !disown.includes(prefix)),
  )
  const kept = describeAccess(keeps([...named, ...permissionsOf({ read: own, write: [] })]))
  const problems: string[] = []
  if (missing) problems.push(`${user} was not given ${missing}; see \`metastore user list\``)
  if (kept) {
    const shared = directory.isAdmin
      ? 'or take a shared role away with `etcdctl user revoke-role`'
      : 'or ask an administrator if it comes from a shared role or a wider prefix'
    problems.push(
      `${user} ${dryRun ? 'would still have' : 'still has'} ${kept}; remove that too, ${shared}`,
    )
  }
  if (problems.length > 0) {
    if (change) problems.push(`${dryRun ? 'would revoke' : 'revoked'} ${change}`)
    throw new Error(problems.join('\n'))
  }
  const reading = named.map((each) => ({ ...each, permType: PermissionType.READ }))
  const readable = describeAccess(keeps(reading))
  if (readable) printProblem(process.stderr, `${user} keeps ${readable}`)
  const fields = {
    name,
    permissions: revoke.map(permissionJson),
    ...(ended.length > 0 && { owns: ended }),
  }
  const subject = `${describeAccess(revoke, ended)} from ${user}`
  if (dryRun) return printPreview({ action: `revoke ${subject}`, fields }, command, process)
  await warnIfOpen(store, process)
  await printResult([`Revoked ${subject}`], fields, command, process)
}

/** Names the users and grants that outlast an owner, who may know their passwords. */
export function printLeftovers(
  { users, caller }: UserDirectory,
  owner: string,
  prefixes: readonly string[],
  endpoints: string | undefined,
  { stderr }: CommandProcess,
): void {
  for (const prefix of prefixes) {
    const whole = permissionsOf({ read: [prefix], write: [] })
    const rows = [...users.values()].flatMap(({ name, isRoot, permissions, ownedPrefixes }) => {
      if (name === owner || name === caller || isRoot) return []
      const isMember = isInside(name, [prefix])
      const access = isMember
        ? permissions
        : keptGrants(whole, [{ name, permissions }]).map(({ permission }) => permission)
      const owns = ownedPrefixes.filter((each) => isMember || each.startsWith(prefix))
      return isMember || access.length > 0 ? [[name, describeAccess(access, owns)]] : []
    })
    if (rows.length === 0) {
      printProblem(stderr, `no other users or grants remain in ${quote(prefix)}`)
      continue
    }
    printProblem(stderr, `these users and grants remain in ${quote(prefix)}:`)
    for (const line of formatTable(rows)) stderr.write(`  ${line}\n`)
    if (!rows.some(([name = '']) => isInside(name, [prefix]))) continue
    const passwd = printedCommand('user passwd', ['NAME'], [], endpoints)
    printProblem(
      stderr,
      `${quote(owner)} may be able to log in as those whose names begin with ${quote(prefix)}; remove each, check its claims, or run: ${passwd}`,
    )
  }
}

/** Unlike etcd's request, this also gives a password to a user that has none. */
export async function setPasswordAtomically(
  store: RemoteStore,
  directory: UserDirectory,
  command: Subcommand<'user passwd'>,
  process: CommandProcess,
): Promise<void> {
  const [name = ''] = command.operands
  const dryRun = command.flags['dry-run']
  const trial = { name, password: 'dry run', dryRun }
  checkScope(directory, trial)
  const password = dryRun ? trial.password : await readNewPassword(name, command, process)
  await sendChange(store, directory, { ...trial, password })
  const binding = directory.users.get(name)?.binding
  if (binding) printProblem(process.stderr, `the password replaces ${describeBinding(binding)}`)
  const subject = `the password of user ${quote(name)}`
  const fields = { name }
  if (dryRun) return printPreview({ action: `change ${subject}`, fields }, command, process)
  await printResult([`Changed ${subject}`], fields, command, process)
}
