import { headerOf, isGap } from './record-batch.js'

/** Where the usable part of a copy ends. */
export interface Cut {
  readonly offset: number
  /** The time of the last append that may be kept. */
  readonly untilMs?: number | undefined
}

/** Which records a copy of a partition has. */
export interface RecordSpan {
  readonly firstOffset: number
  readonly endOffset: number
  /** How many offsets in between have no record. */
  readonly missing: number
  /** The time of the last append, or 0. */
  readonly lastMs: number
}

/** Such a copy does not show where the partition ended at an earlier moment. */
export function hasAllExpired({ firstOffset, lastMs }: RecordSpan): boolean {
  return firstOffset > 0 && lastMs === 0
}

/** Measures a copy from its batches, which come in offset order but may repeat. */
export class SpanMeter {
  /** Whether the copy goes on beyond the cut. */
  isCut = false
  readonly #cut: Cut
  #firstOffset = 0
  #endOffset = 0
  #lastMs = 0
  #holes: (readonly [from: number, to: number])[] = []

  constructor(cut: Cut, start?: SpanMeter) {
    this.#cut = cut
    if (start === undefined) return
    this.isCut = start.isCut
    this.#firstOffset = start.#firstOffset
    this.#endOffset = start.#endOffset
    this.#lastMs = start.#lastMs
    this.#holes = [...start.#holes]
  }

  get span(): RecordSpan {
    const firstOffset = this.#firstOffset
    const sizes = this.#holes.map(([from, to]) => Math.max(0, to - Math.max(from, firstOffset)))
    const missing = sizes.reduce((sum, size) => sum + size, 0)
    return { firstOffset, endOffset: this.#endOffset, missing, lastMs: this.#lastMs }
  }

  /** Notes that retention has removed the records before `offset`. */
  expire(offset: number): void {
    if (this.isCut) return
    this.#firstOffset = Math.max(this.#firstOffset, Math.min(offset, this.#cut.offset))
    this.#endOffset = Math.max(this.#endOffset, this.#firstOffset)
  }

  /** Notes that the offsets before this one were used. */
  reach(offset: number): void {
    const end = Math.min(offset, this.#cut.offset)
    if (this.isCut || end <= this.#endOffset) return
    this.#holes.push([this.#endOffset, end])
    this.#endOffset = end
  }

  /** Adds consecutive batches, and returns the offset after them. */
  add(offset: number, batches: readonly Buffer[]): number {
    const { offset: limit, untilMs = Number.POSITIVE_INFINITY } = this.#cut
    let end = offset
    for (const batch of batches) {
      const { count, dateMs } = headerOf(batch)
      const start = end
      end += count
      if (start < this.#endOffset) continue
      this.isCut ||= end > limit || Math.floor(dateMs) > untilMs
      if (this.isCut) continue
      this.reach(isGap(batch) ? end : start)
      this.#endOffset = end
      this.#lastMs = Math.floor(dateMs)
    }
    return end
  }
}
