import type { Timeline } from './catalogue.js'

export function highestRevisionOf(timelines: readonly Timeline[]): number {
  return timelines.reduce((highest, { end }) => Math.max(highest, end.revision), 0)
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
