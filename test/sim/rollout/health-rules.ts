// The rules about a program's first minute with a change, checked once a run is over.

import { seemsToJoin } from './fleet-rules.js'
import { describe, hasFailed, type Ledger, leaseMs, type Run, seconds } from './ledger.js'

/** The most that it takes to give up an unhealthy program, if another one is being compared first. */
const sustainedMs = 12_000

export function checkHealth(ledger: Ledger): void {
  for (const run of ledger.runs) {
    if (run.sickMs < Infinity) checkSickRun(ledger, run)
    if (['sick', 'oom'].includes(run.behaviour) || run.ending === 'oom') checkRepeat(ledger, run)
  }
  checkFalseAlarm(ledger)
  checkOutages(ledger)
}

function checkSickRun(ledger: Ledger, run: Run): void {
  const dueMs = run.sickMs + sustainedMs + 2 * ledger.setup.startMs
  if (Math.min(run.endMs, ledger.nowMs()) <= dueMs || !ledger.hasFallback(run.pod, run.startMs))
    return
  // A witness that fails its own probes looks like an outage, which a program then gets time to recover from.
  const sinceMs = run.sickMs - 35_000 - ledger.setup.minReadyMs
  if (
    ledger.disturbancesIn(sinceMs, dueMs).some(({ kind }) => !['arrival', 'drain'].includes(kind))
  )
    return
  ledger.violate('rule 8, an unhealthy program is left running', describe(run))
}

/** Two failures reject a change, at the latest when the leases of their processes expire. */
function checkRepeat(ledger: Ledger, run: Run): void {
  const { id, pod, startMs } = run
  const stored = ledger.storedAt(startMs)
  // The failures of a fallback count only once the stored values are rejected.
  const trials = ledger.runs.filter(
    (each) => id !== stored.id && each.id === stored.id && each.startMs < startMs,
  )
  const sinceMs = Math.max(
    stored.atMs,
    ...trials.map(({ endMs }) => endMs + leaseMs),
    ...ledger.retries.filter((atMs) => atMs <= startMs),
  )
  const failures = ledger.runs.filter(
    (each) =>
      each.id === id &&
      each.startMs > sinceMs &&
      each.endMs + leaseMs < startMs &&
      hasFailed(each) &&
      ledger.hasFallback(each.pod, each.startMs) &&
      !seemsToJoin(ledger, each),
  )
  if (failures.length < 2 || !ledger.hasFallback(pod, startMs)) return
  if (ledger.disturbancesIn(sinceMs, startMs).some(({ kind }) => kind !== 'arrival')) return
  ledger.violate('rule 8, a change is tried after two late failures', describe(run))
}

function checkFalseAlarm(ledger: Ledger): void {
  if (ledger.runs.some(({ behaviour }) => behaviour !== 'good') || ledger.mayLookBad(0)) return
  for (const run of ledger.runs) {
    // A start that fails without any change is reported by that instance, but blocks no other.
    const pattern = ledger.startsInOutage(run.life)
      ? /(is|are) rejected \(/
      : /rejecting revision|(is|are) rejected/
    const line = run.life.log.find((each) => pattern.test(each))
    if (line) ledger.violate('rule 9, a false alarm rejects a change', `${run.pod.name}: ${line}`)
  }
}

/** Once an outage can be known, one instance may try each change, and one the last good values. */
function checkOutages(ledger: Ledger): void {
  for (const { kind, fromMs, toMs } of ledger.disturbances) {
    if (kind !== 'database') continue
    const others = ledger.disturbancesIn(fromMs - leaseMs, toMs).filter((e) => e.kind !== 'ailment')
    if (others.length > 1 || ledger.runs.some(({ behaviour }) => behaviour !== 'good')) continue
    const changes = ledger.changes.filter(({ atMs }) => fromMs - 60_000 < atMs && atMs < toMs)
    const stopped = ledger.runs.filter(
      ({ ending, endMs }) => ending === 'stopped' && fromMs + 5000 < endMs && endMs < toMs,
    )
    if (new Set(stopped.map(({ pod }) => pod)).size <= Math.max(1, changes.length)) continue
    const detail = stopped.map(({ pod, endMs }) => `${pod.name} at ${seconds(endMs)}`).join(', ')
    ledger.violate('rule 9, an outage stops several programs', detail)
  }
}
