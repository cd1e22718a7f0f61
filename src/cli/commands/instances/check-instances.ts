// What `metastore instances` does, apart from parsing and printing.

import { CancelSource } from '../../../base/async/cancel-signal.js'
import { messageOf } from '../../../base/errors/errors.js'
import type { Instance, InstanceSurvey } from '../../../base/instances/survey.js'
import type { Clock } from '../../../base/time/clock.js'
import { counted } from '../../output/printing.js'
import { findUndo, type UndoOptions } from './find-undo.js'
import { followInstances, type InstancesStore } from './follow-instances.js'
import {
  jsonOf,
  linesOf,
  namesOf,
  type Rejected,
  siblingsOf,
  warningsOf,
} from './instances-output.js'

/** Each takes several reads. */
const maxUndos = 20

export interface InstancesRequest {
  /** The prefix of the reports, with its trailing separator. */
  readonly prefix: string
  readonly wait?: Wait | undefined
  /** Lifts the rejections first. */
  readonly retry?: boolean | undefined
  /** For the commands that are printed. */
  readonly endpoints?: string | undefined
}

export interface Wait {
  readonly timeoutMs: number
  /** The fewest instances that must be current. */
  readonly expected: number
  readonly undoOnReject?: boolean | undefined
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
  { prefix, wait, endpoints }: InstancesRequest,
): Promise<InstancesResult> {
  const { survey, disappeared, outage } = await observe(store, clock, prefix, wait)
  const rejections = await rejectionsOf(survey, { store, endpoints })
  const failure = wait && failureOf(survey, wait)
  const problems = [...warningsOf(survey, prefix, disappeared), outage, failure]
  return {
    lines: linesOf(survey, rejections),
    json: jsonOf(survey, rejections, disappeared),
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
        return !isWaiting || isDecided(survey, wait)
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

function isDecided({ instances }: InstanceSurvey, { expected }: Wait): boolean {
  return (
    instances.some(({ state }) => state === 'rejecting' || state === 'unknown') ||
    (instances.length >= expected && instances.every(({ state }) => state === 'current'))
  )
}

function failureOf({ instances }: InstanceSurvey, { expected }: Wait): string | undefined {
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
  if (instances.length >= expected) return undefined
  return `timed out with ${instances.length} of ${expected} expected instances current`
}

/** Groups the instances that reject one key, and finds the undo from the most advanced of them. */
async function rejectionsOf(
  { instances }: InstanceSurvey,
  options: UndoOptions,
): Promise<Rejected[]> {
  const groups = new Map<string, Instance[]>()
  for (const instance of instances.filter(({ state }) => state === 'rejecting')) {
    const { rejected, prefixes } = instance.report
    const id = JSON.stringify(rejected?.key ?? [prefixes, rejected?.reason])
    const group = groups.get(id) ?? []
    group.push(instance)
    groups.set(id, group)
  }
  const rejections: Rejected[] = []
  for (const group of groups.values()) {
    const report = mostAdvanced(group)
    if (report.rejected === undefined) continue
    // An instance that is restarting, or has exited, runs with nothing, but the others show what worked.
    const others = siblingsOf(report, instances).filter(({ state }) => state !== 'current')
    const { running = mostAdvanced(others).running } = report
    const undo =
      rejections.length < maxUndos
        ? await findUndo({ ...report, running }, report.rejected, options)
        : undefined
    rejections.push({ instances: group, rejection: report.rejected, undo })
  }
  return rejections
}

function mostAdvanced(instances: readonly Instance[]): Instance['report'] {
  const revisionOf = ({ report }: Instance) => report.running?.revision ?? 0
  return instances.reduce((a, b) => (revisionOf(b) > revisionOf(a) ? b : a)).report
}
