import { isServing, type MemberFailure } from '../fleet/member-status.js'
import type { Checkup } from './checkup.js'

/** The same cause takes a little more or less time to stop each run. */
const slack = { factor: 1.25, ms: 2000 }

type State =
  | { readonly kind: 'none' }
  /** The program has failed in a trial, and now runs with the stable values. */
  | {
      readonly kind: 'running'
      readonly trial: number
      readonly reason: string
      readonly dueMs: number
    }
  | { readonly kind: 'done'; readonly failure: MemberFailure }

/** An instance's last failure in a trial, and the start with the stable values that it is compared with. */
export class ControlRun {
  #state: State = { kind: 'none' }
  /** How long the last start with the stable values took. */
  #usualMs: number | undefined

  get failure(): MemberFailure | undefined {
    const state = this.#state
    if (state.kind === 'none') return undefined
    if (state.kind === 'done') return state.failure
    return { trial: state.trial, reason: state.reason }
  }

  get isRunning(): boolean {
    return this.#state.kind === 'running'
  }

  /** While it runs, how long it should take. A much slower start has been waiting for something else. */
  get expectedMs(): number | undefined {
    return this.#state.kind === 'running' ? this.#usualMs : undefined
  }

  failureIn(trial: { readonly id: number } | undefined): MemberFailure | undefined {
    const { failure } = this
    return failure?.trial === trial?.id ? failure : undefined
  }

  /** @param livedMs how long the failed run lasted. A program can be ready before it gives up on a database. */
  begin(trial: number, reason: string, livedMs: number): void {
    this.#state = {
      kind: 'running',
      trial,
      reason,
      dueMs: livedMs && livedMs * slack.factor + slack.ms,
    }
  }

  /** Records a failure that gets no control run. */
  skip(failure: MemberFailure): void {
    this.#state = { kind: 'done', failure }
  }

  /** Takes the health of each program that has the stable values. */
  observe(checkup: Checkup): void {
    const serves = isServing(checkup)
    if (serves) this.#usualMs = checkup.startMs
    if (this.#state.kind !== 'running') return
    const hasLasted = checkup.health === 'proven' || checkup.livedMs >= this.#state.dueMs
    if (serves && checkup.isHealthy && hasLasted) this.end(false)
    else if (checkup.isSlow || checkup.health === 'down') this.end(true)
  }

  /** Does nothing unless it is running. */
  end(stableFailsToo: boolean): void {
    if (this.#state.kind !== 'running') return
    const { trial, reason } = this.#state
    this.#state = { kind: 'done', failure: { trial, reason, stableFailsToo } }
  }
}
