import { type Bytes, fromBase64, prefixRange, toBase64 } from '../base/bytes.js'
import { CallError, type Server } from '../base/server.js'

export interface User {
  readonly name: string
  readonly roles: readonly string[]
}

export const accessNames = { READ: 'read', WRITE: 'write', READWRITE: 'read/write' }

export interface Permission {
  readonly access: keyof typeof accessNames
  readonly key: Bytes
  /** Empty for a single key. */
  readonly end: Bytes
}

export interface Role {
  readonly name: string
  readonly permissions: readonly Permission[]
}

/** The users and roles visible to the current user. */
export interface Access {
  /** Whether authentication is enabled. */
  readonly isEnabled: boolean
  /** Whether the current user can manage users and roles. */
  readonly isManager: boolean
  readonly users: readonly User[]
  readonly roles: readonly Role[]
}

/** Non-admin users see only themselves. */
export async function readAccess(server: Server): Promise<Access> {
  const { enabled = false } = await server.call<{ enabled?: boolean }>('auth/status')
  try {
    const [users, roles] = await Promise.all([readUsers(server), readRoles(server)])
    return { isEnabled: enabled, isManager: true, users, roles }
  } catch (error) {
    if (!(error instanceof CallError && error.isForbidden) || server.user === undefined) throw error
    const user = await readUser(server, server.user)
    const roles = await readExisting(server, user.roles, readRole)
    return { isEnabled: enabled, isManager: false, users: [user], roles }
  }
}

interface NameCheck {
  readonly was_removed?: boolean
  readonly certificates_log_in?: boolean
}

/** Whether a removed user's certificate could log in under this name. */
export function checkUserName(server: Server, name: string): Promise<NameCheck> {
  return server.call<NameCheck>('metastore/users/check-name', { name })
}

/** Leaves out the users or roles that were deleted after their names were read. */
async function readExisting<Entry>(
  server: Server,
  names: readonly string[],
  read: (server: Server, name: string) => Promise<Entry>,
): Promise<Entry[]> {
  const absentIfDeleted = (error: CallError): undefined => {
    if (error.errorCode !== 'user-not-found' && error.errorCode !== 'role-not-found') throw error
  }
  const entries = await Promise.all(names.map((name) => read(server, name).catch(absentIfDeleted)))
  return entries.filter((entry) => entry !== undefined)
}

async function readUser(server: Server, name: string): Promise<User> {
  const { roles = [] } = await server.call<{ roles?: string[] }>('auth/user/get', { name })
  return { name, roles }
}

async function readUsers(server: Server): Promise<User[]> {
  const { users = [] } = await server.call<{ users?: string[] }>('auth/user/list')
  return readExisting(server, users, readUser)
}

async function readRole(server: Server, role: string): Promise<Role> {
  const { perm = [] } = await server.call<{ perm?: PermissionJson[] }>('auth/role/get', { role })
  return { name: role, permissions: perm.map(permissionOf) }
}

export interface PermissionJson {
  readonly permType?: Permission['access']
  readonly key?: string
  readonly range_end?: string
}

export function permissionOf({ permType = 'READ', key, range_end }: PermissionJson): Permission {
  return { access: permType, key: fromBase64(key), end: fromBase64(range_end) }
}

/** Returns the request that adds to a role's access. On its own, a grant replaces that to the same keys. */
export async function additiveGrant(
  server: Server,
  name: string,
  added: Permission,
): Promise<object> {
  const { access, key, end } = added
  const { permissions } = await readRole(server, name)
  const hasOther = permissions.some(
    (held) => held.key === key && held.end === end && held.access !== access,
  )
  const permType = hasOther ? 'READWRITE' : access
  return { name, perm: { permType, key: toBase64(key), range_end: toBase64(end) } }
}

async function readRoles(server: Server): Promise<Role[]> {
  const { roles = [] } = await server.call<{ roles?: string[] }>('auth/role/list')
  return readExisting(server, roles, readRole)
}

/** The permission's prefix, or undefined for a single key or other range. */
export function prefixOf({ key, end }: Permission): Bytes | undefined {
  if (end === '\0' && (key === '\0' || key === '')) return ''
  return end !== '' && fromBase64(prefixRange(key).range_end) === end ? key : undefined
}

/** The read permissions from all of a user's roles. */
export async function readReadable(server: Server, user: string): Promise<Permission[]> {
  const { roles } = await readUser(server, user)
  const found = await readExisting(server, roles, readRole)
  return found.flatMap((role) => role.permissions).filter(({ access }) => access !== 'WRITE')
}
