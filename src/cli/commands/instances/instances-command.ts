import { CancelSource } from '../../../base/async/cancel-signal.js'
import { configurationError, messageOf } from '../../../base/errors/errors.js'
import type { Instance, InstanceSurvey } from '../../../base/instances/survey.js'
import { systemClock } from '../../../base/time/clock.js'
import { folderOf } from '../../../client/config/prefix-snapshot.js'
import type { RemoteStore } from '../../../client/index.js'
import { counted, printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags, withStore } from '../client-flags.js'
import { findUndo, type UndoOptions } from './find-undo.js'
import { followInstances } from './follow-instances.js'
import { jsonOf, linesOf, namesOf, type Rejected, warningsOf } from './instances-output.js'

const defaultTimeoutMs = 60_000
/** Each takes several reads. */
const maxUndos = 20

interface Outcome {
  readonly survey: InstanceSurvey
  readonly disappeared: readonly Instance[]
  /** Set if the wait ended in an outage, so that the survey may be out of date. */
  readonly outage?: string | undefined
}

/** Runs `metastore instances`. */
export function runInstances(
  command: Subcommand<'instances'>,
  process: CommandProcess,
): Promise<number> {
  const { flags, operands } = command
  const prefix = folderOf(operands[0] ?? '')
  const timeoutMs = new ClientFlags<'timeout'>(flags, {}).duration('timeout')
  if (timeoutMs !== undefined && !flags.wait) throw configurationError('--timeout: requires --wait')
  return withStore(command, process, async (store) => {
    const { survey, disappeared, outage } = await observe(
      store,
      prefix,
      flags.wait ? (timeoutMs ?? defaultTimeoutMs) : undefined,
    )
    const rejections = await rejectionsOf(survey, { store, endpoints: flags.endpoints[0] })
    const json = jsonOf(survey, rejections, disappeared)
    await printResult(linesOf(survey, rejections), json, command, process)
    const failure = flags.wait ? failureOf(survey) : undefined
    const problems = [...warningsOf(survey, prefix, disappeared), outage, failure]
    for (const problem of problems) if (problem !== undefined) printProblem(process.stderr, problem)
    return failure === undefined ? 0 : 1
  })
}

/** Without a timeout, it returns the first survey. */
async function observe(store: RemoteStore, prefix: string, timeoutMs?: number): Promise<Outcome> {
  const isWaiting = timeoutMs !== undefined
  const timedOut = new CancelSource()
  const timer = isWaiting ? systemClock.schedule(timeoutMs, () => timedOut.abort(undefined)) : null
  const missing = new Map<string, Instance>()
  let last: InstanceSurvey | undefined
  let outage: string | undefined
  const onOutage = (error: unknown): void => {
    outage = messageOf(error)
  }
  try {
    await followInstances({
      store,
      prefix,
      signal: timedOut,
      onOutage: isWaiting ? onOutage : undefined,
      onSurvey: (survey) => {
        for (const instance of last?.instances ?? []) missing.set(instance.key, instance)
        for (const { key } of survey.instances) missing.delete(key)
        last = survey
        outage = undefined
        return !isWaiting || isDecided(survey)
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

function isDecided({ instances }: InstanceSurvey): boolean {
  return (
    instances.some(({ state }) => state === 'rejecting' || state === 'unknown') ||
    (instances.length > 0 && instances.every(({ state }) => state === 'current'))
  )
}

function failureOf({ instances }: InstanceSurvey): string | undefined {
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
  return undefined
}

/** Groups the instances that reject one key, and finds the undo from the most advanced of them. */
async function rejectionsOf(
  { instances }: InstanceSurvey,
  options: UndoOptions,
): Promise<Rejected[]> {
  const groups = new Map<string, Instance[]>()
  for (const instance of instances.filter(({ state }) => state === 'rejecting')) {
    const { rejected, prefixes } = instance.report
    const id = JSON.stringify(rejected?.key ?? prefixes)
    const group = groups.get(id) ?? []
    group.push(instance)
    groups.set(id, group)
  }
  const rejections: Rejected[] = []
  for (const group of groups.values()) {
    const revisionOf = ({ report }: Instance) => report.running?.revision ?? 0
    const { report } = group.reduce((a, b) => (revisionOf(b) > revisionOf(a) ? b : a))
    if (report.rejected === undefined) continue
    const undo =
      rejections.length < maxUndos ? await findUndo(report, report.rejected, options) : undefined
    rejections.push({ instances: group, rejection: report.rejected, undo })
  }
  return rejections
}
