import type { Clock, Timer } from '../../../src/base/time/clock.js'

/** The maximum initial offset of a machine's clock. */
const largestStartMs = 1_000_000

/**
 * One incarnation of a member's process. Every callback goes through it, so that no code runs after
 * the process stops, and so that it can be paused while the others continue.
 */
export class SimulatedProcess implements Clock {
  private ended = false
  private held: (() => void)[] | undefined
  private readonly startMs: number

  /**
   * `number` gives each process a different clock, so that none can rely on another's. `rate` is
   * the clock's speed relative to simulated time.
   */
  constructor(
    private readonly clock: Clock & { defer(callback: () => void): void },
    number: number,
    private readonly rate = 1,
  ) {
    this.startMs = (number * 7919) % largestStartMs
  }

  get alive(): boolean {
    return !this.ended
  }

  get isPaused(): boolean {
    return this.held !== undefined
  }

  nowMs(): number {
    return this.clock.nowMs() * this.rate + this.startMs
  }

  schedule(delayMs: number, callback: () => void): Timer {
    return this.clock.schedule(delayMs / this.rate, () => this.run(callback))
  }

  readonly defer = (callback: () => void): void => {
    this.clock.defer(() => this.run(callback))
  }

  readonly nextTurn = (): Promise<void> => new Promise((resolve) => this.defer(resolve))

  /** Runs a callback now, on resume if the process is paused, or never if it has stopped. */
  run(callback: () => void): void {
    if (this.ended) return
    if (this.held === undefined) callback()
    else this.held.push(callback)
  }

  /** Freezes the process while time continues, as with swapping or SIGSTOP. */
  pause(): void {
    this.held ??= []
  }

  /** Runs the queued callbacks in order, each in a separate event-loop turn. */
  resume(): void {
    const held = this.held ?? []
    this.held = undefined
    for (const callback of held) this.clock.schedule(0, () => this.run(callback))
  }

  end(): void {
    this.ended = true
    this.held = undefined
  }
}
