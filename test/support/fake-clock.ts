import type { Clock, Timer } from '../../src/base/time/clock.js'

interface Scheduled {
  readonly atMs: number
  readonly callback: () => void
}

/** A clock that moves only when a test calls {@link advance}. */
export class FakeClock implements Clock {
  private readonly timers = new Set<Scheduled>()
  private currentMs = 0
  longestDelayMs = 0

  get timerCount(): number {
    return this.timers.size
  }

  nowMs(): number {
    return this.currentMs
  }

  schedule(delayMs: number, callback: () => void): Timer {
    this.longestDelayMs = Math.max(this.longestDelayMs, delayMs)
    const timer = { atMs: this.currentMs + delayMs, callback }
    this.timers.add(timer)
    return { cancel: () => this.timers.delete(timer) }
  }

  /** Advances the time, fires the due timers in order, and waits for pending promises to settle. */
  async advance(byMs: number): Promise<void> {
    const endMs = this.currentMs + byMs
    for (;;) {
      const next = this.earliest()
      if (next === undefined || next.atMs > endMs) break
      this.currentMs = Math.max(this.currentMs, next.atMs)
      this.timers.delete(next)
      next.callback()
      await settled()
    }
    this.currentMs = endMs
    await settled()
  }

  private earliest(): Scheduled | undefined {
    let earliest: Scheduled | undefined
    for (const timer of this.timers) {
      if (earliest === undefined || timer.atMs < earliest.atMs) earliest = timer
    }
    return earliest
  }
}

/** Resolves once all promises that do not wait for I/O or timers have settled. */
export async function settled(): Promise<void> {
  await new Promise<void>((resolve) => setImmediate(resolve))
}
