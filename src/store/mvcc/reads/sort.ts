import { type Pause, type Steps, settled } from '../steps.js'

type Compare<Item> = (left: Item, right: Item) => number

/** About a millisecond of sorting or merging. */
const itemsPerTurn = 1024

/**
 * A stable merge sort that yields periodically so that long lists do not block the event loop.
 */
export function* sortInTurns<Item extends object>(
  items: readonly Item[],
  compare: Compare<Item>,
  pause: Pause | undefined,
): Steps<readonly Item[]> {
  let runs: (readonly Item[])[] = []
  for (let from = 0; from < items.length; from += itemsPerTurn) {
    if (from > 0 && pause !== undefined) yield* settled(pause())
    runs.push(items.slice(from, from + itemsPerTurn).sort(compare))
  }
  while (runs.length > 1) {
    const merged: (readonly Item[])[] = []
    for (let at = 0; at < runs.length; at += 2) {
      merged.push(yield* merge(runs[at] ?? [], runs[at + 1] ?? [], compare, pause))
    }
    runs = merged
  }
  return runs[0] ?? []
}

function* merge<Item extends object>(
  left: readonly Item[],
  right: readonly Item[],
  compare: Compare<Item>,
  pause: Pause | undefined,
): Steps<readonly Item[]> {
  if (right.length === 0) return left
  const merged: Item[] = []
  let leftAt = 0
  let rightAt = 0
  while (leftAt < left.length || rightAt < right.length) {
    if (merged.length % itemsPerTurn === 0 && pause !== undefined) yield* settled(pause())
    const first = left[leftAt]
    const second = right[rightAt]
    const takesFirst = first && (second === undefined || compare(first, second) <= 0)
    merged.push((takesFirst ? first : second) as Item)
    if (takesFirst) leftAt++
    else rightAt++
  }
  return merged
}
