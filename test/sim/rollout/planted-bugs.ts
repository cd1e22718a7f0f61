import { vi } from 'vitest'
import * as verdicts from '../../../src/settings/deploy/wait-verdict.js'
import * as admission from '../../../src/settings/fleet/admission.js'
import * as decisions from '../../../src/settings/fleet/reconcile.js'
import { Checkup } from '../../../src/settings/rollout/checkup.js'
import * as firstValues from '../../../src/settings/rollout/first-values.js'

export interface RolloutBug {
  readonly name: string
  readonly violation: string
  /** The first that finds it. If the explorer changes, the test searches on from there. */
  readonly seed: number
  inject(): Disposable
}

const { admit } = admission
const { reconcile } = decisions
const { verdictOf } = verdicts

/** At least one for each line of the guarantee. They replace a module's function, which only Vitest can do. */
export const rolloutBugs: readonly RolloutBug[] = [
  {
    name: 'a start takes the stored values',
    violation: 'line 1, a process runs a change without admission',
    seed: 1,
    inject: () =>
      vi
        .spyOn(firstValues, 'decideStart')
        .mockImplementation(({ offered }) => ({ kind: 'start', choice: offered })),
  },
  {
    name: 'lost instances are not counted',
    violation: 'line 2, a trial harms three processes',
    seed: 52,
    inject: () =>
      vi
        .spyOn(decisions, 'reconcile')
        .mockImplementation(({ trial, ...record }, facts) =>
          reconcile({ ...record, trial: trial && { ...trial, lost: 0 } }, facts),
        ),
  },
  {
    name: 'one more probe proves a change',
    violation: 'line 2, an unproven change becomes stable',
    seed: 1,
    inject: () => vi.spyOn(Checkup.prototype, 'bakeLeftMs', 'get').mockReturnValue(0),
  },
  {
    name: 'a wave does not wait for a start',
    violation: 'line 3, too many instances restart at once',
    seed: 1,
    inject: () =>
      vi.spyOn(admission, 'admit').mockImplementation((record, fleet, nextId) => {
        const hurried = fleet.map((each) =>
          each.health === 'starting' ? { ...each, health: 'ready' as const } : each,
        )
        return admit(record, hurried, nextId)
      }),
  },
  {
    name: 'a wait looks only at the reports',
    violation: 'line 4, a wait passes before the change is stable',
    seed: 14,
    inject: () =>
      vi
        .spyOn(verdicts, 'verdictOf')
        .mockImplementation((survey, ...rest) => verdictOf({ ...survey, fleets: [] }, ...rest)),
  },
  {
    name: 'a paused trial never begins again',
    violation: 'liveness, a good change never arrives',
    seed: 16,
    inject: () =>
      vi
        .spyOn(decisions, 'reconcile')
        .mockImplementation((record, facts) =>
          record.trial?.stage.name === 'paused' ? record : reconcile(record, facts),
        ),
  },
]
