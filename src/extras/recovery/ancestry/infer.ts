// Compares logs that no recorded fork separates. They may still have forked, because old disks that form a
// quorum record nothing, and a stored history may lack its fork ID.

import { type Extent, isSamePosition, type Position } from '../../../archive/format/index.js'
import { unseenTerms } from '../../../consensus/driver/index.js'

/** Whether the log of `holder` has every write of `other` that may have been acknowledged. False if in doubt. */
export function logContains(holder: Extent, other: Extent): boolean {
  const { end } = holder
  const { committed = other.end, lastWrite = other.end } = other
  if (isSamePosition(end, other.end)) return true
  // Proof of a fork comes first, because Raft's rules assume that there is none.
  if (other.isForked || Math.min(committed.index, lastWrite.index) > end.index) return false
  if (!holder.hasUnapplied && !mayFollow(end, committed)) return false
  // Log matching: an index and a term identify an entry, and all before it.
  const known =
    lastWrite.index > end.index
      ? undefined
      : holder.terms?.findLast(({ index }) => index <= lastWrite.index)
  // A voter on an old disk can elect a second leader in that term, which only the times of the writes show.
  if (known?.term === lastWrite.term) {
    const own = other.terms?.find(({ term }) => term === known.term)
    if (own?.firstWriteMs && known.firstWriteMs && own.firstWriteMs !== known.firstWriteMs)
      return false
    return holder.hasUnapplied || mayFollow(end, other.end)
  }
  if (known !== undefined && lastWrite.index <= committed.index) return false
  // Leader completeness: the more up-to-date log has every committed entry of the other.
  const isUpToDate = (end.term - lastWrite.term || end.index - lastWrite.index) >= 0
  return (
    isUpToDate &&
    !mayBeRecoveredSince(holder, other) &&
    mayOverlap(holder.memberIds, other.memberIds)
  )
}

export function isRelated(a: Extent, b: Extent): boolean {
  return a.clusterId === b.clusterId && mayOverlap(a.origins, b.origins)
}

/** Forcing and restoring skip terms. The other side may have used some of them in elections. */
export function mayBeRecoveredSince(
  later: Pick<Extent, 'end'>,
  earlier: Pick<Extent, 'end'>,
): boolean {
  return later.end.term - earlier.end.term >= unseenTerms / 2
}

/** A history of which only the end is known. */
export function extentAt(clusterId: bigint, end: Position): Extent {
  return { clusterId, origins: [], memberIds: [], end }
}

function mayFollow(later: Position, earlier: Omit<Position, 'term'>): boolean {
  if (later.revision === earlier.revision) return later.timeMs === earlier.timeMs
  return later.revision > earlier.revision && later.timeMs >= earlier.timeMs
}

export function mayOverlap<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.length === 0 || b.length === 0 || a.some((each) => b.includes(each))
}
