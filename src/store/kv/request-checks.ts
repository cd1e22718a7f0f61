import { type ByteString, toByteString } from '../../base/encoding/bytes.js'
import { MetastoreError } from '../../base/errors/errors.js'
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from '../../wire/index.js'
import { type KeyRange, KeySet, singleKey } from '../mvcc/index.js'

const defaultMaxOperations = 128
const knownOrders = new Set<number>(Object.values(SortOrder))
const knownTargets = new Set<number>(Object.values(SortTarget))

/** @throws MetastoreError `key-not-provided`, `invalid-sort-option` */
export function checkRange(request: RangeRequest): void {
  checkKey(request.key)
  if (!knownOrders.has(request.sortOrder) || !knownTargets.has(request.sortTarget)) {
    throw new MetastoreError('invalid-sort-option')
  }
}

/** @throws MetastoreError `unimplemented`, and the errors of {@link checkRange} */
export function checkRangeStream(request: RangeRequest): void {
  checkRange(request)
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request
  const filters = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision]
  if (filters.some((revision) => revision !== 0)) {
    throw new MetastoreError('unimplemented', 'RangeStream does not support revision filters')
  }
}

/** @throws MetastoreError `key-not-provided`, `value-provided`, `lease-provided` */
export function checkPut(request: PutRequest): void {
  checkKey(request.key)
  if (request.ignoreValue && request.value.length > 0) throw new MetastoreError('value-provided')
  if (request.ignoreLease && request.lease !== 0n) throw new MetastoreError('lease-provided')
}

/** @throws MetastoreError `key-not-provided` */
export function checkDeleteRange(request: DeleteRangeRequest): void {
  checkKey(request.key)
}

/**
 * Validates a transaction recursively. A nested transaction gets the remainder of its parent's
 * `maxOperations` budget.
 * @throws MetastoreError `too-many-operations`, `duplicate-key`, and the errors of its operations
 */
export function checkTxn(request: TxnRequest, maxOperations: number): void {
  const total = checkOperations(request, maxOperations)
  if (total > maxTxnElements(maxOperations)) throw new MetastoreError('too-many-operations')
  checkDuplicateKeys(request.success)
  checkDuplicateKeys(request.failure)
}

/**
 * The limit on compares and operations across all nesting levels. Without it, deep nesting could
 * block every member for many seconds. One or two levels never reach it.
 */
export function maxTxnElements(maxOperations: number): number {
  return 2 * Math.max(maxOperations, defaultMaxOperations) ** 2
}

/** Returns the number of compares and operations across all levels. */
function checkOperations(request: TxnRequest, maxOperations: number): number {
  const { compare, success, failure } = request
  const count = Math.max(compare.length, success.length, failure.length)
  if (count > maxOperations) throw new MetastoreError('too-many-operations')
  for (const { key } of compare) checkKey(key)
  let total = compare.length
  for (const operation of success) total += checkOperation(operation, maxOperations - count)
  for (const operation of failure) total += checkOperation(operation, maxOperations - count)
  return total
}

/** Returns the number of operations, including nested ones. */
function checkOperation(operation: RequestOp, operationsLeft: number): number {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation
  if (requestRange !== undefined) checkRange(requestRange)
  else if (requestPut !== undefined) checkPut(requestPut)
  else if (requestDeleteRange !== undefined) checkDeleteRange(requestDeleteRange)
  else if (requestTxn !== undefined) return 1 + checkOperations(requestTxn, operationsLeft)
  else throw new MetastoreError('key-not-found')
  return 1
}

export function checkKey(key: Uint8Array): void {
  if (key.length === 0) throw new MetastoreError('key-not-provided')
}

/**
 * Whether a read-only transaction asks to be serializable: it has a range, and every range does.
 * A comparison has no such option, so a transaction without ranges is linearizable, unlike in etcd.
 */
export function onlySerializableReads({ success, failure }: TxnRequest): boolean {
  const isSerializable = (operation: RequestOp): boolean =>
    operation.requestRange?.serializable === true
  const hasRange = success.length > 0 || failure.length > 0
  return hasRange && success.every(isSerializable) && failure.every(isSerializable)
}

/** Whether a read-only transaction compares and reads only single keys. */
export function onlySingleKeys({ compare, success, failure }: TxnRequest): boolean {
  const isSingle = (operation: RequestOp): boolean => operation.requestRange?.rangeEnd.length === 0
  const comparesSingle = compare.every(({ rangeEnd }) => rangeEnd.length === 0)
  return comparesSingle && success.every(isSingle) && failure.every(isSingle)
}

interface Touched {
  readonly puts: Set<ByteString>
  readonly deletes: KeySet
}

/**
 * Rejects a transaction branch that puts a key twice, or both puts and deletes it. Follows etcd's
 * rules: a branch's deletes are also checked against the puts of its nested transactions, but a
 * nested transaction's deletes only against later puts. Both branches of a nested transaction may
 * put the same key, since only one runs.
 * @throws MetastoreError `duplicate-key`
 */
function checkDuplicateKeys(operations: readonly RequestOp[]): void {
  collect(operations)
}

function collect(operations: readonly RequestOp[]): Touched {
  const puts = new Set<ByteString>()
  const deletes = new KeySet()
  for (const { requestDeleteRange } of operations) {
    if (requestDeleteRange !== undefined) deletes.add(deletedKeys(requestDeleteRange))
  }
  for (const { requestTxn } of operations) {
    if (requestTxn === undefined) continue
    const success = collect(requestTxn.success)
    const failure = collect(requestTxn.failure)
    for (const key of success.puts) addPut(puts, deletes, key)
    for (const key of failure.puts) {
      if (success.puts.has(key)) checkAgainst(deletes, key)
      else addPut(puts, deletes, key)
    }
    deletes.takeAll(success.deletes)
    deletes.takeAll(failure.deletes)
  }
  for (const { requestPut } of operations) {
    if (requestPut !== undefined) addPut(puts, deletes, toByteString(requestPut.key))
  }
  return { puts, deletes }
}

function addPut(puts: Set<ByteString>, deletes: KeySet, key: ByteString): void {
  if (puts.has(key)) throw new MetastoreError('duplicate-key')
  checkAgainst(deletes, key)
  puts.add(key)
}

function checkAgainst(deletes: KeySet, key: ByteString): void {
  if (deletes.has(key)) throw new MetastoreError('duplicate-key')
}

/** A range end of `\0` is treated literally, so an open-ended delete overlaps nothing. */
function deletedKeys({ key, rangeEnd }: DeleteRangeRequest): KeyRange {
  const start = toByteString(key)
  return rangeEnd.length === 0 ? singleKey(start) : { start, end: toByteString(rangeEnd) }
}
