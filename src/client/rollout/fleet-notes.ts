import type { PrefixSnapshot } from '../config/prefix-snapshot.js'
import type { Identity } from './reporter.js'
import type { Rollout, Turn } from './rollout.js'
import { stateOf } from './state/instance-report.js'
import type { RolloutEvent } from './state/rollout-machine.js'
import type { Attempt, Candidate, Verdict } from './state/rollout-record.js'

export interface NotesOptions<Values> {
  readonly rollout: Rollout
  readonly identity: Identity
  sourceOf(values: Values): PrefixSnapshot
}

export interface Failure {
  readonly reason: string
  readonly wasReady: boolean
}

/** Tells the fleet how one instance's attempts end, and holds its turn until then. */
export class FleetNotes<Values> {
  readonly #options: NotesOptions<Values>
  turn: Turn | undefined
  /** The values that this host's next start would try, because its last good ones have failed. */
  #stranded: Values | undefined
  #lapses = 0

  constructor(options: NotesOptions<Values>) {
    this.#options = options
  }

  /** Ends the turn. */
  ready(values: Values, how: Omit<Extract<RolloutEvent, { type: 'ready' }>, 'type'>): void {
    this.#note(values, { type: 'ready', ...how })
    if (this.#stranded && how.isFallback) {
      this.#note(this.#stranded, { type: 'stranded', host: undefined })
      this.#stranded = undefined
    }
    this.#endTurn()
  }

  settled(values: Values): void {
    this.#note(values, { type: 'settled' })
  }

  failed(values: Values, failure: Failure): void {
    this.#note(values, { type: 'failed', verdict: this.#verdictOn(failure) })
  }

  /** The last good values have failed, so this host's next start should try the skipped ones first. */
  stranded(skipped: Values): void {
    this.#note(skipped, { type: 'stranded', host: this.#options.identity.host })
    this.#stranded = skipped
  }

  /** Records an unfinished attempt with values that have been ready. */
  lapsed(values: Values): void {
    const { host, pid, nonce } = this.#options.identity
    const attempt = { id: `${nonce}-${++this.#lapses}`, host, pid, phase: 'stopped' } as const
    this.#note(values, { type: 'lapsed', attempt })
  }

  /** A start that looked bad has been stopped. */
  stopped(values: Values, afterMs: number): void {
    const { host, pid, nonce } = this.#options.identity
    const attempt: Attempt = this.turn?.attempt ?? { id: nonce, host, pid, phase: 'start' }
    this.#note(values, { type: 'stopped', attempt, afterMs })
  }

  /** The attempt of this turn, if any, says nothing about its values. */
  withdraw(values: Values, turn: Turn | undefined): void {
    if (turn) this.#note(values, { type: 'withdrawn', id: turn.attempt.id })
  }

  giveUpTurn(values: Values): void {
    this.withdraw(values, this.turn)
    this.#endTurn()
  }

  /** What {@link failed} would say, for a later process to pass on. */
  ifFailed(values: Values, failure: Failure): Candidate {
    return { ...this.#candidateOf(values), verdict: this.#verdictOn(failure) }
  }

  /** What {@link stranded} would say, for a later process to pass on. */
  ifStranded(skipped: Values): Candidate {
    return { ...this.#candidateOf(skipped), stranded: this.#options.identity.host }
  }

  #endTurn(): void {
    this.turn?.end()
    this.turn = undefined
  }

  #candidateOf(values: Values): Candidate {
    return { state: stateOf(this.#options.sourceOf(values)), attempts: [] }
  }

  #verdictOn({ reason, wasReady }: Failure): Verdict {
    const { host, pid } = this.#options.identity
    return { kind: wasReady ? 'crashed' : 'failed', reason, host, pid }
  }

  #note(values: Values, event: RolloutEvent): void {
    const { rollout, sourceOf } = this.#options
    rollout.note(sourceOf(values), event)
  }
}
