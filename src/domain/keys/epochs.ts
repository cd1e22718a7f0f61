/** A partition's life between two recoveries or restores. */
export interface EpochStart {
  readonly id: string
  /** The end offset with which it began. */
  readonly offset: number
}

/** How readers know the epoch in which a partition was created. */
export const firstEpochId: string = ''

/**
 * The offset at which two histories of a partition part: infinite if they end in the same epoch, and
 * undefined if they share none. Both lists are oldest first.
 */
export function partingOffset(
  one: readonly EpochStart[],
  other: readonly EpochStart[],
): number | undefined {
  const ids = other.map(({ id }) => id)
  const shared = one.findLast(({ id }) => ids.includes(id))
  if (shared === undefined) return undefined
  const later = [...one.slice(one.indexOf(shared) + 1), ...other.slice(ids.indexOf(shared.id) + 1)]
  return Math.min(...later.map(({ offset }) => offset))
}
