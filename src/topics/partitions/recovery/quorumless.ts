import { changesToSoleVoter } from '../../../consensus/driver/index.js'
import {
  type Configuration,
  configurationOf,
  type Entry,
  encodeChange,
  isVoter,
  type MemberId,
  type Message,
  membersOf,
} from '../../../consensus/raft/index.js'
import { firstTermOf, hasQuorum, planRestart } from './rebuild-plan.js'
import type { ReplicaReport, Reports } from './replica-reports.js'

/** Stands in for the leader that a quorumless group cannot elect. Responses to it are dropped. */
const absentLeader = 0xffff_ffff_ffff_ffffn

/** The replica that a partition would restart from. */
export interface Seed {
  readonly id: MemberId
  /** The group's configurations, as far as they are known. */
  readonly configurations: readonly Configuration[]
}

/** A group is quorumless if the members that survive can never form a quorum. */
export function isQuorumless(
  configurations: readonly Configuration[],
  survivors: readonly MemberId[],
): boolean {
  return configurations.some((each) => !hasQuorum(each, (id) => survivors.includes(id)))
}

/** Whether no entry can have committed without this member. */
export function isInEveryQuorum(configurations: readonly Configuration[], id: MemberId): boolean {
  return configurations.every((each) => {
    return isVoter(each, id) && !hasQuorum(each, (other) => other !== id)
  })
}

/**
 * Returns the intact replica with the best log. Returns undefined if a damaged one has more, or if
 * none has any records but a silent survivor may.
 */
export function intactSeed(reports: Reports, survivors: readonly MemberId[]): Seed | undefined {
  const { seed, intact } = planRestart(reports, survivors)
  const id = reports.has(seed) ? seed : intact?.id
  if (id === undefined) {
    const [first] = survivors
    const areEmpty = survivors.every((each) => reports.get(each)?.state === 'intact')
    if (first === undefined || !areEmpty) return undefined
    return { id: first, configurations: [configurationOf([])] }
  }
  const report = reports.get(id)
  return report?.state === 'intact' ? { id, configurations: report.configurations } : undefined
}

/**
 * The request that makes a replica its group's only voter, in a history after the term `after`. It
 * commits the whole log, because any entry may have been acknowledged.
 */
export function takeoverRequest(to: MemberId, report: ReplicaReport, after: number): Message {
  const { last, configurations } = report
  const latest = configurations.at(-1) ?? configurationOf([])
  const term = firstTermOf(to, membersOf(latest), Math.max(after, report.term))
  const entries = changesToSoleVoter(latest, to).map((change, at): Entry => {
    return { index: last.index + 1 + at, term, kind: 'configuration', data: encodeChange(change) }
  })
  const previous = { previousIndex: last.index, previousTerm: last.term }
  const commit = last.index + entries.length
  return { type: 'append-request', from: absentLeader, to, term, ...previous, entries, commit }
}
