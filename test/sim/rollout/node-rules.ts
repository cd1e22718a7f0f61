// The rule about a Node service that crashes, checked once a run is over.

import { describe, type Ledger, type Run, seconds } from './ledger.js'

/** The time for a new process to tell the fleet, and for a turn that is under way to begin. */
const newsMs = 2000

export function checkNodeFleet(ledger: Ledger): void {
  if (!ledger.setup.has('node')) return
  for (const run of ledger.runs) {
    const isCrash = run.ending === 'oom' && run.behaviour !== 'oom'
    if (isCrash && ledger.hasCache(run.pod, run.startMs)) checkCrash(ledger, run)
  }
}

/** The next process of that pod does not use the values, and once it has started, nobody does. */
function checkCrash(ledger: Ledger, crash: Run): void {
  const { pod, id } = crash
  const next = pod.runs[pod.runs.indexOf(crash) + 1]
  const again = ledger.runs.find(
    (each) => each.id === id && (each === next || each.startMs > next?.startMs + newsMs),
  )
  if (again === undefined) return
  const hasReason =
    ledger.pods.some(({ version }) => version !== pod.version) ||
    ledger.storedAt(again.startMs).atMs > crash.startMs ||
    ledger.retries.some((atMs) => crash.startMs < atMs && atMs <= again.startMs) ||
    ledger.disturbancesIn(crash.startMs, again.startMs).some(({ kind }) => kind !== 'arrival')
  if (hasReason || !ledger.hasFallback(again.pod, again.startMs)) return
  const detail = `${describe(again)}, after ${pod.name} crashed at ${seconds(crash.endMs)}`
  ledger.violate('rule 10, a crash of a Node service is repeated', detail)
}
