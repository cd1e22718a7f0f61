import { type ArchiveSummary, summarizeArchive } from '../../base/archive-summary.js'
import { toHexId } from '../../base/ids.js'
import type { ArchiveStatus, Member, StatusResponse } from '../../wire/index.js'

export interface ClusterStatus {
  /** In hexadecimal, like all IDs here. */
  readonly clusterId: string
  /** Whether every member responded, all follow the same leader and no alarm is active. */
  readonly healthy: boolean
  /** One line for each reason why the cluster is not healthy. */
  readonly problems: readonly string[]
  /** Sorted by name. */
  readonly members: readonly MemberStatus[]
  /** Present if continuous backup is on. It does not affect `healthy`. */
  readonly archive?: ArchiveSummary
}

/** The Raft fields are undefined if the member is unreachable. */
export interface MemberStatus {
  readonly id: string
  /** Empty until the member has started for the first time. */
  readonly name: string
  readonly clientUrls: readonly string[]
  readonly role: 'leader' | 'follower' | 'learner' | 'unreachable'
  /** Why the member is unreachable. */
  readonly error?: string
  /** The active alarms that this member raised, such as `NOSPACE`. */
  readonly alarms: readonly string[]
  readonly term?: number
  /** The ID of the leader that this member knows, if any. */
  readonly leader?: string
  readonly commitIndex?: number
  readonly appliedIndex?: number
  readonly revision?: number
  readonly sizeBytes?: number
  /** The etcd API version. */
  readonly version?: string
}

/** A member's response, or the reason why there is none. */
export interface MemberReport {
  readonly member: Member
  readonly status?: StatusResponse
  readonly archive?: ArchiveStatus | undefined
  readonly problems?: readonly string[] | undefined
  readonly error?: string
}

/** Every member lists the alarms of the whole cluster among its errors, in this form. */
const alarmPattern = /^(?:memberID:(\d+)\s+)?alarm:(\w+)\s*$/

export function clusterStatusOf(
  clusterId: bigint,
  reports: readonly MemberReport[],
): ClusterStatus {
  const alarms = new Map<string, Set<string>>()
  for (const text of reports.flatMap(({ status }) => status?.errors ?? [])) {
    const [, memberId = '0', alarm] = alarmPattern.exec(text) ?? []
    const id = toHexId(BigInt(memberId))
    if (alarm !== undefined) alarms.set(id, (alarms.get(id) ?? new Set<string>()).add(alarm))
  }
  const members = reports
    .map((report) => memberStatusOf(report, alarms))
    .sort((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true }))
  const nameOf = (id: string) => members.find((each) => each.id === id)?.name || id
  const problems = members.flatMap(({ id, error, leader }) => {
    if (error !== undefined) return [`member ${nameOf(id)} is unreachable: ${error}`]
    return leader === undefined ? [`member ${nameOf(id)} has no leader`] : []
  })
  const leaders = new Set(members.flatMap(({ leader }) => leader ?? []))
  if (leaders.size > 1) {
    problems.push(`members disagree on the leader: ${[...leaders].map(nameOf).join(', ')}`)
  }
  for (const [id, names] of alarms) {
    for (const name of names) problems.push(`alarm ${name} is active on member ${nameOf(id)}`)
  }
  problems.push(...new Set(reports.flatMap((report) => report.problems ?? [])))
  const archive = summarizeArchive(
    reports.flatMap(({ member, status, archive }) =>
      archive ? { ...archive, name: nameOf(toHexId(member.id)), hasLeader: !!status?.leader } : [],
    ),
  )
  const healthy = problems.length === 0
  return { clusterId: toHexId(clusterId), healthy, problems, members, ...(archive && { archive }) }
}

function memberStatusOf(
  { member, status, error = 'no response' }: MemberReport,
  alarmsById: ReadonlyMap<string, ReadonlySet<string>>,
): MemberStatus {
  const { name, clientUrls } = member
  const id = toHexId(member.id)
  const alarms = [...(alarmsById.get(id) ?? [])]
  if (status === undefined) return { id, name, clientUrls, role: 'unreachable', error, alarms }
  const voterRole = status.leader === member.id ? 'leader' : 'follower'
  return {
    id,
    name,
    clientUrls,
    role: status.isLearner ? 'learner' : voterRole,
    alarms,
    term: status.raftTerm,
    ...(status.leader !== 0n && { leader: toHexId(status.leader) }),
    commitIndex: status.raftIndex,
    appliedIndex: status.raftAppliedIndex,
    revision: status.header?.revision ?? 0,
    sizeBytes: status.dbSize,
    version: status.version,
  }
}
