import { MemoryEngine } from '../../src/store/engine/index.js'
import { type OpenStoreOptions, openStore, type ReplicatedStore } from '../../src/store/index.js'
import { type Bound, boundStore } from '../support/bound-store.js'
import { seededRandom } from '../support/seeded-random.js'
import type { SimulatedClock } from './simulated-clock.js'

type Changes = Partial<Omit<OpenStoreOptions, 'node'>>

/**
 * Opens a volatile single-member store (ID 7n) on simulated time. `changes` and the node options
 * override these defaults.
 */
export async function openSimulatedMember(
  clock: SimulatedClock,
  changes: Changes = {},
  node: Partial<OpenStoreOptions['node']> = {},
): Promise<Bound<ReplicatedStore>> {
  const opening = openStore({
    engine: new MemoryEngine(),
    clusterId: 1n,
    limits: { maxTxnOperations: 128, maxRequestBytes: 100_000 },
    clock,
    wallClocks: { ownMs: () => Date.UTC(2026, 0) + clock.nowMs() },
    random: seededRandom(1),
    electionTimeoutMs: 1000,
    progressIntervalMs: 600_000,
    nextTurn: () => new Promise((resolve) => clock.defer(resolve)),
    ...changes,
    node: { memberId: 7n, initialVoters: [7n], defer: clock.defer, ...node },
  })
  return boundStore(await clock.complete(opening))
}
