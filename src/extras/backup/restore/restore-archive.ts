import { createHash } from 'node:crypto'
import { readLatestMembers, snapshotDateMs, unforkedId } from '../../../archive/format/index.js'
import {
  describeUncertainty,
  estimatePeakBytes,
  lastMomentOf,
  type Replayed,
  replayPlan,
  type Spill,
  withWorkspace,
} from '../../../archive/replay/index.js'
import type { Target } from '../../../archive/target/index.js'
import { lazy } from '../../../base/async/lazy.js'
import { advise } from '../../../domain/remedies/advise.js'
import { type CreateDirectories, installData } from '../../../member/data-directory/install.js'
import type { MemberIdentity } from '../../../member/data-directory/member-identity.js'
import type { CapturedContents, KeyValueState, StateContents } from '../../../store/mvcc/index.js'
import { SavedTopics } from '../../../topics/backup/index.js'
import { earliest, fits, type MemberCapacity, trustedFrom } from './kept-history.js'
import { measureCapacity } from './member-capacity.js'
import { checkedTarget, type Restored, type RestoreOptions, restore } from './restore.js'
import { contentsToRestore } from './restore-contents.js'
import { type ParentOptions, recordParent } from './restore-parent.js'
import {
  joinedTimeline,
  type PlannedPoint,
  type PointRequest,
  planPoint,
  usedRevisionOf,
} from './restore-point.js'
import { type ArchivedRecords, fetchRecords, savedRecordsBytes } from './restore-records.js'
import { explainSpace } from './space-error.js'

export interface ArchiveRestoreOptions
  extends Omit<RestoreOptions, 'onRestored'>,
    PointRequest,
    Pick<ParentOptions, 'recordIn'> {
  /** Whether the partitions wait for better copies on the cluster's machines. */
  readonly holdsPartitions?: boolean
  readonly onProgress: (
    step: 'verifying' | 'loading' | 'replaying' | 'scanning' | 'restoring',
    done: number,
    total: number,
  ) => void
}

export interface RestoredArchive extends Restored {
  readonly planned: PlannedPoint
  readonly replayed: Omit<Replayed, 'state'>
  /** When the restored topic records were saved. */
  readonly recordsMs: number | undefined
  /** What the operator should know about the restored state. */
  readonly warnings: readonly string[]
}

/**
 * Like `restoreDataDirectory`, for a point in a continuous backup. The replay's temporary files are
 * in the new data directory.
 * @throws MetastoreError see also {@link planPoint} and {@link replayPlan}
 */
export async function restoreFromArchive(options: ArchiveRestoreOptions): Promise<RestoredArchive> {
  const { location, identity } = await checkedTarget(options)
  const planned = await planPoint(options, identity)
  const { target, signal, onProgress } = options
  const progress = {
    onRead: onProgress,
    onProgress: (done: number, total: number) => onProgress('replaying', done, total),
  }
  const { plan } = planned
  const recordsBytes = lazy(() => savedRecordsBytes(target, planned, signal))
  // A failure here only loosens an estimate. The restore itself reports what it cannot read.
  const keptBytes = options.isLoader ? await recordsBytes().catch(() => 0) : 0
  const measureOwnCapacity = () => measureCapacity(options, location, keptBytes)
  const capacityBefore = await measureOwnCapacity()
  const load = (create: CreateDirectories, scratch: string) =>
    withWorkspace(options.environment.disk, scratch, async (workspace, handOver) => {
      let baseTopics = new SavedTopics(new Map(), new Map())
      const onLoaded = async (state: KeyValueState, { prefixOwner }: StateContents) => {
        if (prefixOwner !== 'users') baseTopics = await SavedTopics.ofState(state)
      }
      const replayed = await replayPlan({ target, workspace, plan, signal, onLoaded, ...progress })
      const uncertain = await describeUncertainty(target, replayed, signal)
      const spill = identity.engine === 'level' ? handOver() : undefined
      const capacities = { before: capacityBefore, after: await measureOwnCapacity() }
      const restored = await restoreReplayed(
        { planned, replayed, baseTopics, spill, capacities },
        identity,
        create,
        options,
      )
      const unrecorded = await recordOrigin(planned, restored, options)
      const warnings = [
        ...uncertain,
        ...restored.warnings,
        ...unreadableWarnings(planned),
        ...(await loneMemberWarnings(identity, planned, options)),
        ...unrecorded,
      ]
      return { ...restored, planned, replayed, warnings }
    })
  const measure = async () => ({
    peakBytes: await estimatePeakBytes(target, plan, signal),
    recordsBytes: await recordsBytes(),
  })
  return installData(location, load, options).catch(explainSpace(location, measure))
}

export function damagedBaseWarnings({ replayed }: RestoredArchive): string[] {
  return replayed.damagedBases.map((problem) => `used an older snapshot instead of ${problem}`)
}

/** An append changes no key, so an archive cannot tell whether any followed the snapshot. */
export function recordsTimeWarnings({ recordsMs }: RestoredArchive): string[] {
  if (recordsMs === undefined) return []
  const date = new Date(recordsMs).toISOString()
  return [`topic records are as of the snapshot of ${date}; later ones are not in the archive`]
}

/** Warns of a plain snapshot that was saved after the restored state, and not after `untilMs`. */
export function newerSnapshotWarnings(
  { replayed, planned }: RestoredArchive,
  target: Target,
  untilMs = Number.POSITIVE_INFINITY,
): string[] {
  const restoredMs = Math.max(replayed.timeMs, snapshotDateMs(replayed.base.snapshot) ?? 0)
  const newest = planned.catalogue.snapshots.findLast(
    ({ dateMs }) => dateMs > restoredMs && dateMs <= untilMs,
  )
  if (newest === undefined) return []
  return [`${target.locate(newest.name)} is newer, but is not part of the continuous backup`]
}

function unreadableWarnings({ catalogue }: PlannedPoint): string[] {
  return catalogue.timelines.flatMap(({ id, end, unreadable }) =>
    unreadable !== undefined && end.revision === 0
      ? `the new cluster may reuse revisions of timeline ${id}: ${unreadable.message}`
      : [],
  )
}

/** A restored member ignores `--initial-cluster`, so members that are each restored alone never meet. */
async function loneMemberWarnings(
  { initialMembers }: MemberIdentity,
  { plan }: PlannedPoint,
  { target, signal, isLoader }: ArchiveRestoreOptions,
): Promise<string[]> {
  if (isLoader || initialMembers.length > 1) return []
  // The data is restored by now, and an unreadable list must not undo that.
  const members = await readLatestMembers(target, plan.timeline, signal).catch(() => undefined)
  if (members === undefined || members.length < 2) return []
  return [
    `this member is restored as a cluster of its own, but the backup's cluster had ${members.length} members. ` +
      advise('restore-as-one-cluster'),
  ]
}

/** Returns warnings. */
async function recordOrigin(
  planned: PlannedPoint,
  restored: Restored,
  options: ArchiveRestoreOptions,
): Promise<string[]> {
  const joined = joinedTimeline(planned, restored.clusterId)
  if (joined === undefined) {
    return recordParent(options, planned.catalogue, planned.plan.timeline, restored)
  }
  return [
    `this member joins the cluster that writes timeline ${joined.id}; to restore that cluster again without reusing its revisions, give every member a new --initial-cluster-token`,
  ]
}

interface FinishedReplay {
  readonly planned: PlannedPoint
  readonly replayed: Replayed
  readonly baseTopics: SavedTopics
  readonly spill: Spill | undefined
  /** Before and after the replay took its share of the disk. */
  readonly capacities: { readonly before: MemberCapacity; readonly after: MemberCapacity }
}

/** The revision at which a loader compacts the history, or undefined if no watch may resume. */
async function keptHistoryOf(
  { replayed: { state, plan, revision }, capacities }: FinishedReplay,
  captured: CapturedContents,
  { otherCopies }: ArchiveRestoreOptions,
): Promise<number | undefined> {
  const { timeline } = plan
  const first = await trustedFrom(captured, revision, otherCopies?.({ timeline, revision }) ?? [])
  if (first === undefined) return undefined
  const fitsIn = (capacity: MemberCapacity, at: number) =>
    fits(state.usageAt(at, capacity.engine), capacity)
  if (fitsIn(capacities.before, captured.compactedRevision)) return first
  // What is dropped may stay on the disk until the member has compacted its tables.
  return earliest(first, revision, (at) => fitsIn(capacities.after, at))
}

async function restoreReplayed(
  finished: FinishedReplay,
  identity: MemberIdentity,
  create: CreateDirectories,
  options: ArchiveRestoreOptions,
): Promise<Omit<RestoredArchive, 'planned' | 'replayed'>> {
  const { planned, replayed, baseTopics, spill } = finished
  const { state } = replayed
  const { target, signal, raisedBy, isLoader } = options
  const pause = async () => signal?.throwIfAborted()
  const derived = isLoader ? identity : await withOwnClusterId(identity, replayed, pause)
  const captured = state.capture(pause)
  try {
    let step: 'scanning' | 'restoring' = 'scanning'
    const onRead = (changes: number) => options.onProgress(step, changes, captured.known.changes)
    const kept = isLoader ? await keptHistoryOf(finished, captured, options) : undefined
    const history = kept === undefined ? undefined : () => kept
    const keptFrom = raisedBy === 0 ? captured.compactedRevision : kept
    const source = await contentsToRestore({ state, captured, keptFrom, spill, onRead })
    const topics = await SavedTopics.readForRestore(source.contents)
    const untilMs = topics.count > 0 ? await lastMomentOf(target, replayed, signal) : undefined
    const request = { target, planned, replayed, baseTopics, topics, untilMs, signal }
    const {
      found: records,
      savedMs,
      warnings,
    }: ArchivedRecords = topics.count > 0 ? await fetchRecords(request) : { warnings: [] }
    step = 'restoring'
    const usedRevision = (clusterId: bigint) => usedRevisionOf(planned, clusterId)
    const timeline = unforkedId(replayed.plan.timeline)
    const holds = options.holdsPartitions ? 'all' : isLoader ? 'held' : 'none'
    const restored = await restore(
      { ...source, history, topics, records, usedRevision, timeline, holds, untilMs },
      derived,
      create,
      {
        ...options,
        term: Math.max(...planned.catalogue.timelines.map(({ end }) => end.term)),
        onRestored: () => {},
      },
    )
    return { ...restored, recordsMs: savedMs, warnings }
  } finally {
    captured.close()
  }
}

/** Members that were restored to different states must not accept each other. */
async function withOwnClusterId(
  identity: MemberIdentity,
  { state, revision }: Replayed,
  pause: () => Promise<void>,
): Promise<MemberIdentity> {
  const { hash } = await state.hashAll(pause)
  const digest = createHash('sha256').update(`${identity.clusterId}:${revision}:${hash}`).digest()
  return { ...identity, clusterId: digest.readBigUInt64BE() }
}
