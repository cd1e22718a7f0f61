import type { Clock, Timer } from '../../../base/time/clock.js'
import type { Raft } from '../../raft/index.js'

/** Maximum time to wait for new entries to carry the commit index. */
const maxDelayMs = 3
/** More entries are expected if the last ones came this soon after an append or a commit. */
const burstGapMs = 2
/** Or if this many came at once: a saturated leader takes longer than that for each batch. */
const burstEntries = 8

type CommitSource = Pick<Raft, 'commitUpdateDeferred' | 'sendCommitUpdate' | 'logStatus'>

/**
 * Sends followers the commit index, which their watchers wait for. In a burst of writes, it waits
 * briefly for the next entries to carry it: separate updates cost 20% of the CPU time with one
 * sequential writer.
 */
export class CommitUpdateTimer {
  readonly #raft: CommitSource
  readonly #clock: Clock
  readonly #onDue: () => void
  #timer: Timer | undefined
  #commit = 0
  /** The time of the last append or commit. */
  #lastProgressMs = Number.NEGATIVE_INFINITY
  #expectsEntries = false
  #stopped = false

  /** `onDue` is called when Raft has messages to send. */
  constructor(raft: CommitSource, clock: Clock, onDue: () => void) {
    this.#raft = raft
    this.#clock = clock
    this.#onDue = onDue
  }

  /** Called after every Ready, and after every sync, which can allow an early commit. */
  logChanged(newEntries: number): void {
    if (this.#stopped) return
    const { commit } = this.#raft.logStatus
    if (newEntries > 0 || commit > this.#commit) {
      const nowMs = this.#clock.nowMs()
      if (newEntries > 0)
        this.#expectsEntries =
          newEntries >= burstEntries || nowMs - this.#lastProgressMs < burstGapMs
      this.#lastProgressMs = nowMs
      this.#commit = commit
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
    const leftMs = this.#lastProgressMs + maxDelayMs - this.#clock.nowMs()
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
