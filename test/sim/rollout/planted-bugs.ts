import { vi } from 'vitest'
import { Arrival } from '../../../src/settings/deploy/arrival.js'
import * as admission from '../../../src/settings/fleet/admission.js'
import * as decisions from '../../../src/settings/fleet/reconcile.js'
import { Checkup } from '../../../src/settings/rollout/checkup.js'
import * as firstValues from '../../../src/settings/rollout/first-values.js'
import type { ExplorerBug } from '../run/exploration.js'

const { admit } = admission
const { reconcile } = decisions

/** At least one for each line of the guarantee. They replace a module's function, which only Vitest can do. */
export const rolloutBugs: readonly ExplorerBug[] = [
  {
    name: 'a start takes the stored values',
    violation: 'line 1, a process starts with halted values',
    steps: '2 ready brief: set a soon, sleep 20, replace 0, sleep 3',
    inject: () =>
      vi
        .spyOn(firstValues, 'decideStart')
        .mockImplementation(({ offered }) => ({ kind: 'start', choice: offered })),
  },
  {
    name: 'lost instances are not counted',
    violation: 'line 2, a trial harms too many processes',
    steps: '3 ready brief: set a oom, sleep 60',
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
    steps: '1 ready brief: set a good',
    inject: () => vi.spyOn(Checkup.prototype, 'bakeLeftMs', 'get').mockReturnValue(0),
  },
  {
    name: 'a wave does not wait for a start',
    violation: 'line 3, too many instances restart at once',
    steps: '4 ready brief slow: set a good',
    inject: () =>
      vi.spyOn(admission, 'admit').mockImplementation((record, fleet, nextId) => {
        const hurried = fleet.map((each) =>
          each.health === 'starting' ? { ...each, health: 'ready' as const } : each,
        )
        return admit(record, hurried, nextId)
      }),
  },
  {
    name: 'a wait forgets which values are its own',
    violation: 'line 4, a deploy passes although its value was never stable',
    steps: '1 ready brief: deploy crash, set a good',
    inject: () =>
      vi.spyOn(Arrival.prototype, 'take').mockImplementation(async (survey) => ({ survey })),
  },
  {
    name: 'a paused trial never begins again',
    violation: 'liveness, a good change never arrives',
    steps: '2 ready brief needy: database 15, set a good',
    inject: () =>
      vi
        .spyOn(decisions, 'reconcile')
        .mockImplementation((record, facts) =>
          record.trial?.stage.name === 'paused' ? record : reconcile(record, facts),
        ),
  },
]
