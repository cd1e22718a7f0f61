import { vi } from 'vitest'
import * as health from '../../../src/client/rollout/health.js'
import { Rolling } from '../../../src/client/rollout/rolling.js'
import { Rollout } from '../../../src/client/rollout/rollout.js'
import * as blaming from '../../../src/client/rollout/state/blame.js'
import * as states from '../../../src/client/rollout/state/instance-state.js'
import * as machine from '../../../src/client/rollout/state/rollout-machine.js'
import type { ExplorerBug } from '../run/exploration.js'
import { nodeBugs } from './node-bugs.js'

/** At least one for each rule. They replace a module's function, which only Vitest can do. */
export const rolloutBugs: readonly ExplorerBug[] = [
  {
    name: 'attempts are not recorded',
    steps: '3 ready eager: set a hang',
    violation: 'rule 1, a bad change is tried a third time',
    inject: () => ignoreEvents(({ type }) => type === 'began' || type === 'stopped'),
  },
  {
    name: 'all instances follow at once',
    steps: '4 ready: set a good',
    violation: 'rule 1, too many instances are down at once',
    inject: () => vi.spyOn(machine, 'decideTurn').mockReturnValue('follow'),
  },
  {
    name: 'an exit after readiness is not recorded',
    steps: '4 slow: set a crash',
    violation: 'rule 2, a late exit does not stop the change',
    inject: () => ignoreEvents((event) => event.type === 'failed'),
  },
  {
    name: 'a start does not read the last good revision',
    steps: '3 ready: set a crash, sleep 5, replace 0',
    violation: 'rule 3, an instance cannot start',
    inject: () => vi.spyOn(machine, 'fallbackStates').mockReturnValue([]),
  },
  {
    name: 'a retry lifts nothing',
    steps: '3 ready slow: set a good, sleep 3, crash last',
    violation: 'rule 4, a good change never arrives',
    inject: () => vi.spyOn(machine, 'retried').mockImplementation((record) => record),
  },
  {
    name: 'the oldest untried change is blamed',
    steps: '3 ready: set x good, set a crash',
    violation: 'rule 5, an undo removes a good change',
    inject: () =>
      vi.spyOn(blaming, 'blame').mockImplementation(({ changes: [{ revision }] }) => ({
        culprit: { kind: 'revision', revision, isSole: true },
        suspects: [revision],
      })),
  },
  {
    name: 'every instance counts as current',
    steps: '3 ready slow: set a good, wait',
    violation: 'rule 6, the wait passes wrongly',
    inject: () => vi.spyOn(states, 'judgeInstance').mockReturnValue('current'),
  },
  {
    name: 'a finished job proves nothing',
    steps: '1 ready: set a good, sleep 8, finish 0, sleep 8, crash 0',
    violation: 'rule 7, a finished job gets older values',
    inject: () => vi.spyOn(Rolling.prototype, 'finished').mockReturnValue(),
  },
  {
    name: 'probing ends with readiness',
    steps: '4 ready min-ready: set a sick',
    violation: 'rule 8, an unhealthy program is left running',
    inject: () => vi.spyOn(health, 'keepProbing').mockResolvedValue(),
  },
  {
    name: 'an attempt ends with readiness',
    steps: '4 ready min-ready: set a oom',
    violation: 'rule 8, a change is tried after two late failures',
    inject: () => vi.spyOn(Rollout.prototype, 'keepOpen').mockReturnValue(() => {}),
  },
  {
    name: 'every lapse is blamed on the change',
    steps: '4 ready: set a good, sleep 13, database 20',
    violation: 'rule 9, a false alarm rejects a change',
    inject: () => vi.spyOn(machine, 'causeOfLapse').mockReturnValue('change'),
  },
  {
    name: 'a stopped instance leaves its attempt open',
    steps: '4 ready: set a good, sleep 13, upgrade, sleep 20, scale 5',
    violation: 'rule 9, a false alarm rejects a change',
    inject: () => ignoreEvents(({ type }) => type === 'withdrawn'),
  },
  ...nodeBugs,
]

function ignoreEvents(isIgnored: (event: machine.RolloutEvent) => boolean): Disposable {
  const { advance } = machine
  return vi
    .spyOn(machine, 'advance')
    .mockImplementation((record, state, event, revision) =>
      isIgnored(event) ? record : advance(record, state, event, revision),
    )
}
