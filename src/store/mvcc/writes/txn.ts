import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { invariant } from '../../../base/errors/errors.js'
import {
  type Compare,
  CompareResult,
  CompareTarget,
  EncodedRangeResponse,
  encodeKeyValues,
  PutResponse,
  type RangeRequest,
  RangeResponse,
  type RequestOp,
  ResponseHeader,
  ResponseOp,
  type TxnRequest,
  TxnResponse,
} from '../../../wire/index.js'
import type { KeySpan } from '../key-index/key-index.js'
import { KeySet, keysOf } from '../key-set.js'
import {
  bytesPerTurn,
  type Facts,
  factsOf,
  type KeyReader,
  otherWork,
  readKeys,
  readVersion,
  spanOf,
  versionBytes,
  walkKeys,
} from '../reads/key-reader.js'
import { executeRange, type Readable } from '../reads/range.js'
import { Scratch } from '../reads/scratch.js'
import { Rejection } from '../rejection.js'
import type { Steps } from '../steps.js'
import type { WriteTransaction } from './write-transaction.js'

/** `write` is undefined for a read-only transaction. */
export interface TxnParts {
  readonly reader: KeyReader
  readonly readable: Readable
  readonly write: WriteTransaction | undefined
}

interface TxnContext extends TxnParts {
  readonly scratch: Scratch
  /** Keys processed since the last pause. */
  keysInTurn: number
}

/** Cost of a range in keys, used to decide when a transaction yields. */
const keysPerRange = 128
/** Reading this much of a single key's value costs as much as a key. */
const bytesPerKey = 4096

/**
 * The branches chosen for a transaction and its nested transactions. All are chosen before the
 * first write.
 */
interface Decision {
  readonly succeeded: boolean
  readonly operations: readonly RequestOp[]
  readonly nested: ReadonlyMap<RequestOp, Decision>
}

/**
 * Evaluates all compares, validates the chosen branches, then executes their operations in order.
 * @throws Rejection for the first invalid operation, before anything is changed
 */
export function* executeTxn(parts: TxnParts, request: TxnRequest): Steps<TxnResponse> {
  const context = contextOf(parts)
  const decision = yield* decide(context, request)
  check(context, decision, new KeySet())
  return yield* run(context, decision, true)
}

/** The ranges, puts and deletions that {@link executeTxn} would run, in order. Changes nothing. */
export function* chosenOperations(
  reader: KeyReader,
  readable: Readable,
  request: TxnRequest,
): Steps<RequestOp[]> {
  return operationsOf(yield* decide(contextOf({ reader, readable, write: undefined }), request))
}

function operationsOf({ operations, nested }: Decision): RequestOp[] {
  return operations.flatMap((operation) => {
    const decision = nested.get(operation)
    return decision === undefined ? operation : operationsOf(decision)
  })
}

function contextOf({ reader, readable, write }: TxnParts): TxnContext {
  return { reader, readable, write, scratch: new Scratch(reader), keysInTurn: 0 }
}

function* decide(context: TxnContext, request: TxnRequest): Steps<Decision> {
  let succeeded = true
  for (const compare of request.compare) {
    if (isTurnOver(context, compare, compare.target === CompareTarget.VALUE))
      yield* otherWork(context.reader)
    if (!(yield* compareHolds(context, compare))) {
      succeeded = false
      break
    }
  }
  const operations = succeeded ? request.success : request.failure
  const nested = new Map<RequestOp, Decision>()
  for (const operation of operations) {
    if (operation.requestTxn !== undefined) {
      nested.set(operation, yield* decide(context, operation.requestTxn))
    }
  }
  return { succeeded, operations, nested }
}

/** `deleted`: the keys that earlier operations of the transaction will delete. */
function check(context: TxnContext, decision: Decision, deleted: KeySet): void {
  for (const operation of decision.operations) {
    const { requestRange, requestPut, requestDeleteRange } = operation
    const nested = decision.nested.get(operation)
    if (nested !== undefined) check(context, nested, deleted)
    else if (requestRange !== undefined) checkRange(context.readable, requestRange)
    else if (requestPut !== undefined) context.write?.checkPut(requestPut, deleted)
    else if (requestDeleteRange !== undefined) {
      deleted.add(keysOf(requestDeleteRange.key, requestDeleteRange.rangeEnd))
    }
  }
}

/** In a transaction, a negative revision does not mean the current one, as it does elsewhere. */
function checkRange(readable: Readable, { revision }: RangeRequest): void {
  if (revision === 0) return
  if (revision > readable.revision) throw new Rejection('future-revision')
  if (revision < readable.compactedRevision || readable.gaps?.skips(revision))
    throw new Rejection('compacted')
}

function* run(context: TxnContext, decision: Decision, outermost: boolean): Steps<TxnResponse> {
  const responses: ResponseOp[] = []
  for (const operation of decision.operations) {
    const { requestRange, requestDeleteRange } = operation
    if (isTurnOver(context, requestRange ?? requestDeleteRange, requestRange !== undefined))
      yield* otherWork(context.reader)
    responses.push(yield* runOperation(context, decision, operation))
  }
  const header = ResponseHeader.create(outermost ? { revision: revisionOf(context) } : {})
  return TxnResponse.create({ header, succeeded: decision.succeeded, responses })
}

function* runOperation(
  context: TxnContext,
  decision: Decision,
  operation: RequestOp,
): Steps<ResponseOp> {
  const nested = decision.nested.get(operation)
  if (nested !== undefined) {
    return ResponseOp.create({ responseTxn: yield* run(context, nested, false) })
  }
  if (operation.requestRange !== undefined) {
    return ResponseOp.create({ responseRange: yield* runRange(context, operation.requestRange) })
  }
  const { write } = context
  invariant(write !== undefined, 'a read-only transaction contains a write')
  if (operation.requestPut !== undefined) {
    if (write.isDrainDue) yield* write.drain()
    const prevKv = write.put(operation.requestPut)
    const header = ResponseHeader.create({ revision: write.revision })
    return ResponseOp.create({ responsePut: PutResponse.create({ header, prevKv }) })
  }
  invariant(operation.requestDeleteRange !== undefined, 'empty transaction operation')
  const responseDeleteRange = yield* write.deleteRange(operation.requestDeleteRange)
  return ResponseOp.create({ responseDeleteRange })
}

function* runRange(context: TxnContext, request: RangeRequest): Steps<RangeResponse> {
  const revision = revisionOf(context)
  const readable = { revision, compactedRevision: context.readable.compactedRevision }
  const read = executeRange(context.reader, readable, request, context.scratch)
  const result = yield* context.write?.forResponse(read) ?? read
  if (result === undefined) return RangeResponse.create()
  const header = ResponseHeader.create({ revision })
  const { more, count } = result
  if (request.rangeEnd.length === 0) {
    return RangeResponse.create({ header, kvs: result.keyValues, more, count })
  }
  const encoded = result.encoded ?? encodeKeyValues(result.keyValues)
  return new EncodedRangeResponse(header, encoded, more, count)
}

/** Counts a compare or operation and returns whether to yield before running it. */
function isTurnOver(
  context: TxnContext,
  keys: (Pick<RangeRequest, 'key' | 'rangeEnd'> & { readonly revision?: number }) | undefined,
  readsValue: boolean,
): boolean {
  context.keysInTurn += keys?.rangeEnd.length ? keysPerRange : 1
  if (readsValue && keys?.rangeEnd.length === 0) {
    const { index } = context.reader
    const record = index.find(keys.key)
    const version = index.versionAt(record, keys.revision || revisionOf(context))
    if (version >= 0) context.keysInTurn += versionBytes(index, record, version) / bytesPerKey
  }
  if (context.keysInTurn < context.reader.keysPerTurn) return false
  context.keysInTurn = 0
  return true
}

function revisionOf(context: TxnContext): number {
  return context.write?.revision ?? context.readable.revision
}

const missing: Facts = { createRevision: 0, modRevision: 0, version: 0, lease: 0n }

/**
 * Whether the compare succeeds for every key in its range at `revision`. A missing key has zero
 * fields and fails any value compare.
 */
function* compareHolds(context: TxnContext, compare: Compare): Steps<boolean> {
  const { reader } = context
  const { revision } = context.readable
  const { key, rangeEnd } = compare
  if (rangeEnd.length > 0) {
    const holdsIn = compare.target === CompareTarget.VALUE ? allHaveValue : holdsForAll
    return yield* holdsIn(context, compare, spanOf(key, rangeEnd))
  }
  const record = reader.index.find(key)
  const version = reader.index.versionAt(record, revision)
  if (version < 0) return holdsForMissing(compare)
  return compare.target === CompareTarget.VALUE
    ? hasValue(compare, readVersion(reader, record, version).value)
    : holds(compare, factsOf(reader, record, version))
}

function* holdsForAll(
  { reader, readable: { revision } }: TxnContext,
  compare: Compare,
  span: KeySpan,
): Steps<boolean> {
  let count = 0
  let holdsSoFar = true
  yield* walkKeys(reader, span, { revision, limit: 0 }, (record, version) => {
    count++
    holdsSoFar &&= holds(compare, factsOf(reader, record, version))
  })
  return count === 0 ? holdsForMissing(compare) : holdsSoFar
}

/** Reads values in chunks to bound memory use. */
function* allHaveValue(
  { reader, readable: { revision }, scratch }: TxnContext,
  compare: Compare,
  span: KeySpan,
): Steps<boolean> {
  const take = { revision, limit: reader.keysPerTurn, maxBytes: bytesPerTurn, share: scratch }
  for (let unread = span; ;) {
    const { keyValues, rest } = yield* readKeys(reader, unread, take)
    scratch.shrinkTo(0)
    if (!keyValues.keyValues.every(({ value }) => hasValue(compare, value))) return false
    if (rest === undefined) return keyValues.count > 0
    unread = rest
    yield* otherWork(reader)
  }
}

function holdsForMissing(compare: Compare): boolean {
  return compare.target !== CompareTarget.VALUE && holds(compare, missing)
}

function hasValue(compare: Compare, value: Buffer): boolean {
  return isResult(compare.result, value.compare(compare.value ?? emptyBuffer))
}

/** An operand that does not match the compare target is treated as zero. */
function holds(compare: Compare, facts: Facts): boolean {
  return isResult(compare.result, orderOf(compare, facts))
}

/** An unknown operator evaluates to true. */
function isResult(result: number, order: number): boolean {
  switch (result) {
    case CompareResult.EQUAL:
      return order === 0
    case CompareResult.NOT_EQUAL:
      return order !== 0
    case CompareResult.GREATER:
      return order > 0
    case CompareResult.LESS:
      return order < 0
    default:
      return true
  }
}

function orderOf(compare: Compare, facts: Facts): number {
  switch (compare.target) {
    case CompareTarget.CREATE:
      return facts.createRevision - (compare.createRevision ?? 0)
    case CompareTarget.MOD:
      return facts.modRevision - (compare.modRevision ?? 0)
    case CompareTarget.VERSION:
      return facts.version - (compare.version ?? 0)
    case CompareTarget.LEASE:
      return Number(facts.lease - (compare.lease ?? 0n))
    default:
      return 0
  }
}
