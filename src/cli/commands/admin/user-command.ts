// etcd changes users and roles one request at a time. Each command orders its requests so that
// running it again finishes an interrupted run. Administrators use these requests where they can,
// because every release understands them. The rest is in `owner-changes.ts`.

import { quote, shellWord } from '../../../base/encoding/quoting.js'
import { configurationError, hasCode } from '../../../base/errors/errors.js'
import { connectStore, extraCredentials, type RemoteStore } from '../../../client/index.js'
import { AuthService } from '../../../wire/generated/services.js'
import { type Permission, PermissionType, type UserAccess } from '../../../wire/index.js'
import { printPreview } from '../../output/dry-run.js'
import { counted, formatTable, printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags, withStore } from '../shared/client-flags.js'
import {
  checkDisowned,
  checkPrefixes,
  describeAccess,
  hasSameKeys,
  ownRole,
  permissionJson,
  permissionsOf,
} from './access.js'
import { withAuditedStore } from './audited-store.js'
import { grantRootRole, isAuthEnabled, root, warnIfOpen } from './auth-command.js'
import { ignoring } from './ignoring.js'
import { describeGrants, keptGrants, type RolePermissions, removalAdvice } from './kept-grants.js'
import { checkNewName } from './new-name.js'
import { readNewPassword } from './new-password.js'
import {
  addAtomically,
  printLeftovers,
  revokeAtomically,
  setPasswordAtomically,
} from './owner-changes.js'
import { checkScope, sendChange } from './owner-scope.js'
import { bindingJson, bindingOf, describeBinding } from './token-binding.js'
import { narrowToTopic, topicNotes } from './topic-access.js'
import { readDirectory, teamOf, type UserDirectory } from './user-directory.js'
import { countLeases, revokeLeases } from './user-leases.js'

const asRead = { repeatable: true }
const parallelReads = 32

/** Only administrators see roles, and etcd has none of the other optional fields. */
type ListedUser = Pick<UserAccess, 'name' | 'permissions'> &
  Partial<UserAccess> & { readonly roles?: readonly string[] }

/** Runs `metastore user list`. */
export function listUsers(
  command: Subcommand<'user list'>,
  process: CommandProcess,
): Promise<void> {
  return withStore(command, process, async (store) => {
    const directory = await readDirectory(store)
    const users: ListedUser[] = directory.isAdmin
      ? await listWithRoles(store, directory)
      : [...directory.users.values()]
    if (users.length === 0 && !directory.isAdmin) {
      throw new Error(`no user is named ${quote(directory.caller)}; log in with --user`)
    }
    const hasTokens = users.some(({ binding }) => binding !== undefined)
    const heading = [
      'NAME',
      ...(directory.isAdmin ? ['ROLES'] : []),
      'ACCESS',
      ...(hasTokens ? ['LOGIN'] : []),
    ]
    const rows = users.map(({ name, roles, permissions, ownedPrefixes = [], binding }) => [
      name,
      ...(roles ? [roles.join()] : []),
      describeAccess(permissions, ownedPrefixes),
      ...(hasTokens ? [binding && describeBinding(binding)] : []),
    ])
    const json = users.map(
      ({ name, roles, permissions, ownedPrefixes = [], ownerPrefix, binding }) => ({
        name,
        roles,
        permissions: permissions.map(permissionJson),
        ...(ownedPrefixes.length > 0 && { owns: ownedPrefixes }),
        ...(ownerPrefix && { team: ownerPrefix }),
        ...bindingJson(binding),
      }),
    )
    await printResult(formatTable([heading, ...rows]), json, command, process)
  })
}

async function listWithRoles(store: RemoteStore, directory: UserDirectory): Promise<ListedUser[]> {
  const users = await readUsers(store)
  const names = [...new Set(users.flatMap(({ roles }) => roles))]
  const byRole = new Map(
    await readEach(names, async (role) => [role, (await readRole(store, role)) ?? []] as const),
  )
  byRole.set(root, permissionsOf({ read: [], write: [''] }))
  return users.map(({ name, roles }) => ({
    ...directory.users.get(name),
    name,
    roles,
    permissions: roles.flatMap((role) => byRole.get(role) ?? []),
  }))
}

/** Runs `metastore user add`. It never takes access away, and only `--issuer` changes a login. */
export function addUser(command: Subcommand<'user add'>, process: CommandProcess): Promise<void> {
  const { flags } = command
  const [name = ''] = command.operands
  checkAddition(command, process)
  const role = ownRole(name)
  const prefixes = permissionsOf(flags)
  const wanted = flags.force ? prefixes : prefixes.map(narrowToTopic)
  return withAuditedStore(command, process, async (store) => {
    const directory = await readDirectory(store)
    const team = teamOf(directory, name)
    // Between etcd's requests, an owner could set the login of a user that has no access yet.
    const isInTeam = team !== undefined && !flags.admin
    if (!directory.isAdmin || isInTeam || flags.own.length > 0 || flags.issuer !== undefined) {
      return addAtomically(store, directory, wanted, command, process)
    }
    if (flags.admin) checkPromotion(directory, name, flags['trust-team'])
    const created = (await readRoles(store, name)) === undefined
    if (created) await checkNewName(store, name, flags)
    const held = await readRole(store, role)
    const [sharer] = held === undefined ? [] : await sharersOf(store, name)
    if (sharer !== undefined && wanted.length > 0) throw sharedRoleError(name, sharer)
    const kept = (!created && held) || []
    const notes = topicNotes(name, wanted, kept, flags.endpoints[0])
    for (const note of notes) printProblem(process.stderr, note)
    const fields = {
      name,
      created,
      permissions: wanted.map(permissionJson),
      ...(flags.admin && { admin: true }),
    }
    const granted = flags.admin ? 'administrator' : describeAccess(wanted)
    const access = granted && `: ${granted}`
    if (flags['dry-run']) {
      const action = `${created ? 'create' : 'update'} user ${quote(name)}${access}`
      return printPreview({ action, fields }, command, process)
    }
    if (created) {
      const noPassword = flags['cert-only']
      const password = noPassword ? '' : await readNewPassword(name, command, process)
      // The role of an earlier user with this name must not pass to the new one.
      if (held !== undefined && sharer === undefined) {
        await store.call(AuthService.roleDelete, { role })
      }
      await store.call(AuthService.userAdd, { name, password, options: { noPassword } })
    } else if (flags['password-stdin'] || flags['cert-only']) {
      printProblem(process.stderr, `${quote(name)} already exists; how it logs in is unchanged`)
    }
    if (name === root || flags.admin) await grantRootRole(store, name)
    await grant(store, name, wanted, kept)
    await warnIfOpen(store, process)
    const line = `${created ? 'Created' : 'Updated'} user ${quote(name)}${access}`
    await printResult([line], fields, command, process)
  })
}

function checkPromotion(directory: UserDirectory, name: string, trustsTeam: boolean): void {
  const user = directory.users.get(name)
  if (user?.binding !== undefined) {
    throw new Error(
      `user ${quote(name)} logs in with tokens, which an administrator cannot; first give it a password with \`metastore user passwd ${shellWord(name)}\``,
    )
  }
  const team = teamOf(directory, name)
  if (team === undefined || trustsTeam || user?.isRoot) return
  throw new Error(
    `an owner of ${quote(team)} may control the login of ${quote(name)}, and would become an administrator too; use a name outside that prefix, or add --trust-team`,
  )
}

function checkAddition(command: Subcommand<'user add'>, process: CommandProcess): void {
  const { flags, operands } = command
  const [name = ''] = operands
  const fail = (problem: string) => configurationError(`user add: ${problem}`)
  checkPrefixes(flags)
  rejectLoginPassword(command, process)
  if (flags['cert-only'] && flags['password-stdin']) {
    throw fail('--cert-only cannot be combined with --password-stdin')
  }
  const hasTokens = bindingOf(flags) !== undefined
  if (hasTokens && (flags['cert-only'] || flags['password-stdin'])) {
    throw fail('--issuer cannot be combined with --cert-only or --password-stdin')
  }
  if (hasTokens && (name === root || flags.admin)) {
    throw fail('an administrator cannot log in with tokens; use --own, --write or --read')
  }
  // Not quoted, because it is probably etcdctl's NAME:PASSWORD.
  if (name.includes(':') && !flags['cert-only']) {
    throw fail('a name with ":" needs --cert-only; to set a password, use --password-stdin')
  }
  if ((name === root || flags.admin) && permissionsOf(flags).length + flags.own.length > 0) {
    throw fail('an administrator has access to every key, so it takes no --read, --write or --own')
  }
}

async function grant(
  store: RemoteStore,
  user: string,
  wanted: readonly Permission[],
  held: readonly Permission[],
): Promise<void> {
  if (wanted.length === 0) return
  const role = ownRole(user)
  await store.call(AuthService.roleAdd, { name: role }).catch(ignoring('role-exists'))
  for (const each of wanted) {
    const before = held.find((other) => hasSameKeys(each, other))?.permType
    if (before === each.permType || before === PermissionType.READWRITE) continue
    // A grant replaces the earlier one for the same keys.
    const perm = before === undefined ? each : { ...each, permType: PermissionType.READWRITE }
    await store.call(AuthService.roleGrantPermission, { name: role, perm })
  }
  await store.call(AuthService.userGrantRole, { user, role })
}

/** Runs `metastore user remove`. Of all roles, it only changes the user's own. */
export function removeUser(
  command: Subcommand<'user remove'>,
  process: CommandProcess,
): Promise<void> {
  const [name = ''] = command.operands
  const onlyLeases = command.flags['only-leases']
  const disowns = command.flags.own.length > 0
  const isPartial = disowns || permissionsOf(command.flags).length > 0
  if (onlyLeases && isPartial) {
    throw configurationError(
      'user remove: --only-leases cannot be combined with --read, --write or --own',
    )
  }
  checkDisowned(command.flags.own)
  if (name === root && !onlyLeases) {
    throw configurationError('user remove: root cannot be removed or restricted')
  }
  return withAuditedStore(command, process, async (store) => {
    const directory = await readDirectory(store)
    if (!isPartial) return removeWithLeases(store, directory, command, process)
    const isOwner = (directory.users.get(name)?.ownedPrefixes.length ?? 0) > 0
    if (!directory.isAdmin || disowns || isOwner) {
      return revokeAtomically(store, directory, command, process)
    }
    await requireUser(store, name)
    const held = await readRole(store, ownRole(name))
    const [sharer] = held === undefined ? [] : await sharersOf(store, name)
    if (sharer !== undefined) throw sharedRoleError(name, sharer)
    return revoke(store, held ?? [], command, process)
  })
}

async function removeWithLeases(
  store: RemoteStore,
  directory: UserDirectory,
  command: Subcommand<'user remove'>,
  process: CommandProcess,
): Promise<void> {
  const [name = ''] = command.operands
  const { isAdmin, caller, users } = directory
  const isDryRun = command.flags['dry-run']
  if (name !== caller || !command.flags['only-leases'])
    checkScope(directory, { name, remove: true })
  const exists = isAdmin ? (await readRoles(store, name)) !== undefined : users.has(name)
  const count = await countLeases(store, name)
  if (!exists && count === 0) throw missingUserError(name)
  const deletes = exists && !command.flags['only-leases']
  const user = `user ${quote(name)}`
  const owned = (deletes && users.get(name)?.ownedPrefixes) || []
  const reportTeam = () =>
    printLeftovers(directory, name, owned, command.flags.endpoints[0], process)
  if (deletes && !isAdmin)
    await sendChange(store, directory, { name, remove: true, dryRun: isDryRun })
  if (isDryRun) {
    reportTeam()
    const revocation = `revoke ${counted(count, 'lease')}`
    const also = count > 0 ? ` and ${revocation}` : ''
    const removal = deletes ? `remove ${user}${also}` : `${revocation} of ${user}`
    const action = count > 0 ? `${removal}, which deletes the keys attached to them` : removal
    return printPreview({ action, fields: { name, leases: count } }, command, process)
  }
  // The user goes first, so that it can take no more. An administrator cannot continue without itself.
  const isSelf = caller === name
  if (deletes && isAdmin && !isSelf) await deleteUser(store, name, process)
  reportTeam()
  const leases = await revokeLeases(store, name)
  const left = isAdmin ? 0 : await countLeases(store, name)
  if (left > 0) {
    const remedy = 'an administrator can revoke those with keys outside your prefixes'
    printProblem(process.stderr, `warning: ${user} still has ${counted(left, 'lease')}; ${remedy}`)
  }
  if (deletes && isAdmin && isSelf) await deleteUser(store, name, process)
  const also = leases > 0 ? ` and revoked ${counted(leases, 'lease')}` : ''
  const line = deletes ? `Removed ${user}${also}` : `Revoked ${counted(leases, 'lease')} of ${user}`
  await printResult([line], { name, leases }, command, process)
}

async function deleteUser(
  store: RemoteStore,
  name: string,
  process: CommandProcess,
): Promise<void> {
  const role = ownRole(name)
  const held = await readRole(store, role)
  const [sharer] = held === undefined ? [] : await sharersOf(store, name)
  if (sharer !== undefined) {
    printProblem(process.stderr, `keeping role ${quote(role)}, which ${quote(sharer)} also has`)
  } else if (held !== undefined) await store.call(AuthService.roleDelete, { role })
  await store.call(AuthService.userDelete, { name })
}

/** Revokes what it can before it reports access that remains, or that the user did not have. */
async function revoke(
  store: RemoteStore,
  held: readonly Permission[],
  command: Subcommand<'user remove'>,
  process: CommandProcess,
): Promise<void> {
  const [name = ''] = command.operands
  const isDryRun = command.flags['dry-run']
  const isHeld = (each: Permission) =>
    held.some((other) => hasSameKeys(each, other) && each.permType === other.permType)
  const named = permissionsOf(command.flags)
  // A topic's key can have been granted as a prefix, on its own, or both.
  const revoked = named.flatMap((each) => {
    const narrow = narrowToTopic(each)
    if (!isHeld(each)) return [narrow]
    return isHeld(narrow) && !hasSameKeys(each, narrow) ? [each, narrow] : [each]
  })
  const removed = revoked.filter(isHeld)
  for (const { key, rangeEnd } of isDryRun ? [] : removed) {
    await store.call(AuthService.roleRevokePermission, { role: ownRole(name), key, rangeEnd })
  }
  const roles = await readRolesWithout(store, name, isDryRun ? removed : [])
  const kept = keptGrants(revoked, roles)
  const missing = revoked.filter((each) => !isHeld(each))
  const role = `role ${quote(ownRole(name))}`
  const problems: string[] = []
  if (missing.length > 0) {
    problems.push(`${role} does not grant ${describeAccess(missing)}; see \`metastore user list\``)
  }
  if (kept.length > 0) {
    const [has, loses] = isDryRun ? ['would still have', 'would lose'] : ['still has', 'has lost']
    const change =
      removed.length > 0 ? `, although ${role} ${loses} ${describeAccess(removed)}` : ''
    problems.push(`user ${quote(name)} ${has} some or all of that access${change}`)
    problems.push(...removalAdvice(name, kept, command.flags.endpoints[0]))
  }
  if (problems.length > 0) throw new Error(problems.join('\n'))
  const reading = revoked.map((each) => ({ ...each, permType: PermissionType.READ }))
  for (const grants of Map.groupBy(keptGrants(reading, roles), ({ role }) => role).values()) {
    printProblem(process.stderr, `user ${quote(name)} keeps ${describeGrants(grants)}`)
  }
  const fields = { name, permissions: revoked.map(permissionJson) }
  const change = `${describeAccess(revoked)} from user ${quote(name)}`
  if (isDryRun) return printPreview({ action: `revoke ${change}`, fields }, command, process)
  await warnIfOpen(store, process)
  await printResult([`Revoked ${change}`], fields, command, process)
}

/** Reads all roles of a user, and leaves `omitted` out of its own. */
async function readRolesWithout(
  store: RemoteStore,
  user: string,
  omitted: readonly Permission[],
): Promise<RolePermissions[]> {
  return readEach((await readRoles(store, user)) ?? [], async (name) => {
    const isOmitted = (each: Permission) =>
      name === ownRole(user) && omitted.some((other) => hasSameKeys(each, other))
    const permissions = (await readRole(store, name)) ?? []
    return { name, permissions: permissions.filter((each) => !isOmitted(each)) }
  })
}

/** Runs `metastore user passwd`. */
export function changePassword(
  command: Subcommand<'user passwd'>,
  process: CommandProcess,
): Promise<void> {
  const [name = ''] = command.operands
  rejectLoginPassword(command, process)
  return withAuditedStore(command, process, async (store, flags) => {
    const directory = await readDirectory(store)
    if (!directory.isAdmin || directory.users.get(name)?.binding !== undefined) {
      return setPasswordAtomically(store, directory, command, process)
    }
    await requireUser(store, name)
    const fields = { name }
    const subject = `the password of user ${quote(name)}`
    if (command.flags['dry-run']) {
      return printPreview({ action: `change ${subject}`, fields }, command, process)
    }
    if (!(await isAuthEnabled(store))) {
      const warning = `warning: no login can be tested while authentication is disabled; if ${quote(name)} was added with --cert-only, it gets no password`
      printProblem(process.stderr, warning)
    }
    const password = await readNewPassword(name, command, process)
    // The server reports success for a user that cannot have a password, so only a login tells.
    const login = { ...flags.connectOptions(), [extraCredentials]: {}, user: name, password }
    const asUser = connectStore(store.endpoints, login)
    try {
      await store.call(AuthService.userChangePassword, { name, password })
      await readRoles(asUser, name).catch((error: unknown) => {
        throw hasCode(error, 'login-failed') ? noPasswordError(name) : error
      })
    } catch (error) {
      throw hasCode(error, 'no-password-user') ? noPasswordError(name) : error
    } finally {
      asUser.close()
    }
    await printResult([`Changed ${subject}`], fields, command, process)
  })
}

function noPasswordError(name: string): Error {
  const remedy = name === root ? '' : '; for a password, add a user with a new name'
  return new Error(`user ${quote(name)} logs in only by certificate${remedy}`)
}

/** Without a user to log in as, `--password` was meant as the new password. */
function rejectLoginPassword(
  { name, flags }: Subcommand<'user add' | 'user passwd'>,
  { env }: CommandProcess,
): void {
  if (flags.password === undefined || new ClientFlags<never>(flags, env).get('user')) return
  throw configurationError(`${name}: --password belongs to --user; use --password-stdin`)
}

/** Returns the other users that have this user's own role. */
async function sharersOf(store: RemoteStore, user: string): Promise<string[]> {
  const holders = (await readUsers(store)).filter(({ roles }) => roles.includes(ownRole(user)))
  return holders.map(({ name }) => name).filter((name) => name !== user)
}

function sharedRoleError(user: string, sharer: string): Error {
  const revocation = `etcdctl user revoke-role ${shellWord(sharer)} ${shellWord(ownRole(user))}`
  return new Error(
    `this would also change the access of ${quote(sharer)}, which has the role ${quote(ownRole(user))}; first run: ${revocation}`,
  )
}

async function requireUser(store: RemoteStore, name: string): Promise<void> {
  if ((await readRoles(store, name)) === undefined) throw missingUserError(name)
}

function missingUserError(name: string): Error {
  return new Error(`user ${quote(name)} does not exist; see \`metastore user list\``)
}

async function readUsers(store: RemoteStore) {
  const { users } = await store.call(AuthService.userList, {}, asRead)
  return readEach(users, async (name) => ({ name, roles: (await readRoles(store, name)) ?? [] }))
}

/** Returns undefined if the user does not exist. */
async function readRoles(store: RemoteStore, name: string) {
  const request = store.call(AuthService.userGet, { name }, asRead)
  return (await request.catch(ignoring('user-not-found')))?.roles
}

/** Returns undefined if the role does not exist. */
async function readRole(store: RemoteStore, role: string) {
  const request = store.call(AuthService.roleGet, { role }, asRead)
  return (await request.catch(ignoring('role-not-found')))?.perm
}

async function readEach<T>(names: readonly string[], read: (name: string) => Promise<T>) {
  const results: T[] = []
  for (let start = 0; start < names.length; start += parallelReads) {
    results.push(...(await Promise.all(names.slice(start, start + parallelReads).map(read))))
  }
  return results
}
