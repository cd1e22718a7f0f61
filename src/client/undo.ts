// Undoes one revision, for `client.undo` and `metastore undo`.

import { fromByteString, toByteString } from '../base/encoding/bytes.js'
import { quote } from '../base/encoding/quoting.js'
import { MetastoreError } from '../base/errors/errors.js'
import { prepareAtomicWrite, WriteConflict } from '../transfer/import-writing.js'
import type { ByteString } from '../transfer/stored-entry.js'
import { defaultUndoReason, UndoError, type UndoPlan } from '../transfer/undo-plan.js'
import type { ClientContext } from './context.js'
import { importStoreOf, keyOf, typeOf } from './copy.js'
import type { KeyDifference } from './history.js'
import { type ImportStore, transferStoreOf } from './stored-entries.js'
import { readUndoPlan } from './undo-reading.js'
import { checkOptions } from './values.js'
import type { ReasonOptions } from './writes.js'

export interface UndoOptions extends ReasonOptions {
  /** Overwrites later changes to the keys. Without it, they cause `rollback-conflict`. */
  readonly force?: boolean | undefined
  /** Returns the result without writing anything, even if there are conflicts. */
  readonly dryRun?: boolean | undefined
}

export interface UndoResult {
  /** What the undo does to each key, in byte order of the keys. */
  readonly changes: Pick<KeyDifference<unknown>, 'type' | 'key'>[]
  /** The keys among `changes` that were changed again after the revision. */
  readonly conflicts: string[]
  /** The keys that are leased, or hold consumer offsets or rollout state. */
  readonly skippedKeys: string[]
  /** The new revision. Undefined if nothing was written. */
  readonly revision: number | undefined
}

/** How often a forced undo plans and writes, while other clients keep changing the keys. */
const maxForcedAttempts = 5

interface UndoWrite {
  readonly revision: number
  readonly reason: string | undefined
  readonly force: boolean
  /** The keys of the revision must start with it. */
  readonly namespace?: ByteString
}

/**
 * Returns the plan that was applied, and its revision unless it was empty.
 * @throws WriteConflict
 */
export async function writeUndo(
  store: ImportStore,
  first: UndoPlan,
  { revision, reason, force, namespace }: UndoWrite,
): Promise<{ plan: UndoPlan; written?: number }> {
  const transfer = transferStoreOf(store, reason || defaultUndoReason(revision))
  let plan = first
  for (let attempt = 1; plan.changes.length > 0; attempt++) {
    const apply = await prepareAtomicWrite(transfer, plan.changes)
    try {
      return { plan, written: await apply() }
    } catch (error) {
      if (!(error instanceof WriteConflict) || !force || attempt === maxForcedAttempts) throw error
    }
    plan = await readUndoPlan(store, revision, namespace)
  }
  return { plan }
}

export async function undo(
  context: ClientContext<unknown>,
  revision: number,
  options: UndoOptions,
): Promise<UndoResult> {
  checkOptions(options, 'force', 'dryRun', 'reason', 'signal')
  if (typeof revision !== 'number') {
    throw new TypeError(`the revision must be a number, but its type is ${typeof revision}`)
  }
  if (!Number.isSafeInteger(revision) || revision < 1) {
    throw new TypeError('the revision must be a positive integer')
  }
  const { force = false, dryRun, reason } = options
  const store = importStoreOf(context, options)
  const namespace = toByteString(context.keys.encode(''))
  try {
    const plan = await readUndoPlan(store, revision, namespace)
    if (dryRun) return resultOf(context, { plan })
    if (plan.conflicts[0] && !force) throw new WriteConflict(plan.conflicts[0].key)
    return resultOf(context, await writeUndo(store, plan, { revision, reason, force, namespace }))
  } catch (error) {
    if (error instanceof UndoError) throw new MetastoreError('invalid-revision', error.message)
    if (!(error instanceof WriteConflict)) throw error
    const name = error.key ? quote(context.keys.decode(fromByteString(error.key))) : 'a key'
    const advice = force
      ? 'another client keeps changing it'
      : 'pass { force: true } to overwrite it'
    const message = `${name} changed after revision ${revision}, so nothing was undone; ${advice}`
    throw new MetastoreError('rollback-conflict', message)
  }
}

function resultOf(
  context: ClientContext<unknown>,
  { plan, written }: { plan: UndoPlan; written?: number },
): UndoResult {
  return {
    changes: plan.changes.map(({ key, before, after }) => ({
      type: typeOf(before, after),
      key: keyOf(context, key),
    })),
    conflicts: plan.conflicts.map(({ key }) => keyOf(context, key)),
    skippedKeys: plan.skipped.map((key) => keyOf(context, key)),
    revision: written,
  }
}
