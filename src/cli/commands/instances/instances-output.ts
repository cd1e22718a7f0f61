// Formats the result of `metastore instances`. All text in a report is untrusted.

import { escapeControls, excerpt, quote } from '../../../base/encoding/quoting.js'
import { nameOfGoneInstance, nameOfInstance } from '../../../domain/problems/instance-names.js'
import { advise } from '../../../domain/remedies/advise.js'
import {
  type ChangeSummary,
  type Failure,
  type Finding,
  type Fleet,
  type Instance,
  type InstanceSurvey,
  invalidValuesReason,
  loneInstances,
  loneWarning,
  summarizeRollout,
} from '../../../settings/index.js'
import { printedCommand, scopeFlags } from '../../output/printed-command.js'
import { formatTable } from '../../output/printing.js'
import { undoAdvice, undoCommand } from './undo-advice.js'

/** The table and the JSON have all of them. */
const maxNames = 3
/** The JSON has all of them. */
const maxSkippedWarnings = 10

export interface Listing {
  readonly survey: InstanceSurvey
  readonly findings: readonly Finding[]
  readonly disappeared: readonly Instance[]
  /** The revisions whose trials `--retry` has begun again. */
  readonly lifted: readonly number[] | undefined
  /** The revisions that `--promote` has made stable. */
  readonly promoted: readonly number[] | undefined
  /** The revisions of `--undo-on-reject`, by the revision that each has undone. */
  readonly undone: ReadonlyMap<number, number> | undefined
  readonly endpoints: string | undefined
}

export function linesOfEdits({
  lifted = [],
  promoted = [],
}: Pick<Listing, 'lifted' | 'promoted'>): string[] {
  return [
    ...lifted.map((revision) => `Began the trial of revision ${revision} again`),
    ...promoted.map((revision) => `Made revision ${revision} stable`),
  ]
}

export function linesOf(listing: Listing): string[] {
  const { survey, findings } = listing
  return [
    ...tableOf(survey),
    ...describeRollouts(survey).map(escapeControls),
    ...findings.flatMap((each) => describeRejection(each, listing)).map(escapeControls),
  ]
}

function tableOf({ instances }: InstanceSurvey): string[] {
  if (instances.length === 0) return []
  const rows = instances.map(({ key, report, state }) => [
    excerpt(key),
    report.host,
    report.pid,
    state,
    report.running?.revision,
    excerpt(report.prefixes.join(' ')),
  ])
  return formatTable([['INSTANCE', 'HOST', 'PID', 'STATE', 'REVISION', 'PREFIXES'], ...rows])
}

function describeRollouts({ instances, fleets }: InstanceSurvey): string[] {
  const lines = fleets.map(summarizeRollout).flatMap(({ prefixes, standing, trial, text }) => {
    const line = `Rollout of ${listOf(prefixes.map(quote))}: ${text}`
    // That of a halt is among the rejections.
    return standing !== 'idle' && trial?.reason !== undefined && trial.stage !== 'halted'
      ? [line, `  The failure: ${trial.reason}`]
      : line
  })
  return instances.length > 0 && lines.length > 0 ? ['', ...lines] : lines
}

function describeRejection(finding: Finding, listing: Listing): string[] {
  const { rejection, diagnosis, halt } = finding
  const { key, revision, reason } = rejection
  const subject = key === undefined ? 'the settings' : quote(key)
  const lines = [
    '',
    `${rejecterOf(finding)} rejected ${subject} at revision ${revision}: ${reason}`,
  ]
  const undone = undoneOf(finding, listing)
  if (undone) return [...lines, `Undid revision ${undone.revision} (new revision ${undone.by})`]
  const candidates = candidatesOf(finding)
  if (halt !== undefined && candidates === undefined && diagnosis?.suspects.length) {
    lines.push('Changed since the stable revision:', ...describeChanges(diagnosis.suspects))
  }
  const advice = undoAdvice(finding, listing.endpoints)
  if (advice !== undefined) lines.push(advice)
  lines.push(...describeChanges(candidates ?? []))
  const rollback = rollbackCommand(finding, listing)
  if (rollback !== undefined) {
    lines.push(
      `To return to the stable values, which were stored until revision ${diagnosis?.rollback?.to}: ${rollback}`,
    )
  }
  if (diagnosis?.heldUp.length) {
    lines.push('These changes are held up too:', ...describeChanges(diagnosis.heldUp))
  }
  if (halt !== undefined) {
    lines.push(
      'The trial is halted: no further instance takes these settings.',
      advise('retry-trial', { command: retryCommand(finding, listing) }),
    )
  }
  if (haltFailureOf(finding)?.reason === invalidValuesReason) {
    const command = printedCommand('instances', [finding.folder], ['--promote'], listing.endpoints)
    lines.push(advise('promote-for-new-version', { command }))
  }
  return lines
}

function describeChanges(changes: readonly ChangeSummary[]): string[] {
  return changes.map(({ revision, keys, hidden }) => {
    const names = [...keys.map(quote), ...hidden.map((each) => `keys under ${quote(each)}`)]
    return `  revision ${revision}${hidden.length > 0 ? ' or earlier' : ''}: ${listOf(names)}`
  })
}

function haltFailureOf({ halt, record }: Finding): Failure | undefined {
  const stage = record?.trial?.stage
  return halt && stage?.name === 'halted' ? stage.failure : undefined
}

function rejecterOf(finding: Finding): string {
  if (finding.instances.length > 0) return namesOf(finding.instances)
  const name = haltFailureOf(finding)?.instance
  return name === undefined ? 'The rollout' : nameOfGoneInstance(finding.folder + name)
}

function candidatesOf({ diagnosis }: Finding): readonly ChangeSummary[] | undefined {
  return diagnosis?.culprit.kind === 'candidates' ? diagnosis.suspects : undefined
}

function undoneOf(
  { undo }: Finding,
  { undone }: Listing,
): { readonly revision: number; readonly by: number } | undefined {
  if (undo?.kind !== 'planned') return undefined
  const by = undone?.get(undo.revision)
  return by === undefined ? undefined : { revision: undo.revision, by }
}

function rollbackCommand({ diagnosis }: Finding, { endpoints }: Listing): string | undefined {
  if (diagnosis?.rollback === undefined) return undefined
  const { prefix, to } = diagnosis.rollback
  return printedCommand(
    'rollback',
    [prefix],
    [...scopeFlags(prefix, false), '--to', String(to)],
    endpoints,
  )
}

function retryCommand({ folder }: Finding, { endpoints }: Listing): string {
  return printedCommand('instances', [folder], ['--retry'], endpoints)
}

export function jsonOf(listing: Listing): object {
  const { survey, findings, disappeared, lifted, promoted } = listing
  const { revision, instances, fleets, skipped } = survey
  const byInstance = new Map(
    findings.flatMap((finding) => finding.instances.map((each) => [each, finding] as const)),
  )
  const describe = (instance: Instance): object => {
    const { host, pid, prefixes, running } = instance.report
    const finding = byInstance.get(instance)
    const rejected = finding?.halt ? finding.rejection : instance.report.rejected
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
      undo: finding && undoCommand(finding, listing.endpoints),
    }
  }
  return {
    revision,
    instances: instances.map(describe),
    disappeared: disappeared.map(describe),
    skipped,
    rejections:
      findings.length > 0 ? findings.map((each) => jsonOfFinding(each, listing)) : undefined,
    rollouts: fleets.length > 0 ? fleets.map(jsonOfRollout) : undefined,
    lifted,
    promoted,
  }
}

function jsonOfRollout(fleet: Fleet): object {
  const { folder, prefixes, standing, stable, trial } = summarizeRollout(fleet)
  return { reports: folder, prefixes, state: standing, stable, trial }
}

function jsonOfFinding(finding: Finding, listing: Listing): object {
  const { prefixes, rejection, instances, diagnosis, halt } = finding
  return {
    prefixes,
    revision: rejection.revision,
    reason: rejection.reason,
    instances: instances.map(({ key }) => key),
    undo: undoCommand(finding, listing.endpoints),
    undone: undoneOf(finding, listing),
    candidates: candidatesOf(finding),
    rollback: rollbackCommand(finding, listing),
    heldUp: diagnosis?.heldUp,
    retry: halt && retryCommand(finding, listing),
  }
}

export function warningsOf(
  { survey: { instances, fleets, skipped }, findings, disappeared, lifted, promoted }: Listing,
  prefix: string,
): string[] {
  const warnings = skipped
    .slice(0, maxSkippedWarnings)
    .map(({ key, problem }) => `skipped ${quote(key)}: ${problem}`)
  if (skipped.length > maxSkippedWarnings) {
    warnings.push(`skipped ${skipped.length} keys in all; --json lists them`)
  }
  for (const instance of disappeared) {
    warnings.push(
      `${nameOfInstance(instance)} disappeared during the wait, while ${instance.state}`,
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
  const [rejecting] = findings.flatMap(({ instances: [first], siblings }) =>
    first && siblings.some(({ state }) => state === 'current') ? first : [],
  )
  if (rejecting) {
    warnings.push(
      `other instances run with the settings that ${nameOfInstance(rejecting)} rejects; check its log before you undo them`,
    )
  }
  const lone = loneInstances(fleets.flatMap(({ members }) => members))
  if (lone.length > 0) warnings.push(`${loneWarning(lone.length)}: ${namesOf(lone)}`)
  if (lifted?.length === 0) warnings.push(`no trial under ${quote(prefix)} is halted or paused`)
  if (promoted?.length === 0)
    warnings.push(`no rollout under ${quote(prefix)} has a change to promote`)
  if (instances.length === 0) warnings.push(`no instance reports under ${quote(prefix)}`)
  return warnings
}

export function namesOf(instances: readonly Instance[]): string {
  return listOf(instances.map(nameOfInstance))
}

export function listOf(names: readonly string[]): string {
  const first = names.slice(0, maxNames).join(', ')
  return names.length > maxNames ? `${first} and ${names.length - maxNames} more` : first
}
