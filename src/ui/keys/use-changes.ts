import { useLoaded, useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'
import type { Changes } from './key-store.js'

export interface LoadedChanges extends Changes {
  readonly isLoaded: boolean
  readonly error: Error | undefined
  /** Loads older changes. */
  readonly loadMore: () => void
}

const nothing: Changes = { changes: [], readAt: 0, nextBefore: undefined }

/**
 * Reads the latest changes, or those before a revision, newest first. The changes up to revision
 * `knownUpTo` are already loaded, so it may stop there.
 */
export type ReadChanges = (
  server: Server,
  before: string | undefined,
  knownUpTo?: number,
) => Promise<Changes>

interface Query {
  readonly name: string
  readonly server: Server
  readonly found: Changes
}

/** Loads changes with `read` and prepends new ones. `name` identifies the query. */
export function useChanges(name: string, read: ReadChanges): LoadedChanges {
  const { server, revision, tell } = useSurroundings()
  const refresh = async (): Promise<Query> => {
    // A new client may have other permissions.
    if (known !== undefined && value?.server === server) {
      const newest = await read(server, undefined, known.readAt)
      // The revision falls when a backup is restored.
      if (newest.readAt >= known.readAt) return { name, server, found: joined(newest, known) }
    }
    return { name, server, found: await read(server, undefined) }
  }
  const { value, error, replace } = useLoaded(refresh, [server, name], revision)
  const known = value?.name === name ? value.found : undefined
  const loadMore = () => {
    if (known?.nextBefore === undefined) return
    read(server, known.nextBefore).then(
      ({ changes, nextBefore }) => {
        const found = { ...known, changes: [...known.changes, ...changes], nextBefore }
        replace({ name, server, found })
      },
      ({ message }: Error) => tell(`Older changes could not be loaded: ${message}.`),
    )
  }
  return { ...(known ?? nothing), isLoaded: known !== undefined, error, loadMore }
}

/** Drops the known changes if there is a gap before the newest ones. */
function joined(newest: Changes, known: Changes): Changes {
  const oldest = Number(newest.nextBefore ?? 0)
  const reachesFurther = Number(known.nextBefore ?? 0) < oldest
  if (!reachesFurther || known.readAt + 1 < oldest) return newest
  const rest = known.changes.filter(({ revision }) => Number(revision) < oldest)
  return { ...newest, changes: [...newest.changes, ...rest], nextBefore: known.nextBefore }
}
