import { quote } from '../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../base/errors/errors.js'
import { isPromise } from '../base/runtime/realm.js'
import {
  DeleteRangeRequest,
  type DeleteRangeResponse,
  isAtRevision,
  type KeyValue,
  PutRequest,
  RequestOp,
  type TxnResponse,
} from '../wire/index.js'
import type { ClientCallOptions, ClientContext, Entry } from './context.js'
import { fencedTxn, type Leadership, type Lock, ownershipOf } from './coordination/lock.js'
import { type Lease, sessionOf, writeWithLease } from './lease.js'
import { checkOptions, encodeChecked } from './values.js'

export interface ReasonOptions extends ClientCallOptions {
  /** Why the write is made, in at most 1 KiB. Recorded with its revision; etcd ignores it. */
  readonly reason?: string | undefined
}

export interface FenceOptions extends ReasonOptions {
  /**
   * Write only while this lock or leadership is held, which the server checks atomically with the
   * write. Otherwise the call fails with `session-expired` and nothing is written.
   */
  readonly ifHeld?: Lock | Leadership<never> | undefined
}

export interface WriteOptions extends FenceOptions {
  /**
   * Write only if the key still has this revision, as returned by `getEntry`. Use 0 to require that
   * the key does not exist. Otherwise the call fails with `revision-mismatch` and nothing is
   * written.
   */
  readonly ifRevision?: number | undefined
}

export interface PutOptions extends WriteOptions {
  /**
   * Deletes the key after this time unless it is written again. The server enforces a minimum of 2
   * seconds.
   */
  readonly ttlSeconds?: number | undefined
  /** Deletes the key when this lease expires or is revoked. */
  readonly lease?: Lease | undefined
}

export interface DeletePrefixOptions extends FenceOptions {
  /** Allows the prefixes `""` and `/` outside a namespace, where they can select every key. */
  readonly all?: boolean | undefined
}

/** Asks for the entries that a write replaces or deletes. */
export interface WithPrevious {
  readonly previous: true
}

export interface PutResult<Value> {
  /** The new revision. */
  readonly revision: number
  /** Undefined if the key did not exist. */
  readonly previous: Entry<Value> | undefined
}

export interface DeleteResult<Value> {
  readonly deleted: boolean
  readonly previous: Entry<Value> | undefined
}

export interface DeletePrefixResult<Value> {
  /** The number of deleted keys. */
  readonly deleted: number
  readonly previous: Entry<Value>[]
}

export async function putKey<Value>(
  context: ClientContext<Value>,
  key: string,
  value: unknown,
  options: PutOptions & Partial<WithPrevious>,
): Promise<number | PutResult<Value>> {
  checkOptions(
    options,
    'ttlSeconds',
    'lease',
    'ifRevision',
    'ifHeld',
    'previous',
    'reason',
    'signal',
  )
  const { previous = false, signal, reason } = options
  // Before a lease is granted for `ttlSeconds`.
  if (options.ifHeld !== undefined) ownershipOf(options.ifHeld).checkHeld()
  const stored = context.keys.encode(key)
  const bytes = encodeChecked(context.values, value)
  const request = PutRequest.create({
    key: stored,
    value: isPromise(bytes) ? await bytes : bytes,
    prevKv: previous,
  })
  const { header, prevKv } = await withLease(context, options, async (lease) => {
    const requestPut = { ...request, lease }
    if (!isConditional(options)) return context.calls.put(requestPut, { signal, reason })
    const { header, responses } = await writeIf(context, key, { requestPut }, options)
    return { header, prevKv: responses[0]?.responsePut?.prevKv }
  })
  const revision = header?.revision ?? 0
  return previous
    ? { revision, previous: prevKv && (await previousOf(context, [prevKv]))[0] }
    : revision
}

export async function deleteKey<Value>(
  context: ClientContext<Value>,
  key: string,
  options: WriteOptions & Partial<WithPrevious>,
): Promise<boolean | DeleteResult<Value>> {
  checkOptions(options, 'ifRevision', 'ifHeld', 'previous', 'reason', 'signal')
  const { previous = false } = options
  const request = DeleteRangeRequest.create({ key: context.keys.encode(key), prevKv: previous })
  const response = await deleteRange(context, key, request, options)
  const deleted = response.deleted > 0
  const last = response.prevKvs[0]
  return previous ? { deleted, previous: last && (await previousOf(context, [last]))[0] } : deleted
}

export async function deletePrefix<Value>(
  context: ClientContext<Value>,
  prefix: string,
  options: DeletePrefixOptions & Partial<WithPrevious>,
): Promise<number | DeletePrefixResult<Value>> {
  checkOptions(options, 'all', 'ifHeld', 'previous', 'reason', 'signal')
  context.keys.rejectWide(prefix, 'delete', options.all)
  const { previous = false } = options
  const request = DeleteRangeRequest.create({ ...context.keys.range(prefix), prevKv: previous })
  const { deleted, prevKvs } = await deleteRange(context, prefix, request, options)
  if (!previous) return deleted
  return { deleted, previous: await previousOf(context, prevKvs) }
}

async function deleteRange<Value>(
  context: ClientContext<Value>,
  key: string,
  request: DeleteRangeRequest,
  options: WriteOptions,
): Promise<Pick<DeleteRangeResponse, 'deleted' | 'prevKvs'>> {
  const { signal, reason } = options
  if (!isConditional(options)) return context.calls.deleteRange(request, { signal, reason })
  const { responses } = await writeIf(context, key, { requestDeleteRange: request }, options)
  return responses[0]?.responseDeleteRange ?? { deleted: 0, prevKvs: [] }
}

/** Calls `write` with the ID of the lease that the options ask for, or 0. */
async function withLease<Value, Result>(
  { calls }: ClientContext<Value>,
  { ttlSeconds, lease, signal }: PutOptions,
  write: (lease: bigint) => Promise<Result>,
): Promise<Result> {
  if (lease !== undefined) {
    if (ttlSeconds !== undefined) throw new TypeError('pass either lease or ttlSeconds, not both')
    return writeWithLease(sessionOf(lease), write)
  }
  if (ttlSeconds === undefined) return write(0n)
  const { id } = await calls.leaseGrant({ ttl: Math.ceil(ttlSeconds) }, { signal })
  try {
    return await write(id)
  } catch (error) {
    // After any other error the key may have been written, so keep its lease.
    if (
      hasCode(
        error,
        'revision-mismatch',
        'session-expired',
        'key-not-provided',
        'request-too-large',
      )
    ) {
      await calls.leaseRevoke({ id }, { signal })
    }
    throw error
  }
}

function isConditional({ ifRevision, ifHeld }: WriteOptions): boolean {
  return ifRevision !== undefined || ifHeld !== undefined
}

/** @throws MetastoreError `revision-mismatch`, `session-expired` */
async function writeIf<Value>(
  { calls, keys }: ClientContext<Value>,
  key: string,
  write: Partial<RequestOp>,
  options: WriteOptions,
): Promise<TxnResponse> {
  const { ifRevision: revision } = options
  const compare = revision === undefined ? [] : [isAtRevision(keys.encode(key), revision)]
  const response = await fencedTxn(calls, { compare, success: [RequestOp.create(write)] }, options)
  if (response.succeeded) return response
  throw new MetastoreError(
    'revision-mismatch',
    `${quote(key)} is no longer at revision ${revision}`,
  )
}

/** @throws MetastoreError `value-unreadable` */
async function previousOf<Value>(
  context: ClientContext<Value>,
  keyValues: readonly KeyValue[],
): Promise<Entry<Value>[]> {
  try {
    return await context.entriesOf(keyValues)
  } catch (error) {
    if (!hasCode(error, 'value-unreadable')) throw error
    throw new MetastoreError(
      error.code,
      `the write was applied, but the previous value is unreadable: ${error.message}`,
    )
  }
}
