import { type CancelSignal, readCanceledError } from '../../base/async/cancel-signal.js'
import { prefixRange, toByteString } from '../../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import {
  CompareResult,
  deleteOp,
  FilterType,
  isCreatedAt,
  type KeyValue,
  putOp,
  type RangeRequest,
  type ResponseHeader,
  rangeOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
  type TxnResponse,
} from '../../wire/index.js'
import { SingleStreamWatch } from './single-stream-watch.js'
import { type CallOptions, readUrgently, type StoreCalls } from './store-calls.js'
import type { Watch } from './watch.js'

/**
 * Locks and elections are key queues with the same layout as etcd's recipes, so all clients
 * interoperate. Each contender puts `<name>/<lease ID in hex>`, attached to its lease. The key with
 * the lowest create revision holds the lock or leadership.
 */
export interface QueueKey {
  readonly name: Buffer
  readonly key: Buffer
  readonly lease: bigint
  readonly createRevision: number
}

export interface EnqueueRequest {
  readonly name: Buffer
  readonly lease: bigint
  readonly value: Buffer
}

export interface Enqueued {
  readonly own: QueueKey
  /** False if the lease was already queued. */
  readonly isNew: boolean
  /** The stored value, which may differ from the requested one if the lease was already queued. */
  readonly value: Buffer
  readonly header: ResponseHeader | undefined
}

export function keyOf({ name, lease }: Pick<EnqueueRequest, 'name' | 'lease'>): Buffer {
  return Buffer.concat([name, Buffer.from(`/${lease.toString(16)}`)])
}

/**
 * Appends a key to the queue. A lease that is already queued keeps its key.
 * @throws MetastoreError `lease-not-found`, or a store error
 */
export async function enqueue(
  calls: StoreCalls,
  { name, lease, value }: EnqueueRequest,
  options?: CallOptions,
): Promise<Enqueued> {
  const key = keyOf({ name, lease })
  const request = {
    compare: [isCreatedAt(key, 0)],
    success: [putOp({ key, value, lease })],
    // The second read only serves to reject callers without read permission immediately.
    failure: [rangeOp({ key }), rangeOp({ ...queueRange(name), limit: 1, keysOnly: true })],
  }
  const repeatable = { ...options, repeatable: true }
  const { succeeded: isNew, header, responses } = await calls.txn(request, repeatable)
  const present = responses[0]?.responseRange?.kvs[0]
  const createRevision = present?.createRevision ?? header?.revision ?? 0
  const own = { name, key, lease, createRevision }
  return { own, isNew, value: present?.value ?? value, header }
}

/**
 * Adds a key only to an empty queue, so that a failed attempt is in nobody's way. Otherwise, passes
 * the first key to `onTaken` and returns undefined.
 */
export async function enqueueIfEmpty(
  calls: StoreCalls,
  { name, lease, value }: EnqueueRequest,
  { signal }: CallOptions,
  onTaken: (first: KeyValue) => void,
): Promise<QueueKey | undefined> {
  const key = keyOf({ name, lease })
  const request = {
    compare: [{ ...isCreatedAt(key, 0), ...queueRange(name) }],
    success: [putOp({ key, value, lease })],
    failure: [rangeOp({ ...queueRange(name), ...oldest, limit: 1 })],
  }
  const { succeeded, header, responses } = await calls.txn(request, { signal, repeatable: true })
  const first = responses[0]?.responseRange?.kvs[0]
  // A request that is resent after a lost response finds its own key.
  if (succeeded || first?.key.equals(key)) {
    return { name, key, lease, createRevision: first?.createRevision ?? header?.revision ?? 0 }
  }
  if (first !== undefined) onTaken(first)
  return undefined
}

/**
 * Resolves when the key is first. Watches only its predecessor, to avoid a thundering herd.
 * @throws MetastoreError `session-expired` if the key was deleted, for example by lease expiry
 */
export async function waitUntilFirst(
  calls: StoreCalls,
  own: QueueKey,
  { signal }: CallOptions,
  onWait: (predecessor: KeyValue) => void,
): Promise<void> {
  for (;;) {
    const { header, before } = await readBefore(calls, own, signal)
    if (before === undefined) return
    onWait(before)
    await deletionOf(calls, before.key, (header?.revision ?? 0) + 1, signal)
  }
}

/**
 * Resolves when a key that was first no longer is: it was deleted, or a recovery has brought back
 * an older key. Passes the key to `onFirst` after each read that finds it first.
 */
export async function waitUntilNotFirst(
  calls: StoreCalls,
  own: QueueKey,
  { signal }: CallOptions,
  onFirst: (stored: KeyValue) => Promise<void>,
): Promise<void> {
  for (;;) {
    const { header, kvs } = await readUrgently(calls, firstUpTo(own), { signal })
    const [first] = kvs
    if (!isOwn(first, own)) return
    await onFirst(first)
    await deletionOf(calls, own.key, (header?.revision ?? 0) + 1, signal)
  }
}

/**
 * Changes the value of a key in a queue.
 * @throws MetastoreError `not-elected` when the key was deleted
 */
export async function proclaim(
  calls: StoreCalls,
  { key, lease, createRevision }: Omit<QueueKey, 'name'>,
  value: Buffer,
  options?: CallOptions,
): Promise<ResponseHeader | undefined> {
  // Keep the lease, or the key would outlive its owner.
  const request = {
    compare: [isCreatedAt(key, createRevision)],
    success: [putOp({ key, value, lease, ignoreLease: lease === 0n })],
  }
  const { succeeded, header } = await calls.txn(request, options)
  if (!succeeded) throw new MetastoreError('not-elected')
  return header
}

/**
 * Adds the condition that the key is still first to a transaction without a failure branch.
 * Returns undefined if it is not.
 *
 * That takes two comparisons, because a recovery can bring an older key back. Nesting would save
 * none: etcd subtracts a transaction's operations from the limit of those inside it.
 */
export async function txnIfFirst(
  calls: StoreCalls,
  own: QueueKey,
  { compare, success }: Pick<TxnRequest, 'compare' | 'success'>,
  options: CallOptions,
): Promise<TxnResponse | undefined> {
  const { name, key, createRevision } = own
  const exists = isCreatedAt(key, createRevision)
  const noneIsOlder = {
    ...isCreatedAt(key, createRevision - 1),
    ...queueRange(name),
    result: CompareResult.GREATER,
  }
  // Tells which comparison failed.
  const failure = [rangeOp({ ...firstUpTo(own), keysOnly: true })]
  const fenced = { compare: [exists, noneIsOlder, ...compare], success, failure }
  const response = await calls.txn(fenced, options)
  const first = response.responses[0]?.responseRange?.kvs[0]
  return response.succeeded || isOwn(first, own) ? response : undefined
}

/** Reads the first key of the queue, unless it is newer than `own`. */
function firstUpTo({ name, createRevision }: QueueKey): Partial<RangeRequest> {
  return { ...queueRange(name), ...oldest, limit: 1, maxCreateRevision: createRevision }
}

function isOwn(stored: KeyValue | undefined, own: QueueKey): stored is KeyValue {
  return stored?.createRevision === own.createRevision && stored.key.equals(own.key)
}

/** Deletes a key from its queue, if it still exists. */
export async function dequeue(
  calls: StoreCalls,
  { key, createRevision }: Pick<QueueKey, 'key' | 'createRevision'>,
  options?: CallOptions,
): Promise<ResponseHeader | undefined> {
  const request = {
    compare: [isCreatedAt(key, createRevision)],
    success: [deleteOp({ key })],
  }
  return (await calls.txn(request, options)).header
}

export interface First {
  /** The revision at which this was observed. */
  readonly revision: number
  readonly keyValue: KeyValue
}

/** Reads the first key of a queue. `first` is undefined if the queue is empty. */
export async function readFirst(
  calls: StoreCalls,
  name: Buffer,
  options?: CallOptions,
): Promise<{ header: ResponseHeader | undefined; first: KeyValue | undefined }> {
  const range = { ...queueRange(name), ...oldest, limit: 1 }
  const { header, kvs } = await calls.range(range, options)
  return { header, first: kvs[0] }
}

/**
 * Yields the first key of a queue, then again whenever it or its value changes, until `signal`
 * aborts.
 */
export async function* watchFirst(
  calls: StoreCalls,
  name: Buffer,
  options: CallOptions = {},
): AsyncGenerator<First, void> {
  while (!options.signal?.aborted) {
    const { header, first } = await readFirst(calls, name, options)
    const revision = header?.revision ?? 0
    if (first !== undefined) yield { revision, keyValue: first }
    const range = first === undefined ? queueRange(name) : { key: first.key }
    using watch = new SingleStreamWatch(calls, { ...range, startRevision: revision + 1 }, options)
    yield* changesOf(watch, first)
  }
}

/** Returns when another key may be first. */
async function* changesOf(watch: Watch, first: KeyValue | undefined): AsyncGenerator<First, void> {
  try {
    for (let events = await watch.next(); events !== undefined; events = await watch.next()) {
      if (first === undefined) return
      for (const { kv } of events) {
        if (kv.createRevision !== first.createRevision) return
        yield { revision: kv.modRevision, keyValue: kv }
      }
    }
  } catch (error) {
    if (!hasCode(error, 'compacted')) throw error
  }
}

/** Atomically checks that our key still exists and reads its predecessor. */
async function readBefore(
  calls: StoreCalls,
  { name, key, createRevision }: QueueKey,
  signal: CancelSignal | undefined,
): Promise<{ header: ResponseHeader | undefined; before: KeyValue | undefined }> {
  const maxCreateRevision = createRevision - 1
  // With `keysOnly`, newer etcd releases omit the lease.
  const before = rangeOp({ ...queueRange(name), ...youngest, limit: 1, maxCreateRevision })
  const success = [before, rangeOp({ key, keysOnly: true })]
  const { header, responses } = await calls.txn({ success }, { signal, repeatable: true })
  const [found, own] = responses.map(({ responseRange }) => responseRange?.kvs[0])
  if (own?.createRevision !== createRevision) throw new MetastoreError('session-expired')
  return { header, before: found }
}

/**
 * Resolves when the key is deleted at or after `fromRevision`, or that history has been compacted.
 */
async function deletionOf(
  calls: StoreCalls,
  key: Buffer,
  fromRevision: number,
  signal: CancelSignal | undefined,
): Promise<void> {
  const request = { key, startRevision: fromRevision, filters: [FilterType.NOPUT] }
  using watch = new SingleStreamWatch(calls, request, { signal, urgent: true })
  try {
    if ((await watch.next()) === undefined) throw readCanceledError(signal?.reason)
  } catch (error) {
    if (!hasCode(error, 'compacted')) throw error
  }
}

export const oldest = { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.ASCEND }
const youngest = { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.DESCEND }

export function queueRange(name: Buffer): { readonly key: Buffer; readonly rangeEnd: Buffer } {
  return prefixRange(`${toByteString(name)}/`)
}
