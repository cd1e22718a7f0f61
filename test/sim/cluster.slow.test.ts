import { describe, expect, test } from 'vitest'
import { cases } from '../support/effort.js'
import { runSeed } from './run/run-seed.js'
import { reliableNetwork } from './world/network.js'

/** Chosen so that a few runs cover every cluster size and most faults. */
const firstSeed = 11
const seeds = Math.max(4, cases(30))

describe('clusters of one, three and five members under faults', () => {
  const seen = {
    answered: 0,
    elections: 0,
    lives: 0,
    snapshots: 0,
    watchEvents: 0,
    leases: 0,
    denied: 0,
    infos: 0,
    restores: 0,
  }

  const all = Array.from({ length: seeds }, (_, at) => firstSeed + at)
  test.each(all)('keep their invariants with seed %i', async (seed) => {
    // Repeat every fifth run to check determinism.
    const { failure, counts } = await runSeed(seed, { twice: seed % 5 === 1 })
    expect(failure, `npm run sim -- --seed ${seed}`).toBeUndefined()
    seen.answered += counts.answered
    seen.elections += counts.elections
    seen.lives += counts.lives
    seen.snapshots += counts.snapshots
    seen.watchEvents += counts.watchEvents
    seen.leases += counts.leasesExpired
    seen.denied += counts.denied
    seen.infos += counts.infosChecked
    seen.restores += counts.restores
  })

  // An idle cluster would satisfy every invariant trivially.
  test('were busy in those runs', () => {
    expect(seen.answered).toBeGreaterThan(seeds * 100)
    expect(seen.elections).toBeGreaterThan(seeds)
    expect(seen.lives).toBeGreaterThan(seeds * 3)
    expect(seen.snapshots).toBeGreaterThan(seeds / 4)
    expect(seen.watchEvents).toBeGreaterThan(seeds * 20)
    expect(seen.leases).toBeGreaterThan(seeds)
    expect(seen.denied).toBeGreaterThan(seeds * 5)
    expect(seen.infos).toBeGreaterThan(seeds * 20)
    // About one run in ten has a continuous backup.
    expect(seen.restores).toBeGreaterThanOrEqual(Math.floor(seeds / 10))
  })
})

test('a member that loses its disk is replaced under faults, backups are saved, and the corruption check raises no false alarm', async () => {
  const scenario = {
    losesDisk: true,
    changesMembers: false,
    checksCorruption: true,
    writesBackups: true,
  }
  const { failure, counts } = await runSeed(firstSeed, { members: 3, scenario })
  expect(failure).toBeUndefined()
  expect(counts.membersChanged).toBe(1)
  expect(counts.backups).toBeGreaterThan(0)
  expect(counts.hashesCompared).toBeGreaterThan(0)
})

test('members agree on revision info and rollbacks across an upgrade, although a clock is ten years ahead', async () => {
  const scenario = {
    usesHistory: true,
    mixedVersions: true,
    changesMembers: false,
    faults: ['crash'] as const,
    faultIntervalMs: 1500,
    faultPhaseMs: 40_000,
    clients: 2,
    auth: false,
    losesDisk: false,
    stallsDisks: false,
    failsReads: false,
    conditions: reliableNetwork,
    wrongClock: { member: 'm1', fromMs: 0, offsetMs: 10 * 365 * 86_400_000 },
  }
  const { failure, counts } = await runSeed(firstSeed, { members: 3, scenario })
  expect(failure).toBeUndefined()
  expect(counts.infosChecked).toBeGreaterThan(20)
  expect(counts.rollbacks).toBeGreaterThan(0)
})

test.each([1, -1])(
  'recording returns to real time after all clocks were off by %i years',
  async (years) => {
    const offsetMs = years * 365 * 86_400_000
    const scenario = {
      usesHistory: true,
      mixedVersions: false,
      changesMembers: false,
      faults: ['crash'] as const,
      faultPhaseMs: 15_000,
      clients: 2,
      auth: false,
      losesDisk: false,
      conditions: reliableNetwork,
      wrongClock: { member: 'm1', fromMs: 4000, offsetMs, correctedAtMs: 9000 },
    }
    const { failure, counts } = await runSeed(firstSeed, { members: 3, scenario })
    expect(failure).toBeUndefined()
    expect(counts.infosChecked).toBeGreaterThan(20)
  },
)
