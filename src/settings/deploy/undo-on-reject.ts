import { transferStoreOf } from '../../client/stored-entries.js'
import { defaultUndoReason, prepareAtomicWrite, WriteConflict } from '../../transfer/index.js'
import type { Finding, PlannedUndo } from './find-undo.js'
import type { InstancesStore } from './follow-instances.js'
import type { Change } from './own-change.js'

/** Why a rejected change was not undone. */
export type NotUndone =
  /** The trial halted for this cause, which does not prove that the change is bad. */
  | { readonly kind: 'lost' | 'inconclusive' }
  | { readonly kind: 'wrote-nothing' | 'uncertain' | 'no-single-undo' }
  /** The bad change is not the deploy's own. */
  | { readonly kind: 'other-change'; readonly revision: number }
  /** A key of the revision has been written since. */
  | { readonly kind: 'conflict'; readonly revision: number }
  | {
      readonly kind: 'write-failed' | 'outcome-unknown'
      readonly revision: number
      readonly error: unknown
    }

export interface Undone {
  /** The new revision, by the revision that it has undone. */
  readonly revisions: ReadonlyMap<number, number>
  readonly problems: readonly NotUndone[]
}

/**
 * Undoes each culprit that is certain, as a whole or not at all.
 * @param change that of a deploy, which must not undo that of another
 */
export async function undoRejected(
  store: InstancesStore,
  findings: readonly Finding[],
  change: Change | undefined,
): Promise<Undone> {
  const undos = new Map<number, PlannedUndo>()
  const problems: NotUndone[] = []
  for (const finding of findings) {
    const decision = decideUndo(finding, change)
    if (decision.kind === 'planned') undos.set(decision.revision, decision)
    else problems.push(decision)
  }
  const revisions = new Map<number, number>()
  for (const [revision, undo] of undos) {
    const written = await apply(store, undo, change?.replacedNoEdit ?? false)
    if (typeof written === 'number') revisions.set(revision, written)
    else problems.push(written)
  }
  return { revisions, problems }
}

function decideUndo(
  { undo, diagnosis, halt }: Finding,
  change: Change | undefined,
): PlannedUndo | NotUndone {
  if (halt !== undefined && halt !== 'failed') return { kind: halt }
  if (change?.wroteNothing) return { kind: 'wrote-nothing' }
  if (undo?.kind !== 'planned') {
    return { kind: diagnosis?.culprit.kind === 'candidates' ? 'uncertain' : 'no-single-undo' }
  }
  if (change && undo.revision !== change.revision) {
    return { kind: 'other-change', revision: undo.revision }
  }
  return diagnosis?.isCertain ? undo : { kind: 'uncertain' }
}

/** Returns the new revision, or the problem. */
async function apply(
  store: InstancesStore,
  { revision, plan: { changes, conflicts, unchanged } }: PlannedUndo,
  isImport: boolean,
): Promise<number | NotUndone> {
  const conflict: NotUndone = { kind: 'conflict', revision }
  const isIntact = changes.every(({ before }) => (before?.modRevision ?? revision) === revision)
  if (!isIntact || conflicts.length > 0 || unchanged > 0 || changes.length === 0) return conflict
  const transfer = transferStoreOf(store, defaultUndoReason(revision))
  try {
    const write = await prepareAtomicWrite(transfer, changes, { isImport })
    return await write()
  } catch (error) {
    if (error instanceof WriteConflict) return conflict
    const kind = transfer.kindOf(error) === 'unknown' ? 'outcome-unknown' : 'write-failed'
    return { kind, revision, error }
  }
}
