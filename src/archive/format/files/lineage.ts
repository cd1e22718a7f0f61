import * as v from 'valibot'
import { hasCode } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import type { Target } from '../../target/index.js'
import { openHeader, writeRecord } from './envelope.js'
import { maxManifestHeaderBytes } from './manifests.js'
import { archiveFolder } from './names.js'

/** Where a timeline comes from. The IDs never name a fork. */
export interface TimelineLineage {
  /** The timeline whose state it began with. Empty if that came from outside the archive. */
  readonly parent: string
  /** The timelines whose place it was started to take. */
  readonly supersedes: readonly string[]
  /** The timelines that it may be a mere copy of, and so does not replace. Absent in format 1. */
  readonly contests?: readonly string[] | undefined
  /** When its first writer began it, which its snapshots no longer show after retention. Absent in format 1, and in what a restore leaves. */
  readonly startMs?: number | undefined
  /**
   * When its cluster's data was last recovered or restored. The cluster serves from then on, even while it
   * cannot write to the archive. Releases before 0.11.0 omit and ignore it.
   */
  readonly recoveredMs?: number | undefined
}

/** What every member of a restored cluster knows about its start. */
export interface RestoredStart {
  readonly clusterId: bigint
  readonly revision: number
}

const lineageSchema = v.object({
  parent: v.string(),
  supersedes: v.array(v.string()),
  contests: v.optional(v.array(v.string())),
  startMs: v.optional(v.number()),
  recoveredMs: v.optional(v.number()),
})

/** Keeps the header within {@link maxManifestHeaderBytes}. */
export const maxListedTimelines = 1000

export function timelineLineageKey(timeline: string): string {
  return `${archiveFolder}/${timeline}-lineage`
}

/** A restore cannot know the ID of the new timeline, so it leaves the lineage here for the first writer. */
export function restoreLineageKey({ clusterId, revision }: RestoredStart): string {
  return `restores/lineage-${toHexId(clusterId)}-${revision}`
}

/** The restores that recorded a lineage. Their clusters may have served without archiving anything. */
export async function listRestores(target: Target, signal?: AbortSignal): Promise<RestoredStart[]> {
  const names = await target.list('restores', { signal })
  return names.flatMap((name) => {
    const [, id, revision] = /^lineage-([\da-f]{1,16})-(\d{1,15})$/.exec(name) ?? []
    return id === undefined ? [] : { clusterId: BigInt(`0x${id}`), revision: Number(revision) }
  })
}

export function writeLineage(
  target: Target,
  key: string,
  { parent, supersedes, contests, startMs, recoveredMs }: TimelineLineage,
  signal?: AbortSignal,
): Promise<void> {
  const header = {
    parent,
    supersedes: supersedes.slice(-maxListedTimelines),
    contests: contests?.slice(-maxListedTimelines),
    startMs,
    recoveredMs,
  }
  return writeRecord(target, 'archiveLineage', key, header, signal)
}

/**
 * Returns undefined if none was recorded.
 * @throws `data-corrupt`, `program-too-old`, or an error of the target
 */
export async function readLineage(
  target: Target,
  key: string,
  signal?: AbortSignal,
): Promise<TimelineLineage | undefined> {
  try {
    const bytes = await target.get(key, { length: maxManifestHeaderBytes, signal })
    return openHeader('archiveLineage', { key, bytes }, lineageSchema)
  } catch (error) {
    if (hasCode(error, 'backup-not-found')) return undefined
    throw error
  }
}
