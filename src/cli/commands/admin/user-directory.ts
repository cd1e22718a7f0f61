import type { RemoteStore } from '../../../client/index.js'
import { AdminService, UsersService } from '../../../wire/generated/services.js'
import type { UserAccess } from '../../../wire/index.js'
import { ignoring } from './ignoring.js'

const asRead = { repeatable: true }

/** The users that the caller may see. */
export interface UserDirectory {
  /** The caller's name. Empty for etcd, and while authentication is disabled. */
  readonly caller: string
  /** Whether to try etcd's user and role RPCs, which need the root role. */
  readonly isAdmin: boolean
  /** The prefixes that the caller owns. */
  readonly owned: readonly string[]
  /** Empty for a server that has no owners, such as etcd. */
  readonly users: ReadonlyMap<string, UserAccess>
}

export async function readDirectory(store: RemoteStore): Promise<UserDirectory> {
  const identity = await store
    .call(AdminService.whoAmI, {}, asRead)
    .catch(ignoring('unimplemented'))
  const list = await store.call(UsersService.list, {}, asRead).catch(ignoring('unimplemented'))
  const users = new Map(list?.users.map((user) => [user.name, user]))
  const caller = identity?.user ?? ''
  const self = users.get(caller)
  const isAdmin = list === undefined || identity?.authEnabled !== true || self?.isRoot === true
  return { caller, isAdmin, owned: self?.ownedPrefixes ?? [], users }
}

/** The prefix whose owners have set this user's login, or could. Only administrators see every owner. */
export function teamOf({ users }: UserDirectory, name: string): string | undefined {
  const owned = users.values().flatMap(({ ownedPrefixes }) => ownedPrefixes)
  return users.get(name)?.ownerPrefix || owned.find((prefix) => isInside(name, [prefix]))
}

/** Whether this name or prefix is strictly inside one of the prefixes. */
export function isInside(name: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => name !== prefix && name.startsWith(prefix))
}
