import { constants } from 'node:os'
import type { Clock } from '../../base/time/clock.js'
import type { Follower } from '../rollout/follower.js'
import type { Readiness } from '../rollout/readiness.js'
import { QuietPeriod } from '../source/quiet-period.js'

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

export type OnChange = 'restart' | 'rolling' | 'none' | { readonly signal: NodeJS.Signals }

export interface SupervisorOptions {
  readonly clock: Clock
  readonly onChange: OnChange
  /** The time between SIGTERM and SIGKILL. */
  readonly killTimeoutMs: number
  /** Whether the timeout also applies to orphans after a stop request, whose sender may allow longer. */
  readonly killsAfterStop: boolean
  readonly spawn: (environment: Environment) => Program
  readonly report: (message: string) => void
  /** Without it, a program is ready as soon as it has been started or signaled. */
  readonly readiness?: Readiness<Environment> | undefined
  /** Whether the probe cannot be run at all, so that a start says nothing about its values. */
  readonly isProbeMissing?: () => boolean
  /** Present exactly if `onChange` is `rolling`. It then probes the program, and chooses its values. */
  readonly follower?:
    | Pick<Follower<Environment>, 'started' | 'failed' | 'completed' | 'stop'>
    | undefined
  /** The program is ready with the variables of this offer, or has completed with them. */
  readonly onApplied?: (environment: Environment) => void
  /** The program has failed before it was ready. The reason quotes no value. */
  readonly onFailed?: (environment: Environment, reason: string) => void
  /** The program is about to be stopped for a restart. */
  readonly onRestart?: () => void
}

export const stopRequests: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT', 'SIGQUIT']

const missingProbeProblem =
  '--ready: the command was not found or is not executable; correct the command line'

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
  /** The exit codes that the forwarded signals would cause. */
  readonly #requestedCodes = new Set<number>()
  /** Set until the program is ready. */
  #trial: AbortController | undefined
  /** The probe was still missing when the trial timed out. */
  #isUnprobed = false
  /** In a rollout, what to start once the program has exited. */
  #next: Environment | undefined

  constructor(options: SupervisorOptions) {
    this.#options = options
    this.#quiet = new QuietPeriod(options.clock, () => {
      this.#wanted = this.#offered
      this.#apply()
    })
  }

  /** Whether this process has been asked to stop. */
  get wasStopped(): boolean {
    return this.#stoppedBy !== undefined
  }

  /**
   * Starts the program with the offered environment, and resolves with its exit code once it exits
   * other than for a restart.
   * @param first what a rolling instance starts with instead
   */
  async run(first?: Environment): Promise<number> {
    const { follower, killsAfterStop } = this.#options
    // A rollout may have replaced the first values already.
    this.#next ??= first
    this.#wanted = this.#offered
    for (;;) {
      this.#applied = this.#next ?? this.#wanted
      this.#next = undefined
      this.#isUnprobed = false
      this.#program = this.#options.spawn(this.#applied)
      if (this.#program.hasStarted && follower) follower.started()
      else if (this.#program.hasStarted) this.#startTrial(this.#program)
      const code = await this.#program.exited
      const wasTerminated = this.#terminated !== undefined
      if (!wasTerminated) this.#judgeExit(this.#program, code)
      if (!wasTerminated && this.#program.hasOrphans) {
        this.#terminate(this.#program, this.#stoppedBy === undefined || killsAfterStop)
      }
      await this.#terminated
      this.#terminated = undefined
      const isRestart = follower === undefined ? wasTerminated : this.#next !== undefined
      if (isRestart && this.#stoppedBy === undefined) continue
      this.#program = undefined
      this.#quiet.cancel()
      // A program that never became ready has failed, however politely it shuts down.
      return wasTerminated && this.#stoppedBy === undefined ? code || 1 : code
    }
  }

  /** Sets the environment, which a running program gets after the quiet period. */
  offer(environment: Environment): void {
    this.#offered = environment
    if (this.#program !== undefined && this.#options.follower === undefined) this.#quiet.touch()
  }

  /** Drops the pending change, which was only a step on the way to an unusable state. */
  withdraw(): void {
    this.#quiet.cancel()
  }

  /** Handles a signal that this process received. */
  receive(signal: NodeJS.Signals): void {
    if (stopRequests.includes(signal)) {
      this.#stoppedBy = signal
      this.#options.follower?.stop(this.#options.isProbeMissing?.())
    }
    this.#requestedCodes.add(128 + constants.signals[signal])
    // Many programs take a second SIGTERM as a request to skip their cleanup.
    if (signal !== 'SIGTERM' || this.#terminated === undefined) this.#program?.forward(signal)
  }

  /** Restarts the program with the values that a rollout has chosen. */
  replace(next: Environment): void {
    this.#next = next
    if (this.#program === undefined || this.#terminated !== undefined) return
    this.#restart(this.#program, next)
  }

  /** Returns whether the probe cannot be run. A rolling instance then exits, or it would hold up its fleet. */
  blameProbe(): boolean {
    const { follower, isProbeMissing, report } = this.#options
    if (!isProbeMissing?.()) return false
    report(missingProbeProblem)
    this.#isUnprobed = true
    follower?.stop(true)
    if (follower && this.#program && !this.#terminated) this.#terminate(this.#program, true)
    return true
  }

  /** Applies the wanted environment, if the program is free to take it. */
  #apply(): void {
    const { onChange, report } = this.#options
    const program = this.#program
    // A restart that is under way picks up the change.
    if (program === undefined || this.#terminated !== undefined) return
    const names = changedNames(this.#applied, this.#wanted).join(', ')
    if (names === '') {
      this.#applied = this.#wanted
      if (this.#trial === undefined) this.#pass(this.#applied)
    }
    if (names === '' || onChange === 'none') return
    if (typeof onChange === 'object') {
      report(`sending ${onChange.signal}: changed ${names}`)
      this.#applied = this.#wanted
      program.signal(onChange.signal)
      if (this.#trial === undefined) this.#startTrial(program)
    } else if (this.#stoppedBy !== undefined) {
      report(`not restarting after ${this.#stoppedBy}: changed ${names}`)
    } else this.#restart(program, this.#wanted)
  }

  #restart(program: Program, environment: Environment): void {
    const { report, onRestart } = this.#options
    report(`restarting: changed ${changedNames(this.#applied, environment).join(', ')}`)
    onRestart?.()
    this.#terminate(program, true)
  }

  #startTrial(program: Program): void {
    const { readiness } = this.#options
    const tried = this.#applied
    if (readiness === undefined) {
      this.#pass(tried)
      return
    }
    this.#trial = new AbortController()
    const { signal } = this.#trial
    const onOverdue = (reason: string): void => {
      if (this.#stoppedBy === undefined && !this.blameProbe()) this.#fail(reason)
    }
    void readiness(tried, signal, onOverdue).then(() => {
      if (signal.aborted) return
      this.#trial = undefined
      // A program that is shutting down proves nothing.
      if (this.#stoppedBy !== undefined) return
      const wasSignaled = changedNames(tried, this.#applied).length > 0
      this.#pass(wasSignaled ? tried : this.#applied)
      if (wasSignaled) this.#startTrial(program)
      else if (this.#wanted !== this.#applied) this.#apply()
    })
  }

  /** Handles an exit that this supervisor did not cause. */
  #judgeExit({ hasStarted }: Program, code: number): void {
    const { follower } = this.#options
    const wasReady = hasStarted && this.#trial === undefined
    this.#endTrial()
    if (this.#stoppedBy !== undefined || this.#requestedCodes.has(code)) return
    const when = follower ? '' : ' before it was ready'
    const reason = hasStarted
      ? `the program exited with code ${code}${when}`
      : 'the program could not be started'
    const isFailure = !hasStarted || code !== 0
    if (follower) {
      this.#next = (isFailure ? follower.failed(reason) : follower.completed())?.values
      if (this.#next === undefined) follower.stop()
    } else if (!wasReady && isFailure) this.#fail(reason)
    else if (!wasReady) this.#pass(this.#applied)
  }

  #pass(environment: Environment): void {
    this.#isUnprobed = false
    this.#options.onApplied?.(environment)
  }

  #fail(reason: string): void {
    if (!this.#isUnprobed) this.#options.onFailed?.(this.#applied, reason)
  }

  #endTrial(): void {
    this.#trial?.abort()
    this.#trial = undefined
  }

  #terminate(program: Program, mayKill: boolean): void {
    const { clock, killTimeoutMs, report } = this.#options
    this.#endTrial()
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

export function changedNames(before: Environment, after: Environment): string[] {
  const names = new Set([...before.keys(), ...after.keys()])
  return [...names].filter((name) => before.get(name) !== after.get(name))
}
