import {
  type Configuration,
  configurationOf,
  isVoter,
  type LogPosition,
  type MemberId,
  reachedByQuorum,
} from '../../consensus/raft/index.js'
import type { ReplicaReport, Reports } from './replica-reports.js'

/**
 * Accepting a loss starts a new history, whose terms begin at a multiple of this. A replica that was
 * away can therefore tell from any message that its log belongs to an abandoned history.
 */
const termsPerHistory = 1_000_000

export function historyOf(term: number): number {
  return Math.floor(term / termsPerHistory)
}

/** Raft's log comparison (Raft paper, 5.4.1). */
export function isBehind(one: LogPosition, other: LogPosition): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index)
}

/** The intact replicas that together know everything that a damaged one may have promised. */
export interface RebuildSources {
  readonly members: readonly MemberId[]
  /** Their highest term. */
  readonly term: number
  /** The end of their most up-to-date log, which has every committed entry. */
  readonly last: LogPosition
  /** They are too few to elect a leader, as in a group of two. */
  readonly needsVote: boolean
}

/** Returns undefined unless the intact replicas among `reports` intersect every quorum. */
export function findSources(reports: Reports): RebuildSources | undefined {
  const intact = intactAmong(reports)
  const best = mostUpToDate(intact)
  if (best === undefined) return undefined
  const [bestId, { last, configurations }] = best
  const isSource = (id: MemberId) => intact.has(id)
  const suffice = configurations.every((each) => !hasQuorum(each, (id) => !isSource(id)))
  if (!suffice && !isSeed(bestId, best[1])) return undefined
  return {
    members: [...intact.keys()],
    term: highestTerm(intact),
    last,
    needsVote: configurations.some((each) => !hasQuorum(each, isSource)),
  }
}

/**
 * Whether a quorum is damaged, so that waiting for unreachable replicas cannot help. `reports`
 * includes the local replica. `replicas` are the voters if no intact replica knows better.
 */
export function isBeyondRepair(reports: Reports, replicas: readonly MemberId[]): boolean {
  const known = mostUpToDate(intactAmong(reports))?.[1].configurations
  const isDamaged = (id: MemberId) => reports.get(id)?.state === 'damaged'
  return (known ?? [configurationOf(replicas)]).some((each) => hasQuorum(each, isDamaged))
}

/**
 * Chooses the replica from which a lost partition restarts, and the first term of the new history.
 * Every member makes the same choice from the same reports. `reports` includes the local replica.
 */
export function chooseSeed(reports: Reports): { readonly id: MemberId; readonly term: number } {
  const ids = [...reports.keys()].sort((one, other) => (one < other ? -1 : 1))
  const voters = [...intactAmong(reports)].filter(([id, report]) => votes(id, report))
  const intact = mostUpToDate(new Map(voters))
  let [id, { endOffset }] = intact ?? [0n, { endOffset: -1 }]
  for (const other of ids) {
    const report = reports.get(other)
    if (report?.state !== 'damaged' || report.endOffset <= endOffset) continue
    id = other
    endOffset = report.endOffset
  }
  return { id, term: (historyOf(highestTerm(reports)) + 1) * termsPerHistory }
}

/** The intact replicas of the latest history. */
function intactAmong(reports: Reports): Reports {
  const intact = [...reports].filter(([, { state }]) => state === 'intact')
  const latest = historyOf(highestTerm(new Map(intact)))
  return new Map(intact.filter(([, { term }]) => historyOf(term) === latest))
}

/** Ties go to the lowest ID. Replicas that are still empty are left out. */
function mostUpToDate(reports: Reports): [MemberId, ReplicaReport] | undefined {
  let best: [MemberId, ReplicaReport] | undefined
  for (const [id, report] of reports) {
    if (report.last.index === 0 || (best && isBehind(report.last, best[1].last))) continue
    if (!best || isBehind(best[1].last, report.last) || id < best[0]) best = [id, report]
  }
  return best
}

/** A seed has begun a history that has had no leader yet, so it alone defines what is committed. */
function isSeed(id: MemberId, report: ReplicaReport): boolean {
  return historyOf(report.term) > historyOf(report.last.term) && votes(id, report)
}

function votes(id: MemberId, { configurations }: ReplicaReport): boolean {
  return configurations.every((configuration) => isVoter(configuration, id))
}

function highestTerm(reports: Reports): number {
  return Math.max(0, ...[...reports.values()].map(({ term }) => term))
}

function hasQuorum(configuration: Configuration, counts: (id: MemberId) => boolean): boolean {
  if (configuration.voters.length === 0) return false
  return reachedByQuorum(configuration, (id) => Number(counts(id))) === 1
}
