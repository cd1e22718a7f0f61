import {
  type Configuration,
  configurationOf,
  isVoter,
  type LogPosition,
  type MemberId,
  membersOf,
  noMember,
  reachedByQuorum,
} from '../../../consensus/raft/index.js'
import type { ReplicaReport, Reports } from './replica-reports.js'

/**
 * Accepting a loss starts a new history, whose terms begin at a multiple of this. A replica that was
 * away can therefore tell from any message that its log belongs to an abandoned history.
 */
const termsPerHistory = 1_000_000

export function historyOf(term: number): number {
  return Math.floor(term / termsPerHistory)
}

export function historyStartOf(term: number): number {
  return historyOf(term) * termsPerHistory
}

/** Raft's log comparison (Raft paper, 5.4.1). */
export function isBehind(one: LogPosition, other: LogPosition): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index)
}

/** The intact replicas that together know everything that a damaged one may have promised. */
export interface RebuildSources {
  readonly members: readonly MemberId[]
  /** All voters and learners, according to their best log. */
  readonly group: readonly MemberId[]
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
    group: configurations.flatMap(membersOf),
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

/** The voters according to the best intact replica. */
export function votersIn(reports: Reports): readonly MemberId[] | undefined {
  return mostUpToDate(intactAmong(reports))?.[1].configurations[0]?.voters
}

/** How a lost partition restarts. */
interface Restart {
  /** The replica whose data begins the new history. */
  readonly seed: MemberId
  /** The first term of the new history. */
  readonly term: number
  /** The highest end offset that any replica knows of. */
  readonly endOffset: number
  /** The best intact replica, whose records a damaged seed adds to its own. */
  readonly intact: { readonly id: MemberId; readonly term: number } | undefined
}

/**
 * The seed is the best intact voter, unless a damaged replica knows of later records. Every member
 * makes the same choice from the same reports. `reports` includes the local replica.
 */
export function planRestart(reports: Reports, replicas: readonly MemberId[]): Restart {
  const endOffset = Math.max(...[...reports.values()].map((report) => report.endOffset))
  const intact = intactAmong(reports)
  const best = mostUpToDate(intact)
  const [largest] = [...reports]
    .filter(([, { state }]) => state === 'damaged')
    .sort(
      ([id, one], [otherId, other]) => other.sizeBytes - one.sizeBytes || (id < otherId ? -1 : 1),
    )
  const hasAll = [...intact.values()].some((report) => report.endOffset === endOffset)
  const [seed = noMember] = (best && hasAll && votes(...best) ? best : largest) ?? []
  const term = firstTermOf(seed, replicas, highestTerm(reports))
  return { seed, term, endOffset, intact: best && { id: best[0], term: best[1].term } }
}

/** The term in which `seed` begins a history that is later than that of the term `after`. */
export function firstTermOf(seed: MemberId, replicas: readonly MemberId[], after: number): number {
  // Members that cannot reach each other may choose different seeds, whose histories must differ.
  const rank = replicas.filter((id) => id < seed).length
  return (historyOf(after) + 1 + rank) * termsPerHistory
}

/**
 * The other damaged replicas whose records can fill the holes of a damaged seed. Both must be known
 * to be in the latest history, which a replica without a log (term 0) is not.
 */
export function donorsFor(seed: MemberId, reports: Reports): MemberId[] {
  const latest = historyOf(highestTerm(reports))
  const current = [...reports].filter(([, { term }]) => term > 0 && historyOf(term) === latest)
  if (!current.some(([id]) => id === seed)) return []
  return current.filter(([id, { state }]) => id !== seed && state === 'damaged').map(([id]) => id)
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

export function hasQuorum(
  configuration: Configuration,
  counts: (id: MemberId) => boolean,
): boolean {
  if (configuration.voters.length === 0) return false
  return reachedByQuorum(configuration, (id) => Number(counts(id))) === 1
}
