import { EarlyCommits } from '../../../src/consensus/raft/early-commit.js'
import { patch, patchAll } from '../check/patch.js'
import { reliableNetwork } from '../world/network.js'
import type { PlantedBug } from './planted-bug.js'

/** The leader hears of a follower's sync much later than that follower's clients do. */
const distant = { ...reliableNetwork, maxDelayMs: 60 }

export const readAtLeaderCommit: PlantedBug = {
  name: 'read ignores early commits',
  effect: "a read waits only for the leader's commit index, which a follower has passed",
  members: 3,
  scenario: { conditions: distant, clients: 8, thinkMs: 20 },
  inject: () =>
    patch<EarlyCommits['commitBound']>(
      EarlyCommits.prototype,
      'commitBound',
      () => (commit) => commit,
    ),
}

export const learnerCommitsEarly: PlantedBug = {
  name: 'a learner commits early',
  effect: 'a learner commits an entry that only it and the leader have synced',
  members: 3,
  scenario: { conditions: distant, changesMembers: true, autoPromote: false },
  inject: () => {
    const learners = new WeakMap<EarlyCommits, readonly bigint[]>()
    return patchAll(
      () =>
        patch<EarlyCommits['tick']>(EarlyCommits.prototype, 'tick', (tick) => {
          return function (this: EarlyCommits, configuration, ...rest) {
            learners.set(this, configuration.learners)
            tick.call(this, configuration, ...rest)
          }
        }),
      () =>
        patch<EarlyCommits['isEnabledFor']>(EarlyCommits.prototype, 'isEnabledFor', (original) => {
          return function (this: EarlyCommits, id) {
            return learners.get(this)?.includes(id) ? this.isEnabled : original.call(this, id)
          }
        }),
    )
  },
}
