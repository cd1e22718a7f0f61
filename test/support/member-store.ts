import { systemClock } from '../../src/base/time/clock.js'
import { MemoryEngine } from '../../src/store/engine/index.js'
import {
  BcryptPasswords,
  type OpenStoreOptions,
  openStore,
  type ReplicatedStore,
} from '../../src/store/index.js'
import { type Bound, boundStore } from './bound-store.js'
import { seededRandom } from './seeded-random.js'

export const testLimits = { maxTxnOperations: 128, maxRequestBytes: 1.5 * 1024 * 1024 }

type Changes = Partial<Omit<OpenStoreOptions, 'node'>>

/**
 * Opens a volatile single-member store (ID 7n) on real time, which becomes the leader within 100
 * ms. `changes` and the node options override these defaults.
 */
export async function openMemberStore(
  changes: Changes = {},
  node: Partial<OpenStoreOptions['node']> = {},
): Promise<Bound<ReplicatedStore>> {
  const store = await openStore({
    engine: new MemoryEngine(),
    clusterId: 5n,
    limits: testLimits,
    clock: systemClock,
    wallClocks: { ownMs: Date.now },
    random: seededRandom(1),
    electionTimeoutMs: 100,
    progressIntervalMs: 600_000,
    // The minimum bcrypt cost.
    passwords: new BcryptPasswords(4),
    nextTurn: () => new Promise((resolve) => setImmediate(resolve)),
    ...changes,
    node: { memberId: 7n, initialVoters: [7n], tickMs: 10, ...node },
  })
  return boundStore(store)
}
