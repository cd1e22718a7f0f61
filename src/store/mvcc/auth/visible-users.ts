import { fromByteString } from '../../../base/encoding/bytes.js'
import { type Permission, type User, UserAccess } from '../../../wire/index.js'
import { KeySet, keysOf } from '../key-set.js'
import { byBytes, mergePermissions, root } from './entries.js'
import {
  type AccessView,
  isInside,
  isRangeInside,
  keysOfPrefix,
  permissionsOfUser,
} from './ownership.js'

/**
 * Users see themselves. An owner also sees the users who are named or have access inside its
 * prefixes, and only that access.
 * @param actor undefined if it may see everything
 */
export function visibleUsers(table: AccessView, actor: string | undefined): UserAccess[] {
  const owned = actor === undefined ? [] : table.ownedBy(actor)
  const names = actor === undefined || owned.length > 0 ? [...table.users.keys()] : [actor]
  const ownedKeys = new KeySet(owned.map(keysOfPrefix))
  const visible = names.flatMap((name) => {
    const user = table.user(name)
    if (user === undefined) return []
    const access = accessOf(table, name, user)
    if (actor === undefined || name === actor) return [access]
    if (access.isRoot) return []
    const permissions = access.permissions.flatMap((each) => clipped(each, owned, ownedKeys))
    const isNamedInside = isInside(name, owned, true)
    if (!isNamedInside && permissions.length === 0) return []
    const ownedPrefixes = new Set([
      ...access.ownedPrefixes.filter((prefix) => isInside(prefix, owned, false)),
      ...owned.filter((prefix) => isInside(prefix, access.ownedPrefixes, false)),
    ])
    return UserAccess.create({
      ...(isNamedInside ? access : { name }),
      permissions: mergePermissions(permissions),
      ownedPrefixes: [...ownedPrefixes].sort(byBytes),
    })
  })
  return visible.sort((left, right) => byBytes(left.name, right.name))
}

function accessOf(table: AccessView, name: string, user: User): UserAccess {
  return {
    name,
    permissions: mergePermissions(permissionsOfUser(table, user)),
    ownedPrefixes: [...table.ownedBy(name)],
    isRoot: user.roles.includes(root),
    ownerPrefix: user.ownerPrefix ?? '',
    binding: user.binding,
  }
}

function clipped(permission: Permission, owned: readonly string[], keys: KeySet): Permission[] {
  const range = keysOf(permission.key, permission.rangeEnd)
  if (!keys.overlaps(range)) return []
  if (isRangeInside(permission, owned)) return [permission]
  return Array.from(new KeySet([range]).intersect(keys), ({ start, end = '\0' }) => ({
    permType: permission.permType,
    key: fromByteString(start),
    rangeEnd: fromByteString(end),
  }))
}
