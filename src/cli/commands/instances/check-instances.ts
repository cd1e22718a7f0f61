// What `metastore instances` does, apart from parsing and printing.

import { CancelSource } from '../../../base/async/cancel-signal.js'
import { messageOf } from '../../../base/errors/errors.js'
import type { Clock } from '../../../base/time/clock.js'
import { followInstances, type InstancesStore } from '../../../client/rollout/follow-instances.js'
import { liftRejections } from '../../../client/rollout/retry.js'
import type { Fleet } from '../../../client/rollout/state/fleets.js'
import { rejectionsOf } from '../../../client/rollout/state/rejections.js'
import type { Instance, InstanceSurvey } from '../../../client/rollout/state/survey.js'
import { counted } from '../../output/printing.js'
import { changeNotesOf } from './change-notes.js'
import { type Finding, findUndo } from './find-undo.js'
import { jsonOf, linesOf, namesOf, warningsOf } from './instances-output.js'
import { undoRejected } from './undo-on-reject.js'
import { progressOf } from './wait-progress.js'

/** Each takes several reads. */
const maxUndos = 20

export interface InstancesRequest {
  /** The prefix of the reports, with its trailing separator. */
  readonly prefix: string
  readonly wait?: Wait | undefined
  /** First begins the halted and paused trials again. */
  readonly retry?: boolean | undefined
  /** First makes the stored values stable. */
  readonly promote?: boolean | undefined
  /** Fails while a trial is halted. */
  readonly check?: boolean | undefined
  /** For the commands that are printed. */
  readonly endpoints?: string | undefined
}

export interface Wait {
  readonly timeoutMs: number
  /** The fewest instances that must be current. */
  readonly expected: number
  readonly undoOnReject?: boolean | undefined
  /** Waits for this write, and only for the instances that follow its stored prefix. */
  readonly change?: { readonly revision: number; readonly prefix: string } | undefined
  /** Receives what the wait is waiting for, which may not have changed. */
  readonly onProgress?: ((text: string) => void) | undefined
}

export interface InstancesResult {
  /** For stdout. */
  readonly lines: readonly string[]
  readonly json: object
  /** For stderr. */
  readonly problems: readonly string[]
  readonly exitCode: number
}

interface Outcome {
  readonly survey: InstanceSurvey
  readonly disappeared: readonly Instance[]
  /** Set if the wait ended in an outage, so that the survey may be out of date. */
  readonly outage?: string | undefined
}

/** @throws if the reports cannot be read */
export async function checkInstances(
  store: InstancesStore,
  clock: Clock,
  { prefix, wait, retry, endpoints }: InstancesRequest,
): Promise<InstancesResult> {
  const records = retry ? await liftRejections(store, prefix) : undefined
  const lifted = records?.flatMap(({ trial }) => trial?.version.state.revision ?? [])
  const { survey, disappeared, outage } = await observe(store, clock, prefix, wait)
  const findings: Finding[] = []
  for (const rejected of rejectionsOf(survey)) {
    const options = { store, revision: survey.revision, endpoints }
    findings.push(findings.length < maxUndos ? await findUndo(rejected, options) : rejected)
  }
  const undone = wait?.undoOnReject ? await undoRejected(store, findings) : undefined
  const failure = wait && failureOf(survey, wait)
  const listing = { survey, findings, disappeared, lifted, undone: undone?.revisions, endpoints }
  const notes = outage ? [] : await changeNotesOf(store, findings.slice(0, maxUndos), records ?? [])
  const warnings = [...warningsOf(listing, prefix), outage]
  const problems = [...notes, ...warnings, ...(undone?.problems ?? []), failure]
  return {
    lines: linesOf(listing),
    json: jsonOf(listing),
    problems: problems.filter((each) => each !== undefined),
    exitCode: failure === undefined ? 0 : 1,
  }
}

/** Without a wait, it returns the first survey. */
async function observe(
  store: InstancesStore,
  clock: Clock,
  prefix: string,
  wait?: Wait,
): Promise<Outcome> {
  const isWaiting = wait !== undefined
  const timedOut = new CancelSource()
  const timer = isWaiting ? clock.schedule(wait.timeoutMs, () => timedOut.abort(undefined)) : null
  const missing = new Map<string, Instance>()
  let last: InstanceSurvey | undefined
  let outage: string | undefined
  const onOutage = (error: unknown): void => {
    outage = messageOf(error)
    wait?.onProgress?.(`waiting: cannot read the reports: ${outage}`)
  }
  try {
    await followInstances({
      store,
      clock,
      prefix,
      signal: timedOut,
      onOutage: isWaiting ? onOutage : undefined,
      onSurvey: (survey) => {
        for (const instance of last?.instances ?? []) missing.set(instance.key, instance)
        for (const { key } of survey.instances) missing.delete(key)
        last = survey
        outage = undefined
        if (!isWaiting || isDecided(survey, wait)) return true
        wait.onProgress?.(progressOf(survey, prefix, wait.expected))
        return false
      },
    })
  } finally {
    timer?.cancel()
  }
  if (last === undefined) {
    throw new Error(`timed out before the reports were read${outage ? `: ${outage}` : ''}`)
  }
  return {
    survey: last,
    disappeared: [...missing.values()],
    outage: outage && `warning: the list may be out of date: ${outage}`,
  }
}

function isDecided({ instances, fleets }: InstanceSurvey, { expected }: Wait): boolean {
  return (
    fleets.some(isBlocked) ||
    instances.some(({ state }) => state === 'rejecting' || state === 'unknown') ||
    (fleets.every(({ standing }) => standing === 'stable' || standing === 'idle') &&
      instances.length >= expected &&
      instances.every(({ state }) => state === 'current'))
  )
}

function failureOf({ instances, fleets }: InstanceSurvey, { expected }: Wait): string | undefined {
  if (fleets.some(isBlocked) && !instances.some(({ state }) => state === 'rejecting')) {
    return 'the rollout is blocked, because the settings were rejected'
  }
  if (instances.length === 0) return 'timed out waiting for an instance'
  const failures = [
    ['rejecting', 'the settings are rejected by'],
    ['unknown', 'cannot check'],
    ['behind', 'timed out waiting for'],
  ]
  for (const [state, problem] of failures) {
    const failed = instances.filter((each) => each.state === state)
    if (failed.length === 0) continue
    return `${problem} ${failed.length} of ${counted(instances.length, 'instance')}: ${namesOf(failed)}`
  }
  if (fleets.some(({ standing }) => standing === 'trial' || standing === 'pending'))
    return 'timed out before the change was stable'
  if (instances.length >= expected) return undefined
  return `timed out with ${instances.length} of ${expected} expected instances current`
}

function isBlocked({ standing }: Fleet): boolean {
  return standing === 'halted'
}
