import { useCallback, useEffect, useState } from 'preact/hooks'
import { useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'
import type { Changes } from './key-store.js'

export interface LoadedChanges extends Changes {
  readonly isLoaded: boolean
  readonly error: Error | undefined
  /** Loads older changes. */
  readonly loadMore: () => void
}

const nothing: Changes = { changes: [], readAt: 0, nextBefore: undefined }

/** Reads the latest changes, or those before a revision, newest first. */
export type ReadChanges = (server: Server, before: string | undefined) => Promise<Changes>

/** Loads changes with `read` and prepends new ones. `name` identifies the query. */
export function useChanges(name: string, read: ReadChanges): LoadedChanges {
  const { server, revision } = useSurroundings()
  const [state, setState] = useState<{ name: string; found: Changes; error?: Error }>()
  const known = state?.name === name ? state.found : undefined
  const fail = (error: Error) => setState({ name, found: known ?? nothing, error })
  useEffect(() => {
    let isWanted = true
    read(server, undefined).then(
      (found) =>
        isWanted && setState({ name, found: known === undefined ? found : joined(found, known) }),
      (error) => isWanted && fail(error),
    )
    return () => {
      isWanted = false
    }
  }, [server, name, revision])
  const loadMore = useCallback(() => {
    if (known?.nextBefore === undefined) return
    read(server, known.nextBefore).then(
      ({ changes, nextBefore }) =>
        setState({
          name,
          found: { ...known, changes: [...known.changes, ...changes], nextBefore },
        }),
      fail,
    )
  }, [server, name, known])
  return { ...(known ?? nothing), isLoaded: known !== undefined, error: state?.error, loadMore }
}

/** Drops the known changes if there is a gap before the newest ones. */
function joined(newest: Changes, known: Changes): Changes {
  const oldest = Number(newest.nextBefore ?? 0)
  const reachesFurther = Number(known.nextBefore ?? 0) < oldest
  if (!reachesFurther || known.readAt + 1 < oldest) return newest
  const rest = known.changes.filter(({ revision }) => Number(revision) < oldest)
  return { ...newest, changes: [...newest.changes, ...rest], nextBefore: known.nextBefore }
}
