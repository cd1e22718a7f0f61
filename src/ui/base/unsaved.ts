import { useLayoutEffect } from 'preact/hooks'
import { type Bytes, excerpt } from './bytes.js'
import { formatCounted } from './format.js'

/** The keys with unsaved drafts. */
let unsavedKeys: readonly Bytes[] = []

/** Guards the drafts of `keys` against reloads, and registers them with {@link mayLeave}. */
export function useLeaveGuard(keys: readonly Bytes[]): void {
  useLayoutEffect(() => {
    if (keys.length === 0) return undefined
    const ask = (event: Event) => event.preventDefault()
    unsavedKeys = keys
    addEventListener('beforeunload', ask)
    return () => {
      unsavedKeys = []
      removeEventListener('beforeunload', ask)
    }
  }, [keys])
}

/** Asks the user before a change of user discards drafts. */
export function mayLeave(): boolean {
  const [first, ...others] = unsavedKeys
  if (first === undefined) return true
  const rest = others.length > 0 ? ` and ${formatCounted(others.length, 'other key')}` : ''
  return confirm(`Discard your unsaved changes to ${excerpt(first, 200)}${rest}?`)
}
