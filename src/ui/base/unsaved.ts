import { useLayoutEffect } from 'preact/hooks'
import { type Bytes, excerpt } from './bytes.js'
import { isLinkedAsFolder } from './folder-link.js'

/** The key with an unsaved draft. Only one key is open at a time. */
let unsavedKey: Bytes | undefined

/** Guards a draft of `key` against reloads, and registers it with {@link mayLeave}. */
export function useLeaveGuard(key: Bytes, isUnsaved: boolean): void {
  useLayoutEffect(() => {
    if (!isUnsaved) return undefined
    const ask = (event: Event) => event.preventDefault()
    unsavedKey = key
    addEventListener('beforeunload', ask)
    return () => {
      unsavedKey = undefined
      removeEventListener('beforeunload', ask)
    }
  }, [key, isUnsaved])
}

/** Asks the user if a draft would be lost. `nextKey` is the key that is open afterwards. */
export function mayLeave(nextKey?: Bytes): boolean {
  if (unsavedKey === undefined) return true
  if (unsavedKey === nextKey && !isLinkedAsFolder(nextKey)) return true
  return confirm(`Discard your unsaved changes to ${excerpt(unsavedKey, 200)}?`)
}
