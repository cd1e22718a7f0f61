import { toHexId } from '../../base/ids.js'
import type { ArchiveSummary } from '../../domain/problems/archive-summary.js'
import { alarmsOf, availabilityProblems } from '../../domain/problems/availability.js'
import { isBackupEncrypted } from '../../domain/problems/backup-encryption.js'
import { archiveOf } from '../../domain/problems/backups.js'
import { findProblems } from '../../domain/problems/find-problems.js'
import type { Problem } from '../../domain/problems/kinds.js'
import { sortedByName } from '../../domain/problems/observation.js'
import type { MemberStatus as Details, Member, StatusResponse } from '../../wire/index.js'

export interface ClusterStatus {
  /** In hexadecimal, like all IDs here. */
  readonly clusterId: string
  /** Whether every member responded, all follow the same leader and no alarm is active. */
  readonly healthy: boolean
  /** One line for each reason why the cluster is not healthy. */
  readonly problems: readonly string[]
  /**
   * Everything that needs an operator, critical problems first. Most of them, such as a failing
   * backup or an expiring certificate, do not affect `healthy`. `status()` always sets it.
   */
  readonly findings?: readonly Problem[]
  /** Sorted by name. */
  readonly members: readonly MemberStatus[]
  /** Present if continuous backup is on. It does not affect `healthy`. */
  readonly archive?: ArchiveSummary
  /**
   * True if every member that responds encrypts its backups, and false if any does not. Absent without
   * backups, or if that is unknown because a member's keys do not match the backup.
   */
  readonly backupEncrypted?: boolean
  /** How far back the history reaches. Present with `--early-compaction`, once history has been compacted. */
  readonly historySeconds?: number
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
  /** The metastore release. Absent if no member that responds reports it. */
  readonly metastoreVersion?: string
  /** When the first of its TLS certificates expires, as Unix time in milliseconds. */
  readonly certificateExpiryMs?: number
}

/** A member's response, or the reason why there is none. */
export interface MemberReport {
  readonly member: Member
  readonly status?: StatusResponse
  /** From the member itself, or else from a peer that reaches it. */
  readonly details?: Details | undefined
  readonly detailsError?: string
  readonly error?: string
}

/** @param clockSkew comes from the members, which read each other's clocks */
export function clusterStatusOf(
  clusterId: bigint,
  unsorted: readonly MemberReport[],
  nowMs = Date.now(),
  clockSkew?: Problem,
): ClusterStatus {
  const reports = sortedByName(unsorted)
  const alarms = alarmsOf(reports)
  const problems = [
    ...availabilityProblems(reports).map(({ detail }) => detail),
    ...new Set(reports.flatMap(({ details }) => details?.problems?.descriptions ?? [])),
  ]
  const archive = archiveOf(reports)
  const backupEncrypted = isBackupEncrypted(reports.map(({ details }) => details))
  const histories = reports.flatMap(({ details }) => details?.historySeconds ?? [])
  return {
    clusterId: toHexId(clusterId),
    healthy: problems.length === 0,
    problems,
    members: reports.map((report) => ({
      ...memberStatusOf(report, [...(alarms.get(report.member.id) ?? [])]),
      ...detailsOf(report),
    })),
    ...(archive && { archive }),
    ...(backupEncrypted !== undefined && { backupEncrypted }),
    ...(histories.length > 0 && { historySeconds: Math.min(...histories) }),
    findings: findProblems(reports, nowMs, clockSkew).map(({ fields: _, ...shown }) => shown),
  }
}

function detailsOf({ details }: MemberReport): Partial<MemberStatus> {
  const expiries = details?.certificates.map(({ validUntil }) => validUntil * 1000) ?? []
  return {
    ...(details?.version && { metastoreVersion: details.version }),
    ...(expiries.length > 0 && { certificateExpiryMs: Math.min(...expiries) }),
  }
}

function memberStatusOf(
  { member, status, error = 'no response' }: MemberReport,
  alarms: readonly string[],
): MemberStatus {
  const { name, clientUrls } = member
  const id = toHexId(member.id)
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
