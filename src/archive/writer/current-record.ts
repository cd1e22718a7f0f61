// Who holds the record of the current timeline, by the rules in the format's README.

import {
  type Catalogue,
  type CurrentRecord,
  hasWrites,
  latestTimelines,
  latestTimelinesOf,
  mayReplace,
  succeeds,
  type Timeline,
  unforkedId,
} from '../format/index.js'

type Timelines = Pick<Catalogue, 'timelines' | 'current'>

/** A writer that was out of touch for longer may have been replaced on purpose. */
export const maxAbsenceMs = 60_000

/** What a writer has seen of the same archive before. */
export interface Sighting {
  readonly record: CurrentRecord
  /** The timelines that it knew of. */
  readonly timelines: readonly string[]
  readonly ageMs: number
}

/** Returns undefined while the timeline has nothing to restore. */
export function restorableTimeline({ timelines }: Timelines, id: string): Timeline | undefined {
  return timelines.find((each) => unforkedId(each) === id && each.periods.length > 0)
}

/** Returns the record that the writer of `own` leaves, which is the catalogue's unless it must be stored. */
export function nextRecord(
  catalogue: Timelines,
  own: Timeline,
  last: Sighting | undefined,
): CurrentRecord {
  const { timelines, current } = catalogue
  const timeline = unforkedId(own)
  const passedOver = timelines.map(unforkedId).filter((id) => id !== timeline)
  // A holder passes over only those that contest it. Any other successor may have replaced it.
  if (current?.timeline === timeline)
    return current.isContested ? { timeline, passedOver } : current
  // Deleting the record is how an operator gives up the timelines that the writer has reported.
  const givenUp = current === undefined ? (last?.timelines ?? []) : []
  const isBlocked = latestTimelines(catalogue).some(
    (each) => isRival(own, each, current) && !givenUp.includes(unforkedId(each)),
  )
  if (!isBlocked || takesBack(catalogue, timeline, last)) return { timeline, passedOver }
  // A record without a timeline changes no restore, but gives the operator a file to delete.
  if (current === undefined) return { passedOver: [] }
  const contests = !current.passedOver.includes(timeline) && succeeds(own, current.timeline ?? '')
  return contests && !current.isContested ? { ...current, isContested: true } : current
}

/**
 * Returns the timelines that a restore may choose instead of `own`.
 * @param clusterId chooses while no record names a timeline. That is not recorded, because it would bind other clusters.
 */
export function rivalsOf(catalogue: Timelines, own: Timeline, clusterId = ''): Timeline[] {
  return latestTimelinesOf(catalogue, clusterId).filter((each) =>
    isRival(own, each, catalogue.current),
  )
}

function isRival(own: Timeline, other: Timeline, current: CurrentRecord | undefined): boolean {
  return (
    hasWrites(other) && unforkedId(other) !== unforkedId(own) && !mayReplace(own, other, current)
  )
}

/** A copy on another machine can have the same name and address, such as the default ones. */
function takesBack(
  { timelines, current }: Timelines,
  timeline: string,
  last: Sighting | undefined,
): boolean {
  if (last?.record.timeline !== timeline || last.ageMs >= maxAbsenceMs) return false
  if (last.record.passedOver.includes(current?.timeline ?? '')) return false
  // Any other record may belong to an archive that was mounted over the one that this writer held.
  const namesCopy = timelines.some(
    (each) => unforkedId(each) === current?.timeline && succeeds(each, timeline),
  )
  return namesCopy || current?.damage !== undefined
}
