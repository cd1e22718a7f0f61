import { describe, expect, test } from 'vitest'
import { findPlantedBug, plantedBugs } from './planted-bugs/find-planted-bug.js'

/** Bugs that are found quickly. `npm run sim -- --planted` searches for all of them. */
const soonFound = [
  'acknowledged before the sync',
  'applied twice',
  'canceled at shutdown',
  'snapshot without its last entry',
  'directories not synced',
  'wrong row from the cache',
  'keys outlive their lease',
  'watch progress ahead of events',
  'watch event lost',
  'live revisions merged',
  'gap in watch history',
  'gap in a full scan',
  'vote without a sync',
  'two votes in a term',
  'commit without a quorum',
  'read ignores early commits',
  'comparison without a read index',
  'a learner commits early',
  'forwarded proposal proposed twice',
  'lease extension lost',
  'lease expires during a disk stall',
  'lease expires during a pause',
  'permissions not checked on apply',
  'stale permissions on apply',
  'permissions forgotten',
  'watch outlives its permissions',
  'concurrent membership changes',
  'a learner votes',
  'a removed member keeps running',
  'promoted without data',
  'unknown entry skipped',
  'time taken on apply',
  'wrong clock trusted',
  'segment missing',
  'two writers share a run',
  'quota growth not counted',
  'quota count survives a compaction',
]
const seeds = Array.from({ length: 20 }, (_, at) => at + 1)

describe('the simulator finds', () => {
  for (const bug of plantedBugs.filter(({ name }) => soonFound.includes(name))) {
    test(`${bug.name}: ${bug.effect}`, async () => {
      const { seed } = await findPlantedBug(bug, seeds)
      expect(seed).toBeDefined()
    })
  }
})

test('every listed bug exists', () => {
  const names = plantedBugs.map(({ name }) => name)
  expect(soonFound.filter((name) => !names.includes(name))).toEqual([])
})
