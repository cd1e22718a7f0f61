import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { useSurroundings } from './hooks.js'

/** Browsers keep at most 100 history entries, and a view has only a few values. */
const maxValues = 500

let entries = 0

/** Identifies the current history entry, also among those from before a reload. */
function entryId(): string {
  if (history.state === null) history.replaceState(`${performance.timeOrigin}-${++entries}`, '')
  return history.state
}

/**
 * State that Back and Forward restore, and that a link within the view keeps. Unlike a query
 * parameter, it stays out of the browser's history, so it suits a search for part of a secret.
 */
export function useEntryState<T>(name: string, initial: T): [value: T, set: (value: T) => void] {
  const { entryStates } = useSurroundings()
  const recall = () => entryStates.get(`${entryId()} ${name}`) as T | undefined
  const [value, setValue] = useState(() => recall() ?? initial)
  const latest = useRef(value)
  const set = (next: T) => {
    latest.current = next
    setValue(next)
    entryStates.set(`${entryId()} ${name}`, next)
    const [oldest = ''] = entryStates.keys()
    if (entryStates.size > maxValues) entryStates.delete(oldest)
  }
  useLayoutEffect(() => {
    const follow = () => set(recall() ?? latest.current)
    follow()
    addEventListener('hashchange', follow)
    return () => removeEventListener('hashchange', follow)
  }, [name])
  return [value, set]
}
