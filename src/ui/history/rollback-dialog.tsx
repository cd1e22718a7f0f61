import { useMemo, useState } from 'preact/hooks'
import { type Bytes, bytesOf, shown } from '../base/bytes.js'
import { Dialog } from '../base/dialog.js'
import { useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'
import { CheckField } from './check-field.js'
import { PreviewForm } from './preview-form.js'
import {
  previewRollback,
  type Rollback,
  type RollbackPreview,
  rollBack,
  type Scope,
} from './rollback-store.js'
import {
  describeAction,
  describeOutcome,
  describePreview,
  describeRisks,
  rollbackWords,
} from './rollback-text.js'
import { TextField } from './text-field.js'
import { parseTarget } from './typed-time.js'
import { undoAtOnce } from './undo-store.js'
import { usePreview } from './use-preview.js'

export interface RollbackDialogProps {
  readonly folder: Bytes
  /** A time or revision, or empty to ask for one. */
  readonly point: string
  readonly onClose: () => void
}

/** Previews and runs the rollback of a folder or a key. */
export function RollbackDialog({ folder, point, onClose }: RollbackDialogProps) {
  const { server, tell } = useSurroundings()
  const [typedFolder, setTypedFolder] = useState<string>()
  const [typedPoint, setTypedPoint] = useState(point)
  const [isKey, setIsKey] = useState(false)
  const [isAll, setIsAll] = useState(false)
  const [isForced, setIsForced] = useState(false)
  // An unedited folder name keeps its bytes, which may not be text.
  const name = typedFolder === undefined ? folder : bytesOf(typedFolder)
  const request = useMemo(
    () => ({ scope: { name, isKey }, isAll, point: typedPoint, nowMs: Date.now() }),
    [name, isKey, isAll, typedPoint],
  )
  const previewed = usePreview(request, loadPreview)
  const { preview } = previewed
  // A rollback takes more keys than an undo, but fails if any key in its range has changed since.
  const revert = (undo: Rollback) =>
    rollBack(server, undo)
      .catch(() => undoAtOnce(server, Number(undo.seenRevision)))
      .then(
        () => tell('Rollback undone.'),
        (error: Error) => tell(`Undo failed: ${error.message}.`),
      )
  const apply = async (shownPreview: RollbackPreview, writer: Server) => {
    const seenRevision = isForced ? undefined : shownPreview.seenRevision
    const outcome = await rollBack(writer, { ...shownPreview, seenRevision })
    const { undo } = outcome
    tell(describeOutcome(shownPreview, outcome), undo && (() => revert(undo)))
  }
  const waiting = typedPoint.trim() === '' ? 'Enter a time or a revision.' : 'Comparing…'
  return (
    <Dialog title="Roll back" onClose={onClose}>
      <PreviewForm
        words={rollbackWords}
        previewed={previewed}
        summary={preview === undefined ? waiting : describePreview(preview)}
        warnings={preview === undefined ? [] : describeRisks(preview)}
        action={describeAction(preview?.changes ?? [])}
        apply={apply}
        fields={
          <>
            <TextField
              label={isKey ? 'Key' : 'Folder or prefix'}
              placeholder=""
              value={typedFolder ?? shown(folder)}
              onChange={setTypedFolder}
            />
            <TextField
              label="Time or revision"
              placeholder="15m, 2026-03-01 14:30 or 42"
              value={typedPoint}
              onChange={setTypedPoint}
            />
            {name === '' && !isKey && (
              <CheckField label="All keys" checked={isAll} onChange={setIsAll} />
            )}
            <CheckField label="Single key, not a prefix" checked={isKey} onChange={setIsKey} />
            <CheckField
              label="Force: also roll back changes made after this preview"
              checked={isForced}
              onChange={setIsForced}
            />
          </>
        }
      />
    </Dialog>
  )
}

interface Choice {
  readonly scope: Scope
  /** Whether the user has chosen all keys. An empty field alone does not select them. */
  readonly isAll: boolean
  readonly point: string
  /** Fixed, so that a refreshed preview of `15m` has the same target. */
  readonly nowMs: number
}

async function loadPreview(server: Server, choice: Choice, signal: AbortSignal) {
  const { scope, isAll, nowMs } = choice
  if (choice.point.trim() === '') return undefined
  const point = parseTarget(choice.point, nowMs)
  if (scope.isKey && scope.name === '') throw new Error('enter a key')
  if (scope.name === '' && !isAll) throw new Error('enter a folder, or select All keys')
  return previewRollback(server, scope, point, signal)
}
