import { formatSeconds } from '../../base/time/durations.js'
import { type ArchiveSummary, summarizeArchive } from './archive-summary.js'
import { type Problem, problem } from './kinds.js'
import { nameOf, type Observation } from './observation.js'

/** A lag of a few upload intervals is normal. */
const maxLagSeconds = 60

/** Returns undefined if continuous backup is off. */
export function archiveOf(observations: readonly Observation[]): ArchiveSummary | undefined {
  return summarizeArchive(
    observations.flatMap((each) => {
      const { status, details: { archive } = {} } = each
      if (status === undefined || archive === undefined) return []
      const appliedIndex = status.raftAppliedIndex
      return { ...archive, appliedIndex, name: nameOf(each), hasLeader: status.leader !== 0n }
    }),
  )
}

export function backupProblems(observations: readonly Observation[]): Problem[] {
  const problems = observations
    .filter(({ details }) => details?.archive?.failing || details?.backups?.failing)
    // That problem has the cause, and another remedy.
    .filter(({ details }) => !details?.problems?.findings.some(({ id }) => id === 'backup-key'))
    .map((each) =>
      problem('backup-failing', `the last backup attempt of member ${nameOf(each)} failed`),
    )
  const lagSeconds = archiveOf(observations)?.lagSeconds ?? 0
  if (lagSeconds > maxLagSeconds && !awaitsPartitions(observations)) {
    const lag = formatSeconds(Math.ceil(lagSeconds))
    problems.push(problem('backup-behind', `continuous backup is ${lag} behind`))
  }
  // If each member has a directory of its own, only one of them sees the newest snapshot.
  const schedules = observations.flatMap(({ details }) => details?.backups ?? [])
  if (schedules.length > 0 && schedules.every(({ overdue }) => overdue)) {
    problems.push(problem('backup-behind', 'no snapshot was saved in the last two intervals'))
  }
  return [...problems, ...recordProblems(observations)]
}

/** Any member can become the writer, so leaving out records is a choice only if all of them do. */
function recordProblems(observations: readonly Observation[]): Problem[] {
  const namesWith = (omits: boolean) =>
    observations.filter(({ details }) => details?.backups?.omitsRecords === omits).map(nameOf)
  const omitting = namesWith(true)
  const including = namesWith(false)
  if (omitting.length === 0 || including.length === 0) return []
  const detail = `topic records are backed up by ${including.join(', ')}, but not by ${omitting.join(', ')}`
  return [problem('backup-records-differ', detail)]
}

/** A working backup counts as behind until the partitions that a recovery holds can be read. */
function awaitsPartitions(observations: readonly Observation[]): boolean {
  return observations.some(
    ({ details }) =>
      details?.archive?.writing &&
      !details.archive.failing &&
      details.problems?.findings.some(({ id }) => id === 'partitions-waiting'),
  )
}
