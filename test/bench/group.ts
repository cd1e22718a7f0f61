import type { BenchSubject } from './bench-subjects.js'
import type { LoadGenerator } from './load/generator.js'
import type { Step } from './measurement.js'

/** What it takes to start servers and put load on them. */
export interface Setup {
  readonly subject: BenchSubject
  /** An empty folder, which is deleted after the servers have stopped. */
  readonly folder: string
  readonly generator: LoadGenerator
}

export interface Servers extends AsyncDisposable {
  readonly pids: readonly number[]
}

/** Steps that run on the same kind of servers. */
export interface Group<Opened extends Servers = Servers> {
  /**
   * How long servers live:
   * - `measurement`: for one round of one step.
   * - `round`: for one round of all steps, in order. Only one subject runs at a time.
   * - `group`: for all steps and rounds. Only a step's first round warms up until it is steady.
   */
  readonly lifetime: 'measurement' | 'round' | 'group'
  readonly steps: readonly Step<Opened>[]
  open(setup: Setup): Promise<Opened>
  /** Returns the reason why the steps cannot run, if any. They are then omitted rather than failed. */
  obstacle?(subject: BenchSubject): string | undefined | Promise<string | undefined>
}

/** A group of steps that start their own servers, or need none. */
export function standalone(steps: readonly Step<Setup>[]): Group<Setup & Servers> {
  return {
    lifetime: 'measurement',
    steps,
    open: async (setup) => ({ ...setup, pids: [], [Symbol.asyncDispose]: async () => {} }),
  }
}
