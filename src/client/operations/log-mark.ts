// Tells a source that has only compacted its history from one that was restored. The cluster ID
// cannot, because a restore may keep it.

import { isTemporary } from '../../base/errors/error-kinds.js'
import type { StatusResponse } from '../../wire/index.js'

/** A point in a cluster's Raft log. */
export interface LogMark {
  readonly term: number
  /** The index minus the revision. It never falls, because each revision takes an entry. */
  readonly surplus: number
}

/** `unknown` after an election, which may have been a start on an old disk, or without a mark. */
export type LogRelation = 'continued' | 'replaced' | 'unknown'

/** Returns undefined if the server does not give its status to this client. */
export async function statusIfAllowed(
  reading: Promise<StatusResponse>,
): Promise<StatusResponse | undefined> {
  try {
    return await reading
  } catch (error) {
    if (isTemporary(error)) throw error
    return undefined
  }
}

/** Writes between the two readings lower the surplus if `revision` was read last, and else raise it. */
export function markOf(status: StatusResponse | undefined, revision: number): LogMark | undefined {
  return status && { term: status.raftTerm, surplus: status.raftIndex - revision }
}

/** A restore begins a new log or skips revisions, and every start begins a term. */
export function relationOf(earlier: LogMark | undefined, later: LogMark | undefined): LogRelation {
  if (earlier === undefined || later === undefined) return 'unknown'
  if (later.term < earlier.term || later.surplus < earlier.surplus) return 'replaced'
  return later.term === earlier.term ? 'continued' : 'unknown'
}
