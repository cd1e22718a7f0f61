import { keyAfter } from '../../../base/encoding/bytes.js'
import { errorCatalogue } from '../../../base/errors/error-catalogue.js'
import type { Compare } from '../../../wire/index.js'
import type { KeySpan } from '../key-index/key-index.js'
import type { Leaf } from '../key-index/leaf.js'
import {
  type KeyReader,
  otherWork,
  spanOf,
  type Take,
  versionBytes,
  walkKeys,
} from '../reads/key-reader.js'
import { Rejection } from '../rejection.js'
import type { Steps } from '../steps.js'

// These numbers decide the outcome of a log entry, so changing them needs a new required version.
const maxKeys = 5_000_000
const maxValues = 500_000
const maxMebibytes = 512
/** The index counts keys, and passes deleted ones, a leaf at a time. */
export const countedKeysPerKey = 100

/** Looking at a slot of the index is this much faster than reading a key. */
const slotsPerKey = 64

/** The work that the scan limits bound. */
export interface Scanned {
  /** Keys that are examined in the index. */
  readonly keys: number
  /** Keys whose rows are read, or that are returned. */
  readonly values: number
  /** The size of the rows that are read but not returned. A response has its own limit. */
  readonly bytes: number
}

/** The keys of a span, as seen from a revision. */
export interface Census {
  /** Keys that exist, and have not changed since. */
  unchanged: number
  /** Keys that were put or deleted since. */
  changed: number
  /** Keys that existed at the revision. */
  present: number
}

export function scanTooLarge(excess: string): Rejection {
  const message = `${errorCatalogue['scan-too-large'].message}: it would ${excess}; use fewer or smaller ranges, or read them in a separate request`
  return new Rejection('scan-too-large', message)
}

export function spanOrKey({ key, rangeEnd }: Pick<Compare, 'key' | 'rangeEnd'>): KeySpan {
  return rangeEnd.length === 0 ? { start: key, end: keyAfter(key) } : spanOf(key, rangeEnd)
}

/**
 * Adds up the scans of a transaction from the index alone. It counts only readable versions, so its
 * results are the same on every member, whatever has been swept or cached.
 */
export class ScanMeter {
  total: Scanned = { keys: 0, values: 0, bytes: 0 }
  readonly #reader: KeyReader
  /** Index slots and leaves that have been examined since the last pause. */
  #work = 0

  constructor(reader: KeyReader) {
    this.#reader = reader
  }

  /** @throws Rejection `scan-too-large` */
  charge(moreKeys: number, moreValues = 0, moreBytes = 0): void {
    const keys = this.total.keys + moreKeys
    const values = this.total.values + moreValues
    const bytes = this.total.bytes + moreBytes
    this.total = { keys, values, bytes }
    if (keys > maxKeys) throw scanTooLarge(`scan more than ${maxKeys} keys`)
    if (values > maxValues) throw scanTooLarge(`read more than ${maxValues} values`)
    if (bytes > maxMebibytes * 1024 * 1024)
      throw scanTooLarge(`scan more than ${maxMebibytes} MiB of values`)
  }

  /** Charges for reading the rows of a span, or with `onlyPast` those of its previous versions. */
  *chargeValues(span: KeySpan, take: Take, onlyPast = false): Steps<void> {
    yield* this.walk(span, take, (record, version) => {
      if (version > 0 || !onlyPast)
        this.charge(0, 1, versionBytes(this.#reader.index, record, version))
    })
  }

  *walk(span: KeySpan, take: Take, visit: (record: number, version: number) => void): Steps<void> {
    yield* this.#pace()
    yield* walkKeys(this.#reader, span, take, (record, version) => {
      this.#work++
      visit(record, version)
    })
  }

  *census(span: KeySpan, revision: number): Steps<Census> {
    const { index } = this.#reader
    const { records } = index
    const census = { unchanged: 0, changed: 0, present: 0 }
    yield* this.#visitLeaves(span, (leaf, from, to) => {
      if (leaf.changedAt <= revision) {
        census.unchanged += leaf.countLive(records, from, to)
        return 1
      }
      for (const record of leaf.records.subarray(from, to)) {
        if (records.main(record) > revision) {
          census.changed++
          if (index.versionAt(record, revision) >= 0) census.present++
        } else if (records.createRevision(record) > 0) census.unchanged++
      }
      return to - from
    })
    census.present += census.unchanged
    return census
  }

  /** Counts up to `most` keys whose last change is a deletion in (`after`, `until`]. */
  *deletions(span: KeySpan, after: number, until: number, most: number): Steps<number> {
    const { records } = this.#reader.index
    let count = 0
    yield* this.#visitLeaves(span, (leaf, from, to) => {
      if (count >= most || leaf.liveCount === leaf.size) return 1
      for (const record of leaf.records.subarray(from, to)) {
        const main = records.main(record)
        if (records.createRevision(record) === 0 && main > after && main <= until) count++
      }
      return to - from
    })
    return Math.min(count, most)
  }

  /** `visit` returns the work that it has done. */
  *#visitLeaves(
    { start, end }: KeySpan,
    visit: (leaf: Leaf, from: number, to: number) => number,
  ): Steps<void> {
    const { index, keysPerTurn } = this.#reader
    for (let next: Uint8Array | undefined = start; next !== undefined;) {
      yield* this.#pace()
      next = index.visitLeaves({ start: next, end }, (leaf, from, to) => {
        if (this.#work >= keysPerTurn * (slotsPerKey + 1)) return false
        this.#work += visit(leaf, from, to)
        return true
      })
    }
  }

  /** Call before each index lookup. */
  *#pace(): Steps<void> {
    const { keysPerTurn } = this.#reader
    if (this.#work >= keysPerTurn * slotsPerKey) {
      this.#work = 0
      yield* otherWork(this.#reader)
    }
    this.#work += keysPerTurn / 4
  }
}
