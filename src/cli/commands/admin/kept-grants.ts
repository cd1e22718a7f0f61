// Explains the access that a user keeps after `user remove --read` or `--write`.

import { isUtf8 } from 'node:buffer'
import { fromByteString, toByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { type KeyAccess, remainingGrants } from '../../../domain/keys/remaining-access.js'
import { type Permission, PermissionType } from '../../../wire/index.js'
import { printedArguments, printedCommand } from '../../output/printed-command.js'
import { describePermission, ownRole, prefixOf } from './access.js'
import { topicOf } from './topic-access.js'

/** How many permissions of one role a message names. */
const maxListed = 5

export interface RolePermissions {
  readonly name: string
  readonly permissions: readonly Permission[]
}

export interface KeptGrant {
  readonly role: string
  readonly permission: Permission
}

/** Returns the grants that defeat a revocation. Only writing defeats that of `--write`. */
export function keptGrants(
  revoked: readonly Permission[],
  roles: readonly RolePermissions[],
): KeptGrant[] {
  const unwanted = revoked.map(
    (each): KeyAccess => ({
      ...accessOf(each),
      access: each.permType === PermissionType.READ ? 'READ' : 'WRITE',
    }),
  )
  const held = roles.map(({ name, permissions }) => ({
    name,
    permissions: permissions.map(accessOf),
  }))
  return remainingGrants(unwanted, held).map(({ role, permission: { access, key, end } }) => ({
    role,
    permission: {
      permType: PermissionType[access],
      key: fromByteString(key),
      rangeEnd: fromByteString(end),
    },
  }))
}

function accessOf({ permType, key, rangeEnd }: Permission): KeyAccess {
  const writing = permType === PermissionType.WRITE ? 'WRITE' : 'READWRITE'
  const access = permType === PermissionType.READ ? 'READ' : writing
  return { access, key: toByteString(key), end: toByteString(rangeEnd) }
}

/** Such as `write "a/" through role "team"`. The grants must be of one role. */
export function describeGrants(grants: readonly KeptGrant[]): string {
  const listed = grants.slice(0, maxListed).map(({ permission }) => describePermission(permission))
  const more = grants.length > maxListed ? ` and ${grants.length - maxListed} more` : ''
  return `${listed.join(', ')}${more} through role ${quote(grants[0]?.role ?? '')}`
}

/**
 * Returns lines that name the grants and the commands that remove them, without changing any other
 * user's access. `user remove` comes last, because it fails while the others remain.
 */
export function removalAdvice(
  user: string,
  grants: readonly KeptGrant[],
  endpoints: string | undefined,
): string[] {
  const etcdctl = (name: string, operands: string[], flags: string[] = []) =>
    `run: etcdctl ${name} ${printedArguments(operands, flags, endpoints)}`
  const advice = (kept: readonly KeptGrant[], remedy: string, removed = 'that') =>
    `it keeps ${describeGrants(kept)}; to remove ${removed}, ${remedy}`
  const byRole = Map.groupBy(grants, ({ role }) => role)
  const own = byRole.get(ownRole(user)) ?? []
  byRole.delete(ownRole(user))
  const lines = [...byRole].map(([role, kept]) =>
    advice(
      kept,
      etcdctl('user revoke-role', [user, role]),
      'that and all other access that the role gives this user',
    ),
  )
  const hasFlags = ({ permission }: KeptGrant) => flagsOf(permission).length > 0
  for (const grant of own.filter((each) => !hasFlags(each))) {
    const keys = etcdctlKeysOf(grant.permission)
    const remedy = keys
      ? etcdctl('role revoke-permission', [grant.role, ...keys.operands], keys.flags)
      : "edit the role on the web UI's Users page"
    lines.push(advice([grant], remedy))
  }
  const added = own.filter(hasFlags)
  if (added.length === 0) return lines
  const flags = added.flatMap(({ permission }) => flagsOf(permission))
  return [
    ...lines,
    advice(added, `run: ${printedCommand('user remove', [user], flags, endpoints)}`),
  ]
}

/** The flag and value of `user remove` that name this permission, if there are any. */
function flagsOf(permission: Permission): string[] {
  const { permType, key, rangeEnd } = permission
  const isTopic = rangeEnd.length === 0 && topicOf(`${key}`) !== undefined
  const prefix = isTopic ? key : prefixOf(permission)
  if (permType === PermissionType.WRITE || prefix === undefined || !isArgument(prefix)) return []
  return [permType === PermissionType.READ ? '--read' : '--write', `${prefix}`]
}

/** Returns undefined for keys that cannot be passed as arguments. */
function etcdctlKeysOf(
  permission: Permission,
): { operands: string[]; flags: string[] } | undefined {
  const { key, rangeEnd } = permission
  const words = (keys: Buffer[], ...flags: string[]) =>
    keys.every(isArgument) ? { operands: keys.map(String), flags } : undefined
  const prefix = prefixOf(permission)
  if (prefix !== undefined) return words([prefix], '--prefix')
  if (`${rangeEnd}` === '\0') return words([key], '--from-key')
  return words(rangeEnd.length > 0 ? [key, rangeEnd] : [key])
}

function isArgument(bytes: Buffer): boolean {
  return isUtf8(bytes) && !bytes.includes(0)
}
