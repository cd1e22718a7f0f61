// Whether one copy of a cluster's data has every write of another.

import type { Position } from '../../archive/format/index.js'
import { type LogPosition, unseenTerms } from '../../consensus/driver/index.js'

/** What is known of one copy. Revisions alone prove nothing: users and leases take none, and forks reuse them. */
export interface History {
  readonly clusterId: bigint
  /** Timelines that it began with or descends from. Empty if they are unknown. */
  readonly origins: readonly string[]
  /** Empty if they are unknown. */
  readonly memberIds: readonly bigint[]
  /** The last log entry. Even an uncommitted one may have been acknowledged by another member. */
  readonly end: Position
  /** The last entry that is known to be committed. Default: {@link end}. */
  readonly committed?: Omit<Position, 'term'>
  /** Whether the revision and time in {@link end} are only those of {@link committed}. */
  readonly hasUnapplied?: boolean
  /** No later entry changes keys, leases, users or roles. Default: {@link end}. */
  readonly lastWrite?: LogPosition
  /** The first known entry of each term. */
  readonly terms?: readonly LogPosition[]
  /** Whether the member has seen proof that its cluster went on without some of its writes. */
  readonly isForked?: boolean
  /** Topic records have their own logs, so no position accounts for them. */
  readonly hasTopics?: boolean
}

/** Whether `holder` has every write of `other` that may have been acknowledged, apart from topic records. False if in doubt. */
export function hasWritesOf(holder: History, other: History): boolean {
  if (holder === other) return true
  // A cluster that came back empty must not hide the one before it.
  if (!isRelated(holder, other)) return other.end.revision <= 1 && holder.end.revision > 1
  const { end } = holder
  const { committed = other.end, lastWrite = other.end } = other
  if (other.isForked || Math.min(committed.index, lastWrite.index) > end.index) return false
  if (!holder.hasUnapplied && !mayFollow(end, committed)) return false
  const known =
    lastWrite.index > end.index
      ? undefined
      : holder.terms?.findLast(({ index }) => index <= lastWrite.index)
  if (known?.term === lastWrite.term) return true
  if (known !== undefined && lastWrite.index <= committed.index) return false
  // Raft's election rule, which holds only among members that no recovery has separated.
  const isUpToDate = (end.term - lastWrite.term || end.index - lastWrite.index) >= 0
  return (
    isUpToDate &&
    !mayBeRecoveredSince(holder, other) &&
    mayOverlap(holder.memberIds, other.memberIds)
  )
}

export function isRelated(a: History, b: History): boolean {
  return a.clusterId === b.clusterId && mayOverlap(a.origins, b.origins)
}

/** Forcing and restoring skip terms. The other side may have used some of them in elections. */
export function mayBeRecoveredSince(later: History, earlier: History): boolean {
  return later.end.term - earlier.end.term >= unseenTerms / 2
}

function mayFollow(later: Position, earlier: Omit<Position, 'term'>): boolean {
  if (later.revision === earlier.revision) return later.timeMs === earlier.timeMs
  return later.revision > earlier.revision && later.timeMs >= earlier.timeMs
}

function mayOverlap<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.length === 0 || b.length === 0 || a.some((each) => b.includes(each))
}
