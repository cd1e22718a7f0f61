// Lists the rejections in a survey, from reports and from the rollout state. Also runs in the browser.

import { hasSamePrefixes, isMember, reportFolderOf } from './fleets.js'
import type { Rejection } from './instance-report.js'
import type { HaltCause, RolloutRecord } from './rollout-record.js'
import type { Followed, Instance, InstanceSurvey } from './survey.js'

/** A halted trial, or else the instances that reject one key. */
export interface Rejected extends Followed {
  /** The prefix of the reports. */
  readonly folder: string
  /** Among several, that of the instance that runs with the newest settings. */
  readonly rejection: Rejection
  /** Can be empty for a halted trial. */
  readonly instances: readonly Instance[]
  /** All that follow the same prefixes. */
  readonly siblings: readonly Instance[]
  /** That of their fleet, if they roll. */
  readonly record?: RolloutRecord | undefined
  /** Set for a halted trial. */
  readonly halt?: HaltCause | undefined
}

export function rejectionsOf({ instances, fleets }: InstanceSurvey): Rejected[] {
  const isRejecting = ({ state }: Instance): boolean => state === 'rejecting'
  const halted = fleets.flatMap(({ key, record, standing, members }) => {
    const { prefixes, trial } = record
    if (standing !== 'halted' || trial?.stage.name !== 'halted') return []
    const group = members.filter(isRejecting)
    // Only an instance's own report names the key that fails its schema.
    const named = group.find(({ report }) => report.rejected?.key !== undefined)?.report.rejected
    const rejection = named ?? { ...trial.version.state, reason: trial.stage.failure.reason }
    const folder = reportFolderOf(key)
    return { prefixes, folder, rejection, instances: group, record, halt: trial.stage.cause }
  })
  const covered = new Set(halted.flatMap((each) => each.instances))
  const groups = new Map<string, Instance[]>()
  for (const instance of instances.filter((each) => isRejecting(each) && !covered.has(each))) {
    const { rejected, prefixes } = instance.report
    const id = JSON.stringify(rejected?.key ?? [prefixes, rejected?.reason])
    const group = groups.get(id) ?? []
    group.push(instance)
    groups.set(id, group)
  }
  const reported = [...groups.values()].flatMap((group) => {
    const leading = group.reduce((a, b) => (runningAt(b) > runningAt(a) ? b : a))
    const { prefixes, exact, rejected: rejection } = leading.report
    if (rejection === undefined) return []
    const fleet = fleets.find((each) => isMember(leading, each))
    const record = fleet?.members.some(({ report }) => report.member) ? fleet.record : undefined
    const folder = reportFolderOf(leading.key)
    return { prefixes, exact, folder, rejection, instances: group, record }
  })
  return [...reported, ...halted].map((each) => ({
    ...each,
    siblings: instances.filter(({ report }) => hasSamePrefixes(report, each)),
  }))
}

function runningAt({ report }: Instance): number {
  return report.running?.revision ?? 0
}
