import { type EpochStart, firstEpochId, partingOffset } from '../../domain/keys/epochs.js'

/** A place in one history of a partition. A restore reuses offsets, so an offset alone is ambiguous. */
export interface Position {
  /** The offset of the next record. */
  readonly offset: number
  /** The CRC-32 of the record before it, if that is known. */
  readonly checksum?: number | undefined
  /** The epochs that led here. Empty if unknown. */
  readonly epochs: readonly EpochStart[]
}

/**
 * How far the records before a position are still those of a partition that has the `current` epochs.
 * It is the position's offset if the epochs show no loss, and undefined if they show one but not where it begins.
 */
export function survivingOffset(
  { offset, epochs }: Position,
  current: readonly EpochStart[],
): number | undefined {
  const parting = partingOffset(epochs, current)
  if (parting !== undefined) {
    // `snapshot restore` can return to an earlier epoch, at any offset, without beginning a new one.
    const hasReturned = epochs.some(({ id }) => id === current.at(-1)?.id)
    return hasReturned && parting < offset ? undefined : Math.min(parting, offset)
  }
  // A partition that has forgotten its oldest epochs may have had these.
  const isAbandoned = epochs.length > 0 && current[0]?.id === firstEpochId
  return isAbandoned ? undefined : offset
}

/** A partition without a position starts at its oldest record. */
export function hasMovedBack(before: Position | undefined, now: Position | undefined): boolean {
  return (now?.offset ?? 0) < (before?.offset ?? 0)
}
