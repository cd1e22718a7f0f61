// What a member knows of its continuous backup. Only the monitor changes it.

import type { ArchivedMember, BaseManifest, Timeline } from '../../../archive/format/index.js'
import type { ArchiveFacts } from '../../../member/decide/facts.js'
import { startedVotersOf } from '../../../member/decide/find-members.js'

/** The member's side of a comparison. It is taken before a read, so the archive has at least that much. */
export interface Standing {
  /** Whether it writes a timeline that has no base yet. */
  readonly awaitsBase: boolean
  /** Set if it writes a timeline that has one. */
  readonly timeline: string | undefined
  /** Whether this process began {@link timeline}, so that a restore may still choose another. */
  readonly hasBegun: boolean
  readonly archivedRevision: number
  readonly gaps: number
  readonly isFailing: boolean
  readonly members: readonly ArchivedMember[]
  /** Whether the writer has archived {@link members}. */
  readonly hasMembers: boolean
}

/** How far a restore would get, without loading anything. */
export interface Rehearsal {
  readonly standing: Standing
  readonly facts: ArchiveFacts
  readonly timeline?: Timeline | undefined
  /** What it would load. */
  readonly loaded?: { readonly base: BaseManifest; readonly recordsBytes: number | undefined }
  /** What has stopped it after the choice of the timeline. */
  readonly error?: unknown
}

/** A timeline that a restore may choose instead of the one that this member writes. */
export interface Rival {
  readonly timeline: Timeline
  /** Both have the history up to this revision, and possibly more. */
  readonly sharedRevision: number
  /** The revision at which this member's data was restored, or 0. */
  readonly restoredRevision: number
  /** Whether it is an earlier life of this cluster, which then started empty. */
  readonly isUnused: boolean
  /** Whether it may have topic records, which take no revision. */
  readonly hasRecords: boolean
}

export interface BackupView {
  /** Undefined until one has a result, and on a member that neither writes nor restores. */
  readonly rehearsal?: Rehearsal | undefined
  /** The last timeline whose restore this member has rehearsed as its writer. */
  readonly rehearsedTimeline?: string | undefined
  readonly rival?: Rival | undefined
  /** Whether this member has compared its timeline with the others, as the writer. */
  readonly hasCompared?: boolean
  /** Where the backup ends, if this member has no leader and is behind that. */
  readonly aheadRevision?: number | undefined
  /** The last members that the backup was known to have. */
  readonly members: readonly ArchivedMember[]
  /** A replay passes through the store's largest size since the snapshot, even after a compaction. */
  readonly peak: { readonly bytes: number; readonly index: number }
}

export function describeVoters(members: readonly ArchivedMember[]): string {
  return startedVotersOf(members)
    .map(({ id, peerUrls }) => `${id}=${peerUrls}`)
    .sort()
    .join(' ')
}
