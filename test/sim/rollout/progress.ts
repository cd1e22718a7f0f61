// How soon values arrive while nothing else goes wrong.

import { type Change, describe, type Ledger, overlaps, seconds } from './ledger.js'
import { badKeys } from './values.js'

/** From a write until every instance has acted on it. */
const newsMs = 3000
/** The longest pause of a supervisor, and a start that waits for an admission. */
const comebackMs = 22_000
/** Until failing probes have shown that a program is down. */
const lapseMs = 9000

export function checkProgress(ledger: Ledger): void {
  for (const change of ledger.changes.slice(1)) {
    checkArrival(ledger, change)
    checkUndo(ledger, change)
    checkFix(ledger, change)
  }
  checkRescues(ledger)
}

/** A change waits for at most one trial before its own, however many changes follow it. */
function checkArrival(ledger: Ledger, { atMs, revision, id }: Change): void {
  const dueMs = atMs + 2 * ledger.setup.rolloutMs
  if (dueMs > ledger.nowMs() || !isHealthy(ledger, atMs, dueMs)) return
  const isNewEnough = ({ stable }) => stable.revision >= revision || stable.id === id
  if (!ledger.decisionsIn(atMs, dueMs).some(isNewEnough))
    ledger.violate('progress, later changes hold up a good one', `"${id}" at ${seconds(atMs)}`)
}

/** Once the stable values are stored again and the fleet can read them, nobody else gets the change. */
function checkUndo(ledger: Ledger, { atMs, id }: Change): void {
  const [{ stable, trial } = {}] = ledger.decisionsIn(atMs, atMs)
  if (!trial || stable.id !== id || trial.change.id === id) return
  const outages = ledger
    .disturbancesIn(atMs, atMs + newsMs)
    .filter(({ kind }) => kind === 'network')
  const knownMs = Math.max(atMs, ...outages.map(({ toMs }) => toMs)) + newsMs
  const late = ledger.runs.find(
    (run) =>
      run.id === trial.change.id &&
      run.startMs > knownMs &&
      ledger.storedIn(atMs, run.startMs).every((each) => each.id === id || each.atMs < atMs) &&
      ledger.decisionsIn(atMs, run.startMs).every((each) => each.stable.id === id) &&
      trial.admitted.get(run.life) > knownMs,
  )
  if (late) ledger.violate('progress, an undone change spreads', describe(late))
}

/** Good values that replace halted ones start without a bake time's delay. */
function checkFix(ledger: Ledger, change: Change): void {
  const { atMs, values, id } = change
  const [{ stable, trial } = {}] = ledger.decisionsIn(atMs, atMs)
  const dueMs = atMs + newsMs + ledger.setup.turnMs
  if (!(trial?.halt?.atMs < atMs) || values.a === trial.change.values.a || id === stable.id) return
  if (dueMs > ledger.nowMs() || !isGood(ledger, change) || !isGood(ledger, stable)) return
  if (!isUndisturbed(ledger, atMs, dueMs) || ledger.storedIn(atMs, dueMs).at(-1) !== change) return
  if (!ledger.runs.some((run) => run.id === id && run.startMs <= dueMs))
    ledger.violate('progress, a fix waits', `"${id}" at ${seconds(atMs)}`)
}

/** After a password change, the instances that are down follow the first one that works again. */
function checkRescues(ledger: Ledger): void {
  const { setup } = ledger
  for (const outage of ledger.disturbances.filter(({ spares }) => spares)) {
    const { fromMs } = outage
    const first = ledger.runs.find((run) => outage.spares(run.values) && ledger.hasWorked(run))
    if (first === undefined) continue
    const healthyMs = Math.max(first.startMs + setup.turnMs, fromMs + lapseMs)
    const dueMs = healthyMs + newsMs + (setup.has('ready') ? 0 : comebackMs)
    const isAlone =
      isUndisturbed(ledger, fromMs, dueMs, outage) &&
      ledger.storedIn(fromMs - 1, dueMs).length === 2 &&
      ledger.decisionsIn(fromMs - 1, fromMs - 1).every(({ trial }) => !trial)
    if (!isAlone || dueMs > Math.min(outage.toMs, ledger.nowMs())) continue
    const left = ledger.pods.find(
      (pod) =>
        pod.fromMs < fromMs &&
        pod.toMs > dueMs &&
        !pod.runs.some(({ id, startMs }) => id === first.id && startMs <= dueMs),
    )
    if (left)
      ledger.violate('progress, a failing instance waits', `${left.name} at ${seconds(dueMs)}`)
  }
}

/** Whether all values in use are good, and nothing but changes and compactions happens to the fleet. */
export function isHealthy(ledger: Ledger, fromMs: number, toMs: number): boolean {
  const decisions = ledger.decisionsIn(fromMs, toMs)
  const sinceMs = Math.min(fromMs, decisions[0]?.trial?.fromMs ?? fromMs)
  const changes = [...ledger.storedIn(sinceMs, toMs), ...decisions.map(({ stable }) => stable)]
  return (
    changes.every((change) => isGood(ledger, change)) &&
    decisions.every(({ trial }) => !trial || isGood(ledger, trial.change)) &&
    isUndisturbed(ledger, sinceMs, toMs)
  )
}

function isGood({ pods }: Ledger, { values }: Change): boolean {
  return pods.every(({ version }) => badKeys(values, version).length === 0)
}

/** A fault counts for another minute, because reports and supervisors take time to catch up. */
function isUndisturbed(ledger: Ledger, fromMs: number, toMs: number, except?: object): boolean {
  const period = { fromMs: fromMs - 60_000, toMs }
  const isOwn = ({ ending, endMs }) => except && ending === 'starved' && endMs >= fromMs
  return (
    ledger.decisions[0]?.atMs < fromMs &&
    ledger
      .disturbancesIn(period.fromMs, toMs)
      .every((each) => each === except || each.kind === 'lease' || each.kind === 'changes') &&
    ledger.pods.every(
      (pod) => pod.fromMs < ledger.decisions[0].atMs || !overlaps(period, pod.fromMs),
    ) &&
    ledger.lives
      .values()
      .every(({ signals }) => !signals.some(({ atMs }) => overlaps(period, atMs))) &&
    ledger.runs.every(
      (run) =>
        run.ending === 'stopped' ||
        isOwn(run) ||
        !overlaps(period, run.endMs) ||
        (!except && run.ending === 'exited' && run.endMs < fromMs && run.life.toMs > toMs),
    )
  )
}
