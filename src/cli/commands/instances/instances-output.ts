// Formats the result of `metastore instances`. All text in a report is untrusted.

import { escapeControls, excerpt, quote } from '../../../base/encoding/quoting.js'
import type { Rejection } from '../../../base/instances/instance-report.js'
import type { Instance, InstanceSurvey } from '../../../base/instances/survey.js'
import { formatTable } from '../../output/printing.js'
import type { Undo } from './find-undo.js'

/** The table and the JSON have all of them. */
const maxNames = 3
/** The JSON has all of them. */
const maxSkippedWarnings = 10

/** The instances that reject one key. */
export interface Rejected {
  readonly instances: readonly Instance[]
  readonly rejection: Rejection
  readonly undo: Undo | undefined
}

export function linesOf({ instances }: InstanceSurvey, rejections: readonly Rejected[]): string[] {
  if (instances.length === 0) return []
  const rows = instances.map(({ key, report, state }) => [
    excerpt(key),
    report.host,
    report.pid,
    state,
    report.running?.revision,
    excerpt(report.prefixes.join(' ')),
  ])
  const table = formatTable([['INSTANCE', 'HOST', 'PID', 'STATE', 'REVISION', 'PREFIXES'], ...rows])
  return [...table, ...rejections.flatMap(describeRejection).map(escapeControls)]
}

function describeRejection({ instances, rejection, undo }: Rejected): string[] {
  const { key, revision, reason } = rejection
  const subject = key === undefined ? 'the settings' : quote(key)
  const lines = ['', `${namesOf(instances)} rejected ${subject} at revision ${revision}: ${reason}`]
  if (undo !== undefined) lines.push('command' in undo ? `To undo: ${undo.command}` : undo.advice)
  return lines
}

export function jsonOf(
  { revision, instances, skipped }: InstanceSurvey,
  rejections: readonly Rejected[],
  disappeared: readonly Instance[],
): object {
  const undos = new Map(
    rejections.flatMap(({ instances: group, undo }) => group.map((each) => [each, undo] as const)),
  )
  const describe = (instance: Instance): object => {
    const { host, pid, prefixes, running, rejected } = instance.report
    const undo = undos.get(instance)
    const { key, state } = instance
    const fields = { key, host, pid, state, prefixes, revision: running?.revision }
    if (state !== 'rejecting' || rejected === undefined) return fields
    return {
      ...fields,
      rejected: {
        revision: rejected.revision,
        key: rejected.key,
        reason: rejected.reason,
        cause: rejected.cause,
      },
      undo: undo && 'command' in undo ? undo.command : undefined,
    }
  }
  return {
    revision,
    instances: instances.map(describe),
    disappeared: disappeared.map(describe),
    skipped,
  }
}

export function warningsOf(
  { instances, skipped }: InstanceSurvey,
  prefix: string,
  disappeared: readonly Instance[],
): string[] {
  const warnings = skipped
    .slice(0, maxSkippedWarnings)
    .map(({ key, problem }) => `skipped ${quote(key)}: ${problem}`)
  if (skipped.length > maxSkippedWarnings) {
    warnings.push(`skipped ${skipped.length} keys in all; --json lists them`)
  }
  for (const instance of disappeared) {
    warnings.push(
      `${nameOf(instance)} disappeared during the wait, while ${instance.state}; --expect N requires N current instances`,
    )
  }
  const unknown = instances.filter(({ state }) => state === 'unknown')
  if (unknown.length > 0) {
    const prefixes = [...new Set(unknown.flatMap(({ report }) => report.prefixes))]
    warnings.push(
      `permission denied: checking ${namesOf(unknown)} requires read access to ${prefixes.map(quote).join(', ')}`,
    )
  }
  const unchecked = new Set(
    instances.flatMap((each) => (each.state === 'unknown' ? [] : each.unreadable)),
  )
  if (unchecked.size > 0) {
    warnings.push(
      `no read access to ${[...unchecked].map(quote).join(', ')}, so only rejections are detected there`,
    )
  }
  const exited = instances.filter(({ report }) => report.exited)
  if (exited.length > 0) warnings.push(`${namesOf(exited)} exited after rejecting the settings`)
  const rejecting = instances.find(({ state }) => state === 'rejecting')
  if (
    rejecting &&
    siblingsOf(rejecting.report, instances).some(({ state }) => state === 'current')
  ) {
    warnings.push(
      `other instances run with the settings that ${nameOf(rejecting)} rejects; check its log before you undo them`,
    )
  }
  if (instances.length === 0) warnings.push(`no instance reports under ${quote(prefix)}`)
  return warnings.map((warning) => `warning: ${warning}`)
}

/** The instances that follow the same prefixes as a report. */
export function siblingsOf(
  { prefixes }: Instance['report'],
  instances: readonly Instance[],
): Instance[] {
  return instances.filter(({ report }) => report.prefixes.join('\0') === prefixes.join('\0'))
}

export function namesOf(instances: readonly Instance[]): string {
  const names = instances.slice(0, maxNames).map(nameOf).join(', ')
  return instances.length > maxNames ? `${names} and ${instances.length - maxNames} more` : names
}

function nameOf({ report }: Instance): string {
  return `${quote(report.host)} (pid ${report.pid})`
}
