import * as v from 'valibot'
import { prefixRange, toByteString } from '../base/encoding/bytes.js'
import { excerpt, quote } from '../base/encoding/quoting.js'
import type { ErrorCode } from '../base/errors/error-catalogue.js'
import { configurationError, hasCode } from '../base/errors/errors.js'
import type { Store } from '../store/index.js'
import { type ChangeAuth, PermissionType, UserAddOptions } from '../wire/index.js'

/** Users and roles to create on first start. Unauthenticated requests are then rejected. */
export interface AuthOptions {
  /**
   * Users by name. `root` always exists and has all permissions; password login as root requires
   * setting its password.
   */
  readonly users: Readonly<Record<string, UserOptions>>
  /** Roles by name. */
  readonly roles?: Readonly<Record<string, RoleOptions>>
  /** bcrypt cost for password hashes, from 4 (fast enough for tests) to 31. Default: 10. */
  readonly bcryptCost?: number
}

export interface UserOptions {
  /**
   * If omitted, the user must authenticate with a client certificate whose common name is the user
   * name.
   */
  readonly password?: string
  readonly roles?: readonly string[]
}

/** The key prefixes that a role can read and write. */
export interface RoleOptions {
  readonly read?: readonly string[]
  readonly write?: readonly string[]
}

const texts = v.optional(v.array(v.string()))
const nonEmptyText = v.pipe(v.string(), v.nonEmpty())

/** @internal */
export const authOptionsSchema = v.strictObject({
  users: v.record(
    nonEmptyText,
    v.strictObject({ password: v.optional(nonEmptyText), roles: texts }),
  ),
  roles: v.optional(v.record(nonEmptyText, v.strictObject({ read: texts, write: texts }))),
  bcryptCost: v.optional(v.number()),
})

const root = 'root'

/**
 * @internal
 * @throws MetastoreError `configuration-invalid` if a user has an undeclared role
 */
export function checkRoles({ users, roles = {} }: AuthOptions): void {
  for (const [name, { roles: given = [] }] of Object.entries(users)) {
    const unknown = given.find((role) => role !== root && !Object.hasOwn(roles, role))
    if (unknown === undefined) continue
    throw configurationError(
      `auth.users.${excerpt(name)}: role ${quote(unknown)} is not defined in auth.roles`,
    )
  }
}

/**
 * Adds the users and roles and enables authentication, unless it is already enabled. Existing
 * entries are kept, so this is safe to repeat after a crash or to run on several members
 * concurrently.
 * @internal
 */
export async function enableAuth({ auth }: Store, options: AuthOptions): Promise<void> {
  if (auth.status().enabled) return
  const change = async (request: Partial<ChangeAuth>, ...known: readonly ErrorCode[]) => {
    try {
      await auth.change(request)
    } catch (error) {
      if (!hasCode(error, ...known)) throw error
    }
  }
  for (const [name, role] of Object.entries(options.roles ?? {})) {
    await change({ roleAdd: { name } }, 'role-exists')
    for (const perm of permissionsOf(role)) await change({ roleGrantPermission: { name, perm } })
  }
  const users = { ...options.users, [root]: withRoleRoot(options.users[root]) }
  for (const [name, { password = '', roles = [] }] of Object.entries(users)) {
    const userOptions = UserAddOptions.create({ noPassword: password === '' })
    const userAdd = { name, password, hashedPassword: '', options: userOptions }
    await change({ userAdd }, 'user-exists')
    for (const role of roles) await change({ userGrantRole: { user: name, role } })
  }
  await change({ enable: {} })
}

function withRoleRoot({ roles = [], ...user }: UserOptions = {}): UserOptions {
  return { ...user, roles: [...roles, root] }
}

function permissionsOf({ read = [], write = [] }: RoleOptions) {
  return [...new Set([...read, ...write])].map((prefix) => {
    const permType = !write.includes(prefix)
      ? PermissionType.READ
      : read.includes(prefix)
        ? PermissionType.READWRITE
        : PermissionType.WRITE
    return { permType, ...prefixRange(toByteString(Buffer.from(prefix))) }
  })
}
