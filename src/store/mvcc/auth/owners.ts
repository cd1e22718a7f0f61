import type { Role, User } from '../../../wire/index.js'

/** Whether the users and roles have a field that releases before `ownersVersion` would drop. */
export function hasOwnerFields(contents: {
  readonly users: readonly User[]
  readonly roles: readonly Role[]
}): boolean {
  return (
    contents.users.some((user) => user.binding !== undefined || user.ownerPrefix !== undefined) ||
    contents.roles.some((role) => role.ownedPrefixes.length > 0)
  )
}
