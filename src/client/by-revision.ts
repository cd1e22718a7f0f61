import type { Event } from '../wire/index.js'

/** Groups a watch's events by revision, in order. */
export function byRevision(events: readonly Event[]): Map<number, Event[]> {
  const groups = new Map<number, Event[]>()
  for (const event of events) {
    const group = groups.get(event.kv.modRevision)
    if (group === undefined) groups.set(event.kv.modRevision, [event])
    else group.push(event)
  }
  return groups
}
