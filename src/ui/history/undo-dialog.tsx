import { defaultUndoReason } from '../../transfer/index.js'
import { excerpt } from '../base/bytes.js'
import { Dialog } from '../base/dialog.js'
import { formatCount, formatCounted } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'
import { overwriteLabel, PreviewForm } from './preview-form.js'
import { describeCounts } from './rollback-text.js'
import { applyUndo, previewUndo, type UndoPreview } from './undo-store.js'
import { usePreview } from './use-preview.js'

const words = { impossible: 'Cannot undo', running: 'Undoing…', failed: 'Undo failed' }

export interface UndoDialogProps {
  readonly revision: number
  readonly onClose: () => void
}

/** Previews and runs the undo of one revision. */
export function UndoDialog({ revision, onClose }: UndoDialogProps) {
  const { tell } = useSurroundings()
  const previewed = usePreview(revision, previewUndo)
  const { preview } = previewed
  const hasConflicts = preview !== undefined && preview.plan.conflicts.length > 0
  const count = preview?.changes.length ?? 0
  const apply = async ({ plan }: UndoPreview, writer: Server) => {
    const written = await applyUndo(writer, plan)
    tell(`Undid revision ${formatCount(revision)} in revision ${formatCount(written)}.`)
  }
  return (
    <Dialog title={`Undo revision ${formatCount(revision)}`} onClose={onClose}>
      <PreviewForm
        words={words}
        previewed={previewed}
        summary={preview === undefined ? 'Comparing…' : describeUndo(preview)}
        warnings={preview === undefined ? [] : describeConflicts(preview)}
        action={count === 0 ? 'Undo' : `Undo ${formatCounted(count, 'change')}`}
        confirmation={hasConflicts ? overwriteLabel : undefined}
        defaultReason={defaultUndoReason(revision)}
        apply={apply}
      />
    </Dialog>
  )
}

function describeUndo({ changes, plan: { unchanged, skipped } }: UndoPreview): string {
  if (changes.length > 0) {
    const rest = unchanged > 0 ? ` · ${formatCount(unchanged)} already undone` : ''
    return `${describeCounts(changes)}${rest}. All other keys stay as they are.`
  }
  if (unchanged > 0) return 'Nothing to undo: the keys already have their previous values.'
  if (skipped.length > 0) return 'Nothing to undo: these keys belong to their clients.'
  return 'Nothing to undo: this revision changed no value.'
}

function describeConflicts({ plan: { conflicts } }: UndoPreview): string[] {
  const [first] = conflicts
  if (first === undefined) return []
  const name = excerpt(first.key, 200)
  if (conflicts.length > 1) {
    const others = formatCounted(conflicts.length - 1, 'other key')
    return [`Conflict: ${name} and ${others} have changed since this revision.`]
  }
  return [
    first.before === undefined
      ? `Conflict: ${name} has been deleted since this revision.`
      : `Conflict: ${name} was changed again in revision ${formatCount(first.before.modRevision)}.`,
  ]
}
