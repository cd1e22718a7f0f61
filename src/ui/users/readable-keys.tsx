import type { Bytes } from '../base/bytes.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { linkToKey } from '../base/route.js'
import { describeKeys } from './permission-text.js'
import { prefixOf, readReadable } from './user-store.js'

/** Links to the ranges that a restricted user can read. */
export function ReadableKeys({ onChoose }: { onChoose(prefix: Bytes): void }) {
  const { server } = useSurroundings()
  const { user } = server
  const { value: permissions = [] } = useLoaded(
    async () => (user === undefined ? [] : readReadable(server, user)),
    [server, user],
  )
  return (
    <div class="hint">
      <p>
        {permissions.length === 0
          ? 'You do not have permission to read these keys.'
          : 'You have read access to:'}
      </p>
      <ul class="readable">
        {permissions.map((permission) => {
          const prefix = prefixOf(permission)
          return (
            <li key={`${permission.key} ${permission.end}`}>
              {prefix !== undefined && (
                <button type="button" class="mono" onClick={() => onChoose(prefix)}>
                  {describeKeys(permission)}
                </button>
              )}
              {permission.end === '' && (
                <a class="mono" href={linkToKey(permission.key)}>
                  {describeKeys(permission)}
                </a>
              )}
              {prefix === undefined && permission.end !== '' && (
                <span class="mono">{describeKeys(permission)}</span>
              )}
            </li>
          )
        })}
      </ul>
    </div>
  )
}
