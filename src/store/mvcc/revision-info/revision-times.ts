import type { UncertainTimes } from './uncertain-times.js'

/** A time in a period in which the clock was wrong. */
export interface UncertainTime {
  /** The last revision before that period. */
  readonly before: number
  /** The last revision in it. */
  readonly last: number
}

/**
 * A revision, or why none can be named: the time precedes the compacted revision, precedes all
 * recorded times, or is uncertain.
 */
export type RevisionAtTime = number | 'compacted' | 'unknown' | UncertainTime

export interface RevisionTimesParts {
  /** The first revision with a recorded time; above `revision` if there is none. */
  readonly firstRevision: number
  readonly compactedRevision: number
  readonly revision: number
  readonly uncertain: UncertainTimes
  /** 0 if unknown. @throws MetastoreError `data-corrupt` */
  readonly recordedTime: (revision: number) => number
}

/** The times of the uncompacted revisions. Use it only in the tick in which it was created. */
export class RevisionTimes {
  readonly #parts: RevisionTimesParts
  readonly oldest: number
  readonly revision: number
  readonly uncertain: UncertainTimes

  constructor(parts: RevisionTimesParts) {
    this.#parts = parts
    this.oldest = Math.max(parts.firstRevision, parts.compactedRevision)
    this.revision = parts.revision
    this.uncertain = parts.uncertain
  }

  with(uncertain: UncertainTimes): RevisionTimes {
    return new RevisionTimes({ ...this.#parts, uncertain })
  }

  /** See {@link UncertainTimes.orderedTime}. 0 before the oldest revision. */
  timeOf(revision: number): number {
    if (revision < this.oldest) return 0
    return this.uncertain.orderedTime(revision, this.#parts.recordedTime(revision))
  }

  /** The first revision after a time, which is `revision + 1` if there is none yet. */
  firstAfter(timeMs: number): number {
    let after = this.oldest
    for (let end = this.revision + 1; after < end;) {
      const middle = Math.floor((after + end) / 2)
      if (this.timeOf(middle) <= timeMs) after = middle + 1
      else end = middle
    }
    return after
  }

  /**
   * The last revision at or before a time. An unknown revision after recording started counts as
   * simultaneous with its predecessor.
   */
  revisionAt(timeMs: number): RevisionAtTime {
    const { firstRevision, compactedRevision } = this.#parts
    const found = this.firstAfter(timeMs) - 1
    const isRetained = found >= this.oldest
    const range = isRetained
      ? this.uncertain.rangeOf(found)
      : this.uncertain.ranges.find(
          (each) => each.afterMs <= timeMs && timeMs < Math.max(each.stepTimeMs, each.untilMs),
        )
    if (range !== undefined) return { before: range.first - 1, last: Math.max(range.last, found) }
    if (isRetained) return this.timeOf(found) > 0 ? found : 'unknown'
    if (compactedRevision >= firstRevision) return 'compacted'
    // Revision 1 is the empty store, which precedes any time.
    return firstRevision === 2 ? 1 : 'unknown'
  }
}
