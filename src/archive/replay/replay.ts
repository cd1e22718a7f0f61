import type { FileHandle } from '../../base/disk/file-system.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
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
  readBaseSnapshot,
  readCatalogue,
  readEntries,
  skippingUnreadable,
  trustsStepBack,
} from '../format/index.js'
import { isAccessFailure, ObjectFile, type Target } from '../target/index.js'
import { rejectFutureTime } from './archive-end.js'
import { replayToTime } from './replay-to-time.js'
import { Replayer } from './replayer.js'
import type { Workspace } from './workspace.js'

export interface ReplayOptions {
  readonly target: Target
  readonly workspace: Workspace
  readonly signal?: AbortSignal | undefined
  /** Called while the base snapshot is read, which happens once for each step. */
  readonly onRead?:
    | ((step: 'verifying' | 'loading', doneBytes: number, totalBytes: number) => void)
    | undefined
  /** Called with the state of the base, before any entry is applied. */
  readonly onLoaded?: ((state: KeyValueState, snapshot: EtcdSnapshot) => Promise<void>) | undefined
  /** Called with all earlier entries committed, while their history is still there. */
  readonly beforeCompaction?: ((state: KeyValueState) => Promise<void>) | undefined
  /** Called with the number of log entries read so far. The replay may end before `total`. */
  readonly onProgress?: ((done: number, total: number) => void) | undefined
  /** Called for each recorded hash that matches, even if the replay fails later. */
  readonly onHashMatched?: (() => void) | undefined
}

export interface Replayed {
  /** For reading only, and valid while the workspace's engine is open. */
  readonly state: KeyValueState
  readonly revision: number
  /** The last log entry that was applied. */
  readonly index: number
  readonly term: number
  /** The time of `revision`, or 0 if it is unknown. */
  readonly timeMs: number
  readonly timeline: string
  readonly plan: Plan
  readonly base: BaseManifest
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
 * Loads the plan's first usable base, and applies the entries up to its point.
 * Compares every revision and hash that the cluster recorded on the way.
 * @throws MetastoreError `data-corrupt`, naming the last restorable point; `time-not-recorded`,
 * `program-too-old`, or an error of the target or the workspace
 */
export function replayPlan(options: ReplayOptions & { readonly plan: Plan }): Promise<Replayed> {
  return skippingUnreadable(options.target, (target) => replay({ ...options, target }))
}

interface OpenedBase {
  readonly base: BaseManifest
  readonly file: FileHandle
  readonly applyState: Buffer
}

/** A base that could not be used. */
interface Skipped {
  readonly base: BaseManifest
  readonly error: MetastoreError
}

/** An unreachable or denied snapshot may be back soon, so it must neither change the result nor make it final. */
async function replay(options: ReplayOptions & { readonly plan: Plan }): Promise<Replayed> {
  const skipped: Skipped[] = []
  try {
    const replayed = await replayFrom(await firstUsableBase(options, skipped), options)
    const outage = skipped.find(isOutage)
    if (outage !== undefined && replayed.index < outage.base.position.index) throw outage.error
    return { ...replayed, damagedBases: describeSkipped(options.target, skipped) }
  } catch (error) {
    const isOfArchive = hasCode(error, 'data-corrupt', 'time-not-recorded', 'backup-not-found')
    const outage = skipped.find(isOutage)?.error
    if (!isOfArchive || outage === undefined || error === outage) throw error
    if (outage.code === 'backup-unreachable') throw outage
    // A denial may last, so the error still says what can be restored.
    const denial = error.message.includes(outage.message) ? '' : `${outage.message}; `
    throw new MetastoreError(outage.code, denial + error.message, { cause: outage })
  }
}

/** {@link skippingUnreadable} keeps the target's error as the cause. */
function isOutage({ error }: Skipped): boolean {
  return [error, error.cause].some(isAccessFailure)
}

function describeSkipped(target: Target, skipped: readonly Skipped[]): string[] {
  return skipped.map(({ base, error }) => `${target.locate(base.snapshot)}: ${error.message}`)
}

async function replayFrom(
  { base, file, applyState }: OpenedBase,
  {
    target,
    workspace,
    plan,
    onLoaded,
    beforeCompaction,
    onProgress,
    onHashMatched,
    signal,
  }: ReplayOptions & { readonly plan: Plan },
): Promise<Omit<Replayed, 'damagedBases'>> {
  const { point } = plan
  const snapshot = await EtcdSnapshot.open(file)
  const replayer = await Replayer.load(workspace.engine, snapshot, base, applyState, onHashMatched)
  const { state, expectations } = replayer
  replayer.beforeCompaction = beforeCompaction
  await onLoaded?.(state, snapshot)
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
  if (point.kind === 'time') await replayToTime(replayer, read, point.timeMs, trustsStepBack(plan))
  else if (state.revision !== lastRevision) {
    for await (const segment of read()) {
      await replayer.apply(segment, { lastRevision })
      if (state.revision === lastRevision) break
    }
  }
  const { revision, appliedIndex: index, appliedTerm: term } = state
  const timeMs = state.revisionInfo(revision)?.timeMs ?? 0
  const { checkedHashes } = expectations
  return {
    state,
    revision,
    index,
    term,
    timeMs,
    checkedHashes,
    timeline: plan.timeline.id,
    plan,
    base,
  }
}

async function firstUsableBase(
  options: ReplayOptions & { readonly plan: Plan },
  skipped: Skipped[],
): Promise<OpenedBase> {
  const { target, plan, signal } = options
  for (const base of plan.bases) {
    // A later base can have the point's revision, but other users and leases.
    const outage = skipped.find(isOutage)
    if (outage !== undefined && base.position.index > outage.base.position.index) continue
    let applyState: Buffer | undefined
    try {
      applyState = await readApplyState(target, base, signal)
      return { base, applyState, file: await openBase(options, base) }
    } catch (error) {
      if (!hasCode(error, 'data-corrupt', 'backup-unreachable')) throw error
      // If the manifest is unreachable too, the whole target is down.
      if (applyState === undefined && error.code === 'backup-unreachable') throw error
      skipped.push({ base, error })
    }
  }
  const oldest = Math.min(...plan.bases.map(({ position }) => position.index))
  const earlier = plan.timeline.periods.findLast(({ last }) => last.index < oldest)
  const advice = earlier ? lastRestorable(earlier.last) : 'no earlier point can be restored'
  throw new MetastoreError('data-corrupt', [...describeSkipped(target, skipped), advice].join('; '))
}

/** Verifies a base's snapshot, and opens it in the target without a local copy. */
async function openBase(options: ReplayOptions, base: BaseManifest): Promise<FileHandle> {
  const { target, onRead, signal } = options
  const { snapshot, sizeBytes } = base
  let loadedBytes = 0
  const onFetched = (bytes: number) => {
    loadedBytes = Math.min(loadedBytes + bytes, sizeBytes)
    onRead?.('loading', loadedBytes, sizeBytes)
  }
  const file = new ObjectFile(target, snapshot, sizeBytes, { signal, onFetched })
  await readBaseSnapshot(target, base, signal, (chunk, position) => {
    file.expect(chunk, position)
    onRead?.('verifying', position + chunk.length, sizeBytes)
  })
  return file
}
