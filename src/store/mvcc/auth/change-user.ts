// Decides a `change_user`. An owner can never give anyone, or gain, access outside its prefixes.

import { quote } from '../../../base/encoding/quoting.js'
import { ownerLimits } from '../../../domain/rules/owner-limits.js'
import { type ChangeUserRequest, Role, User } from '../../../wire/index.js'
import { Rejection } from '../rejection.js'
import { byBytes, hasKeys, mergePermissions, root } from './entries.js'
import {
  type AccessView,
  isInside,
  isRangeInside,
  ownerPermission,
  permissionsOfUser,
  personalRole,
} from './ownership.js'
import {
  countAccessChanges,
  invalidUserChange,
  requireWellFormed,
  setsLogin,
} from './user-change-shape.js'

/** The rows that change. Both are undefined if nothing does. */
export interface UserChangePlan {
  readonly user: User | 'delete' | undefined
  /** The user's personal role. */
  readonly role: Role | 'delete' | undefined
  /** The user's tokens become invalid. */
  readonly endsSessions: boolean
}

/**
 * Changes nothing. A password is stored as it is given, so apply must pass its hash.
 * @param actor the requesting user, or undefined if it may do everything
 * @throws Rejection
 */
export function planUserChange(
  table: AccessView,
  actor: string | undefined,
  request: ChangeUserRequest,
): UserChangePlan {
  const owned = actor === undefined ? undefined : table.ownedBy(actor)
  if (owned?.length === 0) throw denied()
  requireWellFormed(request)
  if (owned !== undefined) requireScope(owned, request)
  const existing = table.user(request.name)
  if (request.create && existing !== undefined) throw new Rejection('user-exists')
  if (!request.create && existing === undefined) throw new Rejection('user-not-found')
  if (existing !== undefined) {
    if (owned !== undefined) requireAuthority(table, owned, existing, request)
    requireTrust(existing, request)
  }
  const before = existing ?? User.create({ name: Buffer.from(request.name) })
  if (request.remove) return planRemoval(table, before)
  const loggedIn = setsLogin(request) ? withLogin(before, request, owned) : before
  const { role, user } = withAccess(table, loggedIn, request, owned === undefined)
  if (owned !== undefined) requireRoom(table, request, role)
  return {
    user: isSameUser(user, existing) ? undefined : user,
    role,
    endsSessions: existing !== undefined && !isSameUser(loggedIn, existing),
  }
}

/** The teams whose users or permissions an owner's request changes. */
export function teamsChangedBy(table: AccessView, request: ChangeUserRequest): Set<string> {
  const { name, grant, revoke, own, disown } = request
  const keys = [...grant, ...revoke].map(({ key }) => key)
  const subjects = [...(changesAccount(request) ? [name] : []), ...keys, ...own, ...disown]
  return new Set(subjects.flatMap((subject) => table.teamOf(subject) ?? []))
}

function changesAccount(request: ChangeUserRequest): boolean {
  return request.remove || setsLogin(request)
}

/** Looks nothing up, so that a denial reveals nothing. */
function requireScope(owned: readonly string[], request: ChangeUserRequest): void {
  const { name, grant, revoke, own, disown } = request
  if (![...grant, ...revoke].every((each) => isRangeInside(each, owned))) throw denied()
  if (![...own, ...disown].every((prefix) => isInside(prefix, owned, true))) throw denied()
  if (changesAccount(request) && !isInside(name, owned, true)) throw denied()
}

function requireAuthority(
  table: AccessView,
  owned: readonly string[],
  user: User,
  request: ChangeUserRequest,
): void {
  const foreign = table.ownedBy(request.name).filter((prefix) => !isInside(prefix, owned, true))
  // Revoking an ownership's permission would end that ownership.
  if (foreign.some((prefix) => isRevoked(prefix, request))) throw denied()
  if (!changesAccount(request)) return
  // Setting a login gives the caller all of that user's access.
  if (foreign.length > 0 || user.roles.includes(root)) throw denied()
  if (!permissionsOfUser(table, user).every((each) => isRangeInside(each, owned))) throw denied()
}

function requireTrust({ ownerPrefix }: User, request: ChangeUserRequest): void {
  if (ownerPrefix === undefined || request.trustTeam) return
  const granted = [...request.grant, ...request.own.map(ownerPermission)]
  if (granted.every((each) => isRangeInside(each, [ownerPrefix]))) return
  // The caller may be another team's owner, who must not learn the prefix.
  throw new Rejection(
    'team-not-trusted',
    `an owner may control the login of ${quote(request.name)}, and would gain this access too: use another user, or add --trust-team`,
  )
}

function planRemoval(table: AccessView, user: User): UserChangePlan {
  const name = user.name.toString()
  if (name === root) throw new Rejection('invalid-auth-management')
  const hasOwnRole = user.roles.includes(personalRole(name)) && !isRoleShared(table, name)
  return { user: 'delete', role: hasOwnRole ? 'delete' : undefined, endsSessions: true }
}

function withLogin(
  user: User,
  { name, password, binding }: ChangeUserRequest,
  owned: readonly string[] | undefined,
): User {
  if (binding !== undefined && (name === root || user.roles.includes(root))) {
    throw rootWithBinding()
  }
  return {
    ...user,
    password: Buffer.from(password ?? ''),
    options: { noPassword: password === undefined },
    binding: binding && {
      issuer: binding.issuer,
      claims: binding.claims.toSorted((left, right) => byBytes(left.name, right.name)),
    },
    // The prefixes are sorted, so the first match is the outermost.
    ownerPrefix: owned?.find((prefix) => name.startsWith(prefix)) ?? user.ownerPrefix,
  }
}

export function rootWithBinding(): Rejection {
  return invalidUserChange('root, and users with its role, cannot log in with a token')
}

/** `role` is undefined if it stays as it is. */
function withAccess(
  table: AccessView,
  user: User,
  request: ChangeUserRequest,
  isRoot: boolean,
): { readonly user: User; readonly role: Role | undefined } {
  const name = personalRole(request.name)
  const stored = table.role(name)
  const isHeld = user.roles.includes(name)
  if (countAccessChanges(request) === 0 && !(request.create && stored !== undefined)) {
    return { user, role: undefined }
  }
  // etcd's UserDelete leaves the role behind. A new user must not inherit its permissions.
  const isReplaced = isRoot && request.create
  if (stored !== undefined && (!(isHeld || isReplaced) || isRoleShared(table, request.name))) {
    throw invalidUserChange(
      `the role ${quote(name)} does not belong to this user alone: root must revoke it from others, or delete it`,
    )
  }
  const before = isHeld ? stored : undefined
  const role = changedRole(before ?? Role.create({ name: Buffer.from(name) }), request)
  return {
    user: isHeld ? user : { ...user, roles: [...user.roles, name].sort(byBytes) },
    role: before !== undefined && Role.encode(role).equals(Role.encode(before)) ? undefined : role,
  }
}

function changedRole(role: Role, request: ChangeUserRequest): Role {
  const { grant, revoke, own, disown } = request
  const { keyPermission, ownedPrefixes } = role
  const unowned = disown.find((prefix) => !ownedPrefixes.includes(prefix))
  if (unowned !== undefined) {
    throw invalidUserChange(`${quote(request.name)} does not own ${quote(unowned)}`)
  }
  if (!revoke.every((range) => keyPermission.some((each) => hasKeys(each, range)))) {
    throw new Rejection('permission-not-granted')
  }
  const kept = keyPermission.filter(
    (each) => !isRangeInside(each, disown) && !revoke.some((range) => hasKeys(each, range)),
  )
  const stillOwned = ownedPrefixes.filter(
    (prefix) => !isInside(prefix, disown, false) && !isRevoked(prefix, request),
  )
  return {
    name: role.name,
    keyPermission: mergePermissions([...kept, ...grant, ...own.map(ownerPermission)]),
    ownedPrefixes: [...new Set([...stillOwned, ...own])].sort(byBytes),
  }
}

/** Rejects only growth, so that a team above a limit can still tidy up. */
function requireRoom(table: AccessView, request: ChangeUserRequest, role: Role | undefined): void {
  const { usersPerTeam, permissionsPerTeam } = ownerLimits
  const { name, create } = request
  for (const team of teamsChangedBy(table, request)) {
    if (create && name.startsWith(team)) {
      const users = [...table.users.keys()].filter((each) => each.startsWith(team))
      if (users.length >= usersPerTeam) throw limitReached(team, `${usersPerTeam} users`)
    }
    if (role === undefined) continue
    const start = Buffer.from(team)
    const countIn = (each: Role | undefined): number =>
      each?.keyPermission.filter(({ key }) => start.equals(key.subarray(0, start.length))).length ??
      0
    const added = countIn(role) - countIn(table.role(personalRole(name)))
    if (added <= 0) continue
    const total = table.roles.values().reduce((sum, each) => sum + countIn(each), added)
    if (total > permissionsPerTeam) throw limitReached(team, `${permissionsPerTeam} permissions`)
  }
}

function isRevoked(prefix: string, { revoke }: ChangeUserRequest): boolean {
  const permission = ownerPermission(prefix)
  return revoke.some((range) => hasKeys(permission, range))
}

/** Whether another user holds this user's personal role. */
function isRoleShared(table: AccessView, name: string): boolean {
  const role = personalRole(name)
  return table.users.entries().some(([other, { roles }]) => other !== name && roles.includes(role))
}

function isSameUser(user: User, other: User | undefined): boolean {
  return other !== undefined && User.encode(user).equals(User.encode(other))
}

function limitReached(team: string, limit: string): Rejection {
  return new Rejection(
    'owner-limit',
    `the owners of ${quote(team)} can have at most ${limit}: remove one, or ask root to add it`,
  )
}

function denied(): Rejection {
  return new Rejection('permission-denied')
}
