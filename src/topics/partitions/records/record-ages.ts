import type { Clock } from '../../../base/time/clock.js'
import { clockToleranceMs } from '../../../domain/problems/clocks.js'
import { headerOf } from './record-batch.js'
import { type AgeLimit, BatchReader } from './record-store.js'
import type { Records } from './records.js'

/** A longer pause before startup is not counted, because a clock that is ahead looks like downtime. */
const trustedGapMs = 60_000
const samplesPerPeriod = 100

type DatedRecords = Pick<Records, 'firstOffset' | 'endOffset' | 'readInto'>

/** Dates records and decides which have expired, so that a wrong wall clock removes none early. */
export class RecordAges {
  readonly #records: DatedRecords
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #dateMs: () => number
  readonly #startDateMs: number
  readonly #startMs: number
  /** The latest time at startup that the stored records confirm. */
  #confirmedStartMs: number | undefined
  /** The first offset at which the clock was found set back. It may have been wrong before, or be so now. */
  #undatedOffset = Number.POSITIVE_INFINITY
  /** End offsets by monotonic time, oldest first, going back one retention period. */
  readonly #seen: { readonly atMs: number; readonly endOffset: number }[] = []

  constructor(records: DatedRecords, clock: Pick<Clock, 'nowMs'>, dateMs: () => number) {
    this.#records = records
    this.#clock = clock
    this.#dateMs = dateMs
    this.#startDateMs = dateMs()
    this.#startMs = clock.nowMs()
  }

  /** The timestamp for a new batch. It follows a clock that was set back, as the time of a revision does. */
  timestamp(): number {
    this.checkClock()
    return Math.floor(this.#dateMs())
  }

  /** Call before batches are added. A follower must know which dates to distrust, in case it becomes the leader. */
  checkClock(): void {
    if (this.#dateMs() < this.#startDateMs + this.#uptimeMs() - clockToleranceMs)
      this.#distrustFrom(this.#records.endOffset)
  }

  async limit(maxAgeMs: number): Promise<AgeLimit> {
    this.#confirmedStartMs ??= await this.#confirmStart()
    const nowMs = Math.min(this.#dateMs(), this.#confirmedStartMs + this.#uptimeMs())
    return {
      keptFromMs: nowMs - maxAgeMs,
      expiredOffset: this.#sample(maxAgeMs),
      undatedOffset: this.#undatedOffset,
      onStepBack: (offset) => this.#distrustFrom(offset),
    }
  }

  #distrustFrom(offset: number): void {
    this.#undatedOffset = Math.min(this.#undatedOffset, offset)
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
