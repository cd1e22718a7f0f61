// Who holds the record of the current timeline, by the rules in the format's README.

import {
  type Catalogue,
  type CurrentRecord,
  hasWrites,
  latestTimelines,
  mayHaveBase,
  mayReplace,
  succeeds,
  type Timeline,
  unforkedId,
} from '../format/index.js'

type Timelines = Pick<Catalogue, 'timelines' | 'current'>

/** Returns undefined while the timeline has nothing to restore. */
export function restorableTimeline({ timelines }: Timelines, id: string): Timeline | undefined {
  return timelines.find((each) => unforkedId(each) === id && each.periods.length > 0)
}

/**
 * Returns the record that the writer of `own` leaves, which is the catalogue's unless it must be stored.
 * @param seen the timelines that the writer has seen in this archive before
 */
export function nextRecord(
  catalogue: Timelines,
  own: Timeline,
  seen: readonly string[],
): CurrentRecord {
  const { timelines, current } = catalogue
  const timeline = unforkedId(own)
  const taken = { timeline, passedOver: timelines.map(unforkedId).filter((id) => id !== timeline) }
  // An operator gives up only the timelines that the writer has reported.
  const rivals = rivalsOf(catalogue, own)
  const hasSeenRivals = rivals.every((each) => seen.includes(unforkedId(each)))
  if (current?.handover === 'open') {
    if (hasSeenRivals) return taken
    return nextRecord({ timelines, current: { ...current, handover: 'declined' } }, own, seen)
  }
  if (current?.timeline === timeline)
    return current.isContested ? { timeline, passedOver: current.passedOver } : current
  // A deleted record counts as an open handover.
  if (current === undefined ? hasSeenRivals : rivals.length === 0) return taken
  // A record without a timeline changes no restore, but gives the operator a file to delete.
  if (current === undefined) return { passedOver: [] }
  const holder = timelines.find((each) => unforkedId(each) === current.timeline)
  if (holder === undefined) return current
  if (!current.passedOver.includes(timeline))
    return current.isContested ? current : { ...current, isContested: true }
  if (!succeeds(holder, timeline)) return current
  // The successor took this cluster for lost, and may be a copy. Only the operator can tell.
  const passedOver = current.passedOver.filter((id) => id !== timeline)
  return { ...current, passedOver, isContested: true }
}

/** Returns the timelines that a restore may choose instead of `own`, except those whose place it may take. */
export function rivalsOf(catalogue: Timelines, own: Timeline): Timeline[] {
  const { current } = catalogue
  const isHolder = (each: Timeline) => unforkedId(each) === current?.timeline
  return latestTimelines(catalogue).filter(
    (each) =>
      unforkedId(each) !== unforkedId(own) &&
      hasWrites(each) &&
      (mayHaveBase(each) || isHolder(each)) &&
      (isHolder(own) || !mayReplace(own, each, current)),
  )
}
