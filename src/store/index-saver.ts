import { BackgroundTask } from '../base/background-task.js'
import type { CancelSignal } from '../base/cancel-signal.js'
import { type Clock, pause } from '../base/clock.js'
import type { IndexFolder } from '../mvcc/index.js'
import type { ReplicatedState } from './replicated-state.js'

/** Where the index of keys is saved, and when. */
export interface IndexSaving extends IndexFolder {
  /** The least time between two saves. Default: 10 s. */
  readonly intervalMs?: number
  /** It is saved when there are so many changes since the last time. Default: as many as a start reads in 0.1 s. */
  readonly leastChanges?: number
}

export interface IndexSaverParts {
  readonly state: ReplicatedState
  readonly saving: IndexSaving
  readonly clock: Clock
  /** Lets other work of the process go on. */
  readonly nextTurn: () => Promise<void>
  readonly onBackgroundError: (what: string, error: unknown) => void
}

const defaultIntervalMs = 10_000
const defaultLeastChanges = 20_000
/** Pauses are so many times as long as the last save took, so that large stores spend little of their time on it. */
const pausePerSave = 10

/** A start reads one row in the time that it takes to save so many keys. */
const keysPerRow = 10

/** Saves the index of keys now and then, so that the next start has few rows to read. */
export class IndexSaver {
  readonly #parts: IndexSaverParts
  readonly #leastChanges: number
  readonly #task: BackgroundTask

  constructor(parts: IndexSaverParts) {
    this.#parts = parts
    this.#leastChanges = parts.saving.leastChanges ?? defaultLeastChanges
    this.#task = new BackgroundTask((closing) => this.#run(closing))
  }

  /** Gives up a save that is under way. Idempotent. */
  close(): Promise<void> {
    return this.#task.close()
  }

  /** To be called after {@link close}. Saves once more, if the next start gains more time than that takes. */
  async saveAtStop(): Promise<void> {
    const { unsavedChanges, keyCount } = this.#parts.state.keyValues
    if (unsavedChanges < Math.max(this.#leastChanges, keyCount / keysPerRow)) return
    await this.#save(() => true)
  }

  async #run(closing: CancelSignal): Promise<void> {
    const { state, saving, clock } = this.#parts
    const { intervalMs = defaultIntervalMs } = saving
    for (let tookMs = 0; ; ) {
      await pause(clock, Math.max(intervalMs, tookMs * pausePerSave), closing)
      if (closing.aborted) return
      if (state.keyValues.unsavedChanges < this.#leastChanges) continue
      const startedMs = clock.nowMs()
      await this.#save(() => !closing.aborted)
      tookMs = clock.nowMs() - startedMs
    }
  }

  async #save(goesOn: () => boolean): Promise<void> {
    const { state, nextTurn, onBackgroundError } = this.#parts
    try {
      await state.keyValues.saveIndex(nextTurn, goesOn)
    } catch (error) {
      onBackgroundError('saving the index of keys', error)
    }
  }
}
