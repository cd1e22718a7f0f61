import { permissionsOfRole, remainingGrants } from '../../domain/keys/remaining-access.js'
import { describeKeys } from './permission-text.js'
import { type Access, accessNames, type Permission, type Role } from './user-store.js'

/** How many grants a message names. */
const maxListed = 5

/** Takes a role from one user, one permission from a role, or with neither deletes the role. */
export interface Revocation {
  readonly role: string
  readonly user?: string
  readonly permission?: Permission
}

/** Says who keeps some of the revoked access, and what to do. Returns undefined if nobody does. */
export function describeRemaining(
  { users, roles }: Access,
  { role, user, permission }: Revocation,
): string | undefined {
  const byName = new Map(roles.map((each) => [each.name, each]))
  const roleOf = (name: string): Role => byName.get(name) ?? { name, permissions: [] }
  const revoked = permission ? [permission] : permissionsOfRole(roleOf(role))
  const keptBy = (holder: string, held: readonly Role[]) =>
    remainingGrants(revoked, held).map(
      (grant) =>
        `${holder} ${accessNames[grant.permission.access]} access to ${describeKeys(grant.permission)} through role ${grant.role}`,
    )
  const rest = roleOf(role).permissions.filter(
    ({ key, end }) => key !== permission?.key || end !== permission.end,
  )
  const holders = users.filter((each) =>
    user === undefined ? each.roles.includes(role) : each.name === user,
  )
  const kept = [
    ...(permission ? keptBy('its users keep', [{ name: role, permissions: rest }]) : []),
    ...holders.flatMap((each) =>
      keptBy(`${each.name} keeps`, each.roles.filter((name) => name !== role).map(roleOf)),
    ),
  ]
  if (kept.length === 0) return undefined
  const more = kept.length > maxListed ? `; and ${kept.length - maxListed} more` : ''
  return `Access remains: ${kept.slice(0, maxListed).join('; ')}${more}. To remove it, edit those users or roles.`
}
