// Lists the rejections in a survey, from reports and from rollout records. Also runs in the browser.

import { lastingChanges } from './blame.js'
import { type Fleet, hasSamePrefixes, isMember, reportFolderOf } from './fleets.js'
import type { Rejection } from './instance-report.js'
import type { RolloutRecord, Verdict } from './rollout-record.js'
import { type ReadPast, readChanges } from './settings-changes.js'
import { type Followed, type Instance, type InstanceSurvey, scopesOf } from './survey.js'

/** The instances that reject one key, or a blocked fleet in which none says so any longer. */
export interface Rejected extends Followed {
  /** The prefix of the reports. */
  readonly folder: string
  /** That of the instance that runs with the newest settings. */
  readonly rejection: Rejection
  readonly instances: readonly Instance[]
  /** All that follow the same prefixes. */
  readonly siblings: readonly Instance[]
  /** That of their fleet. */
  readonly record?: RolloutRecord | undefined
  /** Set if the rejection blocks a rollout. */
  readonly blocked?: { readonly fleet: Fleet; readonly verdict: Verdict } | undefined
}

export function rejectionsOf({ instances, fleets }: InstanceSurvey): Rejected[] {
  const groups = new Map<string, Instance[]>()
  for (const instance of instances.filter(({ state }) => state === 'rejecting')) {
    const { rejected, prefixes } = instance.report
    const id = JSON.stringify(rejected?.key ?? [prefixes, rejected?.reason])
    const group = groups.get(id) ?? []
    group.push(instance)
    groups.set(id, group)
  }
  const blockages = fleets.flatMap((fleet) => {
    const { verdict, state } = fleet.record.candidate ?? {}
    return fleet.standing === 'blocked' && verdict && state ? { fleet, verdict, state } : []
  })
  const reported = [...groups.values()].flatMap((group) => {
    const leading = group.reduce((a, b) => (runningAt(b) > runningAt(a) ? b : a))
    const { prefixes, exact, rejected: rejection } = leading.report
    if (rejection === undefined) return []
    const blocked = blockages.find(({ fleet }) => isMember(leading, fleet))
    const folder = reportFolderOf(leading.key)
    const { record } = fleets.find((fleet) => isMember(leading, fleet)) ?? {}
    return { prefixes, exact, folder, rejection, instances: group, record, blocked }
  })
  const recorded = blockages
    .filter((blocked) => !reported.some((each) => each.blocked === blocked))
    .map((blocked) => ({
      prefixes: blocked.fleet.record.prefixes,
      folder: reportFolderOf(blocked.fleet.key),
      rejection: { ...blocked.state, reason: blocked.verdict.reason },
      instances: [],
      record: blocked.fleet.record,
      blocked,
    }))
  return [...reported, ...recorded].map((each) => ({
    ...each,
    siblings: instances.filter(({ report }) => hasSamePrefixes(report, each)),
  }))
}

function runningAt({ report }: Instance): number {
  return report.running?.revision ?? 0
}

/** Finds out which `rewritten` fleets are still blocked. One that cannot be checked stays as it is. */
export async function withRewritesChecked(
  survey: InstanceSurvey,
  read: ReadPast,
): Promise<InstanceSurvey> {
  const isUnchanged = async ({ record }: Fleet): Promise<boolean> => {
    const { revision: since = 0, marks = [] } = record.candidate?.state ?? {}
    for (const [at, scope] of scopesOf(record).entries()) {
      const period = { since, until: survey.revision, mark: marks[at] }
      const { changes = [], clientKeys = [] } = (await readChanges(read, scope, period)) ?? {}
      if (lastingChanges(changes).length + clientKeys.length > 0) return false
    }
    return true
  }
  const fleets: Fleet[] = []
  for (const fleet of survey.fleets) {
    const holds = fleet.standing === 'rewritten' && (await isUnchanged(fleet).catch(() => false))
    fleets.push(holds ? { ...fleet, standing: 'blocked' } : fleet)
  }
  return { ...survey, fleets }
}
