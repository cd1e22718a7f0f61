import type { CancelSignal } from '../../../base/cancel-signal.js'
import { type ByteString, fromByteString, prefixRange } from '../../../base/encoding/bytes.js'
import { excerpt } from '../../../base/encoding/quoting.js'
import { hasCode, messageOf } from '../../../base/errors/errors.js'
import type { Change, ImportPlan, StoredEntry, TransactionLimits } from '../../../transfer/index.js'
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../../../wire/index.js'
import { describeKey } from '../../output/diff-printing.js'
import { readKeys, type TransferStore } from '../stored-entries.js'

/** A prefix, and the revision at which it was read. */
interface PrefixRead {
  readonly prefix: ByteString
  readonly revision: number
}

export interface ApplyOptions {
  readonly limits: TransactionLimits
  readonly pruned?: PrefixRead | undefined
  /** What a schema was checked against. `kept` holds the stored keys that the file lacks. */
  readonly validated?: (PrefixRead & { readonly kept: readonly StoredEntry[] }) | undefined
  readonly reason?: string | undefined
  /** Stops between transactions, so that the outcome is known. */
  readonly signal: CancelSignal
  readonly onProgress: (appliedChanges: number) => void
}

/** Room for the framing of a request, and of a compare. */
const overheadBytes = { request: 256, compare: 32 }

/**
 * Applies a plan and returns the last revision.
 * @throws an error that says how much was applied
 */
export async function applyImport(
  store: TransferStore,
  plan: ImportPlan,
  options: ApplyOptions,
): Promise<number> {
  const { batches, changes } = plan
  let applied = 0
  let revision = 0
  let isInDoubt = false
  try {
    if (batches.length > 1) await probeLimits(store, batches)
    for (const batch of batches) {
      if (options.signal.aborted) throw options.signal.reason
      const request = transactionOf(batch)
      if (options.validated && applied === 0) {
        // In a full transaction this replaces the guard of one key, whose puts it covers too.
        const room = options.limits.maxOperations - 1
        request.compare = [hasNoPutsSince(options.validated), ...request.compare.slice(0, room)]
      }
      if (batches.length === 1) request.compare = withSpareGuards(request, plan, options)
      isInDoubt = true
      const { succeeded, header } = await store.txn(request, { reason: options.reason })
      isInDoubt = false
      if (!succeeded) throw new Error(await describeConflict(store, batch, options.limits))
      applied += batch.length
      revision = header?.revision ?? 0
      options.onProgress(applied)
    }
    return revision
  } catch (error) {
    const mayHaveApplied = isInDoubt && !isRejection(error)
    const outcome =
      applied === 0 && !mayHaveApplied
        ? 'nothing was imported'
        : `${mayHaveApplied ? 'at least ' : ''}${applied} of ${changes.length} changes were applied; run the import again to finish`
    throw new Error(`${messageOf(error)}${limitAdvice(error)}\n${outcome}`, { cause: error })
  }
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
    hasCode(error, 'permission-denied', 'reserved-key', 'too-many-requests', 'user-name-empty')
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

function transactionOf(batch: readonly Change[]): TxnRequest {
  return TxnRequest.create({
    compare: batch.map(({ key, before }) => hasRevision(key, before?.modRevision ?? 0)),
    success: batch.map(({ key: name, before, after }) => {
      const key = fromByteString(name)
      if (after === undefined) {
        return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) })
      }
      const put = { key, value: fromByteString(after), ignoreLease: before?.isLeased ?? false }
      return RequestOp.create({ requestPut: PutRequest.create(put) })
    }),
  })
}

/**
 * Uses a transaction's spare room to guard what it does not write. Otherwise two concurrent
 * imports could leave a mix of both files.
 */
function withSpareGuards(
  request: TxnRequest,
  plan: ImportPlan,
  { limits, pruned, validated }: ApplyOptions,
): Compare[] {
  const compare = [...request.compare]
  const guards = plan.unchangedEntries
    .concat(validated?.kept ?? [])
    .slice(0, limits.maxOperations)
    .map(({ key, modRevision }) => hasRevision(key, modRevision))
  if (pruned !== undefined && validated === undefined) guards.unshift(hasNoPutsSince(pruned))
  let bytes = TxnRequest.encode(request).length + overheadBytes.request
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
  const condition = { target: CompareTarget.MOD, result: CompareResult.EQUAL }
  return Compare.create({ ...condition, key: fromByteString(key), modRevision })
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
