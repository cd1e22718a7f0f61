/** Memory, the quota or a disk, which history shares with other data. */
export interface Room {
  /** What is left until writes are rejected. Negative beyond that. */
  readonly freeBytes: number
  /** With less than this free, the room is short. */
  readonly reserveBytes: number
}

export interface Resource extends Room {
  /** The size of the history that a compaction to this revision would leave. */
  readonly historyBytes: (revision: number) => number
}

/** Each compaction leaves this much of the allowance, so that the next one is not due at once. */
const keptFraction = 3 / 4
/** A compaction that cannot go as far as it should waits until it frees this much of the history. */
const leastFreedFraction = 1 / 8

/** A limit is short from 75%, ahead of the warning at 80%. */
export function roomBelow(limitBytes: number, usedBytes: number): Room {
  return { freeBytes: limitBytes - usedBytes, reserveBytes: limitBytes / 4 }
}

/**
 * The revision, at most `latest`, to which history must be compacted to fit the resource. It is
 * `compacted` if the history fits, or if other data is what fills the resource.
 */
export function fittingRevision(resource: Resource, compacted: number, latest: number): number {
  const { freeBytes, reserveBytes, historyBytes } = resource
  if (freeBytes >= reserveBytes || latest <= compacted) return compacted
  const heldBytes = historyBytes(compacted)
  const roomBytes = heldBytes + freeBytes
  const negligibleBytes = reserveBytes / 4
  const allowedBytes = Math.max(roomBytes - reserveBytes, roomBytes / 2, negligibleBytes)
  const keptBytes = allowedBytes * keptFraction
  if (heldBytes <= allowedBytes || keptBytes >= roomBytes) return compacted
  if (historyBytes(latest) > heldBytes * (1 - leastFreedFraction)) return compacted
  let revision = compacted
  for (let end = latest; revision < end;) {
    const middle = Math.floor((revision + end) / 2)
    if (historyBytes(middle) > keptBytes) revision = middle + 1
    else end = middle
  }
  return revision
}
