import { maxStallMs } from '../../src/archive/snapshots/stall-limit.js'
import type { Clock } from '../../src/base/time/clock.js'
import { recordsWaitMs } from '../../src/extras/backup/scheduled-backups.js'
import type { FakeClock } from './fake-clock.js'

/** Omits the stall timers of scheduled backups, so that one timer means that they are idle. */
export function withoutStallTimer(clock: FakeClock): Clock {
  return {
    nowMs: () => clock.nowMs(),
    schedule: (delayMs, callback) =>
      [maxStallMs, recordsWaitMs].includes(delayMs)
        ? { cancel: () => {} }
        : clock.schedule(delayMs, callback),
  }
}
