import type { FileHandle } from '../../base/disk/file-system.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { KeyValueState } from '../../store/mvcc/index.js'
import { type ListHistoryRequest, ListHistoryResponse, RangeRequest } from '../../wire/index.js'
import {
  type BaseManifest,
  type Period,
  type Position,
  planPeriod,
  type Timeline,
} from '../format/index.js'
import { HistoryCollector, type HistoryRange, keySetOf } from './history-collector.js'
import { HistorySpool } from './history-spool.js'
import { type ReplayOptions, replayPlan } from './replay.js'
import type { Workspace } from './workspace.js'

type Moment = Pick<Position, 'revision' | 'timeMs'>

export interface ArchivedHistoryOptions
  extends Pick<ReplayOptions, 'target' | 'signal' | 'onRead' | 'onProgress'> {
  readonly timeline: Timeline
  /** Its keys and its cursor are ignored. */
  readonly filter: ListHistoryRequest
  /** The ranges that may be meant. */
  readonly ranges: readonly HistoryRange[]
  /** Picks one of `ranges`. If it cannot, it is asked again with the next older snapshot. */
  readonly chooseRange: (
    hasKeys: (range: HistoryRange, when: 'now' | 'ever') => Promise<boolean>,
  ) => Promise<HistoryRange | undefined>
  /** Provides a new workspace for each call. */
  readonly withWorkspace: <T>(work: (workspace: Workspace) => Promise<T>) => Promise<T>
  /** An empty file, for the changes between two snapshots. */
  readonly spoolFile: FileHandle
}

/** The changes after one moment, up to and including another, cannot be listed. */
export interface HistoryGap {
  readonly after: Moment
  readonly through: Moment
}

/**
 * Lists the changes in a timeline, newest first. Each base, from the newest back, gives the history
 * that it holds and the entries that follow it, up to where the previous one began. So the memory is
 * that of one replay, a reader that stops early skips the older bases, and damage costs only its own
 * revisions. The fields describe the part that has been read.
 */
export class ArchivedHistory {
  /** Newest first. */
  readonly gaps: HistoryGap[] = []
  /** The files that could not be used. Others may have stood in for them. */
  readonly problems: string[] = []
  /** Every change after it was read, apart from the gaps. Undefined until a base is loaded. */
  start: Moment | undefined
  range: HistoryRange | undefined
  /** Whether another of the ranges had changes too, when `range` was chosen. */
  hasPassedOver = false
  readonly #options: ArchivedHistoryOptions
  readonly #spool: HistorySpool
  /** The newest revision that is still to be read. */
  #next: Moment

  constructor(options: ArchivedHistoryOptions) {
    const { timeline, filter, spoolFile } = options
    this.#options = options
    this.#spool = new HistorySpool(spoolFile)
    const { untilRevision: revision } = filter
    const isEarlier = revision > 0 && revision < timeline.end.revision
    this.#next = isEarlier ? { revision, timeMs: 0 } : timeline.end
  }

  /** Whether the start of the filter's period has been reached. */
  get isComplete(): boolean {
    const { sinceRevision, sinceTimeMs } = this.#options.filter
    if (this.start === undefined) return false
    const { revision, timeMs } = this.start
    // Revision 1 is the empty store.
    return revision <= Math.max(sinceRevision, 1) || (timeMs > 0 && timeMs <= sinceTimeMs)
  }

  /** Call once. @throws MetastoreError `data-corrupt` if no base is usable, or an error of the target */
  async *pages(): AsyncGenerator<ListHistoryResponse> {
    const { timeline, withWorkspace } = this.#options
    const sources = timeline.periods.flatMap((period) =>
      period.bases.map((base) => ({ period, base })),
    )
    // The first base after the period may hold what a gap before it has lost.
    const firstLater = sources.findIndex(({ base }) => this.#isAfterPeriod(base.position))
    if (firstLater >= 0) sources.length = firstLater + 1
    const later = sources[firstLater]?.base.position
    if (later && later.revision < this.#next.revision) this.#next = later
    for (const source of sources.toReversed()) {
      const isOldest = source === sources[0]
      await withWorkspace((workspace) =>
        this.#replay(workspace, source.period, source.base, isOldest),
      )
      const keys = keySetOf(this.range ? [this.range] : [])
      for await (const { events, infos } of this.#spool.drain()) {
        const selected = events.filter(({ kv }) => keys.has(kv.byteKey))
        yield ListHistoryResponse.create({ events: selected, infos })
      }
      if (this.isComplete) return
    }
    if (this.start !== undefined) return
    const causes = this.problems.map((problem) => `; ${problem}`).join('')
    const message = `timeline ${timeline.id} has no usable snapshot${causes}`
    throw timeline.unreadable ?? new MetastoreError('data-corrupt', message)
  }

  #isAfterPeriod({ revision, timeMs }: Moment): boolean {
    const { untilRevision, untilTimeMs } = this.#options.filter
    return (
      (untilRevision > 0 && revision >= untilRevision) || (untilTimeMs > 0 && timeMs > untilTimeMs)
    )
  }

  async #replay(
    workspace: Workspace,
    period: Period,
    base: BaseManifest,
    isOldest: boolean,
  ): Promise<void> {
    const { target, timeline, filter, ranges, signal, onRead, onProgress } = this.#options
    const last = this.#next.revision
    const point = { kind: 'revision', revision: last } as const
    let loaded: { state: KeyValueState; start: Moment; collector: HistoryCollector } | undefined
    const onLoaded = async (state: KeyValueState) => {
      const start = momentOf(state, Math.max(state.compactedRevision, 1))
      // Like a cluster, the oldest base also lists the last put of each key that survived compaction.
      const first = Math.max(isOldest ? 1 : start.revision, filter.sinceRevision) + 1
      const selected = this.range ? [this.range] : ranges
      const collector = new HistoryCollector(selected, filter, { first, last }, this.#spool)
      loaded = { state, start, collector }
    }
    await replayPlan({
      target,
      workspace,
      plan: { ...planPeriod(timeline, period), bases: [base], point },
      signal,
      onRead,
      onProgress,
      onLoaded,
      beforeCompaction: async (state) => loaded?.collector.collect(state, signal),
    }).catch((error: unknown) => {
      // Retention may have deleted the base since the listing.
      if (!hasCode(error, 'data-corrupt', 'backup-not-found')) throw error
      this.problems.push(error.message)
    })
    if (loaded === undefined) return
    const { state, start, collector } = loaded
    await collector.collect(state, signal)
    if (state.revision < last) this.#addGap(momentOf(state, state.revision))
    this.range ??= await this.#options.chooseRange(async (range, when) =>
      when === 'now'
        ? (await state.range(RangeRequest.create({ ...range, countOnly: true }))).count > 0
        : collector.changed.has(range),
    )
    this.hasPassedOver ||= [...collector.changed].some((range) => range !== this.range)
    this.start = start
    if (start.revision < last) this.#next = start
  }

  #addGap(after: Moment): void {
    const { sinceRevision, sinceTimeMs } = this.#options.filter
    const through = this.#next
    const isEarlier =
      through.revision <= sinceRevision || (through.timeMs > 0 && through.timeMs <= sinceTimeMs)
    if (!isEarlier && !this.#isAfterPeriod(after)) this.gaps.push({ after, through })
  }
}

function momentOf(state: KeyValueState, revision: number): Moment {
  return { revision, timeMs: state.revisionInfo(revision)?.timeMs ?? 0 }
}
