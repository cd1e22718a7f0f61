import { keyAfter } from '../../../base/encoding/bytes.js'
import { errorCatalogue } from '../../../base/errors/error-catalogue.js'
import {
  type Compare,
  CompareTarget,
  type RangeRequest,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from '../../../wire/index.js'
import type { KeySpan } from '../key-index/key-index.js'
import { isChosen, isFiltered } from '../reads/chosen-range.js'
import {
  type KeyReader,
  otherWork,
  spanOf,
  type Take,
  versionBytes,
  walkKeys,
} from '../reads/key-reader.js'
import type { Readable } from '../reads/range.js'
import { Rejection } from '../rejection.js'
import type { Steps } from '../steps.js'
import { OwnPuts } from './own-puts.js'

// These numbers decide the outcome of a log entry, so changing them needs a new required version.
/** Keys that are examined in the index. */
const maxKeys = 5_000_000
/** Keys whose rows are read, or that are returned. */
const maxValues = 500_000
/** The size of the rows that are read but not returned. A response has its own limit. */
const maxMebibytes = 512
/** The index counts keys, and passes deleted ones, a leaf at a time. */
const countedKeysPerKey = 100
/** A read at an earlier revision cannot skip the deleted keys in the leaf of a changed key. */
const keysPerChangedKey = 16

/** Looking at a slot of the index is this much faster than reading a key. */
const slotsPerKey = 64

/** The parts of a transaction whose work the size of its request and response does not bound. */
export interface Scans {
  ranges: number
  /** Reads of a single key's value that do not return it. */
  values: number
}

/** Counts the scans in both branches, at every level. */
export function scansOf(txn: TxnRequest, scans: Scans = { ranges: 0, values: 0 }): Scans {
  for (const { rangeEnd, target } of txn.compare) {
    if (rangeEnd.length > 0) scans.ranges++
    else if (target === CompareTarget.VALUE) scans.values++
  }
  for (const branch of [txn.success, txn.failure]) {
    for (const { requestRange, requestDeleteRange, requestTxn } of branch) {
      if (requestTxn !== undefined) scansOf(requestTxn, scans)
      else if ((requestRange ?? requestDeleteRange)?.rangeEnd.length) scans.ranges++
      else if (requestRange !== undefined && mayDropValue(requestRange)) scans.values++
    }
  }
  return scans
}

function mayDropValue(request: RangeRequest): boolean {
  return request.keysOnly || request.countOnly || isFiltered(request)
}

/**
 * Checks an upper bound of a transaction's scans, from the index alone. It counts both branches and
 * only readable versions, so it is the same on every member, whatever has been swept or cached.
 * @throws Rejection `scan-too-large`
 */
export function* requireBoundedScan(
  reader: KeyReader,
  readable: Readable,
  txn: TxnRequest,
): Steps<void> {
  yield* new ScanMeter(reader, readable, new OwnPuts(txn)).txn(txn)
}

export function scanTooLarge(excess: string): Rejection {
  const message = `${errorCatalogue['scan-too-large'].message}: it would ${excess}; use fewer or smaller ranges, or read them in a separate request`
  return new Rejection('scan-too-large', message)
}

class ScanMeter {
  readonly #reader: KeyReader
  readonly #readable: Readable
  readonly #puts: OwnPuts
  #keys = 0
  #values = 0
  #bytes = 0
  /** Index slots and leaves that this check has examined since its last pause. */
  #work = 0

  constructor(reader: KeyReader, readable: Readable, puts: OwnPuts) {
    this.#reader = reader
    this.#readable = readable
    this.#puts = puts
  }

  *txn({ compare, success, failure }: TxnRequest): Steps<void> {
    for (const each of compare) yield* this.#compare(each)
    for (const { requestRange, requestDeleteRange, requestTxn } of [...success, ...failure]) {
      if (requestTxn !== undefined) yield* this.txn(requestTxn)
      else if (requestRange !== undefined) yield* this.#range(requestRange)
      else if (requestDeleteRange?.rangeEnd.length) {
        const span = spanOf(requestDeleteRange.key, requestDeleteRange.rangeEnd)
        const keys = yield* this.#keysSince(span, this.#readable.revision)
        this.#charge(Math.ceil(keys / countedKeysPerKey), 0, 0)
      }
    }
  }

  /** Compares run before the first put. */
  *#compare(compare: Compare): Steps<void> {
    const { revision } = this.#readable
    const readsValues = compare.target === CompareTarget.VALUE
    if (!readsValues && compare.rangeEnd.length === 0) return
    const span = spanOrKey(compare)
    if (readsValues) yield* this.#chargeValues(span, { revision, limit: 0 })
    else this.#charge(yield* this.#keysSince(span, revision), 0, 0)
  }

  *#range(request: RangeRequest): Steps<void> {
    const isPoint = request.rangeEnd.length === 0
    if (isPoint && !mayDropValue(request)) return
    const { revision: latest, compactedRevision } = this.#readable
    // The index has no details of previous versions, so their rows are read instead.
    const isPast = request.revision > 0
    const revision = isPast
      ? Math.min(Math.max(request.revision, compactedRevision), latest)
      : latest
    const span = spanOrKey(request)
    const own = this.#puts.within(span)
    const keys = own.keys + (yield* this.#keysSince(span, revision))
    const chooses = !request.countOnly && isChosen(request)
    this.#charge(chooses || isPast ? keys : Math.ceil(keys / countedKeysPerKey), 0, 0)
    const limit = Math.max(request.limit, 0)
    if (isPoint || (chooses && (isPast || request.sortTarget === SortTarget.VALUE))) {
      this.#charge(0, own.keys, own.bytes)
      yield* this.#chargeValues(span, { revision, limit: 0 })
    } else if (request.countOnly) return
    else if (isPast && request.keysOnly) {
      const reverse = request.sortOrder === SortOrder.DESCEND
      yield* this.#chargeValues(span, { revision, limit, reverse })
    } else this.#charge(0, Math.min(limit || keys, keys), 0)
  }

  /** Counts the keys that exist, and weights those that were put or deleted after `revision`. */
  *#keysSince(span: KeySpan, revision: number): Steps<number> {
    const { index, keysPerTurn } = this.#reader
    const { records } = index
    const maxWork = keysPerTurn * slotsPerKey
    let keys = 0
    for (let start: Uint8Array | undefined = span.start; start !== undefined;) {
      yield* this.#pace()
      start = index.visitLeaves({ start, end: span.end }, (leaf, from, to) => {
        if (this.#work >= maxWork + keysPerTurn) return false
        const isUnchanged = leaf.changedAt <= revision
        this.#work += isUnchanged ? 1 : to - from
        if (isUnchanged) keys += leaf.countLive(records, from, to)
        else {
          for (const record of leaf.records.subarray(from, to)) {
            if (records.main(record) > revision) keys += keysPerChangedKey
            else if (records.createRevision(record) > 0) keys++
          }
        }
        return true
      })
    }
    return keys
  }

  *#chargeValues(span: KeySpan, take: Take): Steps<void> {
    yield* this.#pace()
    yield* walkKeys(this.#reader, span, take, (record, version) => {
      this.#work++
      this.#charge(0, 1, versionBytes(this.#reader.index, record, version))
    })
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

  #charge(keys: number, values: number, bytes: number): void {
    this.#keys += keys
    this.#values += values
    this.#bytes += bytes
    if (this.#keys > maxKeys) throw scanTooLarge(`scan more than ${maxKeys} keys`)
    if (this.#values > maxValues) throw scanTooLarge(`read more than ${maxValues} values`)
    if (this.#bytes > maxMebibytes * 1024 * 1024)
      throw scanTooLarge(`scan more than ${maxMebibytes} MiB of values`)
  }
}

function spanOrKey({ key, rangeEnd }: Pick<Compare, 'key' | 'rangeEnd'>): KeySpan {
  return rangeEnd.length === 0 ? { start: key, end: keyAfter(key) } : spanOf(key, rangeEnd)
}
