import * as v from 'valibot'
import { excerpt, quote } from '../base/encoding/quoting.js'
import { configurationError } from '../base/errors/errors.js'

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
