// A good change can halt, but only after what the record says has really happened.

import { type Ledger, type Life, overlaps, type Run, seconds, type Trial } from './ledger.js'
import { failsSchema, unleasedIdOf } from './values.js'

/** The first, and three repetitions. */
const maxTrials = 4

export function checkVerdicts(ledger: Ledger): void {
  for (const trial of ledger.trials) {
    const { change, fromMs, halt } = trial
    const detail = `"${change.id}" from ${seconds(fromMs)}`
    const isStable = ledger
      .decisionsIn(fromMs, fromMs)
      .every(({ stable }) => stable.id === change.id)
    if (isStable && !ledger.wasStableCompacted(fromMs, fromMs))
      ledger.violate('liveness, a return to the stable values gets a trial', detail)
    if (countTrials(ledger, trial) > maxTrials)
      ledger.violate('line 2, a change gets a fifth trial without a retry', detail)
    if (isForLeasedKey(ledger, trial))
      ledger.violate('liveness, a leased key replaces a trial', detail)
    if (halt && !hasCause(ledger, trial))
      ledger.violate(`liveness, a trial halts as ${halt.cause} without cause`, detail)
  }
}

/** Whether it replaces the trial of an unleased change, although only the leased key has changed since. */
function isForLeasedKey(ledger: Ledger, trial: Trial): boolean {
  const { fromMs, repeats } = trial
  const previous = ledger.trials[ledger.trials.indexOf(trial) - 1]
  if (previous?.toMs !== fromMs || repeats > 0) return false
  const isAlike = ({ values }) => unleasedIdOf(values) === unleasedIdOf(previous.change.values)
  const { revision } = previous.change
  return (
    ledger.changes.every(
      (each) => each.revision < revision || each.atMs > fromMs || isAlike(each),
    ) &&
    !ledger.decisionsIn(fromMs, fromMs).some(({ stable }) => isAlike(stable)) &&
    !ledger.retries.some((each) => overlaps(each, fromMs)) &&
    !ledger.compactions.some((each) => each.revision > revision && each.atMs <= fromMs)
  )
}

/** The trials in a row that this change has had without a retry, up to this one. */
function countTrials(ledger: Ledger, trial: Trial): number {
  const previous = ledger.trials[ledger.trials.indexOf(trial) - 1]
  const isRepeat = previous?.change.id === trial.change.id && previous.toMs === trial.fromMs
  const isRetry = ledger.retries.some((each) => overlaps(each, trial.fromMs))
  return isRepeat && !isRetry ? 1 + countTrials(ledger, previous) : 1
}

function hasCause(ledger: Ledger, trial: Trial): boolean {
  const { cause, by, atMs } = trial.halt
  if (cause === 'failed') return isRejected(ledger, trial, by) || hasFailedAlone(ledger, trial, by)
  if (cause === 'inconclusive') {
    const same = ledger.trials.filter(
      ({ change }) => unleasedIdOf(change.values) === unleasedIdOf(trial.change.values),
    )
    return same.indexOf(trial) + 1 >= maxTrials
  }
  let lost = 0
  for (const [life, sinceMs] of trial.admitted) {
    const expiries = life.reports.filter(({ toMs }) => sinceMs <= toMs && toMs <= atMs)
    for (const { toMs } of expiries)
      if (ledger.wasOffline(life.pod, sinceMs, toMs) || endsBadly(ledger, life)) lost++
  }
  return lost >= 2
}

/** A stop and a finished job are clean, unless the program is unready or has just failed a probe. */
function endsBadly(ledger: Ledger, { runs, signals, toMs }: Life): boolean {
  const last = runs.at(-1)
  if (toMs === Infinity) return false
  if (last === undefined || signals.some(({ signal }) => signal === 'SIGKILL')) return true
  if (last.ending === 'finished') return false
  const wasHealthy =
    ledger.hasWorked(last) &&
    !(last.failedProbes.at(-1) > last.endMs - ledger.setup.probingMs - 5500)
  return last.ending !== 'fault' || !wasHealthy
}

function isRejected({ setup }: Ledger, { change }: Trial, { pod }: Life): boolean {
  return setup.has('schema') && failsSchema(change.values, pod.version)
}

/** Whether the process failed with the change, and then lasted as long with other values, or for the bake time. */
function hasFailedAlone({ setup }: Ledger, { change, halt }: Trial, { runs }: Life): boolean {
  return runs.some((run, at) => {
    const hasFailed =
      ['exited', 'starved', 'killed'].includes(run.ending) ||
      run.behaviour === 'hang' ||
      run.failedProbes.length > 0
    const failedMs = Math.min(run.endMs, ...run.failedProbes)
    const livedMs = run.behaviour === 'hang' ? 0 : Math.min(failedMs - run.startMs, setup.bakeMs)
    const isControl = ({ id, passedMs, readyMs, startMs, endMs, ending }: Run) => {
      if (id === change.id) return false
      if (ending === 'finished' && endMs <= halt.atMs) return true
      // A start that timed out need not be outlived.
      if (setup.has('ready') && run.passedMs === undefined) return passedMs <= halt.atMs
      const untilMs = Math.min(endMs, halt.atMs)
      const hasStarted = setup.has('ready')
        ? passedMs <= untilMs
        : run.ending !== 'starved' || readyMs <= untilMs
      return hasStarted && untilMs - startMs >= livedMs
    }
    return run.id === change.id && hasFailed && runs.slice(at + 1).some(isControl)
  })
}

/** `--undo-on-reject` removes only values that a trial has found at fault, or that fail a schema. */
export function checkUndo(ledger: Ledger, fromMs: number, text: string): void {
  const isAtFault = ({ values }) =>
    ledger.trials.some(
      ({ change, halt }) =>
        unleasedIdOf(change.values) === unleasedIdOf(values) && halt?.cause === 'failed',
    ) ||
    (ledger.setup.has('schema') && ledger.pods.some(({ version }) => failsSchema(values, version)))
  if (!ledger.storedIn(fromMs, ledger.nowMs()).some(isAtFault))
    ledger.violate('liveness, a wait undoes a change without cause', text)
}
