// Wrong clocks, and `--to TIME`: the state at a moment comes back, whatever the members' clocks said.

import { vi } from 'vitest'
import { startMsOf } from '../../../../src/archive/format/catalogue/catalogue.js'
import * as plans from '../../../../src/archive/format/restore/plan.js'
import * as moment from '../../../../src/archive/replay/moment.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import * as agreedTime from '../../../../src/member/open/agreed-time.js'
import { SpanMeter } from '../../../../src/topics/partitions/index.js'
import type { ExplorerBug } from '../../run/exploration.js'
import { startDateMs } from '../../world/environment.js'
import type { Site } from '../site.js'
import { type Stage, type Step, step } from '../step.js'

const errorMs = 2 * 3_600_000
/** Exceeds the error with which a member reads the clocks of its peers. */
const marginMs = 200

export const clockSteps: Record<string, Step> = {
  'wrong-clock': step(10, ['one', 'count'], runWithWrongClock, 'clocks'),
}

/** Of three or more members, one starts with its clock ahead, and may date the first snapshot. */
export function misdateFirstStart(site: Site, seed: number): void {
  if (site.has('clocks') && site.names.length > 2)
    site.clockErrorsMs.set(site.names[(seed - 1) % site.names.length], errorMs)
}

export async function correctClocks(stage: Stage): Promise<void> {
  if (stage.site.clockErrorsMs.size === 0) return
  stage.site.clockErrorsMs.clear()
  await stage.oracle.observe()
}

/** The clock is ahead after an odd count, and otherwise behind. After 1, 2, 5, 6 and so on, the member boots with it. */
async function runWithWrongClock(stage: Stage, name: string, count: string): Promise<void> {
  const { site, oracle } = stage
  // Only two other clocks can overrule it.
  if (!oracle.groups.some(({ names }) => names.length > 2 && names.includes(name))) return
  const boots = (Number(count) - 1) % 4 < 2
  if (boots) await site.stop([name])
  site.clockErrorsMs.set(name, Number(count) % 2 === 1 ? errorMs : -errorMs)
  site.launch(name)
  await site.settle()
  await site.wait(2000)
  await oracle.observe()
  await markMoment(stage)
  await oracle.observe()
  await correctClocks(stage)
}

/** Notes a time to go back to, while the clients pause. */
export async function markMoment({ site, oracle: { ledger, groups } }: Stage): Promise<void> {
  if (!site.has('clocks') || groups.length !== 1) return
  await site.wait(marginMs)
  const keys = groups[0].keys.filter((key) => ledger.writes.has(key))
  ledger.moments.push({ atMs: Math.floor(site.nowMs), keys })
  await site.wait(marginMs)
}

/** The latest moment after which the backup has a write of the same cluster, in Unix milliseconds. */
export function momentToRestore({
  site: { backup },
  oracle: { ledger },
}: Pick<Stage, 'site' | 'oracle'>): number | undefined {
  const held = [...ledger.writes].flatMap(([key, write]) =>
    backup.held.includes(key) ? write : [],
  )
  const last = held.at(-1)
  const found = ledger.moments.findLast(
    ({ atMs, keys }) =>
      atMs < last?.atMs &&
      keys.every((key) => backup.held.includes(key)) &&
      keys.some((key) => ledger.writes.get(key).era === last.era),
  )
  return found && startDateMs + found.atMs
}

const goBack = 'wait, wait, blackout, wipe abc, recover a time'
const afterAMinute = `1 backup clocks: ${'wait, '.repeat(12)}recover a time`

export const clockBugs: readonly ExplorerBug[] = [
  {
    name: 'records are dated by a clock that is ahead, and cut at the first such date',
    steps: `3 backup topics clocks: ${goBack}`,
    violation: 'rule 11, the records in the backup are ignored',
    inject: () => withOwnClocks(vi.spyOn(SpanMeter.prototype, 'attest').mockReturnValue()),
  },
  {
    name: 'a snapshot with a wrong date hides the moments before it',
    steps: `3 backup clocks: ${goBack}`,
    violation: 'rule 6, a moment that the backup covers is rejected',
    inject: () => withOwnClocks(trustSnapshotDate()),
  },
  {
    name: '--to TIME cuts the records a minute early',
    steps: `3 backup topics clocks: ${goBack}`,
    violation: 'rule 11, the records in the backup are ignored',
    inject: cutRecordsEarly,
  },
  {
    name: '--to TIME cuts the keys a minute early',
    steps: afterAMinute,
    violation: 'rule 6, the named source is not served',
    inject: cutKeysEarly,
  },
]

/** Each member dates records and snapshots by its own clock, as those of 0.9.0 do. */
export function dateByOwnClocks(): Disposable {
  return vi
    .spyOn(agreedTime, 'openAgreedTime')
    .mockImplementation(({ environment }) => ({ dateMs: environment.clock.dateMs }))
}

function withOwnClocks(bug: Disposable): Disposable {
  const dating = dateByOwnClocks()
  return {
    [Symbol.dispose]() {
      for (const each of [bug, dating]) each[Symbol.dispose]()
    },
  }
}

function trustSnapshotDate(): Disposable {
  const { planRestore } = plans
  return vi.spyOn(plans, 'planRestore').mockImplementation((catalogue, point, id) => {
    const plan = planRestore(catalogue, point, id)
    if (point.kind === 'time' && point.timeMs < startMsOf(plan.timeline))
      throw new MetastoreError('time-not-recorded', 'it is not in the archive')
    return plan
  })
}

function cutRecordsEarly(): Disposable {
  const { lastMomentOf } = moment
  return vi
    .spyOn(moment, 'lastMomentOf')
    .mockImplementation(async (...given) => (await lastMomentOf(...given)) - 60_000 || undefined)
}

function cutKeysEarly(): Disposable {
  const { planRestore } = plans
  return vi
    .spyOn(plans, 'planRestore')
    .mockImplementation((catalogue, point, id) =>
      planRestore(
        catalogue,
        point.kind === 'time' ? { ...point, timeMs: point.timeMs - 60_000 } : point,
        id,
      ),
    )
}
