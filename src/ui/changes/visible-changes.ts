import { toBase64 } from '../base/bytes.js'
import { CallError, type Server } from '../base/server.js'
import { type Changes, readChanges } from '../keys/key-store.js'
import { readReadable } from '../users/user-store.js'

const allKeys = { key: '\0', end: '\0' }

/** Reads recent changes to the keys the user can read. */
export async function readVisibleChanges(server: Server, request: object): Promise<Changes> {
  const read = ({ key, end }: typeof allKeys) => {
    const range = { key: toBase64(key || '\0'), range_end: toBase64(end) }
    return readChanges(server, { ...request, ...range, keys_only: true, limit: 100 })
  }
  try {
    return await read(allKeys)
  } catch (error) {
    if (!(error instanceof CallError && error.isForbidden) || server.user === undefined) throw error
    return merged(await Promise.all((await readReadable(server, server.user)).map(read)))
  }
}

/** Merges results back to the oldest revision that all ranges cover. */
function merged(found: readonly Changes[]): Changes {
  const ends = found.flatMap(({ nextBefore }) => (nextBefore === undefined ? [] : +nextBefore))
  const end = Math.max(0, ...ends)
  const changes = found
    .flatMap((each) => each.changes)
    .filter(({ revision }) => Number(revision) >= end)
    .map((change) => [`${change.revision} ${change.key}`, change] as const)
  return {
    // Permissions may overlap.
    changes: [...new Map(changes).values()].sort((one, other) => +other.revision - +one.revision),
    nextBefore: end === 0 ? undefined : String(end),
  }
}
