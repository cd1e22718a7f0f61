// Combines the members' views of continuous backup, for `status` and the web UI.

import { formatSeconds } from '../../base/time/durations.js'

/** The state of continuous backup across a cluster. */
export interface ArchiveSummary {
  /** Age of the oldest change that is not archived, or 0 if there is none. */
  readonly lagSeconds: number
  /** The last archived revision, or 0 if none is known. */
  readonly revision: number
  /** The name of the member that writes the archive, if any does. */
  readonly writer?: string
  /** The names of the members whose last attempt to write failed, sorted. */
  readonly failing: readonly string[]
  /** Failed attempts since the members started. */
  readonly failures: number
  /** Gaps left in the archive since the members started. */
  readonly gaps: number
  /** Set if the cluster has topics, and the backup leaves their records out. */
  readonly omitsRecords?: true
}

/** One member's view. */
export interface ArchiveReport {
  readonly name: string
  readonly hasLeader: boolean
  readonly writing: boolean
  readonly failing: boolean
  readonly appliedIndex: number
  readonly archivedRevision: number
  readonly lagMs: number
  /** As in `ArchiveStatus`. */
  readonly records?: string | undefined
  readonly failures: number
  readonly gaps: number
}

/** Returns undefined without reports, which means that continuous backup is off. */
export function summarizeArchive(reports: readonly ArchiveReport[]): ArchiveSummary | undefined {
  if (reports.length === 0) return undefined
  // A member that is cut off sees no new changes, so it would seem to be caught up.
  const connected = reports.filter(({ hasLeader }) => hasLeader)
  const informed = connected.length > 0 ? connected : reports
  // The others learn of a writer's progress late.
  const [writer] = informed.filter(({ writing }) => writing).sort((a, b) => a.lagMs - b.lagMs)
  const assistants = informed.filter(({ writing, records }) => !writing && records === 'writing')
  const judges = writer ? [writer, ...assistants] : informed
  const omitsRecords = reports.some(({ records }) => records === 'omitted')
  // Another member can acknowledge a write before the writer applies it, even if that is the leader.
  // Its own lag would overstate the age of that write.
  const isBehind =
    writer && informed.some((each) => each.lagMs > 0 && each.appliedIndex > writer.appliedIndex)
  return {
    lagSeconds: Math.max(isBehind ? 1 : 0, ...judges.map(({ lagMs }) => lagMs)) / 1000,
    revision: Math.max(...reports.map(({ archivedRevision }) => archivedRevision)),
    ...(writer && { writer: writer.name }),
    failing: reports
      .filter(({ failing }) => failing)
      .map(({ name }) => name)
      .sort(new Intl.Collator('en', { numeric: true }).compare),
    failures: reports.reduce((sum, { failures }) => sum + failures, 0),
    gaps: reports.reduce((sum, { gaps }) => sum + gaps, 0),
    ...(omitsRecords && { omitsRecords }),
  }
}

/** Returns the facts worth showing, such as `3 s behind` and `writer: a`. */
export function describeArchive(summary: ArchiveSummary): string[] {
  const { lagSeconds, revision, writer, failing, failures, gaps } = summary
  // An idle cluster has no lag even if the target is gone.
  const isBroken = failing.length > 0 && (writer === undefined || failing.includes(writer))
  const idle = isBroken ? 'not working' : 'up to date'
  const lag = lagSeconds > 0 ? `${formatSeconds(Math.ceil(lagSeconds))} behind` : idle
  return [
    ...(revision > 0 || lagSeconds > 0 ? [lag] : []),
    revision > 0 ? `revision ${revision}` : 'no archived revision known',
    writer === undefined ? 'no writer' : `writer: ${writer}`,
    ...(failing.length > 0 ? [`failing on ${new Intl.ListFormat('en-GB').format(failing)}`] : []),
    ...(failures > 0 ? [`${failures} ${failures === 1 ? 'failure' : 'failures'}`] : []),
    ...(gaps > 0 ? [`${gaps} ${gaps === 1 ? 'gap' : 'gaps'}`] : []),
    ...(summary.omitsRecords ? ['without topic records (--backup-include-records=false)'] : []),
  ]
}
