import { useEffect, useMemo, useState } from 'preact/hooks'
import { parsePointInTime } from '../../base/time/point-in-time.js'
import { type Bytes, bytesOf, excerpt, shown } from '../base/bytes.js'
import { closeDialog, Dialog } from '../base/dialog.js'
import { formatCount, formatCounted } from '../base/format.js'
import { useSettled, useSurroundings } from '../base/hooks.js'
import { DiffView } from '../diff/diff-view.js'
import { ReasonField, useReason } from './reason.js'
import {
  previewRollback,
  type Rollback,
  type RollbackPreview,
  rollBack,
  type Scope,
} from './rollback-store.js'
import {
  describeAction,
  describeFailedUndo,
  describeOutcome,
  describePreview,
  describeRisks,
} from './rollback-text.js'
import { TextField } from './text-field.js'

const maxListedKeys = 100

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
  const [isRunning, setIsRunning] = useState(false)
  const [failure, setFailure] = useState<{ readonly of: Choice; readonly text: string }>()
  const reason = useReason()
  // An unedited folder name keeps its bytes, which may not be text.
  const name = typedFolder === undefined ? folder : bytesOf(typedFolder)
  const request = useMemo(
    () => ({ scope: { name, isKey }, isAll, point: typedPoint, nowMs: Date.now() }),
    [name, isKey, isAll, typedPoint],
  )
  const { preview, problem, reload } = usePreview(request)
  const count = preview?.changes.length ?? 0
  const isReady = count > 0 && !isRunning
  const revert = (undo: Rollback) =>
    rollBack(server, undo).then(
      () => tell('Rollback undone.'),
      (error: Error) => tell(describeFailedUndo(undo, error)),
    )
  const run = async (previewed: RollbackPreview, button: HTMLElement) => {
    setFailure(undefined)
    setIsRunning(true)
    try {
      const seenRevision = isForced ? undefined : previewed.seenRevision
      const outcome = await rollBack(reason.server, { ...previewed, seenRevision })
      const { undo } = outcome
      closeDialog({ currentTarget: button })
      tell(describeOutcome(previewed, outcome), undo && (() => revert(undo)))
    } catch (error) {
      const text = `Rollback failed: ${(error as Error).message}`
      if (!button.isConnected) tell(text)
      setFailure({ of: request, text: `${text}. The preview has been refreshed.` })
      // A repeated Enter must not apply the new preview.
      button.blur()
      reload()
    }
    setIsRunning(false)
  }
  const waiting = typedPoint.trim() === '' ? 'Enter a time or a revision.' : 'Comparing…'
  const summary =
    preview === undefined ? problem === undefined && waiting : describePreview(preview)
  return (
    <Dialog title="Roll back" onClose={onClose}>
      <form class="preview" onSubmit={(event) => event.preventDefault()}>
        <fieldset class="fields" disabled={isRunning}>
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
        </fieldset>
        {[failure?.of === request ? failure.text : undefined, problem].map(
          (text) =>
            text !== undefined && (
              <p key={text} role="alert" class="failure">
                {text}
              </p>
            ),
        )}
        <p role="status">{isRunning ? 'Rolling back…' : summary}</p>
        {preview !== undefined &&
          describeRisks(preview).map((text) => (
            <p key={text} role="alert" class="note">
              {text}
            </p>
          ))}
        {preview !== undefined && <Changes preview={preview} />}
        <div class="actions">
          <ReasonField reason={reason} />
          <button type="button" onClick={closeDialog}>
            {isRunning ? 'Close' : 'Cancel'}
          </button>
          {/* Not a submit button: Enter in a field must not start the rollback. */}
          <button
            type="button"
            class="main"
            aria-disabled={!isReady}
            onClick={({ currentTarget }) => isReady && preview && run(preview, currentTarget)}
          >
            {describeAction(preview?.changes ?? [])}
          </button>
        </div>
      </form>
    </Dialog>
  )
}

function Changes({ preview: { changes, skipped } }: { readonly preview: RollbackPreview }) {
  return (
    <>
      {changes.length > 0 && (
        <DiffView label="Changes to make" count={changes.length} diffAt={(at) => changes[at]} />
      )}
      {skipped.length > 0 && (
        <details class="skipped" open={skipped.length <= 3}>
          <summary>{`${formatCounted(skipped.length, 'key')} attached to a lease will be skipped`}</summary>
          <ul class="mono">
            {skipped.slice(0, maxListedKeys).map((key) => (
              <li key={key}>{excerpt(key, 200)}</li>
            ))}
          </ul>
          {skipped.length > maxListedKeys && (
            <p class="quiet">{`and ${formatCount(skipped.length - maxListedKeys)} more`}</p>
          )}
        </details>
      )}
    </>
  )
}

function CheckField({ label, checked, onChange }: CheckFieldProps) {
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={checked}
        onChange={({ currentTarget }) => onChange(currentTarget.checked)}
      />
      {label}
    </label>
  )
}

interface CheckFieldProps {
  readonly label: string
  readonly checked: boolean
  readonly onChange: (checked: boolean) => void
}

interface Choice {
  readonly scope: Scope
  /** Whether the user has chosen all keys. An empty field alone does not select them. */
  readonly isAll: boolean
  readonly point: string
  /** Fixed, so that a refreshed preview of `15m` has the same target. */
  readonly nowMs: number
}

interface Previewed {
  readonly preview?: RollbackPreview
  readonly problem?: string
}

/** Returns nothing while loading, so that an outdated preview can never be applied. */
function usePreview(request: Choice): Previewed & { reload(): void } {
  const { server } = useSurroundings()
  const [loaded, setLoaded] = useState<Previewed & { readonly request: Choice }>()
  const [round, setRound] = useState(0)
  const settled = useSettled(request)
  useEffect(() => {
    if (settled.point.trim() === '') return undefined
    const outdated = new AbortController()
    const show = (result: Previewed) =>
      outdated.signal.aborted || setLoaded({ ...result, request: settled })
    const load = async () => {
      const point = parsePointInTime(settled.point, settled.nowMs)
      if (settled.scope.isKey && settled.scope.name === '') throw new Error('enter a key')
      if (settled.scope.name === '' && !settled.isAll) {
        throw new Error('enter a folder, or select All keys')
      }
      return previewRollback(server, settled.scope, point, outdated.signal)
    }
    load().then(
      (preview) => show({ preview }),
      (error: Error) => show({ problem: `Cannot roll back: ${error.message}.` }),
    )
    return () => outdated.abort()
  }, [settled, round])
  const reload = () => {
    setLoaded(undefined)
    setRound((last) => last + 1)
  }
  return loaded?.request === request ? { ...loaded, reload } : { reload }
}
