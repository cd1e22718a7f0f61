import {
  type Change,
  concernsImport,
  defaultTransactionLimits,
  fitsOneRevision,
  type ImportPlan,
  importBytes,
  type TransactionLimits,
  transactionBytes,
} from './import-plan.js'
import type { ByteString, StoredEntry } from './stored-entry.js'
import {
  type Guard,
  type PrefixRead,
  readKeys,
  type TransferStore,
  type WriteMark,
} from './transfer-store.js'

export interface ApplyOptions {
  readonly limits: TransactionLimits
  /** Set to apply the whole plan in one `Keys.Import` request, which has these limits. */
  readonly atomicLimits?: TransactionLimits | undefined
  readonly pruned?: PrefixRead | undefined
  /** What a schema was checked against. `kept` holds the stored settings that the file lacks. */
  readonly validated?: (PrefixRead & { readonly kept: readonly StoredEntry[] }) | undefined
  /** Stops between transactions, so that the outcome is known. */
  readonly signal: { readonly aborted: boolean; readonly reason: unknown }
  readonly onProgress: (appliedChanges: number) => void
}

export type ApplyOutcome =
  /** `revisions` has one per request, oldest first. */
  | { readonly isComplete: true; readonly revisions: readonly number[] }
  | {
      readonly isComplete: false
      /** A {@link WriteConflict}, the signal's reason, or the error of a request. */
      readonly error: unknown
      readonly applied: number
      /** The number of further changes that may have been applied. */
      readonly inDoubt: number
    }

/** A guard failed, so its request changed nothing. */
export class WriteConflict extends Error {
  /** Undefined if the key that changed is not one of those that the request writes. */
  readonly key: ByteString | undefined

  constructor(key: ByteString | undefined) {
    super('another client changed a key')
    this.key = key
  }
}

/** How often a request is sent with the guard for the prefix, while only clients' keys change. */
export const maxGuardedAttempts = 4

/** Room for the framing of a compare. */
const guardOverheadBytes = 32

/** Applies the batches of a plan in order, until one fails. */
export async function applyPlan(
  store: TransferStore,
  plan: ImportPlan,
  options: ApplyOptions,
): Promise<ApplyOutcome> {
  const { atomicLimits, limits, signal } = options
  const batches = atomicLimits ? [plan.changes] : plan.batches
  let applied = 0
  let inDoubt = 0
  const revisions: number[] = []
  const mark = { isImport: true }
  const write = async (batch: readonly Change[], guarded: PrefixRead | undefined) => {
    if (signal.aborted) throw signal.reason
    inDoubt = batch.length
    const written = await (atomicLimits
      ? store.import(batch, importGuards(plan, guarded, { ...options, limits: atomicLimits }), mark)
      : store.transact(batch, transactionGuards(batch, plan, guarded, options), mark))
    inDoubt = 0
    return written
  }
  try {
    if (batches.length > 1) await probeLimits(store, batches)
    for (const batch of batches) {
      const guarded = applied === 0 ? (options.validated ?? options.pruned) : undefined
      const written = await writeAmidClientKeys(store, plan, guarded, (read) => write(batch, read))
      if (written === undefined) throw await findConflict(store, batch, limits)
      applied += batch.length
      revisions.push(written)
      options.onProgress(applied)
    }
    return { isComplete: true, revisions }
  } catch (error) {
    const kind = store.kindOf(error)
    // etcd may apply a write and still report that it is out of space.
    const isUnknown = kind === 'unknown' || (kind === 'no-space' && !atomicLimits)
    return { isComplete: false, error, applied, inDoubt: isUnknown ? inDoubt : 0 }
  }
}

/**
 * Returns a function that applies an undo's changes in one revision and returns it, or applies none.
 * It throws a {@link WriteConflict} if a key no longer has the mod revision of its `before`.
 * @throws if one revision cannot hold the changes, which a preview can therefore report
 */
export async function prepareAtomicWrite(
  store: TransferStore,
  changes: readonly Change[],
  mark: WriteMark = {},
): Promise<() => Promise<number>> {
  const atomicLimits = await store.readAtomicLimits()
  const { maxOperations, maxBytes } = atomicLimits ?? defaultTransactionLimits
  const fits = atomicLimits
    ? fitsOneRevision(changes, undefined, atomicLimits)
    : changes.length <= maxOperations && transactionBytes(changes) <= maxBytes
  if (!fits) {
    throw new Error(
      `the changes are too large for one revision, which holds up to ${maxOperations} changes and ${maxBytes} bytes`,
    )
  }
  return async () => {
    const written = await (atomicLimits
      ? store.import(changes, [], { ...mark, isUndo: true })
      : store.transact(changes, changes.map(guardOf), mark))
    if (written === undefined) throw await findConflict(store, changes, defaultTransactionLimits)
    return written
  }
}

/**
 * A compare cannot leave out clients' keys, so a client that takes a lock fails the guard for the
 * prefix. This repeats the write while no other key has been put. A busy lock could fail the guard
 * forever, so the last attempt relies on the guards for single keys.
 * @param write Returns the revision, or undefined if a guard failed, as this function does.
 */
async function writeAmidClientKeys(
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
    for await (const { entries, revision } of store.readPrefix(prefix)) {
      if (entries.some((entry) => entry.modRevision > since && concerns(entry))) return undefined
      read = { prefix, revision }
    }
  }
  return write(undefined)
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
    const never = { key: batch[0]?.key ?? '', modRevision: Number.MAX_SAFE_INTEGER }
    await store.transact(batch, [never, ...batch.slice(1).map(guardOf)], { isProbe: true })
  }
}

function importGuards(
  plan: ImportPlan,
  guarded: PrefixRead | undefined,
  options: ApplyOptions,
): Guard[] {
  const required = options.validated && guarded ? [guarded] : []
  const bytes = importBytes(plan.changes) + (required[0] ? guardBytes(required[0]) : 0)
  return withSpareGuards(required, bytes, plan, guarded, options)
}

function transactionGuards(
  batch: readonly Change[],
  plan: ImportPlan,
  guarded: PrefixRead | undefined,
  options: ApplyOptions,
): Guard[] {
  let required = batch.map(guardOf)
  let bytes = transactionBytes(batch)
  if (options.validated && guarded) {
    // In a full transaction this replaces the guard of one key, whose puts it covers too.
    required = [guarded, ...required.slice(0, options.limits.maxOperations - 1)]
    bytes += guardBytes(guarded)
  }
  if (plan.batches.length > 1) return required
  return withSpareGuards(required, bytes, plan, guarded, options)
}

/**
 * Uses a request's spare room to guard what it does not write. Otherwise two concurrent
 * imports could leave a mix of both files.
 */
function withSpareGuards(
  required: readonly Guard[],
  requestBytes: number,
  plan: ImportPlan,
  guarded: PrefixRead | undefined,
  { limits, validated }: ApplyOptions,
): Guard[] {
  const guards = [...required]
  const spare: Guard[] = plan.unchangedEntries
    .concat(validated?.kept ?? [])
    .slice(0, limits.maxOperations)
  if (guarded !== undefined && validated === undefined) spare.unshift(guarded)
  let bytes = requestBytes
  for (const guard of spare) {
    bytes += guardBytes(guard)
    if (guards.length === limits.maxOperations || bytes > limits.maxBytes) break
    guards.push(guard)
  }
  return guards
}

export function guardOf({ key, before }: Change): Guard {
  return { key, modRevision: before?.modRevision ?? 0 }
}

export function guardBytes(guard: Guard): number {
  return guardOverheadBytes + ('prefix' in guard ? 2 * guard.prefix.length : guard.key.length)
}

async function findConflict(
  store: TransferStore,
  batch: readonly Change[],
  limits: TransactionLimits,
): Promise<WriteConflict> {
  const revisions = new Map<ByteString, number>()
  const keys = batch.map(({ key }) => key)
  for await (const { entries } of readKeys(store, keys, limits)) {
    for (const { key, modRevision } of entries) revisions.set(key, modRevision)
  }
  const changed = batch.find(({ key, before }) => revisions.get(key) !== before?.modRevision)
  return new WriteConflict(changed?.key)
}
