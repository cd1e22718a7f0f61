import { errorCatalogue } from '../../../base/errors/error-catalogue.js'
import type { RequestOp, TxnRequest } from '../../../wire/index.js'
import { Rejection } from '../rejection.js'

/**
 * The largest value is exempt, so that any value that could be stored can be kept. This decides the
 * outcome of a log entry, so changing it needs a new required version.
 */
const maxKeptMebibytes = 16

/** The size of a key and its value at a revision, or at the latest one for 0. It is 0 if there is no such key. */
export type SizeOf = (key: Uint8Array, revision: number) => number

/** The stored keys and values that a transaction names one by one, in its more expensive branches. */
export interface NamedBytes {
  /** Written again by puts with `ignore_value`. */
  readonly kept: number
  readonly largestKept: number
  /** Read by ranges of a single key. */
  readonly read: number
}

/** @throws Rejection `request-too-large` if the transaction keeps too much */
export function requireBoundedKeeping(txn: TxnRequest, sizeOf: SizeOf): NamedBytes {
  const named = namedByTxn(txn, sizeOf)
  if (named.kept - named.largestKept <= maxKeptMebibytes * 1024 * 1024) return named
  const message = `${errorCatalogue['request-too-large'].message}: its puts with ignore_value would write more than ${maxKeptMebibytes} MiB again; split them into several transactions`
  throw new Rejection('request-too-large', message)
}

function namedByTxn({ success, failure }: TxnRequest, sizeOf: SizeOf): NamedBytes {
  const one = namedByBranch(success, sizeOf)
  const other = namedByBranch(failure, sizeOf)
  return {
    kept: Math.max(one.kept, other.kept),
    largestKept: Math.max(one.largestKept, other.largestKept),
    read: Math.max(one.read, other.read),
  }
}

/** A branch cannot put a key twice, so it keeps only values that were stored before it. */
function namedByBranch(operations: readonly RequestOp[], sizeOf: SizeOf): NamedBytes {
  let kept = 0
  let largestKept = 0
  let read = 0
  for (const { requestPut, requestRange, requestTxn } of operations) {
    if (requestPut?.ignoreValue) {
      const bytes = sizeOf(requestPut.key, 0)
      kept += bytes
      largestKept = Math.max(largestKept, bytes)
    } else if (requestRange?.rangeEnd.length === 0) {
      read += sizeOf(requestRange.key, requestRange.revision)
    } else if (requestTxn !== undefined) {
      const nested = namedByTxn(requestTxn, sizeOf)
      kept += nested.kept
      largestKept = Math.max(largestKept, nested.largestKept)
      read += nested.read
    }
  }
  return { kept, largestKept, read }
}
