// A user owns a prefix if it holds its personal role, and that role lists the prefix and may read
// and write exactly it. Prefixes and names are text here.

import { type ByteString, toByteString } from '../../../base/encoding/bytes.js'
import { type Permission, PermissionType, type Role, type User } from '../../../wire/index.js'
import { keysOf } from '../key-set.js'

/** The role that holds a user's own permissions and ownerships. */
export function personalRole(user: string): string {
  return `user:${user}`
}

/** The permission that comes with owning a prefix, which ends with `/`. */
export function ownerPermission(prefix: string): Permission {
  const rangeEnd = Buffer.from(`${prefix.slice(0, -1)}0`)
  return { permType: PermissionType.READWRITE, key: Buffer.from(prefix), rangeEnd }
}

/** Drops the ownerships whose permission is gone, so that etcd's revocations end them too. */
export function withValidOwnerships(role: Role): Role {
  if (role.ownedPrefixes.length === 0) return role
  const full = role.keyPermission.filter(({ permType }) => permType === PermissionType.READWRITE)
  const ranges = new Set(full.map(rangeIdOf))
  const isValid = (prefix: string) => ranges.has(rangeIdOf(ownerPermission(prefix)))
  return { ...role, ownedPrefixes: role.ownedPrefixes.filter(isValid) }
}

/** Equal for permissions with the same key and range end. */
function rangeIdOf({ key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>): string {
  return `${key.toString('hex')} ${rangeEnd.toString('hex')}`
}

/** Who owns what, at one auth revision. */
export class Ownerships {
  readonly #byUser = new Map<string, readonly string[]>()
  /** Every owned prefix, by its bytes. */
  readonly #byBytes = new Map<string, string>()
  #longest = 0

  constructor(users: ReadonlyMap<string, User>, roles: ReadonlyMap<string, Role>) {
    for (const [name, user] of users) {
      const role = roles.get(personalRole(name))
      if (!role?.ownedPrefixes.length || !user.roles.includes(personalRole(name))) continue
      const { ownedPrefixes } = withValidOwnerships(role)
      this.#byUser.set(name, ownedPrefixes)
      for (const prefix of ownedPrefixes) {
        const bytes = Buffer.from(prefix).toString('latin1')
        this.#byBytes.set(bytes, prefix)
        this.#longest = Math.max(this.#longest, bytes.length)
      }
    }
  }

  of(user: string): readonly string[] {
    return this.#byUser.get(user) ?? []
  }

  teamOf(nameOrKey: string | Uint8Array): string | undefined {
    if (this.#longest === 0) return undefined
    const bytes = Buffer.from(nameOrKey).toString('latin1', 0, this.#longest)
    for (let at = bytes.indexOf('/'); at !== -1; at = bytes.indexOf('/', at + 1)) {
      const team = this.#byBytes.get(bytes.slice(0, at + 1))
      if (team !== undefined) return team
    }
    return undefined
  }
}

/** Whether a name, key or prefix lies in one of the prefixes. `strictly` excludes the prefix itself. */
export function isInside(name: string, prefixes: readonly string[], strictly: boolean): boolean {
  return prefixes.some((prefix) => name.startsWith(prefix) && !(strictly && name === prefix))
}

/** Whether all keys of a valid range lie in one of the prefixes. */
export function isRangeInside({ key, rangeEnd }: Permission, prefixes: readonly string[]): boolean {
  const { start, end } = keysOf(key, rangeEnd)
  if (end === undefined || end <= start) return false
  return prefixes.some((prefix) => {
    const keys = keysOfPrefix(prefix)
    return keys.start <= start && end <= keys.end
  })
}

export function keysOfPrefix(prefix: string): { start: ByteString; end: ByteString } {
  const { key, rangeEnd } = ownerPermission(prefix)
  return { start: toByteString(key), end: toByteString(rangeEnd) }
}

/** The part of the auth table that decides what an owner may see and change. */
export interface AccessView {
  /** In an order that differs between members. */
  readonly users: ReadonlyMap<string, User>
  readonly roles: ReadonlyMap<string, Role>
  user(name: string): User | undefined
  role(name: string): Role | undefined
  ownedBy(user: string): readonly string[]
  teamOf(nameOrKey: string | Uint8Array): string | undefined
}

/** The permissions of all of the user's roles. */
export function permissionsOfUser(table: AccessView, user: User): Permission[] {
  return user.roles.flatMap((role) => table.role(role)?.keyPermission ?? [])
}
