import { messageOf } from '../../../base/errors/errors.js'
import { transferStoreOf } from '../../../client/stored-entries.js'
import type { InstancesStore } from '../../../settings/deploy/follow-instances.js'
import { defaultUndoReason, prepareAtomicWrite, WriteConflict } from '../../../transfer/index.js'
import type { Finding, UndoCommand } from './find-undo.js'
import type { Change } from './own-change.js'

const doubts = {
  lost: 'instances that crash or are killed do not prove that the change is at fault',
  inconclusive: 'the instance that failed was not seen to work with the stable values',
}

export interface Undone {
  /** The new revision, by the revision that it has undone. */
  readonly revisions: ReadonlyMap<number, number>
  readonly problems: readonly string[]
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
  const undos = new Map<number, UndoCommand>()
  const problems = new Set<string>()
  for (const { undo, diagnosis, halt } of findings) {
    const isCommand = undo !== undefined && 'command' in undo
    if (halt !== undefined && halt !== 'failed') problems.add(`not undone: ${doubts[halt]}`)
    else if (change?.wroteNothing) problems.add('not undone: an import undoes only what it wrote')
    else if (isCommand && change && undo.revision !== change.revision)
      problems.add(`not undone: the bad change is revision ${undo.revision}, not this one`)
    else if (isCommand && diagnosis?.isCertain) undos.set(undo.revision, undo)
    else if (isCommand || diagnosis?.culprit.kind === 'candidates')
      problems.add('not undone: it is uncertain which change is bad')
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
