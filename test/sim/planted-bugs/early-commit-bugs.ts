import { PermitIssuer } from '../../../src/consensus/raft/early-commit.js'
import { noMember } from '../../../src/consensus/raft/index.js'
import { ReplicatedStore } from '../../../src/store/replicated-store.js'
import { rangeOp } from '../../../src/wire/index.js'
import { patch, patchAll } from '../check/patch.js'
import { reliableNetwork } from '../world/network.js'
import type { PlantedBug } from './planted-bug.js'

/** The leader hears of a follower's sync much later than that follower's clients do. */
const late = { ...reliableNetwork, slowPerThousand: 300, slowMs: 200, ordered: false }

export const readAtLeaderCommit: PlantedBug = {
  name: 'read ignores early commits',
  effect: "a read waits only for the leader's commit index, which a follower has passed",
  members: 3,
  scenario: { conditions: late, clients: 8, thinkMs: 20, faults: [] },
  inject: () =>
    patch<PermitIssuer['commitBound']>(PermitIssuer.prototype, 'commitBound', () => {
      return function (this: PermitIssuer) {
        return this.committable(noMember)
      }
    }),
}

export const staleComparison: PlantedBug = {
  name: 'comparison without a read index',
  effect: 'a transaction that only compares counts as serializable',
  members: 3,
  scenario: readAtLeaderCommit.scenario,
  inject: () =>
    patch<ReplicatedStore['txn']>(ReplicatedStore.prototype, 'txn', (txn) => {
      return async function (this: ReplicatedStore, init, options) {
        const { compare = [], success = [], failure = [] } = init
        if (compare.length === 0 || success.length + failure.length > 0) {
          return txn.call(this, init, options)
        }
        const local = [rangeOp({ key: compare[0].key, serializable: true })]
        return { ...(await txn.call(this, { compare, success: local }, options)), responses: [] }
      }
    }),
}

export const learnerCommitsEarly: PlantedBug = {
  name: 'a learner commits early',
  effect: 'a learner commits an entry that only it and the leader have synced',
  members: 3,
  scenario: { conditions: late, changesMembers: true, autoPromote: false },
  inject: () => {
    const learners = new WeakMap<PermitIssuer, readonly bigint[]>()
    return patchAll(
      () =>
        patch<PermitIssuer['tick']>(PermitIssuer.prototype, 'tick', (tick) => {
          return function (this: PermitIssuer, configuration, ...rest) {
            learners.set(this, configuration.learners)
            tick.call(this, configuration, ...rest)
          }
        }),
      () =>
        patch<PermitIssuer['isEnabledFor']>(PermitIssuer.prototype, 'isEnabledFor', (original) => {
          return function (this: PermitIssuer, id) {
            return learners.get(this)?.includes(id) || original.call(this, id)
          }
        }),
    )
  },
}
