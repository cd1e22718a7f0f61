import { hasCode } from '../../../base/errors/errors.js'
import type { Target } from '../../target/index.js'
import { isOwnSnapshot, verifyBase } from '../catalogue/bases.js'
import {
  ancestryOf,
  contentsOf,
  findHistories,
  includes,
  type WriterSet,
  writersOf,
} from '../catalogue/histories.js'
import { findMemberLists } from '../catalogue/member-lists.js'
import {
  type ArchiveContents,
  ArchiveReader,
  inParallel,
  type Listing,
} from '../catalogue/survey.js'
import type { BaseManifest } from '../files/manifests.js'
import {
  baseKey,
  dateOf,
  memberListKey,
  type Origin,
  parseSegmentName,
  type RunId,
  runFolder,
} from '../files/names.js'
import { trimRecordRuns } from '../records/record-cleanup.js'
import { findExpired, recordsName } from './expiry.js'
import { deleteRunFolder } from './run-folder.js'

export interface RetentionOptions {
  readonly target: Target
  /** The caller. Only files of its history are deleted. */
  readonly origin: Origin
  readonly retentionMs: number
  /** The interval between scheduled snapshots. */
  readonly everyMs: number
  readonly nowMs: number
  /** Verifies a snapshot's topic records. @throws `data-corrupt` */
  readonly checkRecords?: ((snapshot: string) => Promise<unknown>) | undefined
  readonly signal?: AbortSignal | undefined
}

export interface RetentionResult {
  /** The names of the deleted snapshots. */
  readonly snapshots: string[]
  readonly segments: number
  /** What is wrong with each base that failed verification. Older files were kept in its place. */
  readonly damaged: string[]
}

/** Whether a writer's file about these entries may be deleted, given that it is old enough. */
type IsOwn = (writer: string, firstIndex: number, lastIndex: number) => boolean

/**
 * Deletes what precedes the *anchor*: the newest intact base that is older than the retention
 * period. Nothing after the anchor depends on those files, so any step can be the last, and several
 * members can do this at once.
 */
export async function applyRetention(options: RetentionOptions): Promise<RetentionResult> {
  const { target, origin, retentionMs, everyMs, nowMs, signal } = options
  const reader = new ArchiveReader(target, signal)
  const listing = await reader.list()
  const survey = await reader.survey(listing, origin.timeline)
  const histories = await findHistories(reader, survey)
  const history = histories.find((each) => isWhole(each, survey, origin))
  const damaged: string[] = []
  const bases = history === undefined ? [] : contentsOf(survey, history).bases
  const isIntact = async (base: BaseManifest) => {
    if (!listing.files.has(base.snapshot)) return false
    try {
      await verifyBase(target, base, signal)
      if (listing.files.has(recordsName(base.snapshot))) await options.checkRecords?.(base.snapshot)
      return true
    } catch (error) {
      if (!hasCode(error, 'data-corrupt')) throw error
      damaged.push(error.message)
      return false
    }
  }
  const { anchor, expired } = await findExpired(bases, {
    rule: { retentionMs, everyMs, nowMs, isIntact },
    files: listing.files,
    // Record segments hold only what followed, so the last full copy stays, as a plain snapshot.
    keepsLastRecords: true,
  })
  if (history === undefined || anchor === undefined) return { snapshots: [], segments: 0, damaged }

  const forks = histories.filter((each) => each !== history)
  const others = [...forks, ...clones(survey, origin, anchor)]
  const evidence = forks.map((fork) => lastOverlap(survey, history, fork))
  const isOwn: IsOwn = (writer, first, last) =>
    includes(history, writer, last) &&
    others.every((other) => !includes(other, writer, first)) &&
    evidence.every((index) => index < first || index > last)
  const earlier = bases
    .slice(0, bases.indexOf(anchor))
    .filter(({ writer, position }) => isOwn(writer, position.index, position.index))
  const snapshots = await deleteBases(earlier, expired, listing, options)
  let segments = 0
  // Unlike the survey, the listing includes empty folders.
  const runs = listing.runs.filter(({ timeline }) => timeline === origin.timeline)
  for (const run of runs) {
    // The caller may still be writing to its last run.
    const isOpen = run === runs.findLast(({ writer }) => writer === origin.writer)
    segments += await trimRun(run, anchor.position.index, isOwn, isOpen, options)
  }
  await trimMemberLists(anchor, others, options)
  if (listing.files.has(recordsName(anchor.snapshot)) && others.length === 0)
    segments += await trimRecordRuns(target, anchor, signal)
  return { snapshots, segments, damaged }
}

/** Deletes the lists that had been replaced by the time of the anchor, unless `others` share them. */
async function trimMemberLists(
  { timeline, position }: BaseManifest,
  others: readonly WriterSet[],
  { target, signal }: RetentionOptions,
): Promise<void> {
  const earlier = (await findMemberLists(target, timeline, signal)).filter(
    ({ writer, index }) =>
      index <= position.index && !others.some((other) => includes(other, writer, index)),
  )
  const replaced = earlier.filter(({ index }) => index !== earlier[0]?.index)
  await inParallel(replaced, signal, (list, signal) =>
    target.delete(memberListKey(list), { signal }),
  )
}

/** The entry whose segment shows that `fork` differs. Without it, the two would be merged. */
function lastOverlap(survey: ArchiveContents, history: WriterSet, fork: WriterSet): number {
  const end = contentsOf(survey, fork).positions.at(-1)?.index ?? 0
  return contentsOf(survey, history)
    .stretches.filter(({ afterIndex }) => afterIndex < end)
    .reduce((index, { last }) => Math.max(index, Math.min(last.index, end)), 0)
}

function isWhole(history: WriterSet, survey: ArchiveContents, { writer }: Origin): boolean {
  const end = writersOf(survey).find((each) => each.writer === writer)?.end
  return end !== undefined && includes(history, writer, end.index)
}

/**
 * A clone of the cluster that is far behind in the log looks like an earlier period, except that
 * its files are newer than the anchor.
 */
function clones(survey: ArchiveContents, origin: Origin, anchor: BaseManifest): WriterSet[] {
  const ancestry = ancestryOf(survey, origin.writer)
  return writersOf(survey)
    .filter(({ writer, own, end }) => {
      if (end.index >= anchor.position.index) return false
      if (includes(ancestry, writer, end.index)) return false
      return Math.max(end.timeMs, ...own.bases.map(dateOf)) > dateOf(anchor)
    })
    .map(({ writer }) => ancestryOf(survey, writer))
}

/**
 * Deletes the manifests of `earlier`, each after its snapshot and records if those have expired: it
 * is the proof that they are ours. Returns the names of the deleted snapshots.
 */
async function deleteBases(
  earlier: readonly BaseManifest[],
  expired: readonly BaseManifest[],
  { files, bases }: Listing,
  { target, signal }: RetentionOptions,
): Promise<string[]> {
  const keys = new Set(earlier.map(baseKey))
  const inUse = new Set(bases.flatMap((base) => (keys.has(baseKey(base)) ? [] : base.snapshot)))
  const deleted: string[] = []
  for (const base of earlier) {
    const { snapshot } = base
    const isUnused = expired.includes(base) && !inUse.has(snapshot)
    if (isUnused && (await isOwnSnapshot(target, base, signal))) {
      await target.delete(snapshot, { signal })
      deleted.push(snapshot)
    }
    const records = recordsName(snapshot)
    if (files.has(records) && (await target.size(snapshot, { signal })) === undefined) {
      await target.delete(records, { signal })
    }
    await target.delete(baseKey(base), { signal })
  }
  return deleted
}

/**
 * Deletes a run's segments that end before `index`, and the run if none is left. The segment that
 * ends at the anchor stays, so that the next writer of an idle cluster can compare its last entry.
 */
async function trimRun(
  run: RunId,
  index: number,
  isOwn: IsOwn,
  isOpen: boolean,
  { target, signal }: RetentionOptions,
): Promise<number> {
  if (run.afterIndex >= index) return 0
  const folder = runFolder(run)
  const names = await target.list(folder, { signal })
  const segments = names.flatMap((name) => {
    // A crash can leave a temporary file in a directory.
    const id = parseSegmentName(run, name.replace(/\.[\da-f]+\.part$/, ''))
    return id === undefined ? [] : { name, lastIndex: id.last.index, firstIndex: id.firstIndex }
  })
  const expired = segments.filter(
    ({ firstIndex, lastIndex }) => lastIndex < index && isOwn(run.writer, firstIndex, lastIndex),
  )
  await inParallel(expired, signal, ({ name }, signal) =>
    target.delete(`${folder}/${name}`, { signal }),
  )
  const isEmpty = expired.length === segments.length
  if (isEmpty && !isOpen && isOwn(run.writer, run.afterIndex, run.afterIndex)) {
    await deleteRunFolder(target, folder, names, signal)
  }
  return expired.length
}
