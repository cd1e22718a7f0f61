import type { Clock } from '../../../base/time/clock.js'
import { QuietPeriod } from '../quiet-period.js'

export type Environment = ReadonlyMap<string, string>

/** A started program. */
export interface Program {
  /** Resolves with the exit code, which is 128 plus the number of a fatal signal. */
  readonly exited: Promise<number>
  /** False if it could not be executed. */
  readonly hasStarted: boolean
  /** After the exit, whether it has left processes that {@link terminate} should stop. */
  readonly hasOrphans: boolean
  /** Passes on a signal that this process received, unless the program received it too. */
  forward(signal: NodeJS.Signals): void
  signal(signal: NodeJS.Signals): void
  /** Sends SIGTERM, and resolves once the program and its descendants have exited. */
  terminate(): Promise<void>
  /** Whether {@link terminate} has yet to reach a descendant, because its parent is still running. */
  readonly hasUnsignaled: boolean
  /** Sends SIGTERM to those descendants. */
  terminateDescendants(): void
  /** Sends SIGKILL to whatever {@link terminate} is waiting for. */
  kill(): void
}

export type OnChange = 'restart' | 'none' | { readonly signal: NodeJS.Signals }

export interface SupervisorOptions {
  readonly clock: Clock
  readonly onChange: OnChange
  /** The time between SIGTERM and SIGKILL. */
  readonly killTimeoutMs: number
  /** Whether the timeout also applies to orphans after a stop request, whose sender may allow longer. */
  readonly killsAfterStop: boolean
  readonly spawn: (environment: Environment) => Program
  readonly report: (message: string) => void
  /** The program was started with this offer, was signaled about it, or already has its variables. */
  readonly onApplied?: (environment: Environment) => void
  /** The program is about to be stopped for a restart. */
  readonly onRestart?: () => void
}

export const stopRequests: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT', 'SIGQUIT']

/** Runs one instance of a program at a time, and applies changes of its configuration. */
export class Supervisor {
  readonly #options: SupervisorOptions
  readonly #quiet: QuietPeriod
  #program: Program | undefined
  /** What the program was last started with or signaled about. */
  #applied: Environment = new Map()
  #offered: Environment = new Map()
  /** The last offer that outlasted the quiet period. */
  #wanted: Environment = new Map()
  /** Set during a restart, and while orphans are being stopped. */
  #terminated: Promise<void> | undefined
  #stoppedBy: NodeJS.Signals | undefined

  constructor(options: SupervisorOptions) {
    this.#options = options
    this.#quiet = new QuietPeriod(options.clock, () => this.#apply())
  }

  /**
   * Starts the program with the offered environment, and resolves with its exit code once it exits
   * other than for a restart.
   */
  async run(): Promise<number> {
    this.#wanted = this.#offered
    for (;;) {
      this.#applied = this.#wanted
      this.#program = this.#options.spawn(this.#applied)
      if (this.#program.hasStarted) this.#options.onApplied?.(this.#applied)
      const code = await this.#program.exited
      const isRestart = this.#terminated !== undefined
      if (!isRestart && this.#program.hasOrphans) {
        this.#terminate(
          this.#program,
          this.#stoppedBy === undefined || this.#options.killsAfterStop,
        )
      }
      await this.#terminated
      this.#terminated = undefined
      if (isRestart && this.#stoppedBy === undefined) continue
      this.#program = undefined
      this.#quiet.cancel()
      return code
    }
  }

  /** Sets the environment, which a running program gets after the quiet period. */
  offer(environment: Environment): void {
    this.#offered = environment
    if (this.#program !== undefined) this.#quiet.touch()
  }

  /** Drops the pending change, which was only a step on the way to an unusable state. */
  withdraw(): void {
    this.#quiet.cancel()
  }

  /** Handles a signal that this process received. */
  receive(signal: NodeJS.Signals): void {
    if (stopRequests.includes(signal)) this.#stoppedBy = signal
    // Many programs take a second SIGTERM as a request to skip their cleanup.
    if (signal !== 'SIGTERM' || this.#terminated === undefined) this.#program?.forward(signal)
  }

  #apply(): void {
    const { onChange, report, onApplied, onRestart } = this.#options
    const program = this.#program
    if (program === undefined) return
    this.#wanted = this.#offered
    // A restart that is under way picks up the change.
    if (this.#terminated !== undefined) return
    const names = changedNames(this.#applied, this.#wanted).join(', ')
    if (names === '') onApplied?.(this.#wanted)
    if (names === '' || onChange === 'none') return
    if (onChange !== 'restart') {
      report(`sending ${onChange.signal}: changed ${names}`)
      this.#applied = this.#wanted
      program.signal(onChange.signal)
      onApplied?.(this.#applied)
    } else if (this.#stoppedBy !== undefined) {
      report(`not restarting after ${this.#stoppedBy}: changed ${names}`)
    } else {
      report(`restarting: changed ${names}`)
      onRestart?.()
      this.#terminate(program, true)
    }
  }

  #terminate(program: Program, mayKill: boolean): void {
    const { clock, killTimeoutMs, report } = this.#options
    const overdue = `the program is still running ${killTimeoutMs / 1000} s after SIGTERM`
    const kill = (): void => {
      report(`${overdue}; sending SIGKILL`)
      program.kill()
    }
    let timer = clock.schedule(killTimeoutMs, () => {
      if (!mayKill) return report(`${overdue}; waiting, because --kill-timeout is not set`)
      if (!program.hasUnsignaled) return kill()
      // A shell defers its trap until the service exits. Any earlier, this would cut short a server
      // that is draining its workers.
      report(`${overdue}; sending SIGTERM to its descendants (a start script should use exec)`)
      program.terminateDescendants()
      timer = clock.schedule(killTimeoutMs, kill)
    })
    this.#terminated = program.terminate().finally(() => timer.cancel())
  }
}

function changedNames(before: Environment, after: Environment): string[] {
  const names = new Set([...before.keys(), ...after.keys()])
  return [...names].filter((name) => before.get(name) !== after.get(name))
}
