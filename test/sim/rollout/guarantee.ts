// The four lines of the guarantee in src/settings/rollout/README.md. Its exceptions are part of the rules.

import {
  type Change,
  describe,
  type Ledger,
  type Life,
  overlaps,
  type Period,
  type Run,
  seconds,
} from './ledger.js'
import { idOf } from './values.js'

/** Without a probe, a program counts as ready after this long. */
const survivalMs = 3000
/** From an admission until the program is stopped, on a connection that works. */
const newsMs = 1000

export function checkGuarantee(ledger: Ledger): void {
  for (const run of ledger.runs) checkAdmission(ledger, run)
  checkHarm(ledger)
  checkProof(ledger)
  checkRestarts(ledger)
}

/** 1. No process runs a change before it is stable, unless it was admitted. */
function checkAdmission(ledger: Ledger, run: Run): void {
  const { id, life, startMs } = run
  const wasStable = ledger.decisions.some(({ atMs, stable }) => atMs <= startMs && stable.id === id)
  if (wasStable || trialOf(ledger, run)) return
  // These starts have no stable values: the fleet's first, and one for which they are compacted and uncached.
  const isFirst = life.fromMs <= (ledger.decisions[0]?.atMs ?? Infinity)
  const hasNone = isFirst || (!life.hadCache && ledger.wasStableCompacted(life.fromMs, startMs))
  const isStored = ledger.storedIn(life.fromMs, startMs).some((change) => change.id === id)
  if (run !== life.runs[0] || !hasNone || !isStored)
    ledger.violate('line 1, a process runs a change without admission', describe(run))
}

function trialOf({ trials }: Ledger, { id, life, startMs }: Run) {
  return trials.findLast(
    ({ change, admitted }) => change.id === id && admitted.get(life) <= startMs,
  )
}

/** 2. A change that fails within the bake time harms at most two processes per trial... */
function checkHarm(ledger: Ledger): void {
  for (const trial of ledger.trials) {
    const harmed = ledger.runs.filter(
      (run) =>
        isHarmed(ledger, run) &&
        trialOf(ledger, run) === trial &&
        !ledger.isProven(run.id, run.startMs) &&
        !ledger.decisionsIn(0, run.startMs).some(({ stable }) => stable.id === run.id),
    )
    if (harmed.length > 2)
      ledger.violate('line 2, a trial harms three processes', harmed.map(describe).join(', '))
  }
}

function isHarmed({ setup }: Ledger, run: Run): boolean {
  if (run.behaviour === 'hang') return run.endMs > run.startMs + setup.startMs
  return ['exited', 'oom'].includes(run.ending) || run.failedProbes.at(-1) >= run.sickMs
}

/** ...and never becomes stable. Only the first values and a promotion need no proof. */
function checkProof(ledger: Ledger): void {
  for (const [at, { stable, atMs }] of ledger.decisions.entries()) {
    if (at === 0 || stable.id === ledger.decisions[at - 1].stable.id) continue
    const isPromoted = ledger.promotions.some((each) => overlaps(each, atMs))
    if (!isPromoted && !ledger.isProven(stable.id, atMs))
      ledger.violate(
        'line 2, an unproven change becomes stable',
        `"${stable.id}" at ${seconds(atMs)}`,
      )
  }
}

/** 3. At most a quarter of the fleet, or one instance, restarts at once. Its reports define the fleet. */
function checkRestarts(ledger: Ledger): void {
  const lives = [...ledger.lives.values()]
  const restarts = lives.flatMap((life) => restartsOf(ledger, life))
  for (const { fromMs: atMs } of restarts) {
    const down = restarts.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs)
    if (down.length < 2) continue
    // A fleet that shrinks cannot take back a restart.
    const sinceMs = Math.min(...down.map(({ fromMs }) => fromMs)) - newsMs
    const sizeAt = (ms: number) =>
      lives.filter(({ reports }) => reports.some((each) => overlaps(each, ms))).length
    const arrivals = lives.flatMap(({ reports }) => reports.map(({ fromMs }) => fromMs))
    const moments = [sinceMs, ...arrivals.filter((ms) => sinceMs < ms && ms <= atMs)]
    const size = Math.max(...moments.map(sizeAt))
    if (down.length <= size / 4) continue
    const detail = `${down.map(({ life }) => life.pod.name)} of ${size} at ${seconds(atMs)}`
    ledger.violate('line 3, too many instances restart at once', detail)
  }
}

/** Each lasts from the stop of a program until its successor has started up or ended, or the report expires. */
function restartsOf({ setup }: Ledger, life: Life): (Period & { readonly life: Life })[] {
  return life.runs.flatMap(({ ending, endMs: fromMs }, at) => {
    const next = life.runs[at + 1]
    const report = life.reports.find((each) => overlaps(each, fromMs))
    if (ending !== 'stopped' || next === undefined || report === undefined) return []
    // A program that hangs has failed to start once it is overdue.
    const dueMs = setup.has('ready') ? setup.overdueMs : survivalMs
    const toMs = Math.min(next.readyMs, next.endMs, next.startMs + dueMs, report.toMs)
    return { life, fromMs, toMs }
  })
}

/** 4. `--wait` succeeds only once the change is stable. That is what its user could read at its start, or later. */
export function checkPassedWait(ledger: Ledger, { fromMs, toMs }: Period, text: string): void {
  const hidden = ledger.setup.has('restricted') ? { x: undefined, y: undefined } : {}
  const readable = ({ values }: Change) => idOf({ ...values, ...hidden })
  const stable = ledger.decisionsIn(fromMs, toMs).map((each) => readable(each.stable))
  if (!ledger.storedIn(fromMs, toMs).some((change) => stable.includes(readable(change))))
    ledger.violate(
      'line 4, a wait passes before the change is stable',
      `at ${seconds(toMs)}: ${text}`,
    )
}
