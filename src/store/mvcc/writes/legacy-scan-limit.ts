import {
  CompareTarget,
  type RangeRequest,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from '../../../wire/index.js'
import type { KeySpan } from '../key-index/key-index.js'
import { isChosen } from '../reads/chosen-range.js'
import type { KeyReader } from '../reads/key-reader.js'
import type { Readable } from '../reads/range.js'
import type { Steps } from '../steps.js'
import { OwnPuts } from './own-puts.js'
import { countedKeysPerKey, ScanMeter, spanOrKey } from './scan-meter.js'
import { mayDropValue } from './txn-shape.js'

const keysPerChangedKey = 16

/**
 * The estimate of 0.11.0, which decides entries with `limits_scan` and must never change. It adds up
 * both branches, and counts a key that has changed since a read's revision as 16 keys and values.
 * @throws Rejection `scan-too-large`
 */
export function* requireLegacyScan(
  reader: KeyReader,
  { revision: latest, compactedRevision }: Readable,
  whole: TxnRequest,
): Steps<void> {
  const meter = new ScanMeter(reader)
  const puts = new OwnPuts(whole)

  function* keysSince(span: KeySpan, revision: number): Steps<number> {
    const { unchanged, changed } = yield* meter.census(span, revision)
    return unchanged + changed * keysPerChangedKey
  }

  function* chargeRange(request: RangeRequest): Steps<void> {
    const isPoint = request.rangeEnd.length === 0
    if (isPoint && !mayDropValue(request)) return
    const isPast = request.revision > 0
    const revision = isPast
      ? Math.min(Math.max(request.revision, compactedRevision), latest)
      : latest
    const span = spanOrKey(request)
    const own = puts.within(span)
    const keys = own.keys + (yield* keysSince(span, revision))
    const chooses = !request.countOnly && isChosen(request)
    meter.charge(chooses || isPast ? keys : Math.ceil(keys / countedKeysPerKey))
    const limit = Math.max(request.limit, 0)
    if (isPoint || (chooses && (isPast || request.sortTarget === SortTarget.VALUE))) {
      meter.charge(0, own.keys, own.bytes)
      yield* meter.chargeValues(span, { revision, limit: 0 })
    } else if (request.countOnly) return
    else if (isPast && request.keysOnly) {
      const reverse = request.sortOrder === SortOrder.DESCEND
      yield* meter.chargeValues(span, { revision, limit, reverse })
    } else meter.charge(0, Math.min(limit || keys, keys))
  }

  function* chargeTxn(txn: TxnRequest): Steps<void> {
    for (const compare of txn.compare) {
      const span = spanOrKey(compare)
      if (compare.target === CompareTarget.VALUE)
        yield* meter.chargeValues(span, { revision: latest, limit: 0 })
      else if (compare.rangeEnd.length > 0) meter.charge(yield* keysSince(span, latest))
    }
    for (const operation of [...txn.success, ...txn.failure]) {
      const { requestRange, requestDeleteRange: deletion, requestTxn } = operation
      if (requestTxn !== undefined) yield* chargeTxn(requestTxn)
      else if (requestRange !== undefined) yield* chargeRange(requestRange)
      else if (deletion?.rangeEnd.length)
        meter.charge(Math.ceil((yield* keysSince(spanOrKey(deletion), latest)) / countedKeysPerKey))
    }
  }

  yield* chargeTxn(whole)
}
