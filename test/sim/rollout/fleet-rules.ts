// The rules about the programs, checked once a run is over. ./wait-rules.ts has those about the commands.

import {
  describe,
  hasFailed,
  type Ledger,
  leaseMs,
  type PodRecord,
  type Run,
  seconds,
  servedUntil,
} from './ledger.js'
import { behaviourOf, brokenVersion } from './values.js'

/** The time for news to reach every instance, and for a restart that is under way to start. */
const newsMs = 2000
/** The least time for which a turn outlasts its `run` process. */
const turnLeaseMs = 10_000

export function checkFleet(ledger: Ledger): void {
  for (const run of ledger.runs) {
    if (run.behaviour !== 'good' && run.pod.version !== brokenVersion) checkAttempt(ledger, run)
    if (run.ending === 'finished') checkFinish(ledger, run)
    if (run.ending === 'stopped' && run.behaviour === 'good') checkStop(ledger, run)
  }
  checkCapacity(ledger)
  checkSpeed(ledger)
  for (const pod of ledger.pods) {
    checkOfflineStarts(ledger, pod)
    checkDowntime(ledger, pod)
  }
}

/** The earlier failures with the same values, unless something has since justified a new attempt. */
function failuresBefore(ledger: Ledger, run: Run): Run[] {
  const same = ledger.runs.filter(({ id, startMs }) => id === run.id && startMs <= run.startMs)
  const successes = same.filter(({ behaviour }) => behaviour === 'good')
  const sinceMs = Math.max(
    ledger.storedAt(run.startMs).atMs,
    ...ledger.retries.filter((atMs) => atMs <= run.startMs),
    ...successes.map(({ endMs }) => endMs),
  )
  return same.filter(
    (each) =>
      each !== run &&
      each.startMs > sinceMs &&
      hasFailed(each) &&
      each.pod.version !== brokenVersion &&
      // That version's need for other values says nothing about these.
      (!lacksN(each) || lacksN(run)) &&
      !looksBroken(ledger, each),
  )
}

const lacksN = ({ pod, values }: Run) => pod.version === 3 && values.n === undefined

/** If its fallback was killed before it was ready, `run` sees what it would of a broken version. */
function looksBroken({ setup }: Ledger, { pod, life, startMs }: Run): boolean {
  const last = pod.runs.findLast((each) => each.life === life && each.startMs < startMs)
  if (last?.ending !== 'killed') return false
  const readyMs = setup.has('ready') ? last.readyMs : last.startMs + 3000
  return last.endMs < readyMs + setup.probingMs + 500
}

/** In a fleet that was stopped, a start joins one that is under way, or whose lease is. */
export function seemsToJoin(ledger: Ledger, { id, startMs }: Run): boolean {
  const { runs, setup } = ledger
  const storedMs = ledger.storedAt(startMs).atMs
  const isKilled = ({ ending }: Run) =>
    ['fault', 'oom'].includes(ending) || (ending === 'probed' && setup.has('brutal'))
  const hasLeft = ({ pod, life }: Run) =>
    pod.toMs <= startMs ||
    pod.runs.some((each) => life.fromMs < each.life.fromMs && each.life.fromMs < startMs)
  const isServing = (run: Run) =>
    run.readyMs + setup.probingMs < startMs &&
    run.endMs > (['fault', 'finished'].includes(run.ending) || hasLeft(run) ? startMs : storedMs)
  const looksAlive = (each: Run) =>
    each.startMs < startMs && startMs < each.endMs + (isKilled(each) ? leaseMs : 0)
  return runs.some((each) => each.id === id && looksAlive(each)) && !runs.some(isServing)
}

/** Whether another version is ready with the same values, which is a success until its exit is known. */
function seemsToWork({ runs, setup }: Ledger, { id, startMs }: Run): boolean {
  return runs.some(
    (each) =>
      each.id === id &&
      each.readyMs + setup.minReadyMs < Math.min(startMs, each.endMs) &&
      startMs < each.endMs + (each.ending === 'oom' ? leaseMs : newsMs),
  )
}

/** Whether a start that began after this exit was ready with the same values by then. */
function isOvertaken({ runs }: Ledger, exit: Run, byMs: number): boolean {
  return runs.some(
    ({ id, startMs, readyMs }) => id === exit.id && startMs > exit.endMs && readyMs < byMs,
  )
}

function checkAttempt(ledger: Ledger, run: Run): void {
  const { pod, startMs, behaviour } = run
  const failures = failuresBefore(ledger, run)
  const isEarly = behaviour === 'hang' || (behaviour === 'crash' && ledger.setup.seesReadiness)
  // A start that is ready lifts the rejection by an exit before readiness, as any exit in an outage is.
  const isLifted = (exit: Run) =>
    (exit.readyMs === Infinity || ledger.lacksDatabase(exit.startMs, exit.endMs)) &&
    isOvertaken(ledger, exit, startMs)
  const knownExit = failures.find(
    (each) =>
      each.ending === 'exited' &&
      each.endMs <= startMs &&
      !isLifted(each) &&
      (each.life === run.life ||
        (each.endMs < startMs - newsMs &&
          !ledger.wasOffline(each.pod, each.startMs, each.endMs + newsMs) &&
          !ledger.wasOffline(pod, each.endMs, startMs))),
  )
  // Fallbacks that were killed, or are from before a new version, make the stored values worth a try.
  const recent = pod.runs.slice(0, pod.runs.indexOf(run)).slice(-2)
  const hasMisled = (each: Run) =>
    each.ending === 'killed' || lacksN(each) || ledger.lacksDatabase(each.startMs, each.endMs)
  if (recent.some(hasMisled)) return
  if (lacksN(run) && !ledger.hasFallback(pod, run.life.fromMs)) return
  if (ledger.hasFallback(pod, startMs)) {
    const needless = failures.filter(
      (each) => ledger.hasFallback(each.pod, each.startMs) && !seemsToJoin(ledger, each),
    )
    if (isEarly && needless.length >= 2 && !seemsToJoin(ledger, run) && !seemsToWork(ledger, run))
      ledger.violate('rule 1, a bad change is tried a third time', describe(run))
    if (!isEarly && knownExit) {
      const detail = `${describe(run)}, after ${knownExit.pod.name} exited at ${seconds(knownExit.endMs)}`
      ledger.violate('rule 2, a late exit does not stop the change', detail)
    }
  } else if (knownExit && knownExit.life !== run.life && pod.runs[0] === run) {
    const isCompacted = ledger.hasHistory(pod, 0) && !ledger.hasHistory(pod, startMs - newsMs)
    const isMentioned = run.life.log.some((line) => line.includes('compacted'))
    if (isCompacted && !isMentioned && !isOvertaken(ledger, knownExit, startMs))
      ledger.violate('rule 3, a start does not mention the compaction', describe(run))
  }
}

function checkFinish(ledger: Ledger, run: Run): void {
  const { pod, id, life, endMs } = run
  const stored = ledger.storedAt(run.startMs)
  const failsElsewhere = ledger.runs.some((each) => each.id === id && hasFailed(each))
  for (const later of pod.runs.filter(({ startMs }) => startMs >= endMs)) {
    if (later.life === life) ledger.violate('rule 7, a finished job runs again', describe(later))
    const isStillStored = stored.id === id && ledger.storedAt(later.startMs) === stored
    if (isStillStored && later.id !== id && ledger.isProven(run, later.startMs) && !failsElsewhere)
      ledger.violate('rule 7, a finished job gets older values', describe(later))
  }
}

/** Only other stored values are a reason to stop a good program. */
function checkStop(ledger: Ledger, run: Run): void {
  const { id, atMs } = ledger.storedAt(run.endMs)
  // One instance finds out whether the last good values fail too, which rule 9 checks.
  if (ledger.lacksDatabase(run.endMs - 5000, run.endMs)) return
  if (id === run.id && atMs < run.startMs)
    ledger.violate('rule 7, a healthy program is stopped', describe(run))
}

/** The periods in which a pod does not serve, each with the run that served before it. */
function gapsOf(ledger: Ledger, pod: PodRecord) {
  const served = pod.runs.filter(({ readyMs }) => readyMs < Infinity)
  const endMs = Math.min(pod.toMs, ledger.nowMs())
  return [undefined, ...served].map((after, at) => ({
    after,
    fromMs: after ? servedUntil(after) : pod.fromMs,
    toMs: Math.min(served[at]?.readyMs ?? endMs, endMs),
  }))
}

/** When the supervisor had next paused for so long that no sibling could tell it from a scale-down. */
function lookedRemovedAt({ runs }: PodRecord, sinceMs: number): number {
  const last = runs.find(
    ({ endMs }, at) => endMs >= sinceMs && runs[at + 1]?.life.fromMs > endMs + turnLeaseMs,
  )
  return (last?.endMs ?? Infinity) + turnLeaseMs
}

/** Restarts take down at most a quarter of the fleet, or one instance. */
function checkCapacity(ledger: Ledger): void {
  if (!ledger.setup.seesReadiness) return
  const restarts = ledger.pods.flatMap((pod) =>
    gapsOf(ledger, pod)
      .filter(({ after }) => after?.ending === 'stopped' && after.behaviour === 'good')
      .filter(({ fromMs }) => !ledger.lacksDatabase(fromMs - 1000, fromMs))
      // A start that an outage has kept from passing any probe gets no traffic.
      .filter(({ after }) => after.hasPassedProbe || !ledger.lacksDatabase(after.readyMs))
      .map(({ fromMs, toMs }) => {
        // Beside a new version, a rejection comes and goes, and a restarted instance takes no turn.
        const isMixed = ledger.podsAt(toMs).some(({ version }) => version > pod.version)
        const signals = ledger
          .disturbancesIn(fromMs, toMs)
          .filter(
            (each) =>
              each.pod === pod &&
              (['signal', 'drain'].includes(each.kind) || (isMixed && each.kind === 'probe')),
          )
        // An instance without good values to return to must not hold up their successors.
        const isStuck = !ledger.hasFallback(pod, toMs)
        const untilMs = Math.min(signals[0]?.fromMs ?? toMs, lookedRemovedAt(pod, fromMs))
        // A start that is overdue in an outage yields its turn to a further change.
        const dueMs = fromMs + (ledger.setup.readyTimeoutMs ?? 30_000)
        const hasYielded =
          ledger.lacksDatabase(fromMs, dueMs + 2000) && ledger.storedAt(toMs).atMs > fromMs
        if (hasYielded) return { pod, fromMs, toMs: Math.min(untilMs, isStuck ? fromMs : dueMs) }
        return { pod, fromMs, toMs: isStuck ? fromMs : untilMs }
      }),
  )
  for (const { fromMs: atMs } of restarts) {
    const down = restarts.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs)
    if (down.length < 2 || ledger.wasOffline(undefined, down[0].fromMs - 20_000, atMs)) continue
    const sizes = ledger.pods.map(({ fromMs }) =>
      fromMs > atMs ? 0 : ledger.podsAt(fromMs).length,
    )
    if (down.length <= Math.max(...sizes) / 4) continue
    const detail = `${down.map(({ pod }) => pod.name)} at ${seconds(atMs)}`
    ledger.violate('rule 1, too many instances are down at once', detail)
  }
}

/** A good change in a calm fleet takes no longer than its turns. */
function checkSpeed(ledger: Ledger): void {
  for (const [at, { atMs, id, values }] of ledger.changes.entries()) {
    const pods = ledger.podsAt(atMs)
    if (at === 0 || pods.some(({ version }) => behaviourOf(values, version) !== 'good')) continue
    // One turn may still belong to the previous change.
    const turns = 2 + Math.ceil((pods.length - 1) / Math.max(1, Math.floor(pods.length / 4)))
    const dueMs = atMs + turns * ledger.setup.turnMs + ledger.setup.startMs + newsMs
    const isCalm =
      dueMs < (ledger.changes[at + 1]?.atMs ?? ledger.nowMs()) &&
      ledger.disturbancesIn(atMs - 60_000, dueMs).length === 0 &&
      !ledger.runs.some(
        (run) => run.behaviour !== 'good' && run.endMs > atMs - 60_000 && run.startMs < dueMs,
      )
    const late = pods.find((pod) => !pod.runs.some((run) => run.id === id && run.readyMs < dueMs))
    if (isCalm && late)
      ledger.violate(
        'rule 2, a good change is delayed',
        `${late.name} lacks "${id}" at ${seconds(dueMs)}`,
      )
  }
}

function checkOfflineStarts(ledger: Ledger, pod: PodRecord): void {
  for (const [at, run] of pod.runs.entries()) {
    const last = pod.runs[at - 1]
    if (last?.ending !== 'fault' || !ledger.hasWorked(last) || ledger.setup.has('uncached'))
      continue
    const isOffline = ledger.disturbances.some(
      ({ kind, pod: cut = pod, fromMs, toMs }) =>
        kind === 'network' && cut === pod && fromMs <= run.life.fromMs && toMs >= run.startMs,
    )
    const isDoubted = ledger.runs.some(
      ({ id, ending, endMs }) =>
        id === last.id && endMs < run.startMs && ['exited', 'killed'].includes(ending),
    )
    if (isOffline && !isDoubted && run.id !== last.id) {
      const detail = `${describe(run)}, although "${last.id}" worked`
      ledger.violate('rule 2, a start during an outage gets older values', detail)
    }
  }
}

/** Allows for two hanging attempts, and then a good start. */
function checkDowntime(ledger: Ledger, pod: PodRecord): void {
  const { setup } = ledger
  // Without a cache file, a Node service cannot know that it has crashed with the last good values.
  if (setup.has('node') && setup.has('uncached') && pod.version === 3) return
  // Under an eager probe, a version that needs rejected values waits for its siblings' retrials,
  // which a failed probe prolongs.
  const retrialsMs =
    pod.version === 3 && setup.has('eager') ? 2 * (setup.probingMs - setup.minReadyMs) : 0
  const limitMs = 2 * 35_000 + 2 * setup.startMs + 10_000 + retrialsMs
  const isExcused = (fromMs: number, toMs: number) =>
    ledger.storedAt(toMs).atMs > fromMs ||
    // An attempt at the previous values is under way.
    pod.runs.some((run) => run.startMs < ledger.storedAt(toMs).atMs && run.endMs > fromMs) ||
    ledger.retries.some((atMs) => fromMs < atMs && atMs < toMs) ||
    ledger
      .disturbancesIn(fromMs, toMs)
      .some((each) => !['arrival', 'probe'].includes(each.kind) && (each.pod ?? pod) === pod)
  for (const gap of gapsOf(ledger, pod)) {
    for (let fromMs = gap.fromMs + 1; fromMs + limitMs < gap.toMs; fromMs += 10_000) {
      const toMs = fromMs + limitMs
      if (isExcused(fromMs, toMs) || !ledger.canServe(pod, toMs)) continue
      const detail = `${pod.name} does not serve from ${seconds(gap.fromMs)} to ${seconds(gap.toMs)}`
      ledger.violate('rule 3, an instance cannot start', detail)
    }
  }
}
