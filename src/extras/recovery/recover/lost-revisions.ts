// Counts the revisions that a source lacks, and tells whether more may exist unseen. It is pure.

import type { History, Position } from '../../../archive/format/index.js'
import { isMajority } from '../../../base/majority.js'
import { defaultRaise } from '../../backup/restore/restored-revision.js'
import { hasWritesOf, isSameHistory } from '../ancestry/compare.js'
import { mayBeRecoveredSince, mayOverlap } from '../ancestry/infer.js'
import { copiesOf, isLeftBehind, openClaim, unreadPeers } from './copies.js'
import type { Contents, Gap, LocalData, RecoveryFacts } from './facts.js'

/** What one or more copies have beyond the source. Whatever is unknown is undefined. */
export interface LostRevisions {
  readonly copies: readonly string[]
  /** Without those that a recovery has skipped. */
  readonly count: number | undefined
  /** The last revision that is kept. */
  readonly after: number | undefined
  readonly last: number
  readonly sinceMs: number | undefined
  readonly untilMs: number | undefined
}

export interface LabeledContents extends Contents {
  readonly label: string
}

export function contentsOf(history: History): Contents {
  return { history, end: history.end, memberIds: history.memberIds }
}

export function localContents(local: LocalData): LabeledContents {
  const { history, lastGap, hasLeases, topics, replicas = [] } = local
  const spans = new Map(replicas.map((each) => [each.groupId, each]))
  const standings = topics?.standings ?? new Map()
  return { ...contentsOf(history), label: 'the local data', lastGap, hasLeases, standings, spans }
}

export function lacksWrites(source: Contents, copy: Contents): boolean {
  if (source.history && copy.history) return !hasWritesOf(source.history, copy.history)
  return (
    copy.end.revision > (mayOverlap(source.memberIds, copy.memberIds) ? source.end.revision : 1)
  )
}

/** Copies that end alike share an entry, and those that a counted one contains have none. */
export function lostRevisions(
  source: Contents,
  copies: readonly LabeledContents[],
): LostRevisions[] {
  const lacking = copies
    .filter((copy) => lacksWrites(source, copy))
    .map((copy) => ({ copy, lost: { ...compare(source, copy), copies: [copy.label] } }))
    .sort((a, b) => b.lost.last - a.lost.last || (b.lost.count ?? -1) - (a.lost.count ?? -1))
  const entries: typeof lacking = []
  for (const { copy, lost } of lacking) {
    const wider = entries.find(
      (each) =>
        !lacksWrites(each.copy, copy) &&
        (each.lost.count !== undefined || each.lost.last === lost.last),
    )
    if (wider === undefined) entries.push({ copy, lost })
    else if (wider.lost.last === lost.last && !wider.lost.copies.includes(copy.label))
      wider.lost.copies.push(copy.label)
  }
  return entries.map(({ lost }) => lost)
}

function compare(source: Contents, copy: Contents): Omit<LostRevisions, 'copies'> {
  const last = copy.end.revision
  const untilMs = copy.end.timeMs || undefined
  const unknown = { count: undefined, after: undefined, last, sinceMs: undefined, untilMs }
  const gaps = gapsOf(copy)
  const isInCopy = ({ next }: Gap) =>
    next <= last && !gaps.some((gap) => gap.last < next && next < gap.next)
  // The source has left the copy's history at its first recovery that the copy lacks.
  const fork = gapsOf(source).find((gap) => !isInCopy(gap))
  const after = fork?.last ?? source.end.revision
  const later = gaps.filter(({ next }) => next >= after)
  const isForked = fork !== undefined || later.some((gap) => !hasGap(source, gap))
  if (!(isForked ? isSameCluster(source, copy) : continues(copy, source))) return unknown
  const count = countWritten(after, last, later)
  // A restore leaves no fork, and a compaction can remove its gap.
  if (count >= defaultRaise) return unknown
  const sinceMs = fork ? fork.timeMs : Math.max(source.end.timeMs, source.untilMs ?? 0)
  return { count, after, last, sinceMs: sinceMs || undefined, untilMs }
}

/** Oldest first. A recovery can appear twice, as a fork and in the data. */
function gapsOf({ history, lastGap }: Contents): (Gap & Partial<Pick<Position, 'timeMs'>>)[] {
  const forks = (history?.ancestry ?? []).map(({ parent: { end }, revision }) => ({
    last: end.revision,
    next: revision,
    timeMs: end.timeMs,
  }))
  return [...forks, ...(lastGap ? [lastGap] : [])].sort((a, b) => a.last - b.last)
}

function hasGap(contents: Contents, { next }: Gap): boolean {
  return gapsOf(contents).some((gap) => gap.next === next)
}

/** The end of a gap is no write either. */
function countWritten(after: number, last: number, gaps: readonly Gap[]): number {
  let count = 0
  let at = after
  for (const gap of [...gaps, { last, next: last }]) {
    count += Math.max(0, Math.min(gap.last, last) - at)
    at = Math.max(at, gap.next)
  }
  return count
}

function isSameCluster(a: Contents, b: Contents): boolean {
  if (a.history && b.history) return a.history.clusterId === b.history.clusterId
  return mayOverlap(a.memberIds, b.memberIds)
}

/** Whether one log leads from `source` to `copy`. */
function continues(copy: Contents, source: Contents): boolean {
  if (mayBeRecoveredSince(copy, source) || mayBeRecoveredSince(source, copy)) return false
  if (copy.history && source.history) return hasWritesOf(copy.history, source.history)
  return isSameCluster(copy, source)
}

/**
 * Whether an acknowledged write may be missing from every copy that was read. A backup always lags, so
 * only the voters' own data rules that out, if every quorum includes one of them.
 */
export function mayHideWrites(facts: RecoveryFacts, source: Contents): boolean {
  const { local, backup, name } = facts
  if (local.kind !== 'data' || isLeftBehind(facts) || unreadPeers(facts).length > 0) return true
  if (backup && ('problem' in backup || backup.abandoned)) return true
  if ((backup?.snapshot?.revision ?? 0) > local.history.end.revision) return true
  if ((openClaim(facts)?.name ?? name) !== name) return true
  const copies = copiesOf(facts)
  const witnesses = copies.filter(
    ({ kind, offer, history }) =>
      kind !== 'backup' && !offer?.seed && isSameHistory(history, local.history),
  )
  // Old disks lack what the backup or the source shows.
  const isWitnessed = (shown: Contents) =>
    witnesses.some(({ history }) => !lacksWrites(contentsOf(history), shown))
  if (![source, ...copies.map(({ history }) => contentsOf(history))].every(isWitnessed)) return true
  const voters = local.members.filter(({ isLearner }) => !isLearner)
  const absent = voters.filter(
    (voter) =>
      voter.id !== local.memberId &&
      witnesses.every(({ label }) => label !== `member ${voter.name}`),
  )
  return isMajority(absent.length, voters.length)
}
