// Finds the revision of the change that made the settings what they are. They may be read much later.

import { hasCode, messageOf } from '../../base/errors/errors.js'
import type { KeyRange } from '../../client/keys.js'
import type { RangeRequest } from '../../wire/index.js'
import { type SettingsState, stateOf } from '../fleet/instance-report.js'
import type { PrefixSnapshot } from './prefix-snapshot.js'

export interface ChangeSearch {
  /** One per mark of the state. */
  readonly ranges: readonly KeyRange[]
  read(request: Partial<RangeRequest>): Promise<{ readonly count: number }>
  /** Also searches if the last put is compacted, which takes a read per bit of the revision. */
  readonly isThorough: boolean
  /** An earlier state, which reveals keys that were added and deleted since the last put that remains. */
  readonly earlier?: SettingsState | undefined
}

/** The revision by which messages name a snapshot. */
export function changeRevisionOf(snapshot: PrefixSnapshot): number {
  return snapshot.changedAt ?? lastPutOf(stateOf(snapshot))
}

/** The warning for stable, cached or proposed values that an instance rejects. */
export function unusableValuesWarning(snapshot: PrefixSnapshot, error: unknown): string {
  const source = snapshot.fromCache ? 'the cache file' : `revision ${changeRevisionOf(snapshot)}`
  return `cannot use ${source}: ${messageOf(error)}`
}

/** Without keys, it returns the revision of the read. */
export function lastPutOf({ revision, marks }: SettingsState): number {
  return Math.max(...marks.map(({ modRevision }) => modRevision)) || revision
}

/** Whether keys of an earlier state have been deleted after the given revision. */
export function hasShrunkSince(
  revision: number,
  state: SettingsState,
  earlier: SettingsState | undefined,
): boolean {
  if (earlier === undefined || earlier.revision < revision) return false
  const hasFewerKeys = state.marks.some(({ keys }, at) => keys < (earlier.marks[at]?.keys ?? 0))
  return hasFewerKeys && earlier.revision < state.revision
}

/**
 * A deletion leaves no revision in the keys, so this counts them in the history. From the last put
 * on, the contents are the same wherever the count is. Returns undefined if that cannot be read.
 */
export async function findChangeRevision(
  state: SettingsState,
  { ranges, read, isThorough, earlier }: ChangeSearch,
): Promise<number | undefined> {
  const compareAt = async (revision: number): Promise<'same' | 'other' | 'compacted'> => {
    try {
      const counts = await Promise.all(
        ranges.map((range) => read({ ...range, revision, countOnly: true })),
      )
      return counts.every(({ count }, at) => count === state.marks[at]?.keys) ? 'same' : 'other'
    } catch (error) {
      if (hasCode(error, 'compacted')) return 'compacted'
      throw error
    }
  }
  let before = lastPutOf(state)
  let since = state.revision
  if (before >= since) return state.marks.some(({ keys }) => keys > 0) ? since : undefined
  // If the deletion is certain, the revision of the read is closer to it than that of the last put.
  const bound = hasShrunkSince(before, state, earlier) ? state.revision : undefined
  if (earlier && bound) before = earlier.revision
  try {
    let found = bound ? 'other' : await compareAt(before)
    if (found === 'same') return before
    if (found === 'compacted' && !isThorough) return undefined
    while (since - before > 1) {
      const middle = Math.floor((before + since) / 2)
      const result = await compareAt(middle)
      if (result === 'same') since = middle
      else {
        before = middle
        found = result
      }
    }
    return found === 'other' ? since : bound
  } catch {
    // Only messages depend on the result.
    return bound
  }
}
