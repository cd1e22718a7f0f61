// A good change can halt, but only after what the record says has really happened.

import { type Ledger, type Life, overlaps, seconds, type Trial } from './ledger.js'
import { failsSchema } from './values.js'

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
    if (halt && !hasCause(ledger, trial))
      ledger.violate(`liveness, a trial halts as ${halt.cause} without cause`, detail)
  }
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
    const same = ledger.trials.filter(({ change }) => change.id === trial.change.id)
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

/** Whether the process failed with the change, and then started up with other values. */
function hasFailedAlone({ setup }: Ledger, { change, halt }: Trial, { runs }: Life): boolean {
  return runs.some((run, at) => {
    const hasFailed =
      ['exited', 'starved', 'killed'].includes(run.ending) ||
      run.behaviour === 'hang' ||
      run.failedProbes.length > 0
    const isControl = ({ id, passedMs, startMs }) =>
      id !== change.id && (setup.has('ready') ? passedMs : startMs) <= halt.atMs
    return run.id === change.id && hasFailed && runs.slice(at + 1).some(isControl)
  })
}

/** `--undo-on-reject` removes only values that a trial has found at fault, or that fail a schema. */
export function checkUndo(ledger: Ledger, fromMs: number, text: string): void {
  const isAtFault = ({ id, values }) =>
    ledger.trials.some(({ change, halt }) => change.id === id && halt?.cause === 'failed') ||
    (ledger.setup.has('schema') && ledger.pods.some(({ version }) => failsSchema(values, version)))
  if (!ledger.storedIn(fromMs, ledger.nowMs()).some(isAtFault))
    ledger.violate('liveness, a wait undoes a change without cause', text)
}
