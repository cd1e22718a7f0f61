import {
  type Compare,
  CompareTarget,
  type RangeRequest,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from '../../../wire/index.js'
import type { KeySpan } from '../key-index/key-index.js'
import { isChosen, isFiltered, passesFilters } from '../reads/chosen-range.js'
import { factsOf, type KeyReader, type Take, versionBytes } from '../reads/key-reader.js'
import type { Readable } from '../reads/range.js'
import type { Steps } from '../steps.js'
import { OwnPuts } from './own-puts.js'
import { type Census, countedKeysPerKey, ScanMeter, type Scanned, spanOrKey } from './scan-meter.js'
import { mayDropValue, shapeOf } from './txn-shape.js'

// These numbers decide the outcome of a log entry, so changing them needs a new required version.
/** A read at an earlier revision examines the whole leaf of a changed key. */
const neighborsPerChangedKey = 255
/** Deleted neighbors are much faster to pass, so fewer of them count. */
const deletionsPerChangedKey = 15

export interface ScanEstimate extends Scanned {
  /** About the size of the values that its ranges return. No limit depends on it. */
  readonly returnedBytes: number
}

/**
 * Estimates the scans of a transaction's compares and of its more expensive branch.
 * @throws Rejection `scan-too-large`
 */
export function requireBoundedScan(
  reader: KeyReader,
  readable: Readable,
  txn: TxnRequest,
): Steps<ScanEstimate> {
  return new Estimator(reader, readable, txn).run(txn)
}

class Estimator {
  readonly #reader: KeyReader
  readonly #readable: Readable
  readonly #meter: ScanMeter
  readonly #puts: OwnPuts
  readonly #deletes: boolean
  #returnedBytes = 0

  constructor(reader: KeyReader, readable: Readable, txn: TxnRequest) {
    this.#reader = reader
    this.#readable = readable
    this.#meter = new ScanMeter(reader)
    this.#puts = new OwnPuts(txn)
    this.#deletes = shapeOf(txn).deletions > 0
  }

  *run({ compare, success, failure }: TxnRequest): Steps<ScanEstimate> {
    const meter = this.#meter
    yield* this.#compares(compare)
    const compared = meter.total
    yield* this.#operations(success)
    const succeeded = meter.total
    meter.total = compared
    yield* this.#operations(failure)
    const failed = meter.total
    return {
      keys: Math.max(succeeded.keys, failed.keys),
      values: Math.max(succeeded.values, failed.values),
      bytes: Math.max(succeeded.bytes, failed.bytes),
      returnedBytes: this.#returnedBytes,
    }
  }

  /** Both branches of a nested transaction count, or the limits would not bound this estimate's own work. */
  *#operations(operations: readonly RequestOp[]): Steps<void> {
    for (const { requestRange, requestDeleteRange, requestTxn } of operations) {
      if (requestTxn !== undefined) {
        yield* this.#compares(requestTxn.compare)
        yield* this.#operations([...requestTxn.success, ...requestTxn.failure])
      } else if (requestRange !== undefined) yield* this.#range(requestRange)
      else if (requestDeleteRange?.rangeEnd.length) {
        const keys = yield* this.#count(spanOrKey(requestDeleteRange))
        this.#meter.charge(Math.ceil(keys / countedKeysPerKey))
      }
    }
  }

  /** Compares run before the first put. */
  *#compares(compares: readonly Compare[]): Steps<void> {
    const { revision } = this.#readable
    for (const compare of compares) {
      if (compare.target === CompareTarget.VALUE)
        yield* this.#meter.chargeValues(spanOrKey(compare), { revision, limit: 0 })
      else if (compare.rangeEnd.length > 0)
        this.#meter.charge(yield* this.#count(spanOrKey(compare)))
    }
  }

  *#count(span: KeySpan): Steps<number> {
    return (yield* this.#meter.census(span, this.#readable.revision)).present
  }

  *#range(request: RangeRequest): Steps<void> {
    const isPoint = request.rangeEnd.length === 0
    if (isPoint && !mayDropValue(request)) return
    const meter = this.#meter
    const { revision: latest, compactedRevision } = this.#readable
    const isPast = request.revision > 0
    const revision = isPast
      ? Math.min(Math.max(request.revision, compactedRevision), latest)
      : latest
    const span = spanOrKey(request)
    const own = this.#puts.within(span)
    const census = yield* meter.census(span, revision)
    const chooses = !request.countOnly && isChosen(request)
    // Its own changes turn the versions at an earlier revision into previous ones.
    const mayChange = isPast && (this.#deletes || own.keys > 0)
    const keys = own.keys + census.unchanged
    const examined =
      chooses || mayChange ? keys : Math.min(keys, census.changed * neighborsPerChangedKey)
    meter.charge(examined + Math.ceil((keys - examined) / countedKeysPerKey))
    yield* this.#chargeChanges(span, revision, census)

    const all = { revision, limit: 0 }
    if (isPoint || (chooses && request.sortTarget === SortTarget.VALUE)) {
      meter.charge(0, own.keys, own.bytes)
      return yield* meter.chargeValues(span, all)
    }
    if (request.countOnly) return
    const reverse = request.sortOrder === SortOrder.DESCEND
    const page = { revision, limit: Math.max(request.limit, 0), reverse }
    const { values } = meter.total
    // The index has no details of previous versions, so their rows are read instead.
    if (isPast && (chooses || request.keysOnly))
      yield* meter.chargeValues(span, chooses ? all : page, !mayChange)
    const read = meter.total.values - values
    const returned = yield* this.#returned(request, page, census.present, isPast ? 0 : own.keys)
    meter.charge(0, Math.max(returned - read, 0))
  }

  /** The keys that have changed since `revision`, and the deleted ones beside them. */
  *#chargeChanges(span: KeySpan, revision: number, { changed }: Census): Steps<void> {
    if (changed === 0) return
    const meter = this.#meter
    const { compactedRevision } = this.#readable
    meter.charge(changed)
    const most = changed * deletionsPerChangedKey
    meter.charge(yield* meter.deletions(span, compactedRevision, revision, most))
  }

  /** Returns an upper bound of the keys that a range returns, and adds up their size. */
  *#returned(request: RangeRequest, page: Take, present: number, ownKeys: number): Steps<number> {
    const reader = this.#reader
    const most = Math.min(page.limit || Number.POSITIVE_INFINITY, present + ownKeys)
    const filters = isFiltered(request) && page.limit === 0
    if (request.keysOnly && !filters) return most
    let passing = ownKeys
    yield* this.#meter.walk(spanOrKey(request), page, (record, version) => {
      if (filters && version === 0 && !passesFilters(request, factsOf(reader, record, 0))) return
      passing++
      if (!request.keysOnly) this.#returnedBytes += versionBytes(reader.index, record, version)
    })
    return Math.min(passing, most)
  }
}
