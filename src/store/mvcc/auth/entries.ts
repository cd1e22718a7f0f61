// The order and validity of the names and permissions in the auth table.

import { type Permission, PermissionType } from '../../../wire/index.js'
import { keysOf } from '../key-set.js'

/** Name of the administrative user and role. */
export const root = 'root'

export function isValidRange({ key, rangeEnd }: Permission): boolean {
  if (key.length === 0) return false
  const { start, end } = keysOf(key, rangeEnd)
  return end === undefined || start < end
}

export function hasKeys(
  permission: Permission,
  { key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>,
): boolean {
  return permission.key.equals(key) && permission.rangeEnd.equals(rangeEnd)
}

export function byRange(left: Permission, right: Permission): number {
  return Buffer.compare(left.key, right.key) || Buffer.compare(left.rangeEnd, right.rangeEnd)
}

/** Sorts the permissions, and combines those with the same range into one that allows as much. */
export function mergePermissions(permissions: readonly Permission[]): Permission[] {
  const merged: Permission[] = []
  for (const each of permissions.toSorted(byRange)) {
    const last = merged.at(-1)
    if (last === undefined || !hasKeys(last, each)) merged.push(each)
    else if (last.permType !== each.permType) {
      merged[merged.length - 1] = { ...last, permType: PermissionType.READWRITE }
    }
  }
  return merged
}

/** Names are sorted by their UTF-8 bytes, as in Go. */
export function byBytes(left: string, right: string): number {
  return Buffer.compare(Buffer.from(left), Buffer.from(right))
}
