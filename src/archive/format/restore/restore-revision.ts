import type { Timeline } from '../catalogue/catalogue.js'
import type { RestoredStart } from '../files/lineage.js'

export function highestRevisionOf(
  timelines: readonly Timeline[],
  restores: readonly RestoredStart[],
): number {
  return [...timelines.map(({ end }) => end), ...restores].reduce(
    (highest, { revision }) => Math.max(highest, revision),
    0,
  )
}

/**
 * Adds `raisedBy` to a revision as often as it takes to clear `usedRevision` by half of it, which
 * allows for writes that were never archived. Whole steps keep the result the same while an archive grows.
 */
export function raisedRevision(revision: number, raisedBy: number, usedRevision: number): number {
  if (raisedBy === 0) return revision
  const steps = Math.ceil((usedRevision - revision) / raisedBy + 0.5)
  return revision + raisedBy * Math.max(1, steps)
}
