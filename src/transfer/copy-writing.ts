// Writes a copy or move in one revision, unless its keys have changed since it was planned.

import { belongsToClient } from '../domain/keys/client-keys.js'
import { CopyError } from './copy-error.js'
import type { CopyPlan } from './copy-plan.js'
import { rereadPair, type Side } from './copy-reading.js'
import {
  type Change,
  defaultTransactionLimits,
  fitsOneRevision,
  importBytes,
  type TransactionLimits,
  transactionBytes,
} from './import-plan.js'
import { guardBytes, guardOf, maxGuardedAttempts } from './import-writing.js'
import { RulesLeftError } from './move-rules.js'
import type { ByteString } from './stored-entry.js'
import type { Guard, TransferStore } from './transfer-store.js'
import { quoteKey } from './utf8.js'

export interface PreparedCopy {
  /** False on etcd. */
  readonly canUndo: boolean
  /**
   * Returns the new revision, or the current one if the plan has no changes.
   * @throws CopyError, or the error of a request
   */
  write(): Promise<number>
}

/**
 * Writes nothing, so that a preview can call it.
 * @throws CopyError `needs-force`, `rules-left`, or `too-large` if one revision cannot hold the plan or its undo
 */
export async function prepareCopy(
  store: TransferStore,
  plan: CopyPlan,
  { force }: { readonly force: boolean },
): Promise<PreparedCopy> {
  const atomicLimits = await store.readAtomicLimits()
  checkSize(plan, atomicLimits)
  if (plan.risk !== undefined && !force) throw new CopyError('needs-force', plan.risk)
  if (plan.leftRules.length > 0) throw new RulesLeftError(plan.leftRules)
  return { canUndo: atomicLimits !== undefined, write: () => write(store, plan, atomicLimits) }
}

function checkSize({ changes, mode }: CopyPlan, atomicLimits: TransactionLimits | undefined): void {
  const { maxOperations, maxBytes } = atomicLimits ?? defaultTransactionLimits
  const undo = changes.map(({ key, before }): Change => ({ key, before, after: before?.value }))
  const fits = atomicLimits
    ? [changes, undo].every((each) => fitsOneRevision(each, undefined, atomicLimits))
    : changes.length <= maxOperations && transactionBytes(changes) <= maxBytes
  if (fits) return
  const excess =
    changes.length > maxOperations
      ? `holds up to ${maxOperations} changes, but this needs ${changes.length}${mode === 'move' ? ', two for each key' : ''}`
      : `holds up to ${maxBytes} bytes, which the new or the replaced values exceed`
  throw new CopyError('too-large', `one revision ${excess}`)
}

/**
 * A guard for a prefix misses deletions, and fails for keys that are not selected or belong to
 * clients. So each attempt reads both sides again, and the last one guards only single keys.
 */
async function write(
  store: TransferStore,
  plan: CopyPlan,
  atomicLimits: TransactionLimits | undefined,
): Promise<number> {
  for (let attempt = 0; attempt <= maxGuardedAttempts; attempt++) {
    const revision = await requireUnchanged(store, plan)
    if (plan.changes.length === 0) return revision
    const prefixes = attempt < maxGuardedAttempts && !plan.isKey ? prefixesOf(plan) : []
    const ranges = prefixes.map((prefix) => ({ prefix, revision }))
    const written = await send(store, plan, ranges, atomicLimits).catch((error: unknown) => {
      throw explain(store, plan, error)
    })
    if (written !== undefined) return written
  }
  await requireUnchanged(store, plan)
  throw new CopyError('conflict', 'another client keeps changing the keys')
}

/** The one in which a new key matters most comes first. */
function prefixesOf({ source, destination, mode }: CopyPlan): ByteString[] {
  return mode === 'prune' ? [destination, source] : [source, destination]
}

/** Uses the request's spare room to guard the keys that it does not write. */
function send(
  store: TransferStore,
  { changes, sources, destinations }: CopyPlan,
  ranges: readonly Guard[],
  atomicLimits: TransactionLimits | undefined,
): Promise<number | undefined> {
  const { maxOperations, maxBytes } = atomicLimits ?? defaultTransactionLimits
  const written = new Set(changes.map(({ key }) => key))
  const read = [...sources.values(), ...destinations.values()].filter(
    (entry) => !written.has(entry.key) && !belongsToClient(entry),
  )
  // `Keys.Import` guards the keys that it writes, and takes one guard for a prefix.
  const guards = atomicLimits ? [] : changes.map(guardOf)
  let bytes = atomicLimits ? importBytes(changes) : transactionBytes(changes)
  for (const guard of (atomicLimits ? ranges.slice(0, 1) : ranges).concat(read)) {
    bytes += guardBytes(guard)
    if (guards.length === maxOperations || bytes > maxBytes) break
    guards.push(guard)
  }
  return atomicLimits ? store.import(changes, guards) : store.transact(changes, guards)
}

/** Returns the revision at which the keys are still as planned. */
async function requireUnchanged(store: TransferStore, plan: CopyPlan): Promise<number> {
  const now = await rereadPair(store, plan)
  const written = new Set(plan.changes.map(({ key }) => key))
  const changedKey = (planned: Side, current: Side) =>
    [...planned, ...current].find(
      ([name, entry]) =>
        planned.get(name)?.modRevision !== current.get(name)?.modRevision &&
        (written.has(entry.key) || !belongsToClient(entry)),
    )?.[1].key
  const key =
    changedKey(plan.sources, now.sources) ?? changedKey(plan.destinations, now.destinations)
  if (key === undefined) return now.revision
  throw new CopyError('conflict', `another client changed ${quoteKey(key)} meanwhile`)
}

function explain(store: TransferStore, plan: CopyPlan, error: unknown): unknown {
  const kind = store.kindOf(error)
  if (kind === 'too-large')
    return new CopyError(kind, "the changes exceed the server's limits", { cause: error })
  if (kind !== 'denied') return error
  const names = plan.mode === 'move' ? [plan.source, plan.destination] : [plan.destination]
  const message = `permission denied: this user needs write access to ${names.map((name) => quoteKey(name)).join(' and ')}`
  return new CopyError(kind, message, { cause: error })
}
