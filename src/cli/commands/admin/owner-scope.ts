// Explains what an owner may not do. The server decides, but only responds with "permission denied".

import { quote } from '../../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import { UsersService } from '../../../wire/generated/services.js'
import type { ChangeUserRequest, ChangeUserResponse, Permission } from '../../../wire/index.js'
import { describePermission } from './access.js'
import { isInside, type UserDirectory } from './user-directory.js'

export type UserChange = Partial<ChangeUserRequest> & { readonly name: string }

const askAdmin = 'ask an administrator'

export function denial(problem: string, cause?: unknown): MetastoreError {
  return new MetastoreError('permission-denied', `permission denied: ${problem}`, { cause })
}

/** Whether the change adds or removes a user, or replaces its login. */
function changesAccount({ create, remove, password, binding }: UserChange): boolean {
  return create === true || remove === true || password !== undefined || binding !== undefined
}

/** The permissions come from flags, so each is for a prefix or a single key. */
export function firstOutside(
  permissions: readonly Permission[],
  prefixes: readonly string[],
): Permission | undefined {
  return permissions.find(({ key }) => !prefixes.some((prefix) => `${key}`.startsWith(prefix)))
}

/** Rejects what is plainly outside the caller's prefixes, before anyone types a password. */
export function checkScope({ caller, isAdmin, owned }: UserDirectory, change: UserChange): void {
  if (isAdmin) return
  if (owned.length === 0) {
    throw denial(
      `changing users needs the root role or a prefix, and ${quote(caller)} owns none; ${askAdmin}`,
    )
  }
  const yours = `you own only ${owned.map((each) => quote(each)).join(', ')}`
  const outside = firstOutside([...(change.grant ?? []), ...(change.revoke ?? [])], owned)
  if (outside !== undefined) {
    const closed = `${outside.key}/`
    if (owned.includes(closed)) throw denial(`${yours}; add the final slash: ${quote(closed)}`)
    throw denial(`${yours}; for ${describePermission(outside)}, ask its owner or an administrator`)
  }
  const whole = [...(change.own ?? []), ...(change.disown ?? [])].find(
    (prefix) => !isInside(prefix, owned),
  )
  if (whole !== undefined) {
    throw denial(
      `${yours}, and choose the owners of its parts, such as ${quote(`${owned[0]}staging/`)}; for ${quote(whole)}, ${askAdmin}`,
    )
  }
  if (changesAccount(change) && !isInside(change.name, owned)) {
    const remedy = change.remove
      ? 'to take away the access that you gave, add --read, --write or --own'
      : `for ${quote(change.name)}, ${askAdmin}`
    throw denial(`${yours}, and manage only users whose names begin with that; ${remedy}`)
  }
}

/** Sends a change, and adds the likely reason and a remedy to a rejection. */
export async function sendChange(
  store: RemoteStore,
  directory: UserDirectory,
  change: UserChange,
): Promise<ChangeUserResponse> {
  try {
    return await store.call(UsersService.change, change)
  } catch (cause) {
    throw explained(cause, directory, change)
  }
}

function explained(cause: unknown, { isAdmin, owned }: UserDirectory, change: UserChange): unknown {
  const user = `user ${quote(change.name)}`
  if (hasCode(cause, 'unimplemented', 'not-capable')) {
    const message =
      'owners and token logins need metastore 0.12.0 or later on every member; upgrade the others first'
    return new MetastoreError('not-capable', message, { cause })
  }
  if (hasCode(cause, 'user-not-found')) {
    const remedy =
      isAdmin || isInside(change.name, owned)
        ? 'see `metastore user list`'
        : `you can add one whose name begins with your prefix, such as ${quote(`${owned[0]}${change.name}`)}`
    return new MetastoreError('user-not-found', `${user} does not exist; ${remedy}`, { cause })
  }
  if (hasCode(cause, 'permission-not-granted')) {
    const remedy = isAdmin ? 'see `metastore user list` and `etcdctl user revoke-role`' : askAdmin
    const message = `nothing was revoked, because ${user} has some of that access through a shared role or a wider prefix; ${remedy}`
    return new MetastoreError('permission-not-granted', message, { cause })
  }
  if (isAdmin || !hasCode(cause, 'permission-denied')) return cause
  if (!changesAccount(change)) {
    return denial(
      `${user} owns one of your prefixes too, and owners cannot revoke each other; ${askAdmin}`,
      cause,
    )
  }
  return denial(
    `${user} has access beyond what you can give, so you cannot remove it or change its login; revoke its access with \`metastore user remove NAME\` and --read, --write or --own, or ${askAdmin}`,
    cause,
  )
}
