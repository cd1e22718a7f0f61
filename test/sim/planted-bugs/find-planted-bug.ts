import { runSeed } from '../run/run-seed.js'
import { archiveBugs } from './archive-bugs.js'
import { authBugs } from './auth-bugs.js'
import { learnerCommitsEarly, readAtLeaderCommit, staleComparison } from './early-commit-bugs.js'
import { historyBugs } from './history-bugs.js'
import { leaseBugs } from './lease-bugs.js'
import { memberBugs } from './member-bugs.js'
import { nodeBugs } from './node-bugs.js'
import type { PlantedBug } from './planted-bug.js'
import { raftBugs } from './raft-bugs.js'
import { ruleBugs } from './rule-bugs.js'
import { scanBugs } from './scan-bugs.js'
import { shutdownBugs } from './shutdown-bugs.js'
import { storeBugs } from './store-bugs.js'

export const plantedBugs: readonly PlantedBug[] = [
  ...raftBugs,
  readAtLeaderCommit,
  staleComparison,
  learnerCommitsEarly,
  ...nodeBugs,
  ...storeBugs,
  ...authBugs,
  ...memberBugs,
  ...leaseBugs,
  ...shutdownBugs,
  ...scanBugs,
  ...historyBugs,
  ...archiveBugs,
  ...ruleBugs,
]

/** The default scenario avoids denied and rejected requests, which would not expose most bugs. */
const plainScenario = {
  auth: false,
  changesMembers: false,
  mixedVersions: false,
  checksCorruption: false,
  losesDisk: false,
  stallsDisks: false,
  failsReads: false,
  refusesFalsely: false,
  writesBackups: false,
  archive: undefined,
  disturbsBootstrap: false,
  shutdownGraceMs: undefined,
  usesHistory: false,
  wrongClock: undefined,
}

interface Found {
  /** The first seed that exposed the bug. Undefined if none did. */
  readonly seed: number | undefined
  readonly failure: string
}

/** Plants a bug and runs seeds until one exposes it. */
export async function findPlantedBug(bug: PlantedBug, seeds: readonly number[]): Promise<Found> {
  const { members, scenario } = bug
  const undo = bug.inject()
  try {
    for (const seed of seeds) {
      const { failure } = await runSeed(seed, {
        members,
        scenario: { ...plainScenario, ...scenario },
      })
      if (failure !== undefined) return { seed, failure }
    }
    return { seed: undefined, failure: '' }
  } finally {
    undo()
  }
}
