import * as v from 'valibot'
import { prefixRange, toByteString } from '../base/bytes.js'
import type { ErrorCode } from '../base/error-catalogue.js'
import { hasCode } from '../base/errors.js'
import { excerpt, quote } from '../base/quoting.js'
import type { Store } from '../store/index.js'
import { type ChangeAuth, PermissionType, UserAddOptions } from '../wire/index.js'
import { configurationError } from './configuration/index.js'

/** Users and roles that a server has from its first start on. Who has no user may then do nothing. */
export interface AuthOptions {
  /** By name. `root` is always there and may do everything; without a password nobody can log in as root. */
  readonly users: Readonly<Record<string, UserOptions>>
  /** By name. */
  readonly roles?: Readonly<Record<string, RoleOptions>>
  /** Work for the hash of a password, from 4, which is fast enough for tests, to 31. Default: 10. */
  readonly bcryptCost?: number
}

export interface UserOptions {
  /** Default: none. The user then needs a client certificate with its name as the common name. */
  readonly password?: string
  readonly roles?: readonly string[]
}

/** What a role may do, each time with all keys that start with one of these texts. */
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
 * @throws MetastoreError `configuration-invalid` where a user has a role that is not declared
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
 * Adds users and roles and turns authentication on, unless it is on already. What is there stays as it is, so that it
 * can be done again after a crash, and by several members at once.
 * @internal
 */
export async function turnOnAuth({ auth }: Store, options: AuthOptions): Promise<void> {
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
