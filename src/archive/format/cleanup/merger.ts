import { jobTable } from '../../../base/async/job-table.js'
import { ArchiveReader, type Listing } from '../catalogue/survey.js'
import {
  baseKey,
  covers,
  type Origin,
  type RunId,
  runFolder,
  type SegmentId,
  segmentKey,
} from '../files/names.js'
import { RunMerge, type RunMergeOptions } from './merge-run.js'

export interface MergeTuning {
  /** How many segments a run that is still being written collects before they are merged. */
  readonly batchSegments: number
  /** How long originals stay, for the sake of a copy that listed them before the merge. */
  readonly graceMs: number
  /** The time between looks for work. */
  readonly intervalMs: number
}

export const defaultMergeTuning: MergeTuning = {
  batchSegments: 100,
  graceMs: 10 * 60_000,
  intervalMs: jobTable['merging archive segments'].everyMs,
}

export interface MergerOptions extends RunMergeOptions {
  readonly tuning: MergeTuning
  /** A monotonic clock. */
  readonly nowMs: () => number
}

/** Bounds the space that is taken twice. */
const maxWaiting = 32
const maxRunsPerStep = 100

interface RunState {
  readonly merge: RunMerge
  /** Whether the caller may still be writing to the run. */
  readonly isOpen: boolean
}

/**
 * Replaces a timeline's small segments with merged ones, newest run first. It stores no progress, so
 * any step can be the last, and several members can do this at once.
 */
export class Merger {
  readonly #options: MergerOptions
  readonly #reader: ArchiveReader
  /** By folder. */
  readonly #runs = new Map<string, RunState>()
  /** The folders of the complete runs that have nothing left to merge. */
  readonly #finished = new Set<string>()
  /** The merged segments whose originals are still there, by key and oldest first. */
  readonly #waiting = new Map<string, { readonly id: SegmentId; readonly sinceMs: number }>()
  #bases = { keys: '', indexes: [] as readonly number[] }

  constructor(options: MergerOptions) {
    this.#options = options
    this.#reader = new ArchiveReader(options.target, options.signal)
  }

  /**
   * Does a bounded amount of work, and returns whether there may be more. Deleting comes first, so
   * merging stops on a target that denies it.
   * @param isFull frees space as soon as possible, without regard for a copy in progress
   */
  async step(origin: Origin, isFull = false): Promise<boolean> {
    const due = this.#nextDue(isFull)
    if (due !== undefined) {
      await this.#deleteCovered(due)
      return true
    }
    if (this.#waiting.size >= maxWaiting) return false
    const listing = await this.#reader.list()
    const runs = listing.runs.filter(({ timeline }) => timeline === origin.timeline)
    this.#forgetAllBut(runs)
    const open = runs.findLast(({ writer }) => writer === origin.writer)
    const unfinished = runs
      .filter((run) => !this.#finished.has(runFolder(run)))
      .sort((a, b) => b.afterIndex - a.afterIndex)
    for (const run of unfinished.slice(0, maxRunsPerStep)) {
      if (await this.#advance(run, run === open, isFull, listing)) return true
    }
    return unfinished.length > maxRunsPerStep || this.#nextDue(isFull) !== undefined
  }

  #nextDue(isFull: boolean): SegmentId | undefined {
    const { tuning, nowMs } = this.#options
    const [oldest] = this.#waiting.values()
    if (oldest === undefined) return undefined
    return isFull || nowMs() - oldest.sinceMs >= tuning.graceMs ? oldest.id : undefined
  }

  async #deleteCovered(id: SegmentId): Promise<void> {
    const folder = runFolder(id.run)
    const { segments } = await this.#reader.listRun(id.run)
    const merge = this.#runs.get(folder)?.merge ?? new RunMerge(this.#options)
    const { doneIndex } = merge
    if (!(await merge.deleteCovered(id, segments))) this.#waiting.delete(segmentKey(id))
    // The merged segment is damaged, and has to be written again.
    if (merge.doneIndex < doneIndex) this.#finished.delete(folder)
  }

  /** Returns false if the run has nothing to merge for now. */
  async #advance(run: RunId, isOpen: boolean, isFull: boolean, listing: Listing): Promise<boolean> {
    const folder = runFolder(run)
    const known = this.#runs.get(folder)
    // Once a run is complete, its batches are merged again.
    const merge = known?.isOpen === isOpen ? known.merge : new RunMerge(this.#options)
    this.#runs.set(folder, { merge, isOpen })
    const { segments } = await this.#reader.listRun(run)
    const remaining = merge.remaining(segments)
    const leastSegments = isOpen && !isFull ? this.#options.tuning.batchSegments : 2
    const isDue = remaining.length >= leastSegments
    if (isOpen && !isDue) return false
    // An earlier process, or another member, may have merged without deleting.
    const chosen = new Set(remaining)
    const spare = segments.filter((id) => !chosen.has(id) && id.last.index > merge.doneIndex)
    for (const id of remaining) if (spare.some((each) => covers(id, each))) this.#wait(id)
    if (!isDue) {
      merge.doneIndex = remaining[0]?.last.index ?? merge.doneIndex
      this.#finished.add(folder)
      return false
    }
    const merged = await merge.mergeNext(segments, await this.#baseIndexes(listing, run.timeline))
    if (merged !== undefined) this.#wait(merged)
    return true
  }

  #wait(id: SegmentId): void {
    const key = segmentKey(id)
    this.#waiting.getOrInsert(key, { id, sinceMs: this.#options.nowMs() })
  }

  async #baseIndexes(listing: Listing, timeline: string): Promise<readonly number[]> {
    const keys = [timeline, ...listing.bases.map(baseKey)].join()
    if (keys !== this.#bases.keys) {
      const { bases } = await this.#reader.survey(listing, timeline, () => [])
      this.#bases = { keys, indexes: bases.map(({ position }) => position.index) }
    }
    return this.#bases.indexes
  }

  #forgetAllBut(runs: readonly RunId[]): void {
    const listed = new Set(runs.map(runFolder))
    for (const folder of this.#runs.keys()) {
      if (listed.has(folder)) continue
      this.#runs.delete(folder)
      this.#finished.delete(folder)
    }
  }
}
