import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { formatCount, formatCounted } from '../base/format.js'
import { type Surroundings, useLoaded, useSurroundings } from '../base/hooks.js'
import { useLeaveGuard } from '../base/unsaved.js'
import { useDrafts } from './drafts.js'
import type { Versions } from './key-store.js'

/** Shows in every view that there are drafts, guards them, and follows their unconfirmed saves. */
export function DraftsButton({ isHidden }: { readonly isHidden: boolean }) {
  const surroundings = useSurroundings()
  const { server, revision } = surroundings
  const drafts = useDrafts()
  const { open, dialog } = useDraftsDialog()
  useLeaveGuard([...drafts.all.keys()])
  const hasUnchecked = [...drafts.unconfirmed.values()].some(({ isChecked }) => !isChecked)
  useLoaded(
    async () => tellSaved(surroundings, await drafts.confirm(server)),
    [server, hasUnchecked],
    revision,
  )
  return (
    <>
      {drafts.all.size > 0 && !isHidden && (
        <button type="button" class="drafts" title="Review your drafts" onClick={open}>
          {formatCounted(drafts.all.size, 'draft')}
        </button>
      )}
      {!isHidden && dialog}
    </>
  )
}

/** Opens the dialog that saves all drafts, which is loaded on demand. */
export function useDraftsDialog(): { open(): void; dialog: ComponentChildren } {
  const surroundings = useSurroundings()
  const [dialog, setDialog] = useState<ComponentChildren>()
  const open = () =>
    import('./drafts-dialog.js').then(
      ({ DraftsDialog }) =>
        setDialog(
          <DraftsDialog
            onSaved={(saved) => tellSaved(surroundings, saved)}
            onClose={() => setDialog(undefined)}
          />,
        ),
      () => surroundings.tell('The dialog could not be loaded. Check the connection.'),
    )
  return { open, dialog }
}

function tellSaved({ server, tell }: Surroundings, saved: Versions): void {
  const [revision, ...others] = new Set([...saved.values()].map((each) => each.modRevision))
  if (revision === undefined) return
  const keys = formatCounted(saved.size, 'key')
  const undo = async () => {
    try {
      const { undoAtOnce } = await import('../history/undo-store.js')
      await undoAtOnce(server, Number(revision))
      tell('Save undone.')
    } catch (error) {
      tell(`Undo failed: ${(error as Error).message}.`)
    }
  }
  if (others.length > 0) tell(`Saved ${keys}.`)
  else tell(`Saved ${keys} in revision ${formatCount(revision)}.`, undo)
}
