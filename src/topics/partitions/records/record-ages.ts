import type { Clock } from '../../../base/time/clock.js'
import type { ClockSteps } from './clock-steps.js'
import { headerOf } from './record-batch.js'
import { type AgeLimit, BatchReader } from './record-store.js'
import type { Records } from './records.js'

/** A longer pause before startup is not counted, because a clock that is ahead looks like downtime. */
const trustedGapMs = 60_000
const samplesPerPeriod = 100

type DatedRecords = Pick<Records, 'firstOffset' | 'endOffset' | 'readInto'>

/** Decides which records have expired, so that a wrong wall clock removes none early. */
export class RecordAges {
  readonly #records: DatedRecords
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #dates: ClockSteps
  readonly #startDateMs: number
  readonly #startMs: number
  /** The latest time at startup that the stored records confirm. */
  #confirmedStartMs: number | undefined
  /** The first batch that is dated well before its predecessor. It shows a step that this member may have missed. */
  #undatedOffset = Number.POSITIVE_INFINITY
  /** End offsets by monotonic time, oldest first, going back one retention period. */
  readonly #seen: { readonly atMs: number; readonly endOffset: number }[] = []

  constructor(records: DatedRecords, clock: Pick<Clock, 'nowMs'>, dates: ClockSteps) {
    this.#records = records
    this.#clock = clock
    this.#dates = dates
    this.#startDateMs = dates.read()
    this.#startMs = clock.nowMs()
  }

  async limit(maxAgeMs: number): Promise<AgeLimit> {
    this.#confirmedStartMs ??= await this.#confirmStart()
    const nowMs = Math.min(this.#dates.read(), this.#confirmedStartMs + this.#uptimeMs())
    return {
      keptFromMs: this.#dates.datedBefore(nowMs - maxAgeMs),
      expiredOffset: this.#sample(maxAgeMs),
      undatedOffset: this.#undatedOffset,
      onStepBack: (offset) => {
        this.#undatedOffset = Math.min(this.#undatedOffset, offset)
      },
    }
  }

  #uptimeMs(): number {
    return this.#clock.nowMs() - this.#startMs
  }

  /** Returns an end offset from at least `maxAgeMs` ago, or 0. */
  #sample(maxAgeMs: number): number {
    const seen = this.#seen
    const atMs = this.#clock.nowMs()
    const last = seen.at(-1)
    if (last === undefined || atMs - last.atMs >= maxAgeMs / samplesPerPeriod) {
      seen.push({ atMs, endOffset: this.#records.endOffset })
    }
    while (seen[1] !== undefined && seen[1].atMs <= atMs - maxAgeMs) seen.shift()
    const [oldest] = seen
    return oldest !== undefined && oldest.atMs <= atMs - maxAgeMs ? oldest.endOffset : 0
  }

  /** Searches for the last batch from before startup. */
  async #confirmStart(): Promise<number> {
    let beforeMs: number | undefined
    let { firstOffset: low, endOffset: high } = this.#records
    while (low < high) {
      const middle = Math.floor((low + high) / 2)
      const reader = new BatchReader(middle, 1)
      await this.#records.readInto(reader)
      const [batch] = reader.batches
      const dateMs = batch && headerOf(batch).dateMs
      if (dateMs !== undefined && dateMs < this.#startDateMs) {
        beforeMs = dateMs
        low = reader.nextOffset
      } else high = middle
    }
    const isConfirmed = beforeMs === undefined || this.#startDateMs - beforeMs <= trustedGapMs
    return isConfirmed ? this.#startDateMs : (beforeMs as number)
  }
}
