import { asProgram } from '../../base/caller.js'
import { prefixRange, toByteString } from '../../base/encoding/bytes.js'
import type { ErrorCode } from '../../base/errors/error-catalogue.js'
import { hasCode } from '../../base/errors/errors.js'
import { type ChangeAuth, PermissionType, UserAddOptions } from '../../wire/index.js'
import type { Auth, Store } from '../store.js'

/** The part of the store with which a starting member sets up authentication. */
export interface SetupStore extends Pick<Store, 'range'> {
  readonly auth: Pick<Auth, 'status' | 'change'>
}

interface AuthSetup {
  readonly users: Readonly<Record<string, UserSetup>>
  readonly roles?: Readonly<Record<string, RoleSetup>>
}

interface UserSetup {
  readonly password?: string
  readonly roles?: readonly string[]
}

/** Key prefixes. */
interface RoleSetup {
  readonly read?: readonly string[]
  readonly write?: readonly string[]
}

const root = 'root'

/**
 * Adds the users and roles and enables authentication, unless it is already enabled. Existing
 * entries are kept, so this is safe to repeat after a crash or to run on several members
 * concurrently.
 */
export async function enableAuth({ auth }: SetupStore, options: AuthSetup): Promise<void> {
  if (auth.status(asProgram).enabled) return
  const change = async (request: Partial<ChangeAuth>, ...known: readonly ErrorCode[]) => {
    try {
      await auth.change(request, asProgram)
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

function withRoleRoot({ roles = [], ...user }: UserSetup = {}): UserSetup {
  return { ...user, roles: [...roles, root] }
}

function permissionsOf({ read = [], write = [] }: RoleSetup) {
  return [...new Set([...read, ...write])].map((prefix) => {
    const permType = !write.includes(prefix)
      ? PermissionType.READ
      : read.includes(prefix)
        ? PermissionType.READWRITE
        : PermissionType.WRITE
    return { permType, ...prefixRange(toByteString(Buffer.from(prefix))) }
  })
}
