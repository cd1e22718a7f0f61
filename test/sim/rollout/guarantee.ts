// The rollout guarantees of docs/reference/guarantees.md. ./progress.ts has those about time.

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
import { isHealthy } from './progress.js'
import { behaviourOf, idOf, soloMs } from './values.js'

/** Without a probe, a program counts as ready after this long. */
const survivalMs = 3000
/** From an admission until the program is stopped, on a connection that works. */
const newsMs = 1000
/** The longest pause between two probes of a failing program, and a little more. */
const probePauseMs = 5500
/** The longest pause of a supervisor. */
const restartMs = 16_000

export function checkGuarantee(ledger: Ledger): void {
  for (const run of ledger.runs) checkAdmission(ledger, run)
  checkHarm(ledger)
  checkLateHarm(ledger)
  checkExits(ledger)
  checkProof(ledger)
  checkRestarts(ledger)
}

/** 1. No process runs a change before it is stable, unless it was admitted. */
function checkAdmission(ledger: Ledger, run: Run): void {
  const { id, life, startMs } = run
  const wasStable = ledger.decisions.some(({ atMs, stable }) => atMs <= startMs && stable.id === id)
  if (wasStable || trialOf(ledger, run)) return
  // Until a fleet has stable values, there is no change to admit anybody to.
  const foundedMs = ledger.decisions[0]?.atMs ?? Infinity
  const isStored = ledger.storedIn(life.fromMs, startMs).some((change) => change.id === id)
  if (life.fromMs <= foundedMs && run === life.runs[0] && isStored) return
  const isHalted = ledger.trials.some(
    ({ change, halt }) => change.id === id && halt?.atMs < startMs,
  )
  const what = isHalted ? 'starts with halted values' : 'runs a change without admission'
  ledger.violate(`line 1, a process ${what}`, describe(run))
}

function trialOf({ trials }: Ledger, { id, life, startMs }: Run) {
  return trials.findLast(
    ({ change, admitted }) => change.id === id && admitted.get(life) <= startMs,
  )
}

/** 2. A change that fails within the bake time on every instance harms at most two processes, and one more per instance that fails without it. */
function checkHarm(ledger: Ledger): void {
  for (const trial of ledger.trials) {
    const harmed = ledger.runs.filter(
      (run) =>
        isHarmed(ledger, run) &&
        trialOf(ledger, run) === trial &&
        !ledger.isProven(run.id, run.startMs) &&
        !ledger.decisionsIn(0, run.startMs).some(({ stable }) => stable.id === run.id),
    )
    if (harmed.length <= 2) continue
    const isFailing = (run: Run) =>
      run.id !== trial.change.id &&
      run.startMs < harmed.at(-1).startMs &&
      run.endMs > trial.fromMs - restartMs &&
      wasFailing(ledger, run)
    if (harmed.length > 2 + ledger.pods.filter(({ runs }) => runs.some(isFailing)).length)
      ledger.violate('line 2, a trial harms too many processes', harmed.map(describe).join(', '))
  }
}

/** A failure that comes later, or only on some instances, harms each process at most once per trial. */
function checkLateHarm(ledger: Ledger): void {
  for (const trial of ledger.trials) {
    const harmed = ledger.runs.filter(
      (run) => isHarmed(ledger, run) && run.startMs < trial.toMs && trialOf(ledger, run) === trial,
    )
    if (new Set(harmed.map(({ life }) => life)).size < harmed.length)
      ledger.violate('line 2, a trial harms a process twice', harmed.map(describe).join(', '))
  }
}

/** Whether a program was failing at its end, or still is. */
function wasFailing({ nowMs }: Ledger, run: Run): boolean {
  const hasExited = ['exited', 'starved', 'killed', 'oom', 'probed'].includes(run.ending)
  const isAiling = run.failedProbes.at(-1) > Math.min(run.endMs, nowMs()) - probePauseMs
  return hasExited || isAiling || run.behaviour === 'hang'
}

/** Whatever their exit codes, nobody gets a change once two processes have ended with it unasked, and are gone. */
function checkExits(ledger: Ledger): void {
  for (const trial of ledger.trials) {
    const goneMs = [...trial.admitted.keys()]
      .filter(({ runs }) => runs.at(-1)?.id === trial.change.id && hasEndedUnasked(runs.at(-1)))
      .map(({ toMs, reports }) => Math.max(toMs, reports.at(-1).toMs))
      .sort((a, b) => a - b)
    const [late] = trial.admitted.entries().find(([, atMs]) => atMs > goneMs[1] + newsMs) ?? []
    if (late)
      ledger.violate(
        'line 2, a trial goes on after two exits',
        `${late.name} gets "${trial.change.id}"`,
      )
  }
}

function hasEndedUnasked({ ending, life }: Run): boolean {
  const wasAsked = life.signals.some(({ signal }) => signal === 'SIGTERM')
  return !wasAsked && ['exited', 'starved', 'killed', 'oom'].includes(ending)
}

function isHarmed({ setup }: Ledger, run: Run): boolean {
  if (run.behaviour === 'hang') return run.endMs > run.startMs + setup.startMs
  return ['exited', 'oom'].includes(run.ending) || run.failedProbes.at(-1) >= run.sickMs
}

/** A change is stable only once all who were there when its trial began have run it for the bake time. The first values and a promotion need no proof. */
function checkProof(ledger: Ledger): void {
  for (const [at, { stable, atMs }] of ledger.decisions.entries()) {
    if (at === 0 || stable.id === ledger.decisions[at - 1].stable.id) continue
    const isPromoted = ledger.promotions.some((each) => overlaps(each, atMs))
    if (isPromoted) continue
    if (!ledger.isProven(stable.id, atMs))
      ledger.violate(
        'line 2, an unproven change becomes stable',
        `"${stable.id}" at ${seconds(atMs)}`,
      )
    const isJobDone = ledger.runs.some(
      (run) => run.id === stable.id && run.ending === 'finished' && run.endMs <= atMs,
    )
    if (!isJobDone && behaviourOf(stable.values, 2) === 'solo' && !isLockOutside(ledger, atMs))
      ledger.violate(
        'line 2, a change that crashes each lock holder becomes stable',
        `"${stable.id}" at ${seconds(atMs)}`,
      )
    const beganMs = ledger.decisions[at - 1].trial?.fromMs ?? atMs
    const unbaked = ledger.runs.find(
      ({ id, life, startMs, endMs }) =>
        startMs < atMs - newsMs &&
        atMs < endMs &&
        life.reports.some((each) => each.fromMs < beganMs && each.toMs > atMs) &&
        (id !== stable.id || (!isJobDone && atMs - startMs < ledger.setup.bakeMs)),
    )
    if (unbaked)
      ledger.violate(
        'line 2, a change is stable before all have baked it',
        `at ${seconds(atMs)}; ${describe(unbaked)}`,
      )
  }
}

/** Whether the lock's holder had no report during the last bake. Reports define the fleet that a trial covers. */
function isLockOutside({ runs, setup }: Ledger, stableMs: number): boolean {
  const fromMs = stableMs - setup.bakeMs
  const toMs = stableMs - soloMs
  const [holder] = runs
    .filter(({ readyMs, endMs }) => readyMs <= fromMs && endMs > toMs)
    .sort((a, b) => a.readyMs - b.readyMs)
  return holder?.life.reports.every((each) => each.fromMs > fromMs || each.toMs < toMs) === true
}

/** 3. At most a quarter of the fleet, or one instance, restarts at once while healthy. Its reports define the fleet. */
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
function restartsOf(ledger: Ledger, life: Life): (Period & { readonly life: Life })[] {
  const { setup } = ledger
  return life.runs.flatMap(({ ending, endMs: fromMs }, at) => {
    const next = life.runs[at + 1]
    const report = life.reports.find((each) => overlaps(each, fromMs))
    if (
      ending !== 'stopped' ||
      wasFailing(ledger, life.runs[at]) ||
      next === undefined ||
      report === undefined
    )
      return []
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

/** `import --wait` succeeds only if its own value of `a` became stable. Changes to other keys do not fail it. */
export function checkDeploy(ledger: Ledger, own: Change, exitCode: number, text: string): void {
  const nowMs = ledger.nowMs()
  const hasIt = ({ values }: Change) => values.a === own.values.a
  const detail = `"${own.id}" at ${seconds(nowMs)}: ${text}`
  if (exitCode === 0 && !ledger.decisionsIn(own.atMs, nowMs).some(({ stable }) => hasIt(stable)))
    ledger.violate('line 4, a deploy passes although its value was never stable', detail)
  const isKept = ledger.changes.every((each) => each.revision < own.revision || hasIt(each))
  if (exitCode !== 0 && isKept && isHealthy(ledger, own.atMs, nowMs))
    ledger.violate('liveness, a good deploy fails', detail)
}
