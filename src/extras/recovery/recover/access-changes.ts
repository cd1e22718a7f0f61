// What going back from one set of users and roles to another changes. It is pure, and returns only names.

import { quote } from '../../../base/encoding/quoting.js'
import { type AuthContents, KeySet, keysOf } from '../../../store/mvcc/index.js'
import {
  type Permission,
  PermissionType,
  Role,
  TokenBinding,
  type User,
} from '../../../wire/index.js'

export interface AccessChanges {
  /** Undefined if it stays as it is. */
  readonly authentication: 'off' | 'on' | undefined
  readonly returningUsers: readonly string[]
  /** Users that were added later. */
  readonly lostUsers: readonly string[]
  /** The users whose password reverts. */
  readonly passwords: readonly string[]
  /** The users who can log in with tokens that the newest state rejects. */
  readonly bindings: readonly string[]
  /** The users who own a prefix again. */
  readonly owners: readonly string[]
  /** The users whose list of roles reverts, or who have a role whose permissions revert. */
  readonly permissions: readonly string[]
  /** The roles that return, disappear or have other permissions. */
  readonly roles: readonly string[]
  /** Whether anyone can do what the newest state denies. */
  readonly widens: boolean
}

/** A line lists no more. */
const maxNames = 20

export function compareAccess(newest: AuthContents, restored: AuthContents): AccessChanges {
  const users = byName(newest.users)
  const oldUsers = byName(restored.users)
  const roles = byName(newest.roles)
  const oldRoles = byName(restored.roles)
  const encoded = (role: Role | undefined) => role && Role.encode(role).toString('latin1')
  const changedRoles = new Set(
    [...oldRoles.keys(), ...roles.keys()].filter(
      (name) => encoded(roles.get(name)) !== encoded(oldRoles.get(name)),
    ),
  )
  const pairs = [...oldUsers].flatMap(([name, old]) => {
    const user = users.get(name)
    return user ? { name, user, old } : []
  })
  const passwords = pairs.filter(({ user, old }) => !user.password.equals(old.password))
  const bindings = pairs.filter(
    ({ user, old }) => old.binding !== undefined && encodedBinding(user) !== encodedBinding(old),
  )
  const owners = pairs.filter(({ user, old }) => {
    if (user.roles.includes('root')) return false
    const kept = ownedBy(user, roles)
    return ownedBy(old, oldRoles).some((prefix) => !kept.some((each) => prefix.startsWith(each)))
  })
  const permissions = pairs.filter(
    ({ user, old }) =>
      JSON.stringify(user.roles) !== JSON.stringify(old.roles) ||
      user.roles.some((role) => changedRoles.has(role)),
  )
  const returningUsers = [...oldUsers.keys()].filter((name) => !users.has(name))
  const authentication =
    newest.isEnabled === restored.isEnabled ? undefined : newest.isEnabled ? 'off' : 'on'
  return {
    authentication,
    returningUsers,
    lostUsers: [...users.keys()].filter((name) => !oldUsers.has(name)),
    passwords: passwords.map(({ name }) => name),
    bindings: bindings.map(({ name }) => name),
    owners: owners.map(({ name }) => name),
    permissions: permissions.map(({ name }) => name),
    roles: [...changedRoles],
    widens:
      authentication === 'off' ||
      returningUsers.length > 0 ||
      passwords.length > 0 ||
      bindings.length > 0 ||
      owners.length > 0 ||
      permissions.some(({ user, old }) => exceeds(grantsOf(old, oldRoles), grantsOf(user, roles))),
  }
}

export function describeChanges(changes: AccessChanges): string[] {
  const { authentication } = changes
  return [
    ...(authentication === 'off'
      ? ['authentication is turned off, so anyone who can connect reads and writes every key']
      : []),
    ...(authentication === 'on' ? ['authentication is turned on again'] : []),
    ...listNames('removed users return, with working certificates', changes.returningUsers),
    ...listNames('passwords revert for', changes.passwords),
    ...listNames('token claims revert for', changes.bindings),
    ...listNames('ownership returns to', changes.owners),
    ...listNames('permissions revert for', changes.permissions),
    ...listNames('roles revert', changes.roles),
    ...listNames('later users are lost', changes.lostUsers),
  ]
}

export function listNames(heading: string, names: readonly string[]): string[] {
  if (names.length === 0) return []
  const rest = names.length > maxNames ? ` and ${names.length - maxNames} more` : ''
  return [`${heading}: ${names.slice(0, maxNames).map(quote).join(', ')}${rest}`]
}

function byName<T extends User | Role>(items: readonly T[]): Map<string, T> {
  return new Map(items.map((item) => [item.name.toString(), item]))
}

function encodedBinding({ binding }: User): string | undefined {
  return binding && TokenBinding.encode(binding).toString('latin1')
}

function ownedBy(user: User, roles: ReadonlyMap<string, Role>): readonly string[] {
  const role = `user:${user.name}`
  return (user.roles.includes(role) && roles.get(role)?.ownedPrefixes) || []
}

type Grants = 'root' | readonly Permission[]

function grantsOf(user: User, roles: ReadonlyMap<string, Role>): Grants {
  if (user.roles.includes('root')) return 'root'
  return user.roles.flatMap((role) => roles.get(role)?.keyPermission ?? [])
}

function exceeds(grants: Grants, limit: Grants): boolean {
  if (limit === 'root' || grants === 'root') return limit !== 'root'
  return [PermissionType.READ, PermissionType.WRITE].some((excluded) => {
    const rangesOf = (permissions: readonly Permission[]) =>
      permissions
        .filter(({ permType }) => permType !== excluded)
        .map(({ key, rangeEnd }) => keysOf(key, rangeEnd))
    const allowed = new KeySet(rangesOf(limit))
    return rangesOf(grants).some((keys) => !allowed.covers(keys))
  })
}
