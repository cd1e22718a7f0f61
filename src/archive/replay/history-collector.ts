import {
  isRetained,
  KeySet,
  type KeyValueState,
  keysOf,
  matchesInfo,
} from '../../store/mvcc/index.js'
import { type Event, type ListHistoryRequest, RevisionInfo } from '../../wire/index.js'
import type { HistorySpool } from './history-spool.js'

/** One key, or the keys from `key` up to but excluding `rangeEnd`. */
export interface HistoryRange {
  readonly key: Buffer
  readonly rangeEnd?: Buffer
}

export function keySetOf(ranges: readonly HistoryRange[]): KeySet {
  return new KeySet(ranges.map(({ key, rangeEnd = Buffer.alloc(0) }) => keysOf(key, rangeEnd)))
}

/** Copies the matching changes of a replay to a spool, before its compactions remove them. */
export class HistoryCollector {
  /** The ranges that have had a change, whether or not it matched. */
  readonly changed = new Set<HistoryRange>()
  readonly #ranges: readonly HistoryRange[]
  readonly #filter: ListHistoryRequest
  readonly #spool: HistorySpool
  readonly #last: number
  #next: number

  /** @param span The revisions to collect, inclusive. */
  constructor(
    ranges: readonly HistoryRange[],
    filter: ListHistoryRequest,
    span: { first: number; last: number },
    spool: HistorySpool,
  ) {
    this.#ranges = ranges
    this.#filter = filter
    this.#spool = spool
    this.#next = span.first
    this.#last = span.last
  }

  /** Collects the committed changes since the previous call. */
  async collect(state: KeyValueState, signal: AbortSignal | undefined): Promise<void> {
    const toRevision = Math.min(state.revision, this.#last)
    const sets = this.#ranges.map((range) => ({ range, keys: keySetOf([range]) }))
    const { uncertain } = state.revisionTimes
    let from = this.#next <= toRevision ? { fromRevision: this.#next, fromSub: 0 } : undefined
    const visit = (event: Event, sub: number, isWanted: boolean): boolean => {
      signal?.throwIfAborted()
      const { key, byteKey, modRevision: revision } = event.kv
      if (!isWanted || !isRetained(state, event)) return true
      if (this.#spool.isFull) {
        from = { fromRevision: revision, fromSub: sub }
        return false
      }
      for (const { range, keys } of sets) if (keys.has(byteKey)) this.changed.add(range)
      const info = state.revisionInfo(revision, key) ?? RevisionInfo.create({ revision })
      if (matchesInfo(this.#filter, info, () => uncertain)) this.#spool.add(event, info)
      return true
    }
    const keys = keySetOf(this.#ranges)
    const skipsLeased = this.#filter.skipLeased
    while (from !== undefined) {
      const scan = { ...from, toRevision, keys, skipsLeased, includesCompacted: true, visit }
      from = undefined
      await state.scan(scan)
      if (this.#spool.isFull) await this.#spool.flush()
    }
    this.#next = Math.max(this.#next, toRevision + 1)
  }
}
