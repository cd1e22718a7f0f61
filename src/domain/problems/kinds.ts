// Every kind of problem that `status`, the web UI and `metastore_problem` report.

import { availabilityKinds } from './kinds/availability.js'
import { backupKinds } from './kinds/backup.js'
import { dataKinds } from './kinds/data.js'
import type { ProblemSeverity } from './kinds/kind.js'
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
}

/** Every user may read `detail`. If it names a key, a topic or a user, add a rule to `hidden-names.ts`. */
export function problem(id: ProblemId, detail: string): Problem {
  const { severity, title, remedy } = problemKinds[id]
  return { id, severity, title, detail, remedy }
}

/** Converts a problem that a member reported, possibly of a kind that this release lacks. */
export function toProblem(reported: Readonly<Record<keyof Problem, string>>): Problem {
  const { id, severity, title, detail, remedy } = reported
  return { id, severity: severity === 'critical' ? severity : 'warning', title, detail, remedy }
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
