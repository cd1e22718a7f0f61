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
  /** Waits between two steps of background work. It waits longer while writes are in progress. */
  readonly backgroundTurn: () => Promise<void>
  readonly onBackgroundError: (what: string, error: unknown) => void
}

const defaultIntervalMs = 10_000
const defaultLeastChanges = 20_000
/** Pauses are so many times as long as the last save took, so that large stores spend little of their time on it. */
const pausePerSave = 10

/** Saves the index of keys now and then, so that the next start has few rows to read. Closing gives up a save under way. */
export function startIndexSaver(parts: IndexSaverParts): BackgroundTask {
  const { state, saving, clock } = parts
  const { intervalMs = defaultIntervalMs, leastChanges = defaultLeastChanges } = saving
  return new BackgroundTask(async (closing) => {
    for (let tookMs = 0; ; ) {
      await pause(clock, Math.max(intervalMs, tookMs * pausePerSave), closing)
      if (closing.aborted) return
      if (state.keyValues.unsavedChanges < leastChanges) continue
      const startedMs = clock.nowMs()
      await save(parts, closing)
      tookMs = clock.nowMs() - startedMs
    }
  })
}

async function save(
  { state, backgroundTurn, onBackgroundError }: IndexSaverParts,
  closing: CancelSignal,
): Promise<void> {
  try {
    await state.keyValues.saveIndex(backgroundTurn, () => !closing.aborted)
  } catch (error) {
    onBackgroundError('saving the key index', error)
  }
}
