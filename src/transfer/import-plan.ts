import {
  areLostOffsets,
  belongsToClient,
  type HasTopic,
  holdsOffsets,
  isBookkeeping,
  isRecordKey,
} from '../domain/keys/client-keys.js'
import { ImportError } from './file-entry.js'
import type { ImportFile } from './import-file.js'
import { folderOfBytes } from './keys/prefix-rule.js'
import { pruneProblem } from './prune-guard.js'
import { type ByteString, isTransferred, type StoredEntry } from './stored-entry.js'
import { valueToStore } from './stored-value.js'
import { quoteKey } from './utf8.js'

/**
 * One line of a diff. To apply it, require the key's mod revision to equal `before.modRevision`
 * (0 for an addition). A put detaches the key from any lease.
 */
export interface Change {
  readonly key: ByteString
  /** Undefined if the key is added. */
  readonly before: StoredEntry | undefined
  /** Undefined if the key is deleted. */
  readonly after: ByteString | undefined
}

export interface TransactionLimits {
  readonly maxOperations: number
  readonly maxBytes: number
}

export interface ImportPlan {
  /** In key order. */
  readonly changes: readonly Change[]
  readonly unchanged: number
  /** The stored entries that already have the file's value. */
  readonly unchangedEntries: readonly StoredEntry[]
  /** The changes, one transaction per batch. Deletions come last, in case a batch fails. */
  readonly batches: readonly (readonly Change[])[]
  /** The keys that are left to their clients, in key order. */
  readonly skipped: readonly ByteString[]
  /** Why the plan is rejected without `force`, if it is. */
  readonly forced: string | undefined
}

interface PlanOptions {
  /** From `readTopics`, for the file's entries. */
  readonly hasTopic: HasTopic
  readonly prune?: boolean
  /** Allows a prune that looks like a mistake, as of most keys. A mere comparison sets it too. */
  readonly force?: boolean
  readonly limits?: TransactionLimits
}

/** The defaults of both metastore and etcd. */
export const defaultTransactionLimits: TransactionLimits = {
  maxOperations: 128,
  maxBytes: 1.5 * 1024 ** 2,
}

/** Upper bounds for the protobuf framing of a compare with its operation, and of a request. */
const changeOverheadBytes = 40
const requestOverheadBytes = 256

/**
 * Compares a file with the store. A key that was exported with a lease is skipped, because its copy
 * would never expire. Any other value of the file ends up without a lease, even if its text is
 * stored already. Pruning deletes no bookkeeping and no coordination key. Consumer offsets are
 * written only if they are lost, and a rollout state key never is.
 * @param current The stored entries for the file's keys and, to prune, all under `file.prefix`.
 * @throws ImportError if the file cannot be used to prune, the prune needs `force`, or an entry fits
 * no transaction
 */
export function planImport(
  file: ImportFile,
  current: Iterable<StoredEntry>,
  options: PlanOptions,
): ImportPlan {
  const { hasTopic, prune = false, limits = defaultTransactionLimits } = options
  const scope = prune ? pruningPrefix(file) : undefined
  const remaining = new Map<ByteString, StoredEntry>()
  for (const entry of current) remaining.set(entry.key, entry)
  const isPruned = prunedBy(scope)
  // A dump can cover any program's keys, so its unknown leased keys may be locks of another shape.
  const isSpared = file.isDump ? belongsToClient : isNoSetting
  const stored = [...remaining.values()].filter((each) => isPruned(each) && !isSpared(each))
  const changes: Change[] = []
  const unchangedEntries: StoredEntry[] = []
  const add = (change: Change, line?: number): void => {
    const bytes = transactionBytes([change])
    if (bytes > limits.maxBytes) {
      throw new ImportError(
        `${quoteKey(change.key)} needs a request of ${bytes} bytes, over the limit of ${limits.maxBytes}`,
        line,
      )
    }
    changes.push(change)
  }
  const skipped: ByteString[] = []
  for (const entry of file.entries) {
    const { key, line, isLeased } = entry
    const before = remaining.get(key)
    const value = valueToStore(entry, before?.value)
    remaining.delete(key)
    if (isLeased || isRecordKey(key)) skipped.push(key)
    else if (areLostOffsets(entry, before, hasTopic)) add({ key, before, after: value }, line)
    else if (prune && (belongsToClient(entry) || (file.isDump && isNoSetting(before))))
      skipped.push(key)
    else if (before?.value === value && !before.isLeased) unchangedEntries.push(before)
    else if (holdsOffsets(entry) || holdsOffsets(before)) skipped.push(key)
    else add({ key, before, after: value }, line)
  }
  for (const before of [...remaining.values()].filter(isPruned)) {
    if (isSpared(before)) skipped.push(before.key)
    else add({ key: before.key, before, after: undefined })
  }
  const deleted = changes.filter(({ after }) => after === undefined).map(({ key }) => key)
  const { entries } = file
  const forced = pruneProblem({ prefix: scope ?? '', stored: stored.length, deleted, entries })
  if (forced !== undefined && !options.force) throw new ImportError(forced, undefined, 'force')
  changes.sort((left, right) => (left.key < right.key ? -1 : 1))
  skipped.sort()
  const batches = batchesOf(changes, limits)
  return {
    changes,
    unchanged: unchangedEntries.length,
    unchangedEntries,
    batches,
    skipped,
    forced,
  }
}

/** Plans to write the entries' own values again, which makes an import their last writer. */
export function planRewrite(
  entries: readonly StoredEntry[],
  limits: TransactionLimits,
): ImportPlan {
  const changes = entries
    .map((before) => ({ key: before.key, before, after: before.value }))
    .sort((left, right) => (left.key < right.key ? -1 : 1))
  const batches = batchesOf(changes, limits)
  return { changes, batches, unchanged: 0, unchangedEntries: [], skipped: [], forced: undefined }
}

function isNoSetting(entry: StoredEntry | undefined): boolean {
  return entry?.isCoordination === true || isBookkeeping(entry)
}

/** The keys that a plan sets, deletes or finds unchanged. */
export function plannedKeys({ changes, unchangedEntries }: ImportPlan): Set<ByteString> {
  return new Set([...changes, ...unchangedEntries].map(({ key }) => key))
}

/** Returns a filter that drops bookkeeping, and leased keys unless they are planned. */
export function concernsImport(plan: ImportPlan): (entry: StoredEntry) => boolean {
  const planned = plannedKeys(plan)
  return (entry) => !isBookkeeping(entry) && (!entry.isLeased || planned.has(entry.key))
}

/** Upper bound for the protobuf framing of a change in an import request. */
const importOverheadBytes = 20

/** Whether one `Keys.Import` request holds the changes, and a guard for the prefix. */
export function fitsOneRevision(
  changes: readonly Change[],
  prefix: ByteString | undefined,
  { maxOperations, maxBytes }: TransactionLimits,
): boolean {
  if (changes.length > maxOperations) return false
  // The guard has the prefix twice; the rest is slack for the estimate of its size.
  return importBytes(changes) + requestOverheadBytes + 2 * (prefix?.length ?? 0) <= maxBytes
}

/** Upper bound for the size of a `Keys.Import` request without further guards. */
export function importBytes(changes: readonly Change[]): number {
  return changes.reduce(
    (sum, { key, after = '' }) => sum + importOverheadBytes + key.length + after.length,
    requestOverheadBytes,
  )
}

/** Upper bound for the size of a transaction that guards each key that it changes. */
export function transactionBytes(changes: readonly Change[]): number {
  return changes.reduce((sum, change) => sum + sizeOf(change), requestOverheadBytes)
}

/** An export can have a prefix such as `shop`, whose neighbors are never pruned. */
function prunedBy(scope: ByteString | undefined): (entry: StoredEntry) => boolean {
  if (scope === undefined) return () => false
  const folder = folderOfBytes(scope)
  return ({ key }) => key.startsWith(folder) && isTransferred(key, folder)
}

/**
 * Returns the prefix to prune.
 * @throws ImportError if pruning is likely to delete keys by accident
 */
export function pruningPrefix({ prefix, entries, isPartial }: ImportFile): ByteString {
  if (prefix === undefined) throw new ImportError('cannot prune without a prefix')
  if (isPartial)
    throw new ImportError('cannot prune, because the file holds only part of its range')
  if (entries.length > 0) return prefix
  throw new ImportError(
    `the file has no keys, so pruning would delete everything under ${quoteKey(prefix)}`,
  )
}

function batchesOf(changes: readonly Change[], limits: TransactionLimits): Change[][] {
  const puts = changes.filter(({ after }) => after !== undefined)
  const deletions = changes.filter(({ after }) => after === undefined)
  const batches: Change[][] = []
  let batch: Change[] = []
  let freeBytes = 0
  for (const change of puts.concat(deletions)) {
    if (batch.length === limits.maxOperations || sizeOf(change) > freeBytes) {
      batch = []
      batches.push(batch)
      freeBytes = limits.maxBytes - requestOverheadBytes
    }
    batch.push(change)
    freeBytes -= sizeOf(change)
  }
  return batches
}

function sizeOf({ key, after = '' }: Change): number {
  return changeOverheadBytes + 2 * key.length + after.length
}
