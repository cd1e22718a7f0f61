import { getHeapSpaceStatistics } from 'node:v8'
import type { Clock, Timer } from '../../base/time/clock.js'
import { eventLoopBusyMs } from '../../base/time/timers.js'

/** The parts of the JavaScript runtime that {@link collectWhenIdle} needs. */
export interface Collector {
  /** Total time for which the event loop was busy. */
  busyMs(): number
  /** Size of the old generation, including garbage. */
  oldBytes(): number
  /** Collects all garbage and shrinks the heap. */
  collect(): Promise<void>
}

const checkMs = 5000
/** The process is idle if it was busy for less than this since the last check. */
const idleBusyMs = 100
/** Work between two collections. This bounds their share of the CPU time. */
const leastWorkMs = 1000
/** Collecting a larger heap could block the event loop for long enough to cause an election. */
const maxOldBytes = 128 * 1024 * 1024

/**
 * Collects garbage once when the process falls idle after a burst of work. V8 collects as a program
 * allocates, so an idle server would keep the burst's garbage, and the buffers that it refers to.
 * Only for a process that the server owns.
 */
export function collectWhenIdle(clock: Clock, collector: Collector): Timer {
  let busyMs = collector.busyMs()
  let workMs = 0
  const check = () => {
    timer = clock.schedule(checkMs, check)
    const before = busyMs
    busyMs = collector.busyMs()
    if (busyMs - before >= idleBusyMs) {
      workMs += busyMs - before
    } else if (workMs >= leastWorkMs && collector.oldBytes() <= maxOldBytes) {
      workMs = 0
      // Node can be built without the inspector.
      collector.collect().catch(() => timer.cancel())
    }
  }
  let timer = clock.schedule(checkMs, check)
  return { cancel: () => timer.cancel() }
}

const isNode = process.versions.bun === undefined && process.versions.deno === undefined

/** Uses an in-process inspector session, which needs no V8 flag and opens no port. */
export const v8Collector: Collector = {
  // Other runtimes imitate Node's inspector and event loop statistics only in part.
  busyMs: () => (isNode ? eventLoopBusyMs() : 0),
  oldBytes: () =>
    getHeapSpaceStatistics()
      .filter((space) => !space.space_name.startsWith('new_'))
      .reduce((sum, space) => sum + space.space_used_size, 0),
  async collect() {
    const { Session } = await import('node:inspector/promises')
    const session = new Session()
    session.connect()
    try {
      await session.post('HeapProfiler.collectGarbage')
    } finally {
      session.disconnect()
    }
  },
}
