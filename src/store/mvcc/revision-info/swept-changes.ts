import { blockOf, type InfoEntry } from './info-block.js'

/** The changes that one step of a sweep removes. */
export class SweptChanges {
  /** Sub-revisions by block and revision. */
  readonly blocks = new Map<number, Map<number, number[]>>()

  add(main: number, sub: number): void {
    const block = blockOf(main)
    this.blocks
      .getOrInsertComputed(block, () => new Map())
      .getOrInsert(main, [])
      .push(sub)
  }
}

/**
 * Marks sub-revisions as removed. Returns undefined once the entry has no changes left. Idempotent,
 * unlike a counter: after a restart, the saved index names removed changes again.
 */
export function afterSweep(entry: InfoEntry, subs: readonly number[]): InfoEntry | undefined {
  if (entry.changes === 1) return undefined
  const swept: number[] = []
  const addRun = (start: number, end: number) => {
    const lastEnd = swept.at(-1) ?? -1
    if (start > lastEnd) swept.push(start, end)
    else swept[swept.length - 1] = Math.max(lastEnd, end)
  }
  let at = 0
  const copyRunsUpTo = (sub: number) => {
    for (; at < entry.swept.length && (entry.swept[at] as number) <= sub; at += 2) {
      addRun(entry.swept[at] as number, entry.swept[at + 1] as number)
    }
  }
  for (const sub of subs.toSorted((left, right) => left - right)) {
    copyRunsUpTo(sub)
    addRun(sub, sub + 1)
  }
  copyRunsUpTo(Number.POSITIVE_INFINITY)
  const count = swept.reduce((sum, bound, index) => sum + (index % 2 === 0 ? -bound : bound), 0)
  return count >= entry.changes ? undefined : { ...entry, swept }
}
