import { BackgroundTask } from '../../base/background-task.js'
import type { CancelSignal } from '../../base/cancel-signal.js'
import { pause } from '../../base/time/clock.js'
import type { StoreContext } from '../context.js'
import type { IndexFolder } from '../mvcc/index.js'

/** Where and when the key index is saved. */
export interface IndexSaving extends IndexFolder {
  /** Minimum interval between saves. Defaults to 10 s. */
  readonly intervalMs?: number
  /**
   * Minimum number of changes since the last save. Defaults to roughly what startup can read in 0.1
   * s.
   */
  readonly leastChanges?: number
}

export interface IndexSaverParts
  extends Pick<StoreContext, 'state' | 'clock' | 'backgroundTurn' | 'onBackgroundError'> {
  readonly saving: IndexSaving
}

const defaultIntervalMs = 10_000
const defaultLeastChanges = 20_000
/**
 * The pause is this multiple of the last save's duration, which bounds the overhead for large
 * stores.
 */
const pausePerSave = 10

/**
 * Periodically saves the key index to speed up the next startup. Closing the task aborts a save in
 * progress.
 */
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
