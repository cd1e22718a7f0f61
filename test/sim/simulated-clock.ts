import type { Clock, Timer } from '../../src/base/time/clock.js'

interface Scheduled {
  readonly atMs: number
  readonly order: number
  /** Undefined once cancelled. */
  callback: (() => void) | undefined
}

/**
 * A clock that advances only under test control. Every wait in a simulated run goes through it,
 * which makes runs deterministic.
 */
export class SimulatedClock implements Clock {
  private now = 0
  private order = 0
  /** A min-heap ordered by due time. */
  private timers: Scheduled[] = []
  private deferred: (() => void)[] = []

  nowMs(): number {
    return this.now
  }

  /** The number of pending timers. */
  get waiting(): number {
    return this.timers.filter(({ callback }) => callback !== undefined).length
  }

  schedule(delayMs: number, callback: () => void): Timer {
    const timer: Scheduled = { atMs: this.now + delayMs, order: this.order++, callback }
    this.timers.push(timer)
    siftUp(this.timers)
    return {
      cancel: () => {
        timer.callback = undefined
      },
    }
  }

  /** Runs a callback after the work that is already due. Passed to nodes as `defer`. */
  readonly defer = (callback: () => void): void => {
    this.deferred.push(callback)
  }

  /** Fires timers one at a time until the condition holds. Throws after `limitMs`. */
  async until(condition: () => boolean, limitMs = 60_000): Promise<void> {
    const endMs = this.now + limitMs
    await this.settle()
    while (!condition()) {
      const next = this.timers[0]
      if (next === undefined || next.atMs > endMs)
        throw new Error('timed out waiting for the condition')
      takeFirst(this.timers)
      if (next.callback === undefined) continue
      this.now = Math.max(this.now, next.atMs)
      next.callback()
      await this.settle()
    }
  }

  async advance(durationMs: number): Promise<void> {
    let over = false
    this.schedule(durationMs, () => {
      over = true
    })
    await this.until(() => over, durationMs)
  }

  /** Advances time until the promise settles. */
  async complete<T>(promise: Promise<T>, limitMs = 60_000): Promise<T> {
    let done = false
    const end = () => {
      done = true
    }
    promise.then(end, end)
    await this.until(() => done, limitMs)
    return promise
  }

  /** Drops all pending timers, as when the process dies. */
  dropAll(): void {
    this.timers = []
    this.deferred = []
  }

  private async settle(): Promise<void> {
    do {
      for (const callback of this.deferred.splice(0)) callback()
      await new Promise((resolve) => setImmediate(resolve))
    } while (this.deferred.length > 0)
  }
}

function isBefore(left: Scheduled, right: Scheduled): boolean {
  return left.atMs < right.atMs || (left.atMs === right.atMs && left.order < right.order)
}

/** Restores the heap order after a push. */
function siftUp(timers: Scheduled[]): void {
  let at = timers.length - 1
  const timer = timers[at] as Scheduled
  while (at > 0) {
    const above = (at - 1) >> 1
    const parent = timers[above] as Scheduled
    if (!isBefore(timer, parent)) break
    timers[at] = parent
    at = above
  }
  timers[at] = timer
}

function takeFirst(timers: Scheduled[]): void {
  const last = timers.pop() as Scheduled
  if (timers.length === 0) return
  let at = 0
  for (;;) {
    let below = 2 * at + 1
    if (below >= timers.length) break
    const right = timers[below + 1]
    if (right !== undefined && isBefore(right, timers[below] as Scheduled)) below++
    const child = timers[below] as Scheduled
    if (!isBefore(child, last)) break
    timers[at] = child
    at = below
  }
  timers[at] = last
}
