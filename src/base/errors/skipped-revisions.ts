// A revision that a recovery skipped is rejected as `compacted`, although earlier ones may be left.
// Only the History service's message tells the two apart. Clients parse it, so it must not change.

/** The revisions on either side of skipped ones. The keys are the same at both. */
export interface SkippedRevisions {
  readonly last: number
  readonly next: number
}

export function describeSkipped(revision: number, { last, next }: SkippedRevisions): string {
  return `a recovery skipped revision ${revision}: the history continues from ${last} at ${next}`
}

/** Returns undefined unless the message contains the text of {@link describeSkipped}. */
export function parseSkipped(message: string): SkippedRevisions | undefined {
  const found = /a recovery skipped revision \d+: the history continues from (\d+) at (\d+)/.exec(
    message,
  )
  return found ? { last: Number(found[1]), next: Number(found[2]) } : undefined
}
