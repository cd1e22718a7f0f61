import { constants } from 'node:os'
import type { Clock } from '../../../base/time/clock.js'
import { QuietPeriod } from '../../../client/config/quiet-period.js'
import type { Readiness } from '../../../client/rollout/readiness.js'
import type { Rolling } from '../../../client/rollout/rolling.js'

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
  /** Present exactly if `onChange` is `rolling`. */
  readonly rolling?: Rolling<Environment> | undefined
  /** The program is ready with the variables of this offer, or has completed with them. */
  readonly onApplied?: (environment: Environment) => void
  /** Without `rolling`, the program has failed before it was ready. The reason quotes no value. */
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
  /** Set while waiting for a turn. */
  #queued: AbortController | undefined

  constructor(options: SupervisorOptions) {
    this.#options = options
    this.#quiet = new QuietPeriod(options.clock, () => {
      this.#wanted = this.#offered
      this.apply()
    })
  }

  /**
   * Starts the program with the offered environment, and resolves with its exit code once it exits
   * other than for a restart.
   * @param first what a rolling instance starts with instead
   */
  async run(first?: Environment): Promise<number> {
    const { rolling, killsAfterStop } = this.#options
    this.#next = first
    this.#wanted = this.#offered
    for (;;) {
      this.#applied = this.#next ?? this.#wanted
      this.#next = undefined
      this.#isUnprobed = false
      this.#program = this.#options.spawn(this.#applied)
      rolling?.started()
      if (this.#program.hasStarted) this.#startTrial(this.#program)
      const code = await this.#program.exited
      const wasTerminated = this.#terminated !== undefined
      this.#leaveQueue()
      if (!wasTerminated) this.#judgeExit(this.#program, code)
      if (!wasTerminated && this.#program.hasOrphans) {
        this.#terminate(this.#program, this.#stoppedBy === undefined || killsAfterStop)
      }
      await this.#terminated
      this.#terminated = undefined
      const isRestart = rolling === undefined ? wasTerminated : this.#next !== undefined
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
    if (this.#program !== undefined) this.#quiet.touch()
  }

  /** Drops the pending change, which was only a step on the way to an unusable state. */
  withdraw(): void {
    this.#quiet.cancel()
  }

  /** Handles a signal that this process received. */
  receive(signal: NodeJS.Signals): void {
    if (stopRequests.includes(signal)) {
      this.#stoppedBy = signal
      if (this.#options.isProbeMissing?.()) this.#options.rolling?.abandon()
      this.#options.rolling?.stop()
      this.#leaveQueue()
    }
    this.#requestedCodes.add(128 + constants.signals[signal])
    // Many programs take a second SIGTERM as a request to skip their cleanup.
    if (signal !== 'SIGTERM' || this.#terminated === undefined) this.#program?.forward(signal)
  }

  /** Stops the program for the rollout, and then starts `next` or else exits. */
  replace(next: Environment | undefined): void {
    if (this.#program === undefined || this.#terminated !== undefined) return
    this.#next = next
    this.#leaveQueue()
    this.#terminate(this.#program, true)
  }

  /** Applies the wanted environment, if the program is free to take it. */
  apply(): void {
    const { onChange, rolling, report } = this.#options
    const program = this.#program
    // A restart that is under way picks up the change.
    if (program === undefined || this.#terminated !== undefined) return
    // The other instances wait for the outcome of a trial, so a rollout does not cut it short.
    if (rolling && this.#trial && !this.#queued && !rolling.interrupt(this.#wanted)) return
    const names = changedNames(this.#applied, this.#wanted).join(', ')
    if (names === '') {
      this.#leaveQueue()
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
    } else if (rolling === undefined) {
      this.#restart(program, this.#wanted)
    } else if (this.#queued === undefined) {
      report(`waiting for a turn: changed ${names}`)
      this.#queued = new AbortController()
      const onTurn = (change: Environment): void => {
        this.#queued = undefined
        this.#next = change
        this.#restart(program, change)
      }
      void rolling.take(() => this.#wanted, this.#queued.signal, onTurn)
    } else rolling.reconsider(this.#wanted)
  }

  #restart(program: Program, environment: Environment): void {
    const { report, onRestart } = this.#options
    report(`restarting: changed ${changedNames(this.#applied, environment).join(', ')}`)
    onRestart?.()
    this.#terminate(program, true)
  }

  #startTrial(program: Program): void {
    const { readiness, rolling } = this.#options
    const tried = this.#applied
    if (readiness === undefined) {
      this.#pass(tried)
      return
    }
    this.#trial = new AbortController()
    const { signal } = this.#trial
    const onOverdue = (reason: string): void => {
      if (this.#stoppedBy !== undefined) return
      if (this.#options.isProbeMissing?.()) this.#blameProbe()
      else if (rolling) rolling.overdue(reason)
      else this.#fail(reason)
    }
    void readiness(tried, signal, onOverdue).then(() => {
      if (signal.aborted) return
      this.#trial = undefined
      // A program that is shutting down proves nothing.
      if (this.#stoppedBy !== undefined) return
      const wasSignaled = changedNames(tried, this.#applied).length > 0
      this.#pass(wasSignaled ? tried : this.#applied)
      if (wasSignaled) this.#startTrial(program)
      else if (this.#wanted !== this.#applied) this.apply()
    })
  }

  #blameProbe(): void {
    const { rolling, report } = this.#options
    report(missingProbeProblem)
    this.#isUnprobed = true
    if (rolling === undefined) return
    // An instance that can never be ready would hold up its fleet.
    rolling.abandon()
    this.replace(undefined)
  }

  /** Handles an exit that this supervisor did not cause. */
  #judgeExit({ hasStarted }: Program, code: number): void {
    const wasReady = hasStarted && this.#trial === undefined
    this.#endTrial()
    if (this.#stoppedBy !== undefined || this.#requestedCodes.has(code)) return
    const isFailure = this.#options.rolling?.minds(code) ?? (!wasReady && code !== 0)
    const when = wasReady ? 'within a minute of its start' : 'before it was ready'
    if (!hasStarted) this.#fail('the program could not be started')
    else if (isFailure) this.#fail(`the program exited with code ${code} ${when}`)
    else if (!wasReady) this.#pass(this.#applied)
    else if (code === 0) this.#options.rolling?.finished()
  }

  #pass(environment: Environment): void {
    this.#isUnprobed = false
    if (this.#options.rolling?.ready(environment) === false) return
    this.#options.onApplied?.(environment)
  }

  #fail(reason: string): void {
    const { rolling, onFailed } = this.#options
    if (rolling) this.#next = rolling.failed(reason)
    else if (!this.#isUnprobed) onFailed?.(this.#applied, reason)
  }

  #endTrial(): void {
    this.#trial?.abort()
    this.#trial = undefined
  }

  #leaveQueue(): void {
    this.#queued?.abort()
    this.#queued = undefined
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
