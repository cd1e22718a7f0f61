// A user's access is the union of its roles' permissions, so revoking one may take nothing away.

import type { ByteString } from '../../base/encoding/byte-string.js'
import { searchRangesOf } from './search-ranges.js'

/** A permission. As in etcd, `end` is empty for a single key, and a zero byte for no upper bound. */
export interface KeyAccess {
  readonly access: 'READ' | 'WRITE' | 'READWRITE'
  readonly key: ByteString
  readonly end: ByteString
}

export interface RoleAccess {
  readonly name: string
  readonly permissions: readonly KeyAccess[]
}

export interface Grant {
  readonly role: string
  readonly permission: KeyAccess
}

const everything: KeyAccess = { access: 'READWRITE', key: '\0', end: '\0' }

/** The root role has every permission, whatever is stored for it. */
export function permissionsOfRole({ name, permissions }: RoleAccess): readonly KeyAccess[] {
  return name === 'root' ? [everything] : permissions
}

/** Returns the grants of `roles` that give any of the `revoked` access, even to a single key. */
export function remainingGrants(
  revoked: readonly KeyAccess[],
  roles: readonly RoleAccess[],
): Grant[] {
  return roles.flatMap((role) =>
    permissionsOfRole(role)
      .filter((held) => revoked.some((each) => sharesAccess(each, held) && sharesKeys(each, held)))
      .map((permission) => ({ role: role.name, permission })),
  )
}

function sharesAccess(one: KeyAccess, other: KeyAccess): boolean {
  return one.access === other.access || one.access === 'READWRITE' || other.access === 'READWRITE'
}

function sharesKeys(one: KeyAccess, other: KeyAccess): boolean {
  const [first] = searchRangesOf([one])
  const [second] = searchRangesOf([other])
  if (first === undefined || second === undefined) return false
  const isBefore = (key: ByteString, end: ByteString | undefined) => end === undefined || key < end
  return isBefore(first.start, second.end) && isBefore(second.start, first.end)
}
