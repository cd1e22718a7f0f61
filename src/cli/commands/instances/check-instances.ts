// What `metastore instances` does, apart from parsing and printing.

import type { Clock } from '../../../base/time/clock.js'
import {
  checkSurvey,
  type Finding,
  findUndo,
  type InstancesStore,
  promoteStored,
  quotaStallOf,
  rejectionsOf,
  retryTrials,
  undoRejected,
  type Wait,
  watchInstances,
} from '../../../settings/index.js'
import { changeNotesOf } from './change-notes.js'
import { jsonOf, linesOf, linesOfEdits, warningsOf } from './instances-output.js'
import {
  describeFailure,
  describeFullQuota,
  describeLaterChange,
  describeNotUndone,
} from './wait-messages.js'
import { describeProgress } from './wait-progress.js'

export interface WaitRequest extends Omit<Wait, 'onProgress'> {
  readonly undoOnReject?: boolean | undefined
  /** Receives what the wait is waiting for, which may not have changed. */
  readonly onProgress?: ((text: string) => void) | undefined
}

/** Each takes several reads. */
const maxUndos = 20

export interface InstancesRequest {
  /** The prefix of the reports, with its trailing separator. */
  readonly prefix: string
  readonly wait?: WaitRequest | undefined
  /** First begins the halted and paused trials again. */
  readonly retry?: boolean | undefined
  /** First makes the stored values stable. */
  readonly promote?: boolean | undefined
  /** Receives the lines for stdout that say what a retry or a promotion did, before any wait. */
  readonly onEdited?: ((lines: string[]) => Promise<void>) | undefined
  /** Fails while a trial is halted, or if there is nothing to check. */
  readonly check?: boolean | undefined
  /** For the commands that are printed. */
  readonly endpoints?: string | undefined
}

export interface InstancesResult {
  /** For stdout. */
  readonly lines: readonly string[]
  readonly json: object
  /** For stderr. */
  readonly problems: readonly string[]
  readonly exitCode: number
  /** The new revision, by the revision that it has undone. */
  readonly undone?: ReadonlyMap<number, number> | undefined
}

/** @throws if the reports cannot be read, or a retry or a promotion fails */
export async function checkInstances(
  store: InstancesStore,
  clock: Clock,
  { prefix, wait, retry, promote, check, endpoints, onEdited }: InstancesRequest,
): Promise<InstancesResult> {
  const retried = retry ? await retryTrials(store, prefix) : undefined
  const promoted = promote ? await promoteStored(store, clock, prefix) : undefined
  const edits = {
    lifted: retried?.records.flatMap(({ trial }) => trial?.version.state.revision ?? []),
    promoted: promoted?.records.map(({ stable }) => stable.state.revision),
  }
  await onEdited?.(linesOfEdits(edits))
  const outcome = await watchInstances(store, clock, prefix, wait && withTextProgress(wait, prefix))
  const { survey, disappeared, outage } = outcome
  const findings: Finding[] = []
  for (const rejected of rejectionsOf(survey)) {
    findings.push(
      findings.length < maxUndos ? await findUndo(store, rejected, survey.revision) : rejected,
    )
  }
  // If the wait has passed, whatever is rejected is a later change.
  const mayUndo = wait?.undoOnReject && outcome.failure !== undefined
  const undone = mayUndo ? await undoRejected(store, findings, wait.change) : undefined
  const failure = outcome.failure ?? (check ? checkSurvey(survey) : undefined)
  const listing = {
    survey,
    findings,
    disappeared,
    ...edits,
    undone: undone?.revisions,
    endpoints,
  }
  const notes = outage ? [] : await changeNotesOf(store, findings.slice(0, maxUndos))
  const hasPassed = wait !== undefined && failure === undefined
  const fullPrefix = outage || hasPassed ? undefined : await quotaStallOf(store, prefix)
  const warnings = [
    ...(promoted?.warnings ?? []),
    ...warningsOf(listing, prefix),
    outcome.warning ? describeLaterChange(outcome.warning) : [],
    fullPrefix === undefined ? [] : describeFullQuota(fullPrefix),
    outage ? `the list may be out of date: ${outage}` : [],
  ].flat()
  return {
    lines: linesOf(listing),
    json: jsonOf(listing),
    problems: [
      notes,
      warnings.map((each) => `warning: ${each}`),
      [...new Set(undone?.problems.map(describeNotUndone))],
      failure ? describeFailure(failure, survey, prefix) : [],
    ].flat(),
    exitCode: failure === undefined ? 0 : 1,
    undone: undone?.revisions,
  }
}

function withTextProgress({ onProgress, ...wait }: WaitRequest, prefix: string): Wait {
  return {
    ...wait,
    onProgress:
      onProgress && ((progress) => onProgress(describeProgress(progress, prefix, wait.expected))),
  }
}
