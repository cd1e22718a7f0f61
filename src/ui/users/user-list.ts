import { type Bytes, bytesOf } from '../base/bytes.js'
import type { Server } from '../base/server.js'
import { type Permission, type PermissionJson, permissionOf } from './user-store.js'

/** A user's access through all its roles. An owner gets only the part inside the owned prefixes. */
export interface ListedUser {
  readonly name: string
  readonly permissions: readonly Permission[]
  readonly owned: readonly Bytes[]
  /** The prefix whose owners have set the user's login, and may know it. */
  readonly ownerPrefix: Bytes | undefined
  /** The issuer of the tokens with which the user logs in. */
  readonly issuer: string | undefined
}

interface UserAccess {
  readonly name: string
  readonly permissions?: readonly PermissionJson[]
  readonly owned_prefixes?: readonly string[]
  readonly owner_prefix?: string
  readonly binding?: { readonly issuer?: string }
}

/** Returns every user for root, the team for an owner, and otherwise only the caller. */
export async function listUsers(server: Server): Promise<ListedUser[]> {
  const { users = [] } = await server.call<{ users?: UserAccess[] }>('metastore/users/list')
  return users.map(({ name, permissions = [], owned_prefixes = [], owner_prefix, binding }) => ({
    name,
    permissions: permissions.map(permissionOf),
    owned: owned_prefixes.map((prefix) => bytesOf(prefix)),
    ownerPrefix: owner_prefix ? bytesOf(owner_prefix) : undefined,
    issuer: binding?.issuer,
  }))
}

/** The prefix whose owners have set this user's login, or may have since the list was read. */
export function teamOf(users: readonly ListedUser[], name: string): Bytes | undefined {
  const bytes = bytesOf(name)
  return (
    users.find((each) => each.name === name)?.ownerPrefix ??
    users.flatMap(({ owned }) => owned).find((each) => bytes !== each && bytes.startsWith(each))
  )
}

/** The prefixes that the current user owns. */
export async function readOwned(server: Server): Promise<readonly Bytes[]> {
  return (await listUsers(server)).find(({ name }) => name === server.user)?.owned ?? []
}
