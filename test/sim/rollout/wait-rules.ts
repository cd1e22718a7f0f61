// The rules about what `instances --wait` prints and returns.

import {
  type Change,
  hasFailed,
  type Ledger,
  lapseMs,
  leaseMs,
  type PodRecord,
  provenMs,
  type Run,
  seconds,
} from './ledger.js'
import { badKeys, brokenVersion, keys, prefixes, prefixOf, storedKey } from './values.js'

export interface WaitResult {
  readonly fromMs: number
  readonly timeoutMs: number
  readonly expected: number
  readonly exitCode: number
  /** Both stdout and stderr. */
  readonly text: string
}

export const isRejection = ({ text }: WaitResult) => /rejected/.test(text)

/** Call when the wait returns. */
export function checkWait(ledger: Ledger, result: WaitResult): void {
  const nowMs = ledger.nowMs()
  const violate = (kind: string) => ledger.violate(kind, `at ${seconds(nowMs)}: ${result.text}`)
  if (result.exitCode === 0) {
    if (countCurrent(ledger, result) < result.expected) violate('rule 6, the wait passes wrongly')
  } else if (nowMs >= result.fromMs + result.timeoutMs && /timed out/.test(result.text)) {
    if (hasLongBeenCurrent(ledger, result)) violate('rule 6, the wait times out wrongly')
  } else if (!isRejection(result)) violate('rule 6, the wait gives up early')
  else if (!mayBeRejected(ledger, result)) violate('rule 6, the wait invents a rejection')
  for (const revision of undoneRevisions(result.text)) {
    const change = ledger.changes.find((each) => each.revision === revision)
    if (!change || !isGuilty(ledger, change)) violate('rule 5, the undo is of a good change')
  }
  for (const revision of [...undoneRevisions(result.text), ...candidatesOf(result.text)]) {
    const change = ledger.changes.find((each) => each.revision === revision)
    if (change && isCompactedRevert(ledger, change) && candidatesOf(result.text).includes(revision))
      continue
    if (!change || ranWell(ledger, change, result)) violate('rule 5, a proven change is blamed')
    else if (followsFailure(ledger, change) && !isFirstFailureMoot(ledger, change))
      violate('rule 5, a later change is blamed')
  }
}

/** Call if the stored values are bad and the fleet has settled. */
export function checkBlockedWait(ledger: Ledger, result: WaitResult, version: number): void {
  const violate = (kind: string) => ledger.violate(kind, result.text)
  if (!isRejection(result)) violate('rule 4, a blocked wait does not say why')
  const { values } = ledger.stored
  const culprits = badKeys(values, version).map((key) => lastChangeOf(ledger, key))
  const candidates = candidatesOf(result.text)
  const isListed =
    culprits.some(({ revision }) => candidates.includes(revision)) ||
    result.text.includes('or earlier') ||
    // What follows the first failure in another prefix must not be a candidate.
    culprits.every((change) => followsAnyFailure(ledger, change))
  if (
    candidates.length > 0 &&
    !isListed &&
    !ledger.mayLookBad(0) &&
    ledger.compactions.length === 0
  )
    violate('rule 5, the culprit is not among the candidates')
  for (const key of readableKeys(ledger)) {
    const change = lastChangeOf(ledger, key)
    const isNamed =
      result.text.includes(storedKey(key)) ||
      new RegExp(`\\b${change?.revision}\\b`).test(result.text)
    if (values[key] && followsFailure(ledger, change) && !isNamed)
      violate('rule 4, a held-up change is not named')
  }
}

/** Call once a printed undo has made the newest revision. */
export function checkUndo(ledger: Ledger, text: string): void {
  const [before, after] = ledger.changes.slice(-2)
  for (const key of after.keys.filter((each) => before.values[each] !== after.values[each])) {
    const change = ledger.changes.slice(0, -1).findLast((each) => each.keys.includes(key))
    if (!isGuilty(ledger, change))
      ledger.violate('rule 5, an undo removes a good change', `${key}, after: ${text}`)
  }
}

export function undoneRevisions(text: string): number[] {
  return [...text.matchAll(/(?:To undo: metastore undo|[Uu]ndid revision) (\d+)/g)].map(
    ([, each]) => Number(each),
  )
}

/** Leaves out the estimates for a prefix that the user cannot read. */
function candidatesOf(text: string): number[] {
  const blame = text.replaceAll(/held up too:(\n {2}.*)*/g, '')
  return [...blame.matchAll(/^ {2}revision (\d+):/gm)].map(([, each]) => Number(each))
}

function lastChangeOf({ changes }: Ledger, key: string): Change | undefined {
  return changes.findLast((change) => change.keys.includes(key))
}

function readableKeys({ setup }: Ledger): string[] {
  return keys.filter((key) => !setup.has('restricted') || prefixOf(key) === prefixes[0])
}

function includes(run: Run, change: Change): boolean {
  return (
    run.startMs >= change.atMs && change.keys.every((key) => run.values[key] === change.values[key])
  )
}

/** Whether it wrote a value that is bad for one of the pods, or faults made it look so. */
function isGuilty(ledger: Ledger, change: Change): boolean {
  const isBadFor = ({ version }: PodRecord) =>
    badKeys(change.values, version).some((key) => change.keys.includes(key))
  const pods = ledger.podsAt(ledger.nowMs() - 2000)
  if (pods.some(isBadFor)) return true
  const runs = ledger.runs.filter((run) => includes(run, change))
  // It has failed with another program version, and nothing shows that it suits this one.
  const hasFailedBefore = runs.some(
    (run) => hasFailed(run) && run.pod.version !== brokenVersion && isBadFor(run.pod),
  )
  const isInUse = pods.every((pod) =>
    pod.runs.some((run) => includes(run, change) && ledger.hasWorked(run)),
  )
  // Readiness does not disprove a failure that came after it.
  if (hasFailedBefore && !(isInUse && ledger.setup.seesReadiness)) return true
  const wasHit = runs.some(({ ending }) => ['killed', 'probed', 'fault'].includes(ending))
  // Faults can also end an attempt before its program starts.
  const hasRealCause = runs.some((run) => hasFailed(run) && run.pod.version !== brokenVersion)
  const wasBotched = runs.some(({ pod }) => pod.version === brokenVersion)
  return ledger.mayLookBad(change.atMs) && (wasHit || wasBotched || !hasRealCause)
}

/** Whether it restored earlier values, which nobody can see once those are compacted. */
function isCompactedRevert({ changes, compactions }: Ledger, change: Change): boolean {
  const isRestored = ({ revision, values }: Change) =>
    revision < change.revision && change.keys.every((key) => values[key] === change.values[key])
  return compactions.some((atMs) => atMs >= change.atMs) && changes.some(isRestored)
}

function ranWell(ledger: Ledger, change: Change, { fromMs }: WaitResult): boolean {
  return ledger.runs.some(
    (run) =>
      includes(run, change) &&
      ledger.servedMs(run, fromMs) >= provenMs &&
      !ledger.wasOffline(run.pod, run.startMs, run.readyMs + provenMs),
  )
}

function followsAnyFailure({ changes, runs }: Ledger, change: Change): boolean {
  const earlier = changes.filter(({ revision }) => revision < change.revision)
  const isElsewhere = ({ values, pod }: Run) =>
    badKeys(values, pod.version).some((key) => !change.keys.map(prefixOf).includes(prefixOf(key)))
  return runs.some(
    (run) => hasFailed(run) && isElsewhere(run) && earlier.some(({ id }) => id === run.id),
  )
}

/** Whether bad values, which are still stored, had failed before the change touched their prefix. */
function followsFailure(ledger: Ledger, change: Change): boolean {
  const touched = change.keys.map(prefixOf)
  return ledger.runs.some((run) => {
    if (run.ending !== 'exited' || run.endMs > change.atMs - 2000) return false
    if (ledger.wasOffline(run.pod, run.startMs, run.endMs + 2000)) return false
    // An outage has kept it from becoming ready, so a later program that does has got past that failure.
    if (ledger.lacksDatabase(run.startMs, run.endMs)) return false
    const unproven = ledger.changes
      .slice(ledger.lastProven(run.startMs) + 1)
      .filter(({ atMs }) => atMs <= run.startMs)
    const bad = badKeys(run.values, run.pod.version)
    return (
      run.pod.toMs === Infinity &&
      bad.length > 0 &&
      bad.every((key) => lastChangeOf(ledger, key)?.atMs <= run.startMs) &&
      bad.every((key) => ledger.stored.values[key] === run.values[key]) &&
      unproven.every(({ keys }) => keys.every((key) => !touched.includes(prefixOf(key))))
    )
  })
}

/** Whether the first failure has been overwritten, or a program has got past it, so that it proves nothing. */
function isFirstFailureMoot(ledger: Ledger, change: Change): boolean {
  const { changes, runs, setup } = ledger
  const indexOf = ({ id, startMs }: Run) =>
    changes.findLastIndex((each) => each.id === id && each.atMs <= startMs)
  const proven = ledger.lastProven(change.atMs)
  const failures = runs.filter((run) => hasFailed(run) || run.ending === 'killed').map(indexOf)
  const first = Math.min(...failures.filter((at) => at > proven))
  const suspects = changes.slice(proven + 1, first + 1).flatMap(({ keys }) => keys)
  const isOverwritten = changes
    .slice(first + 1)
    .some(({ keys }) => keys.some((key) => suspects.includes(key)))
  const lookedReady = ({ readyMs, startMs, endMs }: Run) =>
    readyMs < Infinity || (!setup.has('ready') && endMs > startMs + 3000)
  // Later values that fail only after readiness may have a fault of their own.
  const failsLater =
    !runs.some((run) => indexOf(run) === first && lookedReady(run)) &&
    runs.some((run) => indexOf(run) > first && lookedReady(run) && hasFailed(run))
  const isOutrun = runs.some((run) => {
    const at = indexOf(run)
    // The report of a killed process still says that it runs.
    const lingerMs = ['fault', 'oom'].includes(run.ending) ? leaseMs : 0
    return (
      lookedReady(run) &&
      at >= first &&
      changes[at].atMs < ledger.stored.atMs &&
      run.endMs + lingerMs > changes[at + 1].atMs
    )
  })
  return isOverwritten || failsLater || isOutrun
}

/** The most pods that may have counted as current, with any settings stored during the wait. */
function countCurrent(ledger: Ledger, { fromMs }: WaitResult): number {
  const { setup } = ledger
  const nowMs = ledger.nowMs()
  const isCounted = (run: Run): boolean => {
    const readyMs = setup.has('ready') ? run.readyMs : run.startMs
    if (readyMs + setup.minReadyMs > Math.min(nowMs, run.endMs)) return false
    if (isKnownSick(ledger, run)) return false
    const mayLinger =
      ['fault', 'probed', 'oom'].includes(run.ending) ||
      (setup.has('node') && run.ending === 'killed')
    const lingerMs =
      mayLinger || ledger.wasOffline(run.pod, run.endMs - leaseMs, nowMs) ? leaseMs : 1000
    return nowMs <= run.endMs + lingerMs || ledger.wasOffline(run.pod, nowMs - leaseMs, nowMs)
  }
  const readable = readableKeys(ledger)
  const counts = [ledger.storedAt(Math.max(fromMs, nowMs - 1000)), ledger.stored].map(
    ({ values }) => {
      const runs = ledger.runs.filter((run) =>
        readable.every((key) => run.values[key] === values[key]),
      )
      return new Set(runs.filter(isCounted).map(({ life }) => life)).size
    },
  )
  return Math.max(...counts)
}

/** Whether its report must say by now that it is unhealthy. Without other values, it is not probed. */
function isKnownSick(ledger: Ledger, { pod, startMs, sickMs, endMs }: Run): boolean {
  const nowMs = ledger.nowMs()
  return (
    sickMs + lapseMs < Math.min(nowMs, endMs) &&
    ledger.hasFallback(pod, startMs) &&
    !ledger.wasOffline(pod, startMs, nowMs)
  )
}

function hasLongBeenCurrent(ledger: Ledger, { expected }: WaitResult): boolean {
  const sinceMs = ledger.nowMs() - leaseMs - ledger.setup.probingMs
  const runs = ledger.podsAt(sinceMs).map((pod) => pod.runs.at(-1))
  return (
    runs.length >= expected &&
    ledger.stored.atMs < sinceMs &&
    ledger.disturbancesIn(sinceMs - 10_000, Infinity).length === 0 &&
    runs.every((run) => run?.id === ledger.stored.id && run.readyMs < sinceMs && !run.ending)
  )
}

/** A rejection needs a failure with values that were stored during the wait, or faults. */
function mayBeRejected(ledger: Ledger, { fromMs, text }: WaitResult): boolean {
  // An instance reports a start that an outage holds up, and the wait must then clear the settings.
  const isHeldUp = ({ life, readyMs, endMs }: Run) =>
    ledger.startsInOutage(life) &&
    readyMs + ledger.setup.minReadyMs > fromMs &&
    endMs + leaseMs >= fromMs
  if (ledger.runs.some(isHeldUp) && text.includes('no change is at fault')) return true
  const first = ledger.storedAt(fromMs)
  const stored = ledger.changes.slice(ledger.changes.indexOf(first))
  // Another attempt is unfinished while a killed process's lease has yet to expire.
  if (ledger.mayLookBad(ledger.changes.find(({ id }) => id === first.id).atMs)) return true
  // A user who cannot read the secrets does not see that they have changed since.
  const readable = readableKeys(ledger)
  return ledger.runs.some(
    (run) =>
      run.behaviour !== 'good' &&
      stored.some(({ values }) => readable.every((key) => values[key] === run.values[key])),
  )
}
