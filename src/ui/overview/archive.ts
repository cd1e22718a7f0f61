import { type ArchiveSummary, summarizeArchive } from '../../domain/problems/archive-summary.js'
import { hasLeader } from '../base/messages.js'
import { type KnownMember, nameOf } from './members.js'

/** Returns undefined if continuous backup is off. */
export function archiveOf(members: readonly KnownMember[]): ArchiveSummary | undefined {
  const reports = members.flatMap((member) => {
    const { archive, status } = member.response ?? {}
    if (archive === undefined) return []
    return {
      name: nameOf(member),
      hasLeader: hasLeader(status),
      writing: archive.writing ?? false,
      failing: archive.failing ?? false,
      appliedIndex: Number(status?.raftAppliedIndex ?? 0),
      archivedRevision: Number(archive.archived_revision ?? 0),
      lagMs: Number(archive.lag_ms ?? 0),
      records: archive.records,
      failures: Number(archive.failures ?? 0),
      gaps: Number(archive.gaps ?? 0),
    }
  })
  return summarizeArchive(reports)
}
