// The one judgement of a cluster's health. The client makes it for `status`, so that it works against
// etcd, and a member makes it for the web UI and its metrics.

import { isOlder, oldestPeerVersion } from '../../base/version.js'
import { availabilityProblems, quorumProblems, replicationProblems } from './availability.js'
import { backupProblems } from './backups.js'
import { certificateProblems } from './certificates.js'
import { type Problem, problem, toProblem } from './kinds.js'
import { nameOf, type Observation, type ObservedDetails, sortedByName } from './observation.js'
import { withOneRecoveryStep } from './recovery-under-way.js'
import { disagreements } from './rotation.js'

const quotaWarningShare = 0.8
const tooOldRemedy = `A release before ${oldestPeerVersion} cannot share a cluster with one after it. Run ${oldestPeerVersion} on every member first, beginning with those on a later release, or stop all members and upgrade them together.`

/** Returns critical problems first. */
export function findProblems(
  unsorted: readonly Observation[],
  nowMs: number,
  clockSkew?: Problem,
): Problem[] {
  const observations = sortedByName(unsorted)
  const all = [
    ...availabilityProblems(observations),
    ...observations.flatMap(unexamined),
    ...quorumProblems(observations),
    ...replicationProblems(observations),
    ...reportedProblems(observations, nowMs),
    ...disagreements(observations),
    ...backupProblems(observations),
    ...quotaProblems(observations),
    ...(clockSkew ? [clockSkew] : []),
    ...releaseProblems(observations),
  ]
  const distinct = [...new Map(all.map((each) => [`${each.id} ${each.detail}`, each])).values()]
  const rank = ({ severity }: Problem) => (severity === 'critical' ? 0 : 1)
  return withOneRecoveryStep(distinct, observations).toSorted(
    (one, other) => rank(one) - rank(other),
  )
}

/** What follows from one member's details alone. */
export function memberProblems(name: string, details: ObservedDetails, nowMs: number): Problem[] {
  return [
    ...(details.problems?.findings.map(toProblem) ?? []),
    ...certificateProblems(name, details.certificates, nowMs),
  ]
}

/** A member whose problems are unknown must not pass for one that has none. */
function unexamined(each: Observation): Problem[] {
  if (each.detailsError === undefined || each.details?.status !== undefined) return []
  const detail = `member ${nameOf(each)} did not report its problems: ${each.detailsError}`
  return [problem('member-unreachable', detail)]
}

function reportedProblems(observations: readonly Observation[], nowMs: number): Problem[] {
  // Every member counts all partitions, and one that is cut off takes them for offline.
  const reporting = observations.filter(({ details }) => details?.problems)
  const counter =
    reporting.find(({ member, status }) => status?.leader === member.id) ??
    reporting.find(({ status }) => status?.leader) ??
    reporting[0]
  // The others learn of a writer's progress late, but one that has just started knows no more.
  const writer = reporting.find(
    ({ details }) => details?.archive?.writing && details.archive.archivedRevision > 0,
  )
  const judgeOf = (id: string) => {
    if (id === 'backup-behind') return writer
    return id.startsWith('partitions-') ? counter : undefined
  }
  return observations.flatMap((each) =>
    (each.details ? memberProblems(nameOf(each), each.details, nowMs) : []).filter(
      ({ id }) => each === (judgeOf(id) ?? each),
    ),
  )
}

function quotaProblems(observations: readonly Observation[]): Problem[] {
  const statuses = observations.flatMap(({ status }) => status ?? [])
  if (statuses.some(({ errors }) => errors.some((text) => text.includes('NOSPACE')))) return []
  const share = Math.max(
    ...statuses.map(({ dbSize, dbSizeQuota: quota }) => (quota > 0 ? dbSize / quota : 0)),
  )
  if (share < quotaWarningShare) return []
  return [problem('quota-low', `${Math.floor(share * 100)}% of the storage quota is used`)]
}

function releaseProblems(observations: readonly Observation[]): Problem[] {
  const known = observations.filter(({ details }) => details?.version)
  if (new Set(known.map(({ details }) => details?.version)).size < 2) return []
  const releases = known.map((each) => `${nameOf(each)} runs ${each.details?.version}`)
  const mixed = problem('mixed-releases', releases.join(', '))
  const isTooOld = known.some(({ details }) => isOlder(details?.version ?? '', oldestPeerVersion))
  return [isTooOld ? { ...mixed, remedy: tooOldRemedy } : mixed]
}
