import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { Job } from '../../../base/async/jobs.js'
import { type Clock, pause } from '../../../base/time/clock.js'

const bytesPerSecond = 4 * 1024 * 1024
/** The scrub pauses after reading this much. */
export const scrubStepBytes = 256 * 1024
/** What opening a file counts as, so that many small files are also read slowly. */
export const scrubFileBytes = 64 * 1024

/** Accounts for bytes read, and pauses to hold the rate. Resolves with false once the scrub stops. */
export type Pace = (bytes: number) => Promise<boolean>

/**
 * Runs the checks that `pass` lists, over and over. A check reports damage itself. One that fails
 * for another reason, such as a lack of file descriptors, is tried again in the next pass.
 */
export function startScrub(clock: Clock, pass: () => Iterable<(pace: Pace) => Promise<void>>): Job {
  let pace: Pace | undefined
  const run = async (closing: CancelSignal): Promise<void> => {
    pace ??= pacer(clock, closing)
    for (const check of pass()) {
      await check(pace).catch(() => {})
      if (closing.aborted) return
    }
  }
  return new Job('scrubbing partition files', { clock, run })
}

function pacer(clock: Clock, closing: CancelSignal): Pace {
  let owedBytes = 0
  return async (bytes) => {
    owedBytes += bytes
    if (owedBytes >= scrubStepBytes) {
      await pause(clock, (owedBytes / bytesPerSecond) * 1000, closing)
      owedBytes = 0
    }
    return !closing.aborted
  }
}
