import { type Activity, ActivityOrder } from '../../wire/index.js'

export function noActivity(): Activity {
  return {
    requests: 0,
    timeMicros: 0,
    receivedBytes: 0,
    sentBytes: 0,
    watches: 0,
    writes: 0,
    writtenBytes: 0,
  }
}

/** Adds `more`, scaled by `weight`, to `sum`. */
export function addTo(sum: Activity, more: Activity, weight = 1): void {
  sum.requests += more.requests * weight
  sum.timeMicros += more.timeMicros * weight
  sum.receivedBytes += more.receivedBytes * weight
  sum.sentBytes += more.sentBytes * weight
  sum.watches += more.watches * weight
  sum.writes += more.writes * weight
  sum.writtenBytes += more.writtenBytes * weight
}

export function sumOf(all: Iterable<Activity>): Activity {
  const sum = noActivity()
  for (const each of all) addTo(sum, each)
  return sum
}

export type Measure = (activity: Activity) => number

/** What clients are ranked by. */
export const measureOf: Readonly<Record<number, Measure>> = {
  [ActivityOrder.TIME]: ({ timeMicros }) => timeMicros,
  [ActivityOrder.REQUESTS]: ({ requests }) => requests,
  [ActivityOrder.BYTES]: ({ receivedBytes, sentBytes }) => receivedBytes + sentBytes,
  [ActivityOrder.WATCHES]: ({ watches }) => watches,
  [ActivityOrder.WRITES]: ({ writes }) => writes,
  [ActivityOrder.WRITTEN_BYTES]: ({ writtenBytes }) => writtenBytes,
}

export const measures = Object.values(measureOf)

/** The largest fraction of `whole` that `part` has in any measure. */
export function shareOf(part: Activity, whole: Activity): number {
  return Math.max(...measures.map((measure) => measure(part) / (measure(whole) || 1)))
}
