import { nextTurn as nextTurnOfProcess } from '../../base/time/timers.js'
import type { ScanPriority } from './engine.js'

/** About a millisecond of work. */
const rowsBetweenPauses = 1024
/** Tasks of higher priority that may overtake a waiting background task. */
const maxOvertakes = 16

/**
 * Makes in-memory scans yield periodically so that they do not block the event loop. All scans of
 * an engine share one pacer.
 */
export class ScanPacer {
  readonly #nextTurn: () => Promise<void>
  #rowsSincePause = 0

  /** `nextTurn` yields to the event loop. */
  constructor(nextTurn: () => Promise<void> = nextTurnOfProcess) {
    this.#nextTurn = nextTurn
  }

  /**
   * Call with the number of rows just read. Returns a promise to await if the scan should yield.
   */
  pauseAfter(rows: number): Promise<void> | undefined {
    this.#rowsSincePause += rows
    if (this.#rowsSincePause < rowsBetweenPauses) return undefined
    this.#rowsSincePause = 0
    return this.#nextTurn()
  }
}

/**
 * Runs one task at a time, by priority and then FIFO. Long scans are split into small tasks so that
 * they interleave and leave threads free for writes. A background task is overtaken at most 16
 * times.
 */
export class TaskQueue {
  #busy = false
  #overtakes = 0
  readonly #waiting: Record<ScanPriority, (() => void)[]> = { start: [], read: [], background: [] }

  async run<T>(task: () => Promise<T>, priority: ScanPriority = 'read'): Promise<T> {
    if (this.#busy) await new Promise<void>((resolve) => this.#waiting[priority].push(resolve))
    this.#busy = true
    try {
      return await task()
    } finally {
      const next = this.#next()
      if (next === undefined) this.#busy = false
      else next()
    }
  }

  #next(): (() => void) | undefined {
    const { start, read, background } = this.#waiting
    const foreground = start.length > 0 ? start : read
    if (foreground.length === 0 || (background.length > 0 && this.#overtakes >= maxOvertakes)) {
      this.#overtakes = 0
      return background.shift() ?? foreground.shift()
    }
    if (background.length > 0) this.#overtakes++
    return foreground.shift()
  }
}
