// Which changes a listing of the history includes, for a running store and for a replayed archive.

import {
  type Event,
  EventType,
  type ListHistoryRequest,
  type RevisionInfo,
} from '../../../wire/index.js'
import type { UncertainTimes } from '../revision-info/uncertain-times.js'

interface CompactedKeys {
  readonly compactedRevision: number
  lastChange(key: Uint8Array, revision: number): number
}

/** A revision of unknown time predates recording, so it counts as older than any time. */
export function matchesInfo(
  { author, sinceTimeMs, untilTimeMs }: ListHistoryRequest,
  info: RevisionInfo,
  uncertain: () => UncertainTimes,
): boolean {
  if (author !== '' && info.author !== author) return false
  if (sinceTimeMs === 0 && untilTimeMs === 0) return true
  const timeMs = uncertain().orderedTime(info.revision, info.timeMs)
  return (sinceTimeMs === 0 || timeMs > sinceTimeMs) && (untilTimeMs === 0 || timeMs <= untilTimeMs)
}

/** Of the compacted changes, only the last put of each surviving key counts, even if others are still stored. */
export function isRetained(keys: CompactedKeys, { type, kv }: Event): boolean {
  const { compactedRevision } = keys
  if (kv.modRevision >= compactedRevision) return true
  return type === EventType.PUT && keys.lastChange(kv.key, compactedRevision) === kv.modRevision
}
