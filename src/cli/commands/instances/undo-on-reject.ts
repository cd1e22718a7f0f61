import { messageOf } from '../../../base/errors/errors.js'
import type { InstancesStore } from '../../../client/rollout/follow-instances.js'
import { transferStoreOf } from '../../../client/stored-entries.js'
import { defaultUndoReason, prepareAtomicWrite, WriteConflict } from '../../../transfer/index.js'
import type { Finding, UndoCommand } from './find-undo.js'

export interface Undone {
  /** The new revision, by the revision that it has undone. */
  readonly revisions: ReadonlyMap<number, number>
  readonly problems: readonly string[]
}

/**
 * Undoes each culprit that is certain, as a whole or not at all.
 * @param only the revision of a deploy, which must not undo that of another
 */
export async function undoRejected(
  store: InstancesStore,
  findings: readonly Finding[],
  only: number | undefined,
): Promise<Undone> {
  const undos = new Map<number, UndoCommand>()
  const problems = new Set<string>()
  for (const { undo, diagnosis } of findings) {
    const isCommand = undo !== undefined && 'command' in undo
    if (isCommand && undo.revision !== (only ?? undo.revision))
      problems.add(`not undone: the cause is revision ${undo.revision}, not this change`)
    else if (isCommand && diagnosis?.isCertain) undos.set(undo.revision, undo)
    else if (isCommand || diagnosis?.culprit.kind === 'candidates')
      problems.add('not undone: the cause is not certain')
    else problems.add('not undone: no single undo is available')
  }
  const revisions = new Map<number, number>()
  for (const [revision, undo] of undos) {
    const written = await apply(store, undo)
    if (typeof written === 'number') revisions.set(revision, written)
    else problems.add(written)
  }
  return { revisions, problems: [...problems] }
}

/** Returns the new revision, or the problem. */
async function apply(
  store: InstancesStore,
  { revision, plan: { changes, conflicts, unchanged } }: UndoCommand,
): Promise<number | string> {
  const conflict = `not undone: a key of revision ${revision} has been written since`
  const isIntact = changes.every(({ before }) => (before?.modRevision ?? revision) === revision)
  if (!isIntact || conflicts.length > 0 || unchanged > 0 || changes.length === 0) return conflict
  const transfer = transferStoreOf(store, defaultUndoReason(revision))
  try {
    const write = await prepareAtomicWrite(transfer, changes)
    return await write()
  } catch (error) {
    if (error instanceof WriteConflict) return conflict
    const outcome =
      transfer.kindOf(error) === 'unknown' ? 'may or may not be undone' : 'is not undone'
    return `revision ${revision} ${outcome}: ${messageOf(error)}`
  }
}
