import type { Checkup } from './checkup.js'
import { isServing, type MemberFailure } from './state/member-status.js'

type State =
  | { readonly kind: 'none' }
  /** The program has failed in a trial, and is starting with the stable values. */
  | { readonly kind: 'running'; readonly trial: number; readonly reason: string }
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
    return { trial: state.trial, reason: state.reason, stableFailsToo: false }
  }

  /** While it runs, how long it should take. A much slower start has been waiting for something else. */
  get expectedMs(): number | undefined {
    return this.#state.kind === 'running' ? this.#usualMs : undefined
  }

  failureIn(trial: { readonly id: number } | undefined): MemberFailure | undefined {
    const { failure } = this
    return failure?.trial === trial?.id ? failure : undefined
  }

  begin(trial: number, reason: string): void {
    this.#state = { kind: 'running', trial, reason }
  }

  /** Records a failure that gets no control run. */
  skip(failure: MemberFailure): void {
    this.#state = { kind: 'done', failure }
  }

  /** Takes the health of each program that has the stable values. */
  observe(checkup: Checkup): void {
    const serves = isServing(checkup)
    if (serves) this.#usualMs = checkup.startMs
    if (serves || checkup.isSlow || checkup.health === 'down') this.end(!serves)
  }

  /** Does nothing unless it is running. */
  end(stableFailsToo: boolean): void {
    if (this.#state.kind !== 'running') return
    const { trial, reason } = this.#state
    this.#state = { kind: 'done', failure: { trial, reason, stableFailsToo } }
  }
}
