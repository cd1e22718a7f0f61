import type { Logger } from '../../base/logging/logger.js'
import type { TimelineLineage } from '../format/files/lineage.js'
import {
  type Ancestry,
  encodeAncestry,
  latestTimelines,
  lineageFrom,
  pendingClaim,
  type RestoredStart,
  readAncestry,
  readCatalogue,
  readCurrent,
  readLineage,
  restoreLineageKey,
  timelineAncestryKey,
  timelineLineageKey,
  writeAncestry,
  writeLineage,
} from '../format/index.js'
import type { Target } from '../target/index.js'
import { isTargetUnavailable } from '../target/index.js'
import type { OwnTimelines } from './starting-point.js'
import type { Tenure } from './writer-state.js'

export interface NewTimeline extends OwnTimelines {
  /** Whether it begins with `--force-new-cluster`. */
  readonly isForced: boolean
  /** Whether the archive's claim is that of the recovery from which the cluster comes. */
  readonly isClaimed?: boolean
  readonly ancestry?: Ancestry
  /** Its revision is 0 unless the cluster was restored. */
  readonly restored: RestoredStart
  /** The time of the cluster's latest revision. */
  readonly lastWriteMs: number
}

/** Records where a timeline comes from, and whose place it takes. Call before its first manifest. */
export async function recordLineage(
  {
    target,
    logger,
    dateMs,
  }: { readonly target: Target; readonly logger: Logger; dateMs(): number },
  created: NewTimeline,
  signal: AbortSignal,
): Promise<void> {
  const { next, existing, listed, restored, isForced, ancestry = [] } = created
  if (ancestry.length > 0) await writeAncestry(target, timelineAncestryKey(next), ancestry, signal)
  const key = timelineLineageKey(next)
  const isOther = (id: string) => id !== next
  const own = existing.map(({ timeline }) => timeline).filter(isOther)
  const isRestore = restored.revision > 0 && own.length === 0
  const claimed = created.isClaimed ? (await findClaimed(target, signal)).filter(isOther) : []
  if (!isRestore && own.length + claimed.length === 0) return
  // An earlier attempt knew better how the timeline began, unless it lacked the flag.
  const mayBeUnforced = (isForced || claimed.length > 0) && !listed.has(next)
  if (!mayBeUnforced && (await target.size(key, { signal })) !== undefined) return
  const warn = (error: unknown) => {
    if (signal.aborted || isTargetUnavailable(error)) throw error
    logger.warn('cannot tell which timeline this cluster was restored from', { error })
    return undefined
  }
  const sourceKey = own[0] === undefined ? restoreLineageKey(restored) : timelineLineageKey(own[0])
  const source = await readLineage(target, sourceKey, signal).catch(warn)
  const parent = own[0] ?? source?.parent ?? ''
  const start = { parent, startMs: dateMs(), recoveredMs: recoveredMsOf(created, source) }
  if (claimed.length > 0) {
    const supersedes = [...new Set([...(source?.supersedes ?? []), ...own, ...claimed])].filter(
      isOther,
    )
    return writeLineage(target, key, { ...start, supersedes, contests: [] }, signal)
  }
  // Any other timeline comes from an old or copied data directory.
  if (!isRestore && !isForced) {
    return writeLineage(target, key, { ...start, supersedes: [] }, signal)
  }
  const earlier = [...(source?.supersedes ?? (isRestore ? listed : [])), ...own].filter(isOther)
  if (earlier.length === 0) return
  // Only an automatic restore has left a lineage that contests nothing.
  const isAutomatic = isRestore && source?.contests?.length === 0
  // The current timeline may be unrelated to the source, and a restore to a time when it served must still find it.
  const current = isRestore && !isAutomatic ? await readCurrent(target, signal) : undefined
  const supersedes = [...new Set([...earlier, current?.timeline ?? next])].filter(isOther)
  const lineage = { ...start, supersedes, contests: isAutomatic ? [] : supersedes }
  await writeLineage(target, key, lineage, signal)
}

/** A fork is dated as its seed starts. A restore may be prepared long before, so it counts only once a write has followed. */
function recoveredMsOf(
  { ancestry, lastWriteMs }: NewTimeline,
  source: TimelineLineage | undefined,
): number | undefined {
  const { recoveredMs = 0 } = source ?? {}
  const forkMs = ancestry?.at(-1)?.dateMs ?? 0
  return Math.max(forkMs, lastWriteMs >= recoveredMs ? recoveredMs : 0) || undefined
}

/** A timeline holds one history, so each fork begins another. */
export async function hasForkedFrom(
  target: Target,
  timeline: string,
  ancestry: Ancestry,
  signal: AbortSignal,
): Promise<boolean> {
  return ancestry.length > 0 && isOfOtherFork(target, timeline, ancestry, signal)
}

/** Also true for a timeline that a later fork has begun, which a member on an old disk knows nothing of. */
export async function isOfOtherFork(
  target: Target,
  timeline: string,
  ancestry: Ancestry,
  signal: AbortSignal,
): Promise<boolean> {
  const archived = await readAncestry(target, timelineAncestryKey(timeline), signal)
  return archived.at(-1)?.id !== ancestry.at(-1)?.id
}

/** The last fork changes as members return, and tells a later recovery which are still awaited. */
export async function updateAncestry(
  target: Target,
  tenure: Tenure,
  ancestry: Ancestry,
  signal: AbortSignal,
): Promise<void> {
  const text = encodeAncestry(ancestry)
  if (text === tenure.ancestryText) return
  await writeAncestry(target, timelineAncestryKey(tenure.timeline), ancestry, signal)
  tenure.ancestryText = text
}

/** The timelines whose place the operator has given to a recovered cluster, whatever it lacks of them. */
async function findClaimed(target: Target, signal: AbortSignal): Promise<string[]> {
  const catalogue = await readCatalogue(target, signal)
  if (pendingClaim(catalogue) === undefined) return []
  return latestTimelines(catalogue).flatMap((each) => lineageFrom(catalogue, each).supersedes)
}
