import type { CancelSignal } from '../../../base/cancel-signal.js'
import { type ByteString, fromByteString, prefixRange } from '../../../base/encoding/bytes.js'
import { excerpt } from '../../../base/encoding/quoting.js'
import { hasCode, messageOf } from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import {
  type Change,
  concernsImport,
  type ImportPlan,
  type StoredEntry,
  type TransactionLimits,
} from '../../../transfer/index.js'
import { KeysService } from '../../../wire/generated/services.js'
import {
  Compare,
  CompareResult,
  CompareTarget,
  deleteOp,
  ImportKeysRequest,
  isAtRevision,
  KeyChange,
  putOp,
  TxnRequest,
} from '../../../wire/index.js'
import { describeKey } from '../../output/diff-printing.js'
import { readKeys, readPrefix, type TransferStore } from '../stored-entries.js'

/** A prefix, and the revision at which it was read. */
interface PrefixRead {
  readonly prefix: ByteString
  readonly revision: number
}

export interface ApplyOptions {
  readonly limits: TransactionLimits
  /** Set to apply the whole plan in one `Keys.Import` request, which has these limits. */
  readonly atomicLimits?: TransactionLimits | undefined
  readonly pruned?: PrefixRead | undefined
  /** What a schema was checked against. `kept` holds the stored settings that the file lacks. */
  readonly validated?: (PrefixRead & { readonly kept: readonly StoredEntry[] }) | undefined
  readonly reason?: string | undefined
  /** Stops between transactions, so that the outcome is known. */
  readonly signal: CancelSignal
  readonly onProgress: (appliedChanges: number) => void
}

interface Attempt extends ApplyOptions {
  /** Requires that the prefix has had no puts since this read. */
  readonly guarded: PrefixRead | undefined
}

/** How often a request is sent with the guard for the prefix, while only leased keys change. */
const maxGuardedAttempts = 4

/** Room for the framing of a request, and of a compare. */
const overheadBytes = { request: 256, compare: 32 }

type ImportStore = TransferStore & Pick<RemoteStore, 'call'>

/** Returns undefined for etcd, and for an older release that does not offer the request. */
export async function readAtomicLimits(store: ImportStore): Promise<TransactionLimits | undefined> {
  try {
    const limits = await store.call(
      KeysService.importLimits,
      {},
      { repeatable: true, isRead: true },
    )
    return limits.maxOperations > 0 ? limits : undefined
  } catch (error) {
    if (hasCode(error, 'unimplemented')) return undefined
    throw error
  }
}

/**
 * Applies a plan and returns the last revision.
 * @throws an error that says how much was applied
 */
export async function applyImport(
  store: ImportStore,
  plan: ImportPlan,
  options: ApplyOptions,
): Promise<number> {
  const { changes } = plan
  const { atomicLimits, reason } = options
  const batches = atomicLimits ? [changes] : plan.batches
  let applied = 0
  let revision = 0
  let isInDoubt = false
  const write = async (batch: readonly Change[], attempt: Attempt): Promise<number | undefined> => {
    if (options.signal.aborted) throw options.signal.reason
    isInDoubt = true
    const { succeeded, header } = await (atomicLimits
      ? store.call(KeysService.import, importOf(plan, atomicLimits, attempt), { reason })
      : store.txn(guardedTransactionOf(batch, plan, attempt), { reason }))
    isInDoubt = false
    return succeeded ? (header?.revision ?? 0) : undefined
  }
  try {
    if (batches.length > 1) await probeLimits(store, batches)
    for (const batch of batches) {
      const guarded = applied === 0 ? (options.validated ?? options.pruned) : undefined
      const written = await writeAmidLeasedKeys(store, plan, guarded, (read) =>
        write(batch, { ...options, guarded: read }),
      )
      if (written === undefined)
        throw new Error(await describeConflict(store, batch, options.limits))
      applied += batch.length
      revision = written
      options.onProgress(applied)
    }
    return revision
  } catch (error) {
    // etcd may apply a write and still report that it is out of space.
    const isRejected = isRejection(error) || (atomicLimits && hasCode(error, 'no-space'))
    const mayHaveApplied = isInDoubt && !isRejected
    let outcome = `${mayHaveApplied ? 'at least ' : ''}${applied} of ${changes.length} changes were applied; run the import again to finish`
    if (applied === 0 && !mayHaveApplied) outcome = 'nothing was imported'
    else if (atomicLimits) outcome = 'either all changes were applied or none; run the import again'
    throw new Error(`${messageOf(error)}${limitAdvice(error)}\n${outcome}`, { cause: error })
  }
}

/**
 * A compare cannot leave out leased keys, so a client that takes a lock fails the guard for the
 * prefix. This repeats the write while no other key has been put. A busy lock could fail the guard
 * forever, so the last attempt relies on the guards for single keys.
 * @param write Returns the revision, or undefined if a guard failed, as this function does.
 */
async function writeAmidLeasedKeys(
  store: TransferStore,
  plan: ImportPlan,
  firstRead: PrefixRead | undefined,
  write: (guarded: PrefixRead | undefined) => Promise<number | undefined>,
): Promise<number | undefined> {
  let read = firstRead
  for (let attempt = 0; read !== undefined && attempt < maxGuardedAttempts; attempt++) {
    const written = await write(read)
    if (written !== undefined) return written
    const { prefix, revision: since } = read
    const concerns = concernsImport(plan)
    for await (const { entries, revision } of readPrefix(store, prefix)) {
      if (entries.some((entry) => entry.modRevision > since && concerns(entry))) return undefined
      read = { prefix, revision }
    }
  }
  return write(undefined)
}

/** Names the flag to set if the server's limits are lower than assumed. */
export function limitAdvice(error: unknown): string {
  if (hasCode(error, 'too-many-operations')) return "; set --max-txn-ops to the server's limit"
  return hasCode(error, 'request-too-large')
    ? "; set --max-request-bytes to the server's limit"
    : ''
}

function isRejection(error: unknown): boolean {
  return (
    limitAdvice(error) !== '' ||
    hasCode(error, 'permission-denied', 'reserved-key', 'too-many-requests', 'user-name-empty') ||
    hasCode(error, 'not-capable', 'unimplemented')
  )
}

/**
 * Sends the longest and the largest transaction with a condition that cannot hold, so that a
 * server with lower limits rejects the import before its first write.
 */
async function probeLimits(store: TransferStore, batches: ImportPlan['batches']): Promise<void> {
  const largestBy = (sizeOf: (change: Change) => number) =>
    batches
      .map((batch) => ({ batch, size: batch.reduce((sum, change) => sum + sizeOf(change), 0) }))
      .reduce((most, each) => (each.size > most.size ? each : most)).batch
  const bytesOf = ({ key, after = '' }: Change) => 2 * key.length + after.length
  for (const batch of new Set([largestBy(() => 1), largestBy(bytesOf)])) {
    const { compare, success } = transactionOf(batch)
    const never = hasRevision(batch[0]?.key ?? '', Number.MAX_SAFE_INTEGER)
    await store.txn({ compare: compare.with(0, never), success }, { repeatable: true })
  }
}

function importOf(
  plan: ImportPlan,
  limits: TransactionLimits,
  options: Attempt,
): ImportKeysRequest {
  const request = ImportKeysRequest.create({
    changes: plan.changes.map(({ key, before, after }) =>
      KeyChange.create({
        key: fromByteString(key),
        value: fromByteString(after ?? ''),
        modRevision: before?.modRevision ?? 0,
        isDeletion: after === undefined,
        ignoreLease: before?.isLeased ?? false,
      }),
    ),
    guards: options.validated && options.guarded ? [hasNoPutsSince(options.guarded)] : [],
  })
  const bytes = ImportKeysRequest.encode(request).length
  request.guards = withSpareGuards(request.guards, bytes, plan, { ...options, limits })
  return request
}

function guardedTransactionOf(
  batch: readonly Change[],
  plan: ImportPlan,
  options: Attempt,
): TxnRequest {
  const request = transactionOf(batch)
  if (options.validated && options.guarded) {
    // In a full transaction this replaces the guard of one key, whose puts it covers too.
    const room = options.limits.maxOperations - 1
    request.compare = [hasNoPutsSince(options.guarded), ...request.compare.slice(0, room)]
  }
  if (plan.batches.length > 1) return request
  const bytes = TxnRequest.encode(request).length
  request.compare = withSpareGuards(request.compare, bytes, plan, options)
  return request
}

function transactionOf(batch: readonly Change[]): TxnRequest {
  return TxnRequest.create({
    compare: batch.map(({ key, before }) => hasRevision(key, before?.modRevision ?? 0)),
    success: batch.map(({ key: name, before, after }) => {
      const key = fromByteString(name)
      if (after === undefined) return deleteOp({ key })
      return putOp({ key, value: fromByteString(after), ignoreLease: before?.isLeased ?? false })
    }),
  })
}

/**
 * Uses a request's spare room to guard what it does not write. Otherwise two concurrent
 * imports could leave a mix of both files.
 */
function withSpareGuards(
  required: readonly Compare[],
  requestBytes: number,
  plan: ImportPlan,
  { limits, guarded, validated }: Attempt,
): Compare[] {
  const compare = [...required]
  const guards = plan.unchangedEntries
    .concat(validated?.kept ?? [])
    .slice(0, limits.maxOperations)
    .map(({ key, modRevision }) => hasRevision(key, modRevision))
  if (guarded !== undefined && validated === undefined) guards.unshift(hasNoPutsSince(guarded))
  let bytes = requestBytes + overheadBytes.request
  for (const guard of guards) {
    bytes += guard.key.length + guard.rangeEnd.length + overheadBytes.compare
    if (compare.length === limits.maxOperations || bytes > limits.maxBytes) break
    compare.push(guard)
  }
  return compare
}

function hasNoPutsSince({ prefix, revision }: PrefixRead): Compare {
  const condition = { target: CompareTarget.MOD, result: CompareResult.LESS }
  return Compare.create({ ...condition, ...prefixRange(prefix), modRevision: revision + 1 })
}

function hasRevision(key: ByteString, modRevision: number): Compare {
  return isAtRevision(fromByteString(key), modRevision)
}

async function describeConflict(
  store: TransferStore,
  batch: readonly Change[],
  limits: TransactionLimits,
): Promise<string> {
  const revisions = new Map<ByteString, number>()
  const keys = batch.map(({ key }) => key)
  for await (const { entries } of readKeys(store, keys, limits)) {
    for (const { key, modRevision } of entries) revisions.set(key, modRevision)
  }
  const changed = batch.find(({ key, before }) => revisions.get(key) !== before?.modRevision)
  return `another client changed ${changed ? excerpt(describeKey(changed.key)) : 'a key'} during the import`
}
