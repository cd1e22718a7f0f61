import type { MemberStatus } from '../fleet/member-status.js'
import type { Trial } from '../fleet/rollout-record.js'
import { type Checkup, defaultBakeMs, type HealthRules } from './checkup.js'

/** Each step of the remaining bake time costs a write. */
const stepMs = 5000

/** What an instance reports about the bakes of a trial. */
export class BakeProgress {
  readonly #rules: HealthRules
  readonly #name: string
  /** The last bake, and since when this instance has known of it. Its peers' clocks may differ. */
  #last: { readonly id: number; readonly sinceMs: number } | undefined

  /** @param name that of this instance's report */
  constructor(rules: HealthRules, name: string) {
    this.#rules = rules
    this.#name = name
  }

  /** Call with each record while the program has the values of the trial. */
  statusOf(trial: Trial, checkup: Checkup): Pick<MemberStatus, 'outlasted' | 'bakeLeftMs'> {
    const { clock, bakeMs = defaultBakeMs } = this.#rules
    const { stage, lastBake, pioneers = [] } = trial
    if (stage.name === 'baking') {
      return {
        bakeLeftMs: pioneers.includes(this.#name) ? roundedUp(checkup.bakeLeftMs) : undefined,
      }
    }
    if (lastBake === undefined) return {}
    if (this.#last?.id !== lastBake) this.#last = { id: lastBake, sinceMs: clock.nowMs() }
    const leftMs = checkup.hasFinished
      ? 0
      : Math.max(0, this.#last.sinceMs + bakeMs - clock.nowMs())
    // The last to be admitted is the last to finish, so the others save their writes.
    const isShown = pioneers.at(-1) === this.#name
    return {
      outlasted: leftMs === 0 && checkup.isHealthy ? lastBake : undefined,
      bakeLeftMs: isShown ? roundedUp(Math.max(leftMs, checkup.bakeLeftMs ?? 0)) : undefined,
    }
  }
}

function roundedUp(leftMs: number | undefined): number | undefined {
  return leftMs && Math.ceil(leftMs / stepMs) * stepMs
}
