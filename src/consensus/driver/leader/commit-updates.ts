import type { Clock, Timer } from '../../../base/time/clock.js'
import type { Raft } from '../../raft/index.js'

/** Maximum time to wait for new entries to carry the commit index. */
const maxDelayMs = 5

/**
 * Followers normally learn the commit index with the next entries. If none follow soon, this timer
 * sends it separately. Always sending it separately cost 20% of CPU time with one sequential
 * writer.
 */
export class CommitUpdateTimer {
  readonly #raft: Pick<Raft, 'commitUpdateDeferred' | 'sendCommitUpdate'>
  readonly #clock: Clock
  readonly #onDue: () => void
  #timer: Timer | undefined
  #lastAppendMs = Number.NEGATIVE_INFINITY
  #expectsEntries = false
  #stopped = false

  /** `onDue` is called when Raft has messages to send. */
  constructor(
    raft: Pick<Raft, 'commitUpdateDeferred' | 'sendCommitUpdate'>,
    clock: Clock,
    onDue: () => void,
  ) {
    this.#raft = raft
    this.#clock = clock
    this.#onDue = onDue
  }

  /** Called after every Ready. */
  readyProcessed(hadEntries: boolean): void {
    if (this.#stopped) return
    if (hadEntries) {
      const nowMs = this.#clock.nowMs()
      this.#expectsEntries = nowMs - this.#lastAppendMs < maxDelayMs
      this.#lastAppendMs = nowMs
    }
    if (this.#timer === undefined && this.#raft.commitUpdateDeferred) this.#sendOrWait()
  }

  /** Idempotent. */
  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
    this.#timer = undefined
  }

  /** Waits for more entries only if recent ones arrived in quick succession. */
  #sendOrWait(): void {
    const leftMs = this.#lastAppendMs + maxDelayMs - this.#clock.nowMs()
    if (!this.#expectsEntries || leftMs <= 0) this.#raft.sendCommitUpdate()
    else this.#timer = this.#clock.schedule(leftMs, () => this.#due())
  }

  #due(): void {
    this.#timer = undefined
    if (!this.#raft.commitUpdateDeferred) return
    this.#sendOrWait()
    if (this.#timer === undefined) this.#onDue()
  }
}
