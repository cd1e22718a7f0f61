import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { Clock } from '../../base/time/clock.js'
import type { IndexedHash, ReplicatedStore } from '../../store/index.js'

const minIntervalMs = 60_000
/** Hashing takes at most a thousandth of the time, which also bounds its cost in a replay. */
const intervalPerDuration = 1000
const maxPending = 16

/** Collects hashes for segments: those of compactions, which are free, and periodic ones. */
export class HashRecorder {
  readonly #hashes: ReplicatedStore['hashes']
  readonly #clock: Clock
  #pending: IndexedHash[] = []
  #lastChoice: { afterIndex: number; lastIndex: number; hashes: IndexedHash[] } | undefined
  #dueMs = Number.NEGATIVE_INFINITY

  constructor(hashes: ReplicatedStore['hashes'], clock: Clock) {
    this.#hashes = hashes
    this.#clock = clock
    hashes.onCompactionHash((hash) => this.#add(hash))
  }

  /** Starts a hash of the current state, if one is due. */
  sample(signal: CancelSignal): void {
    const startMs = this.#clock.nowMs()
    if (startMs < this.#dueMs) return
    this.#dueMs = Number.POSITIVE_INFINITY
    const schedule = () => {
      const tookMs = this.#clock.nowMs() - startMs
      this.#dueMs = startMs + Math.max(minIntervalMs, tookMs * intervalPerDuration)
    }
    // Damaged rows are the corruption check's to report. The archive is made from the log.
    this.#hashes
      .hashInBackground({ signal })
      .then((hash) => this.#add(hash))
      .then(schedule, schedule)
  }

  /**
   * The hashes of entries after `afterIndex` and up to `lastIndex`. A repeated call returns the same
   * ones, because a retried segment has the same name and must have the same contents.
   */
  between(afterIndex: number, lastIndex: number): IndexedHash[] {
    const last = this.#lastChoice
    if (last?.afterIndex === afterIndex && last.lastIndex === lastIndex) return last.hashes
    const hashes = this.#pending.filter(({ index }) => index > afterIndex && index <= lastIndex)
    this.#lastChoice = { afterIndex, lastIndex, hashes }
    return hashes
  }

  /** Forgets hashes once they are archived. */
  remove(hashes: readonly IndexedHash[]): void {
    this.#pending = this.#pending.filter((hash) => !hashes.includes(hash))
  }

  #add(hash: IndexedHash): void {
    if (this.#pending.push(hash) > maxPending) this.#pending.shift()
  }
}
