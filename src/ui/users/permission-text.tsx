import { shown } from '../base/bytes.js'
import { accessNames, type Permission, prefixOf } from './user-store.js'
import { visible } from './visible.js'

export function PermissionText({ permission }: { readonly permission: Permission }) {
  return (
    <div>
      <span class="quiet">{accessNames[permission.access]} </span>
      <span class="mono">{describeKeys(permission)}</span>
    </div>
  )
}

export function describeKeys(permission: Permission): string {
  const { key, end } = permission
  if (end === '') return visible(shown(key))
  const prefix = prefixOf(permission)
  if (prefix === '') return 'all keys'
  if (prefix !== undefined) return `${visible(shown(prefix))}…`
  const start = visible(shown(key))
  return end === '\0' ? `all keys from ${start} onward` : `${start} to ${visible(shown(end))}`
}
