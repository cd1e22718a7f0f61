import { RaftNode, type RaftNodeOptions } from '../../../src/consensus/driver/index.js'
import { LeaderHealth } from '../../../src/consensus/driver/leader/leader-health.js'
import { Lessor } from '../../../src/store/lease/lessor.js'
import { patch } from '../check/patch.js'
import { reliableNetwork } from '../world/network.js'
import type { PlantedBug } from './planted-bug.js'

const weights = {
  put: 5,
  delete: 0,
  txn: 0,
  read: 1,
  'read-all': 0,
  serializable: 0,
  'read-past': 0,
  compact: 0,
  lease: 10,
}
const manyLeases = { weights, conditions: reliableNetwork, requestTimeoutMs: 6500 }

export const leaseBugs: readonly PlantedBug[] = [
  {
    name: 'lease expires during a disk stall',
    effect:
      'a leader with a stalled disk keeps its leadership and expires leases that it cannot renew',
    members: 3,
    scenario: { ...manyLeases, faults: [], stallsDisks: true },
    inject: () => {
      const undoHealth = patch<(this: LeaderHealth) => void>(LeaderHealth.prototype, 'tick', () => {
        return function () {
          this.clock.served()
        }
      })
      // Pending renewals would otherwise keep their leases alive through the stall.
      const undoRenewals = patch<Lessor['renewalArrived']>(
        Lessor.prototype,
        'renewalArrived',
        (arrived) => {
          return function (this: Lessor, id) {
            const settle = arrived.call(this, id)
            settle()
            return () => {}
          }
        },
      )
      // Renewals would otherwise succeed, because they do not wait for entries to be applied.
      const undoConfirmation = patch<RaftNode['confirmCommit']>(
        RaftNode.prototype,
        'confirmCommit',
        () => RaftNode.prototype.readIndex,
      )
      return () => {
        undoConfirmation()
        undoRenewals()
        undoHealth()
      }
    },
  },
  {
    name: 'lease expires during a pause',
    effect: 'after a process pause, leases expire before queued renewals are handled',
    members: 1,
    scenario: { ...manyLeases, faults: ['pause'] },
    inject: () => {
      const clocks = new WeakMap<RaftNode, RaftNodeOptions['clock']>()
      const undo = patch<typeof RaftNode.open>(RaftNode, 'open', (open) => async (options) => {
        const node = await open(options)
        clocks.set(node, options.clock)
        return node
      })
      const original = Object.getOwnPropertyDescriptor(RaftNode.prototype, 'servingClock') ?? {}
      Object.defineProperty(RaftNode.prototype, 'servingClock', {
        get(this: RaftNode) {
          return clocks.get(this)
        },
      })
      return () => {
        Object.defineProperty(RaftNode.prototype, 'servingClock', original)
        undo()
      }
    },
  },
]
