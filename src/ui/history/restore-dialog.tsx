import { useEffect, useMemo, useState } from 'preact/hooks'
import { parsePointInTime } from '../../base/point-in-time.js'
import { type Bytes, bytesOf, excerpt, shown } from '../base/bytes.js'
import { closeDialog, Dialog } from '../base/dialog.js'
import { formatCount, formatCounted } from '../base/format.js'
import { useSettled, useSurroundings } from '../base/hooks.js'
import { DiffView } from '../diff/diff-view.js'
import { ReasonField, useReason } from './reason.js'
import { previewRestore, type RestorePreview, restoreFolder } from './restore-store.js'
import { TextField } from './text-field.js'

const maxListedKeys = 100

export interface RestoreDialogProps {
  readonly folder: Bytes
  /** A time or revision, or empty to ask for one. */
  readonly point: string
  readonly onClose: () => void
}

/** Previews and runs the rollback of a folder. */
export function RestoreDialog({ folder, point, onClose }: RestoreDialogProps) {
  const { server, tell } = useSurroundings()
  const [typedFolder, setTypedFolder] = useState<string>()
  const [typedPoint, setTypedPoint] = useState(point)
  const [isRunning, setIsRunning] = useState(false)
  const [failure, setFailure] = useState<{ readonly of: Choice; readonly text: string }>()
  const reason = useReason()
  // An unedited folder name keeps its bytes, which may not be text.
  const prefix = typedFolder === undefined ? folder : bytesOf(typedFolder)
  const request = useMemo(
    () => ({ folder: prefix, point: typedPoint, nowMs: Date.now() }),
    [prefix, typedPoint],
  )
  const { preview, problem, reload } = usePreview(request)
  const count = preview?.changes.length ?? 0
  const isReady = count > 0 && !isRunning
  const run = async (previewed: RestorePreview, button: Element) => {
    setFailure(undefined)
    setIsRunning(true)
    try {
      const undo = await restoreFolder(reason.server, previewed)
      closeDialog({ currentTarget: button })
      tell(describeOutcome(previewed), () =>
        restoreFolder(server, undo).then(
          () => tell('Restore undone.'),
          (error: Error) => tell(`Undo failed: ${error.message}`),
        ),
      )
    } catch (error) {
      const text = `Restore failed: ${(error as Error).message}`
      if (!button.isConnected) tell(text)
      setFailure({ of: request, text: `${text}. The preview has been refreshed.` })
      reload()
    }
    setIsRunning(false)
  }
  const waiting = typedPoint.trim() === '' ? 'Enter a time or a revision.' : 'Comparing…'
  const summary = preview === undefined ? problem === undefined && waiting : describe(preview)
  return (
    <Dialog title="Restore a folder" onClose={onClose}>
      <form class="preview" onSubmit={(event) => event.preventDefault()}>
        <fieldset class="fields" disabled={isRunning}>
          <TextField
            label="Folder or prefix"
            placeholder="all keys"
            value={typedFolder ?? shown(folder)}
            onChange={setTypedFolder}
          />
          <TextField
            label="Time or revision"
            placeholder="15m, 2026-03-01 14:30 or 42"
            value={typedPoint}
            onChange={setTypedPoint}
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
        <p role="status">{isRunning ? 'Restoring…' : summary}</p>
        {preview !== undefined && <Changes preview={preview} />}
        <div class="actions">
          <ReasonField reason={reason} />
          <button type="button" onClick={closeDialog}>
            {isRunning ? 'Close' : 'Cancel'}
          </button>
          {/* Not a submit button: Enter in a field must not start the restore. */}
          <button
            type="button"
            class="main"
            aria-disabled={!isReady}
            onClick={({ currentTarget }) => isReady && preview && run(preview, currentTarget)}
          >
            {count === 0 ? 'Restore' : `Restore ${formatCounted(count, 'key')}`}
          </button>
        </div>
      </form>
    </Dialog>
  )
}

function Changes({ preview: { changes, skipped } }: { readonly preview: RestorePreview }) {
  return (
    <>
      {changes.length > 0 && (
        <DiffView label="Changes to restore" count={changes.length} diffAt={(at) => changes[at]} />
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

function describe({ folder, target, changes }: RestorePreview): string {
  const title = `${folder === '' ? 'All keys' : shown(folder)} back to revision ${formatCount(target)}`
  if (changes.length === 0) return `${title}: nothing to restore.`
  const added = changes.filter(({ before }) => before === undefined).length
  const deleted = changes.filter(({ after }) => after === undefined).length
  const changed = changes.length - added - deleted
  return `${title}: ${formatCount(added)} to add · ${formatCount(changed)} to change · ${formatCount(deleted)} to delete`
}

function describeOutcome({ target, changes, skipped }: RestorePreview): string {
  const restored = `Restored ${formatCounted(changes.length, 'key')} to revision ${formatCount(target)}.`
  if (skipped.length === 0) return restored
  return `${restored} Skipped ${formatCounted(skipped.length, 'leased key')}.`
}

interface Choice {
  readonly folder: Bytes
  readonly point: string
  /** Fixed, so that a refreshed preview of `15m` has the same target. */
  readonly nowMs: number
}

interface Previewed {
  readonly preview?: RestorePreview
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
      return previewRestore(server, settled.folder, point, outdated.signal)
    }
    load().then(
      (preview) => show({ preview }),
      (error: Error) => show({ problem: `Cannot restore: ${error.message}.` }),
    )
    return () => outdated.abort()
  }, [settled, round])
  const reload = () => {
    setLoaded(undefined)
    setRound((last) => last + 1)
  }
  return loaded?.request === request ? { ...loaded, reload } : { reload }
}
