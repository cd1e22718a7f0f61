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
/** A shorter pause is taken to lie between two bursts of the same load. */
const longIdleMs = 5 * 60_000
/** Work between two collections. This bounds their share of the CPU time. */
const leastWorkMs = 1000
/** Deleted keys leave the index only after its next save, which can be long after the compaction. */
const leastFreedDeletions = 100_000
/** Collecting a larger heap could block the event loop for long enough to cause an election. */
const maxOldBytes = 128 * 1024 * 1024

/**
 * Collects garbage in a process that has fallen idle after a burst of work. V8 collects as a program
 * allocates, so an idle server would keep the burst's garbage, and the buffers that it refers to.
 *
 * A forced collection also discards optimized code, and the next burst takes about twice the CPU time
 * while V8 compiles it again. So it waits for a long pause, unless a compaction has just freed data.
 * Only for a process that the server owns.
 */
export function collectWhenIdle(
  clock: Clock,
  collector: Collector,
  store?: { readonly compactedRevision: number; readonly freedDeletions: number },
): Timer {
  let busyMs = 0
  let workMs = 0
  let idleMs = 0
  let compactedRevision = store?.compactedRevision
  let freedDeletions = store?.freedDeletions ?? 0
  const check = () => {
    timer = clock.schedule(checkMs, check)
    const before = busyMs
    busyMs = collector.busyMs()
    if (busyMs - before >= idleBusyMs) {
      workMs += busyMs - before
      idleMs = 0
      return
    }
    idleMs += checkMs
    const isDue = idleMs >= longIdleMs || store?.compactedRevision !== compactedRevision
    compactedRevision = store?.compactedRevision
    const freed = (store?.freedDeletions ?? 0) - freedDeletions
    freedDeletions += freed
    const isWorthwhile = (isDue && workMs >= leastWorkMs) || freed >= leastFreedDeletions
    if (!isWorthwhile || collector.oldBytes() > maxOldBytes) return
    workMs = 0
    // Node can be built without the inspector.
    collector.collect().catch(() => timer.cancel())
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
