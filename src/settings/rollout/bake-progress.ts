import type { Timer } from '../../base/time/clock.js'
import type { MemberStatus } from '../fleet/member-status.js'
import type { Trial } from '../fleet/rollout-record.js'
import { type Checkup, defaultBakeMs, type HealthRules } from './checkup.js'

/** Each step of the remaining bake time costs a write. */
const stepMs = 5000

export interface BakeOptions extends HealthRules {
  /** That of this instance's report. */
  readonly name: string
  /** The last bake is over for this instance. */
  onChange(): void
}

/** What an instance reports about the bakes of a trial. */
export class BakeProgress {
  readonly #options: BakeOptions
  /** Each instance times the last bake from when it learns of it, because clocks differ. */
  #last: { readonly id: number; readonly endMs: number; readonly timer: Timer } | undefined

  constructor(options: BakeOptions) {
    this.#options = options
  }

  /** Call with each record while the program has the values of the trial. The result overrides the status. */
  statusOf({ id, stage, lastBake, pioneers = [] }: Trial, checkup: Checkup): Partial<MemberStatus> {
    const { name } = this.#options
    if (stage.name === 'baking' && checkup.hasFinished) return { outlasted: id }
    if (stage.name === 'baking' && pioneers.includes(name)) {
      return { bakeLeftMs: roundedUp(checkup.bakeLeftMs) }
    }
    if (stage.name !== 'spreading') return {}
    if (checkup.hasFinished) return { outlasted: lastBake }
    const leftMs = lastBake === undefined ? undefined : this.#leftOf(lastBake)
    // The last to be admitted is the last to finish, so the others save their writes.
    const isShown = leftMs !== undefined && pioneers.at(-1) === name
    const bakeLeftMs = isShown ? roundedUp(Math.max(leftMs, checkup.bakeLeftMs ?? 0)) : undefined
    if (leftMs === 0) return { outlasted: checkup.isHealthy ? lastBake : undefined, bakeLeftMs }
    // If the instance is killed now, the report that it leaves behind must not vouch for the change.
    return checkup.health === 'proven' ? { health: 'ready', bakeLeftMs } : { bakeLeftMs }
  }

  end(): void {
    this.#last?.timer.cancel()
  }

  #leftOf(id: number): number {
    const { clock, bakeMs = defaultBakeMs, onChange } = this.#options
    if (this.#last?.id !== id) {
      this.end()
      this.#last = { id, endMs: clock.nowMs() + bakeMs, timer: clock.schedule(bakeMs, onChange) }
    }
    return Math.max(0, this.#last.endMs - clock.nowMs())
  }
}

function roundedUp(leftMs: number | undefined): number | undefined {
  return leftMs && Math.ceil(leftMs / stepMs) * stepMs
}
