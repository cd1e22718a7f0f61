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

/** Members that agree on the time can differ by a few seconds, so a smaller step shows no wrong clock. */
export const stepToleranceMs = 5000

/** The last batches, all of which are dated after the moment. */
interface Tail {
  readonly offset: number
  /** The time of the first one. */
  readonly firstMs: number
  /** The time of the batch before it. */
  readonly lastMs: number
}

/**
 * Measures a copy from its batches, which come in offset order but may repeat. A wrong clock must drop
 * no record, so a batch is cut only if it is dated after the moment, and nothing later contradicts that.
 */
export class SpanMeter {
  /** Whether it keeps records that a wrong clock has dated, and that may be from after the moment. */
  isUncertain = false
  readonly #cut: Cut
  #firstOffset = 0
  /** Includes the tail. */
  #endOffset = 0
  #lastMs = 0
  #holes: (readonly [from: number, to: number])[] = []
  #tail: Tail | undefined
  #exceedsOffset = false

  constructor(cut: Cut, start?: SpanMeter) {
    this.#cut = cut
    if (start === undefined) return
    this.isUncertain = start.isUncertain
    this.#firstOffset = start.#firstOffset
    this.#endOffset = start.#endOffset
    this.#lastMs = start.#lastMs
    this.#holes = [...start.#holes]
    this.#tail = start.#tail
    this.#exceedsOffset = start.#exceedsOffset
  }

  /** Whether the copy goes on beyond the cut. */
  get isCut(): boolean {
    return this.#exceedsOffset || this.#tail !== undefined
  }

  /** The end of all that it was given, including what follows the moment. */
  get seenOffset(): number {
    return this.#endOffset
  }

  get span(): RecordSpan {
    const firstOffset = this.#firstOffset
    const { offset: endOffset = this.#endOffset, lastMs = this.#lastMs } = this.#tail ?? {}
    const missing = this.#holes
      .map(([from, to]) => Math.max(0, Math.min(to, endOffset) - Math.max(from, firstOffset)))
      .reduce((sum, size) => sum + size, 0)
    return { firstOffset, endOffset, missing, lastMs }
  }

  /** Notes that retention has removed the records before `offset`. */
  expire(offset: number): void {
    if (this.isCut) return
    this.#firstOffset = Math.max(this.#firstOffset, Math.min(offset, this.#cut.offset))
    this.#endOffset = Math.max(this.#endOffset, this.#firstOffset)
  }

  /** Notes that the offsets before this one were used. */
  reach(offset: number): void {
    if (!this.isCut) this.#skipTo(Math.min(offset, this.#cut.offset))
  }

  /** Adds consecutive batches, and returns the offset after them. */
  add(offset: number, batches: readonly Buffer[]): number {
    const { offset: limit, untilMs = Number.POSITIVE_INFINITY } = this.#cut
    let end = offset
    for (const batch of batches) {
      const header = headerOf(batch)
      const dateMs = Math.floor(header.dateMs)
      const start = end
      end += header.count
      if (start < this.#endOffset) continue
      this.attest(start, dateMs)
      this.#exceedsOffset ||= end > limit
      if (this.#exceedsOffset) continue
      if (dateMs > untilMs)
        this.#tail ??= { offset: this.#endOffset, firstMs: dateMs, lastMs: this.#lastMs }
      this.#skipTo(isGap(batch) ? end : start)
      this.#endOffset = end
      this.#lastMs = dateMs
    }
    return end
  }

  /** Notes that the records before `offset` existed at a time, whatever their own dates say. */
  attest(offset: number, timeMs: number): void {
    const tail = this.#tail
    if (tail === undefined) return
    const isBefore = timeMs <= (this.#cut.untilMs ?? Number.POSITIVE_INFINITY)
    const contradicts = timeMs < tail.firstMs - stepToleranceMs
    if (offset <= tail.offset || !(isBefore || contradicts)) return
    // Nothing shows which of the two clocks was the wrong one.
    this.isUncertain ||= contradicts
    this.#tail = offset < this.#endOffset ? { ...tail, offset, lastMs: timeMs } : undefined
  }

  #skipTo(offset: number): void {
    if (offset <= this.#endOffset) return
    this.#holes.push([this.#endOffset, offset])
    this.#endOffset = offset
  }
}
