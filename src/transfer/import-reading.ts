import { type FirstKeys, withoutEmptySpans } from './empty-spans.js'
import type { ImportFile } from './import-file.js'
import { fitsOneRevision, type ImportPlan, type TransactionLimits } from './import-plan.js'
import type { ByteString, StoredEntry } from './stored-entry.js'
import { readKeys, type StoredPage, type TransferStore } from './transfer-store.js'

interface ReadOptions {
  /** Without it only the file's keys are read, which needs no permission for the whole folder. */
  readonly prefix: ByteString | undefined
  readonly limits: TransactionLimits
  readonly onProgress?: (comparedKeys: number) => void
}

/** Reads the entries that a file is compared with. */
export async function readCurrent(
  store: TransferStore,
  file: ImportFile,
  { prefix, limits, onProgress }: ReadOptions,
): Promise<StoredPage> {
  const total = file.entries.length
  const keys = prefix === undefined ? await keysToRead(store, file, limits) : []
  const pages = prefix === undefined ? readKeys(store, keys, limits) : store.readPrefix(prefix)
  const entries: StoredEntry[] = []
  let revision = 0
  let pageCount = 0
  for await (const page of pages) {
    for (const entry of page.entries) entries.push(entry)
    revision = page.revision
    const unread = keys.length - ++pageCount * limits.maxOperations
    onProgress?.(Math.min(prefix === undefined ? total - unread : entries.length, total))
  }
  return { entries, revision }
}

/** The file's keys that may exist. One is read in any case, for the revision. */
async function keysToRead(
  store: TransferStore,
  { entries }: ImportFile,
  limits: TransactionLimits,
): Promise<ByteString[]> {
  const possible = await withoutEmptySpans(entries, firstKeysOf(store), limits)
  return (possible.length > 0 ? possible : entries.slice(0, 1)).map(({ key }) => key)
}

export function firstKeysOf(store: TransferStore): FirstKeys {
  return async (ranges) => {
    try {
      return (await store.read(ranges)).entries
    } catch (error) {
      if (['denied', 'too-large'].includes(store.kindOf(error))) return undefined
      throw error
    }
  }
}

export type Atomicity =
  /** `atomicLimits` is set if the plan needs a `Keys.Import` request. */
  | { readonly isAtomic: true; readonly atomicLimits?: TransactionLimits }
  | {
      readonly isAtomic: false
      readonly exceeded: TransactionLimits | undefined
      /** Stored keys change or are deleted, so services would see a mix of old and new values. */
      readonly needsConsent: boolean
    }

/** Finds out whether one revision holds a plan, together with a guard for `prefix`. */
export async function readAtomicity(
  store: TransferStore,
  { changes, batches }: ImportPlan,
  prefix: ByteString | undefined,
): Promise<Atomicity> {
  if (batches.length <= 1) return { isAtomic: true }
  const limits = await store.readAtomicLimits()
  return limits && fitsOneRevision(changes, prefix, limits)
    ? { isAtomic: true, atomicLimits: limits }
    : { isAtomic: false, exceeded: limits, needsConsent: changes.some(({ before }) => before) }
}
