import { type Activity, ActivityOrder, type GetClientActivityRequest } from '../../wire/index.js'
import { measureOf, measures } from './counts.js'

/** One in this many places is reserved for each measure of writing, so that readers cannot fill a list. */
const placesPerWriter = 20

/**
 * Returns `limit` items, largest first. The other measures break ties. The heaviest writers displace
 * the last items, but never the first.
 */
export function ranked<T>(
  items: Iterable<T>,
  { order }: GetClientActivityRequest,
  activityOf: (item: T) => Activity,
  limit: number,
): T[] {
  const all = sortedBy(order, [...items], activityOf)
  if (all.length <= limit) return all
  const writers = all.filter((item) => activityOf(item).writes > 0)
  const heaviest = [ActivityOrder.WRITTEN_BYTES, ActivityOrder.WRITES].flatMap((each) =>
    sortedBy(each, writers, activityOf).slice(0, Math.ceil(limit / placesPerWriter)),
  )
  const byPrecedence = new Set([...all.slice(0, 1), ...heaviest, ...all.slice(0, limit)])
  const listed = new Set([...byPrecedence].slice(0, limit))
  return all.filter((item) => listed.has(item))
}

function sortedBy<T>(order: number, items: readonly T[], activityOf: (item: T) => Activity): T[] {
  const criteria = [measureOf[order] ?? [], measures].flat()
  return items.toSorted((one, other) => {
    for (const measure of criteria) {
      const difference = measure(activityOf(other)) - measure(activityOf(one))
      if (difference !== 0) return difference
    }
    return 0
  })
}
