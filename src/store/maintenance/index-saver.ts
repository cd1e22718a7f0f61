import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { Job } from '../../base/async/jobs.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import type { StoreContext } from '../context.js'
import type { IndexFolder, Pause } from '../mvcc/index.js'

/** Where and when the key index is saved. */
export interface IndexSaving extends IndexFolder {
  /** Minimum interval between saves. Defaults to that in the job table. */
  readonly intervalMs?: number
  /**
   * Minimum number of changes since the last save. Defaults to roughly what startup can read in 0.1
   * s.
   */
  readonly leastChanges?: number
}

export interface IndexSaverParts
  extends Pick<StoreContext, 'state' | 'clock' | 'backgroundTurn' | 'logger'> {
  readonly saving: IndexSaving
}

const defaultLeastChanges = 20_000
/**
 * The pause is this multiple of the last save's duration, which bounds the overhead for large
 * stores.
 */
const pausePerSave = 10
/** Startup replays this many changes in about a second. */
const slowStartChanges = 250_000
/** Saving this many keys takes about as long as replaying one change. */
const keysPerChange = 10
/** Keeps a shutdown within Docker's default grace period of 10 s. */
const finalSaveTimeoutMs = 7000

/** Saves the key index to speed up the next startup: periodically, and at shutdown. */
export class IndexSaver {
  readonly #parts: IndexSaverParts
  readonly #job: Job
  /** The number of unsaved changes after the last run. */
  #changesBefore: number
  #dueMs = Number.NEGATIVE_INFINITY

  constructor(parts: IndexSaverParts) {
    this.#parts = parts
    this.#changesBefore = parts.state.keyValues.unsavedChanges
    this.#job = new Job('saving the key index', {
      clock: parts.clock,
      pauseMs: () => parts.saving.intervalMs,
      run: async (closing) => {
        await this.#saveIfDue(closing)
        this.#changesBefore = parts.state.keyValues.unsavedChanges
      },
    })
  }

  /** The time limit that {@link saveFinally} would have now, or 0 if it would not save. */
  get finalSaveMs(): number {
    return this.#isFarBehind ? finalSaveTimeoutMs : 0
  }

  /** Stops the periodic saves, aborting one that is in progress. Idempotent. */
  close(): Promise<void> {
    return this.#job.close()
  }

  /** Saves if that shortens the downtime. Call after {@link close}, once nothing is applied. */
  async saveFinally(nextTurn: Pause): Promise<void> {
    if (!this.#isFarBehind) return
    const { clock } = this.#parts
    const deadlineMs = clock.nowMs() + finalSaveTimeoutMs
    await this.#save(nextTurn, () => clock.nowMs() < deadlineMs)
  }

  /** Whether the next startup would be slow, and a save takes less time than it would spare. */
  get #isFarBehind(): boolean {
    const { unsavedChanges, keyCount } = this.#parts.state.keyValues
    return unsavedChanges >= Math.max(slowStartChanges, keyCount / keysPerChange)
  }

  async #saveIfDue(closing: CancelSignal): Promise<void> {
    const { state, saving, clock, backgroundTurn } = this.#parts
    const { leastChanges = defaultLeastChanges } = saving
    const { unsavedChanges } = state.keyValues
    if (unsavedChanges < leastChanges) return
    // Once a bulk load has ended, there is no throughput left to protect.
    const isUrgent = this.#isFarBehind && unsavedChanges - this.#changesBefore < leastChanges
    const startedMs = clock.nowMs()
    if (startedMs < this.#dueMs && !isUrgent) return
    await this.#save(backgroundTurn, () => !closing.aborted)
    this.#dueMs = clock.nowMs() + (clock.nowMs() - startedMs) * pausePerSave
  }

  async #save(betweenSteps: Pause, shouldContinue: () => boolean): Promise<void> {
    try {
      await this.#parts.state.keyValues.saveIndex(betweenSteps, shouldContinue)
    } catch (error) {
      logBackgroundError(this.#parts.logger, 'saving the key index', error)
    }
  }
}
