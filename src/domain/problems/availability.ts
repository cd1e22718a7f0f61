import { toHexId } from '../../base/ids.js'
import { majorityOf } from '../../base/majority.js'
import { archiveOf } from './backups.js'
import { type Problem, problem, toProblem } from './kinds.js'
import { nameById, nameOf, type Observation, type ObservedDetails } from './observation.js'

/** Every member lists the alarms of the whole cluster among its errors, in this form. */
const alarmPattern = /^(?:memberID:(\d+)\s+)?alarm:(\w+)\s*$/
/** More than a busy cluster commits while the statuses are collected. */
const maxLagEntries = 10_000

/** The names of the active alarms, by the member that raised them. */
export function alarmsOf(observations: readonly Observation[]): Map<bigint, Set<string>> {
  const alarms = new Map<bigint, Set<string>>()
  for (const text of observations.flatMap(({ status }) => status?.errors ?? [])) {
    const [, memberId = '0', alarm] = alarmPattern.exec(text) ?? []
    const id = BigInt(memberId)
    if (alarm !== undefined) alarms.getOrInsertComputed(id, () => new Set()).add(alarm)
  }
  return alarms
}

/** Why the member serves no clients yet, if it does not. */
export function waitsOf(details: ObservedDetails | undefined): Problem[] {
  return (
    details?.problems?.findings.filter(({ id }) => id === 'member-waiting').map(toProblem) ?? []
  )
}

/** The problems that make `status` fail even without `--check`. Its JSON has these texts. */
export function availabilityProblems(observations: readonly Observation[]): Problem[] {
  const problems = observations.flatMap((each) => {
    const { status, error = 'no response' } = each
    if (status === undefined) {
      // A member that is deciding how to start has no Raft status, but needs no starting.
      const waits = each.details?.status === undefined ? waitsOf(each.details) : []
      if (waits.length > 0) return waits
      return problem('member-unreachable', `member ${nameOf(each)} is unreachable: ${error}`)
    }
    if (status.leader === 0n) return problem('no-leader', `member ${nameOf(each)} has no leader`)
    return waitsOf(each.details)
  })
  const leaders = new Set(observations.flatMap(({ status }) => status?.leader || []))
  if (leaders.size > 1) {
    const names = [...leaders].map((id) => nameById(observations, id))
    problems.push(problem('no-leader', `members disagree on the leader: ${names.join(', ')}`))
  }
  const isMemory = observations.some(({ details }) => details?.hasMemoryAlarm)
  const noSpace = isMemory ? 'memory-full' : 'quota-full'
  for (const [id, names] of alarmsOf(observations)) {
    for (const name of names) {
      const detail = `alarm ${name} is active on member ${nameById(observations, id)}`
      problems.push(problem(name === 'NOSPACE' ? noSpace : 'data-corrupt', detail))
    }
  }
  return problems
}

export function quorumProblems(observations: readonly Observation[]): Problem[] {
  const voters = observations.filter(({ member }) => !member.isLearner)
  const majority = majorityOf(voters.length)
  // A member that only its peers can reach still votes.
  const working = voters.filter(({ status, details }) => (status ?? details?.status)?.leader)
  if (!observations.some(({ status }) => status?.leader)) {
    const count = voters.filter(({ status }) => status).length
    const detail = `there is no leader; ${count} of ${voters.length} voting members respond, and a quorum is ${majority}`
    return [problem('no-quorum', detail + describeBackupAhead(observations))]
  }
  if (voters.length < 2 || working.length > majority) return []
  const detail = `${working.length} of ${voters.length} voting members work, and a quorum is ${majority}`
  return [problem('no-fault-tolerance', detail)]
}

/** Empty unless the backup has revisions that every responding member lacks. */
function describeBackupAhead(observations: readonly Observation[]): string {
  const archived = archiveOf(observations)?.revision ?? 0
  const held = Math.max(0, ...observations.map(({ status }) => status?.header?.revision ?? 0))
  if (held === 0 || archived <= held) return ''
  return `; the backup is ahead: it has revision ${archived}, and these members have at most ${held}`
}

export function replicationProblems(observations: readonly Observation[]): Problem[] {
  const running = observations.filter(({ status }) => status)
  const commit = Math.max(...running.map(({ status }) => status?.raftIndex ?? 0))
  return running.flatMap((each) => {
    const lag = commit - (each.status?.raftAppliedIndex ?? 0)
    const cutOff = running.filter(({ member }) =>
      each.details?.links?.down.includes(toHexId(member.id)),
    )
    const subject = `member ${nameOf(each)}`
    return [
      ...(lag > maxLagEntries
        ? [problem('member-behind', `${subject} is ${lag} log entries behind`)]
        : []),
      ...cutOff.map((peer) => problem('peer-link-down', `${subject} cannot reach ${nameOf(peer)}`)),
    ]
  })
}
