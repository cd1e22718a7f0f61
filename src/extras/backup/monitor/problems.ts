// The problems of a continuous backup, as pure functions of the view.

import { restoreSpaceBytes } from '../../../archive/replay/restore-space.js'
import { hasCode } from '../../../base/errors/errors.js'
import { isAt } from '../../../base/network/peer-address.js'
import { type Problem, problem } from '../../../domain/problems/kinds.js'
import { advise } from '../../../domain/remedies/advise.js'
import type { MemberConfiguration } from '../../../member/configuration/index.js'
import { startedVotersOf } from '../../../member/decide/find-members.js'
import { defaultRaise } from '../restore/restored-revision.js'
import {
  type BackupView,
  describeVoters,
  type Rehearsal,
  type Rival,
  type Standing,
} from './view.js'

/** The member as it is now. */
export interface Subject {
  readonly flags: MemberConfiguration
  readonly location: string
  readonly standing: Standing
  readonly revision: number
  /** Whether it may have begun a timeline, as a new, restored or forced cluster does, even before a restart. */
  readonly isFresh: boolean
  /** Whether its cluster began with a recovery that the backup is not known to have. */
  readonly isUnpublished: boolean
  readonly volumeBytes: number | undefined
}

/** Errors name paths, and every user may read the status, so a problem quotes none. */
export function keyProblem(member: string, keyIds?: readonly string[]): Problem {
  const keys = keyIds === undefined ? '' : ` (its keys: ${keyIds.join(', ') || 'none'})`
  return problem('backup-key', `member ${member} cannot open all of the backup${keys}`)
}

/** Says whether the backup would bring the cluster back after the loss of every volume. */
export function restoreProblems(view: BackupView, subject: Subject): Problem[] {
  const found = rehearsalProblem(view, subject.flags) ?? spaceProblem(view, subject)
  const lacked = lackedState(view, subject)
  const behind = lacked && problem('backup-behind', `the backup does not have ${lacked} yet`)
  return [found || [], behind || []].flat()
}

/** Says whether a restore would choose this cluster's timeline. */
export function timelineProblems({ rival, hasCompared }: BackupView, subject: Subject): Problem[] {
  const { standing, isUnpublished } = subject
  if (rival) return [rivalProblem(rival, subject)]
  // A recovery that could not claim the backup may still find another timeline in its way.
  const isAwaited = standing.timeline !== undefined || standing.archivedRevision === 0
  if (hasCompared || !isAwaited || !isUnpublished) return []
  return [problem('backup-behind', 'the backup does not have the recovered cluster yet')]
}

export function rehearsalProblem(
  { rehearsal, rival }: Pick<BackupView, 'rehearsal' | 'rival'>,
  flags: MemberConfiguration,
): Problem | undefined {
  // A rival is the cause of an ambiguous choice, and has its own problem.
  if (rehearsal === undefined || (rival && rehearsal.facts.kind === 'unusable')) return undefined
  const error = errorOf(rehearsal)
  if (hasCode(error, 'backup-key')) return keyProblem(flags.name)
  if (hasCode(error, 'backup-denied')) return unrestorable(flags, 'may not read all of the backup')
  if (hasCode(error, 'configuration-invalid')) {
    const found = unrestorable(flags, 'would not know which timeline to restore')
    return { ...found, remedy: advise('settle-timeline') }
  }
  if (error) return unrestorable(flags, 'would fail to restore the backup')
  if (isOfRival(rehearsal)) return undefined
  if (isBehind(rehearsal) && rehearsal.standing.timeline)
    return unrestorable(flags, 'would not find the latest changes')
  if (!flags.restoreIfEmpty || findsVoters(rehearsal, flags)) return undefined
  return unrestorable(flags, 'would not find the current members')
}

/** A member that does not write the backup need not reach it. */
export function errorOf(rehearsal: Rehearsal): unknown {
  const { facts, standing, timeline, error } = rehearsal
  if (facts.kind === 'unusable') return facts.error
  if (facts.kind === 'unreachable') return standing.timeline && facts.error
  return isBehind(rehearsal) && !isOfRival(rehearsal) ? timeline?.unreadable : error
}

export function isOfRival({ standing, timeline }: Rehearsal): boolean {
  return timeline !== undefined && !timeline.id.startsWith(standing.timeline ?? '')
}

/** That is normal unless the member is the writer: each may have a directory, and the one that sees the most restores. */
export function isBehind({ standing, timeline }: Rehearsal): boolean {
  return timeline === undefined || timeline.end.revision < standing.archivedRevision
}

/** The writer would restore the archive's voters. Any other member only has to wait for them. */
function findsVoters({ facts, standing }: Rehearsal, flags: MemberConfiguration): boolean {
  if (standing.timeline) return describeVoters(facts.members) === describeVoters(standing.members)
  const urls = [...facts.members, ...flags.initialCluster].flatMap(({ peerUrls }) => peerUrls)
  const voters = startedVotersOf(standing.members)
  return facts.kind === 'unreachable' || voters.every((each) => isAt(each, urls))
}

export function spaceProblem(
  { rehearsal, peak }: BackupView,
  { flags, volumeBytes }: Subject,
): Problem | undefined {
  if (!flags.restoreIfEmpty || rehearsal?.loaded === undefined) return undefined
  const { base, recordsBytes: savedBytes } = rehearsal.loaded
  const recordsBytes = flags.walDirectory === undefined ? savedBytes : 0
  const sizes = { engine: flags.engine, recordsBytes, peakBytes: peak.bytes }
  const neededBytes = restoreSpaceBytes({ bases: [base] }, sizes)
  if (neededBytes <= (volumeBytes ?? neededBytes)) return undefined
  return unrestorable(flags, `would need a data volume of ${Math.ceil(neededBytes / 2 ** 20)} MiB`)
}

/** A member that has merely restarted does not know the archive's end either, which is no problem. */
function lackedState(view: BackupView, subject: Subject): string | undefined {
  const { flags, standing, revision, isFresh } = subject
  if (!flags.restoreIfEmpty || revision <= 1) return undefined
  // An old disk begins a timeline too, although its cluster is not fresh.
  const isUnchecked = standing.hasBegun && view.rehearsedTimeline !== standing.timeline
  if (standing.awaitsBase || isUnchecked || (isFresh && !view.rehearsal))
    return 'a checked snapshot of this cluster'
  const hasChanged = describeVoters(standing.members) !== describeVoters(view.members)
  return hasChanged && !standing.hasMembers ? 'the current members' : undefined
}

function unrestorable({ name }: MemberConfiguration, outcome: string): Problem {
  return problem('backup-unrestorable', `member ${name} ${outcome}`)
}

export function lackedRevisions({ timeline, sharedRevision }: Rival): number {
  return Math.max(0, timeline.end.revision - sharedRevision)
}

/** A count that large includes the revisions that a restore has skipped, which are no writes. */
function describeCount(count: number): string {
  if (count >= defaultRaise) return 'an unknown number of revisions'
  return count > 0 ? `at most ${count} ${count === 1 ? 'revision' : 'revisions'}` : 'no revisions'
}

function ownCost({ sharedRevision, restoredRevision }: Rival, revision: number): string {
  return restoredRevision - sharedRevision >= defaultRaise
    ? `this cluster's restore and ${describeCount(revision - restoredRevision)} since`
    : `${describeCount(revision - sharedRevision)} of this cluster`
}

export function rivalProblem(rival: Rival, { location, revision }: Subject): Problem {
  const { id, end } = rival.timeline
  const records = rival.hasRecords ? '; either choice may also give up topic records' : ''
  const costs = `a restore gives up ${ownCost(rival, revision)}, and keeping this cluster gives up ${describeCount(lackedRevisions(rival))} of the backup${records}`
  const found = rival.isUnused
    ? problem(
        'backup-unused',
        `this cluster started empty, but its backup at ${location} holds earlier data up to revision ${end.revision}; ${costs}`,
      )
    : problem(
        'backup-not-current',
        `a restore would not choose this cluster's timeline in ${location}, which also holds timeline ${id} up to revision ${end.revision}; ${costs}`,
      )
  return { ...found, remedy: found.remedy.replace('TIMELINE', id) }
}
