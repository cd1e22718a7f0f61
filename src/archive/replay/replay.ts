import { join } from 'node:path'
import { readingFile } from '../../base/disk/file-system.js'
import { hasCode, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { EtcdSnapshot } from '../../store/backup/index.js'
import type { KeyValueState } from '../../store/mvcc/index.js'
import {
  type BaseManifest,
  type Catalogue,
  lastRestorable,
  type Plan,
  type Point,
  planRestore,
  readApplyState,
  readCatalogue,
  readEntries,
  skippingUnreadable,
} from '../format/index.js'
import type { Target } from '../target/index.js'
import { rejectFutureTime } from './archive-end.js'
import { download } from './download.js'
import { replayToTime } from './replay-to-time.js'
import { Replayer } from './replayer.js'
import type { Workspace } from './workspace.js'

export interface ReplayOptions {
  readonly target: Target
  readonly workspace: Workspace
  /** Called while the base snapshot is copied. */
  readonly onDownload?: ((doneBytes: number, totalBytes: number) => void) | undefined
  /** Called with the number of log entries read so far. The replay may end before `total`. */
  readonly onProgress?: ((done: number, total: number) => void) | undefined
  /** Called for each recorded hash that matches, even if the replay fails later. */
  readonly onHashMatched?: (() => void) | undefined
  readonly signal?: AbortSignal | undefined
}

export interface Replayed {
  /** For reading only, and valid while the workspace's engine is open. */
  readonly state: KeyValueState
  readonly revision: number
  /** The last log entry that was applied. */
  readonly index: number
  /** The time of `revision`, or 0 if it is unknown. */
  readonly timeMs: number
  readonly timeline: string
  readonly plan: Plan
  readonly base: BaseManifest
  /** The verified copy of the base's snapshot, in the workspace. */
  readonly snapshotPath: string
  /** Why better bases were not used. */
  readonly damagedBases: readonly string[]
  /** How many recorded hashes were compared. */
  readonly checkedHashes: number
}

/** Rebuilds the state at a point. @throws see {@link planRestore} and {@link replayPlan} */
export async function replayArchive(
  options: ReplayOptions & {
    /** Defaults to the latest state. */
    readonly point?: Point | undefined
    readonly timeline?: string | undefined
    readonly catalogue?: Catalogue | undefined
    /** The current time, if a later one is to be rejected. */
    readonly nowMs?: number | undefined
  },
): Promise<Replayed> {
  const { target, point = { kind: 'latest' }, timeline, signal } = options
  const catalogue = options.catalogue ?? (await readCatalogue(target, signal))
  const plan = planRestore(catalogue, point, timeline)
  if (options.nowMs !== undefined) rejectFutureTime(plan, options.nowMs)
  return replayPlan({ ...options, plan })
}

/**
 * Loads the plan's first intact base, and applies the entries up to its point.
 * Compares every revision and hash that the cluster recorded on the way.
 * @throws MetastoreError `data-corrupt`, naming the last restorable point; `time-not-recorded`,
 * `program-too-old`, or an error of the target or the workspace
 */
export function replayPlan(options: ReplayOptions & { readonly plan: Plan }): Promise<Replayed> {
  return skippingUnreadable(options.target, (target) => replay({ ...options, target }))
}

async function replay(options: ReplayOptions & { readonly plan: Plan }): Promise<Replayed> {
  const { target, workspace, plan, onProgress, onHashMatched, signal } = options
  const { point } = plan
  const snapshotPath = join(workspace.directory, 'base.db')
  const { base, applyState, damagedBases } = await fetchBase(options, snapshotPath)
  const replayer = await readingFile(workspace.files, snapshotPath, async (file) =>
    Replayer.load(workspace.engine, await EtcdSnapshot.open(file), base, applyState, onHashMatched),
  )
  const { state, expectations } = replayer
  const first = base.position.index
  for (const { position, hashes } of plan.timeline.periods.flatMap(({ bases }) => bases)) {
    if (position.index > first) expectations.add(position, hashes)
  }
  async function* read() {
    for await (const segment of readEntries(target, plan, base, signal)) {
      signal?.throwIfAborted()
      yield segment
      onProgress?.(segment.last.index - first, plan.through.index - first)
    }
  }
  const lastRevision = point.kind === 'revision' ? point.revision : undefined
  if (point.kind === 'time') await replayToTime(replayer, read, point.timeMs)
  else if (state.revision !== lastRevision) {
    for await (const segment of read()) {
      await replayer.apply(segment, { lastRevision })
      if (state.revision === lastRevision) break
    }
  }
  const { revision, appliedIndex: index } = state
  const timeMs = state.revisionInfo(revision)?.timeMs ?? 0
  const { checkedHashes } = expectations
  const source = { timeline: plan.timeline.id, plan, base, snapshotPath, damagedBases }
  return { state, revision, index, timeMs, checkedHashes, ...source }
}

async function fetchBase(
  options: ReplayOptions & { readonly plan: Plan },
  path: string,
): Promise<{ base: BaseManifest; applyState: Buffer; damagedBases: string[] }> {
  const { target, plan, signal } = options
  const damagedBases: string[] = []
  for (const base of plan.bases) {
    try {
      const applyState = await readApplyState(target, base, signal)
      await fetchSnapshot(options, base, path)
      return { base, applyState, damagedBases }
    } catch (error) {
      if (!hasCode(error, 'data-corrupt')) throw error
      damagedBases.push(`${target.locate(base.snapshot)}: ${messageOf(error)}`)
    }
  }
  const oldest = Math.min(...plan.bases.map(({ position }) => position.index))
  const earlier = plan.timeline.periods.findLast(({ last }) => last.index < oldest)
  const advice = earlier ? lastRestorable(earlier.last) : 'no earlier point can be restored'
  throw new MetastoreError('data-corrupt', [...damagedBases, advice].join('; '))
}

/** @throws MetastoreError `data-corrupt` unless the copy is the snapshot that `base` describes */
async function fetchSnapshot(
  { target, workspace: { files }, onDownload: onProgress, signal }: ReplayOptions,
  base: BaseManifest,
  path: string,
): Promise<void> {
  if (!(await download({ target, name: base.snapshot, files, path, onProgress, signal }))) {
    throw new MetastoreError('data-corrupt', 'the snapshot is missing')
  }
  await readingFile(files, path, async (file) => {
    const snapshot = await EtcdSnapshot.open(file)
    await snapshot.checkChecksum()
    if ((await snapshot.checksum())?.toString('hex') === base.sha256) return
    throw new MetastoreError('data-corrupt', 'not the snapshot that the archive continues')
  })
}
