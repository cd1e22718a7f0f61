// Every kind of problem that `status`, the web UI and `metastore_problem` report.

import { availabilityKinds } from './kinds/availability.js'
import { backupKinds } from './kinds/backup.js'
import { dataKinds } from './kinds/data.js'
import type { ProblemKind, ProblemSeverity } from './kinds/kind.js'
import { resourceKinds } from './kinds/resource.js'
import { securityKinds } from './kinds/security.js'

export type { ProblemKind, ProblemSeverity } from './kinds/kind.js'

/** IDs and severities are labels in users' alerts, so they never change. */
export const problemKinds = {
  ...availabilityKinds,
  ...dataKinds,
  ...backupKinds,
  ...securityKinds,
  ...resourceKinds,
}

export type ProblemId = keyof typeof problemKinds

/** Something that needs an operator. */
export interface Problem {
  /** The kind, such as `disk-low`. Later releases add kinds. */
  readonly id: string
  readonly severity: ProblemSeverity
  /** The same for all problems of a kind. */
  readonly title: string
  /** What was observed, such as `member b has no leader`. */
  readonly detail: string
  /** What to do, with commands and flags in backticks. A procedure has one step per line. */
  readonly remedy: string
  /** @internal */
  readonly fields?: ProblemFields | undefined
}

/** See the message FindingFields. */
export interface ProblemFields {
  readonly maskedDetail: string
  readonly user: string
  readonly awaited: readonly string[]
  readonly prefixBase64: string
}

/** A problem as members exchange it, possibly of a kind or severity that this release lacks. */
export interface ReportedProblem extends Omit<Problem, 'severity'> {
  readonly severity: string
}

type NamingId = {
  [Id in ProblemId]: (typeof problemKinds)[Id] extends { readonly names: string } ? Id : never
}[ProblemId]

/** Every user may read `detail`, so it must name no key, topic or user. See {@link namingProblem}. */
export function problem(id: Exclude<ProblemId, NamingId>, detail: string): Problem {
  const { severity, title, remedy } = problemKinds[id]
  return { id, severity, title, detail, remedy }
}

/** A problem whose `detail` names topics, a user or a prefix. */
export function namingProblem(
  id: NamingId,
  detail: string,
  fields: Pick<ProblemFields, 'maskedDetail'> & Partial<ProblemFields>,
): Problem {
  const { severity, title, remedy } = problemKinds[id]
  const defaults = { user: '', awaited: [], prefixBase64: '' }
  return { id, severity, title, detail, remedy, fields: { ...defaults, ...fields } }
}

export function namesShownBy(id: string): ProblemKind['names'] {
  const kinds: Readonly<Record<string, ProblemKind>> = problemKinds
  return kinds[id]?.names
}

export function toProblem(reported: ReportedProblem): Problem {
  const { id, title, detail, remedy, fields } = reported
  const severity = reported.severity === 'critical' ? 'critical' : 'warning'
  return { id, severity, title, detail, remedy, ...(fields && { fields }) }
}

/** The remedy as a clause, for a log field or the end of a sentence. */
export function hintFor(id: ProblemId): string {
  return hintOf(problemKinds[id].remedy)
}

export function hintOf(remedy: string): string {
  return remedy.replace(/^./, (first) => first.toLowerCase()).replace(/`|\.$/g, '')
}

/** Groups problems by kind, so that each remedy is shown once. */
export function byKind(problems: readonly Problem[]): (Problem & { details: string[] })[] {
  const kinds = new Map<string, Problem & { details: string[] }>()
  for (const each of problems) {
    const kind = kinds.get(each.id) ?? { ...each, details: [] }
    kind.details.push(each.detail)
    // One member may have a further step to offer.
    const remedy = each.remedy.includes(kind.remedy) ? each.remedy : kind.remedy
    kinds.set(each.id, { ...kind, remedy })
  }
  return [...kinds.values()]
}
