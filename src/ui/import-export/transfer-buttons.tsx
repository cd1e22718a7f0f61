import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Bytes } from '../base/bytes.js'
import { useSurroundings } from '../base/hooks.js'
import { useRollback } from '../history/use-rollback.js'

export interface TransferButtonsProps {
  readonly folder: Bytes
  /** While a key is open, Copy and Rename would seem to apply to it. */
  readonly isKeyOpen: boolean
}

/** Opens the dialogs that work on a whole folder, which are loaded on demand. */
export function TransferButtons({ folder, isKeyOpen }: TransferButtonsProps) {
  const { mayEdit, tell } = useSurroundings()
  const [dialog, setDialog] = useState<ComponentChildren>()
  const rollback = useRollback()
  const onClose = () => setDialog(undefined)
  const fail = () => tell('The dialog could not be loaded. Reload the page and try again.')
  const openExport = async () => {
    const { ExportDialog } = await import('./export-dialog.js')
    setDialog(<ExportDialog folder={folder} onClose={onClose} />)
  }
  const openImport = async () => {
    const { ImportDialog } = await import('./import-dialog.js')
    setDialog(<ImportDialog folder={folder} onClose={onClose} />)
  }
  const openCompare = async () => {
    const { CompareDialog } = await import('../copy/compare-dialog.js')
    setDialog(<CompareDialog folder={folder} onClose={onClose} />)
  }
  const openCopy = async () => {
    const { CopyDialog } = await import('../copy/copy-dialog.js')
    setDialog(<CopyDialog folder={folder} onClose={onClose} />)
  }
  const openRename = async () => {
    const { RenameDialog } = await import('../copy/rename-dialog.js')
    setDialog(<RenameDialog folder={folder} onClose={onClose} />)
  }
  const isFolderOpen = !isKeyOpen && folder.endsWith('/')
  return (
    <div class="transfer">
      <button type="button" onClick={() => openExport().catch(fail)}>
        Export…
      </button>
      {mayEdit && (
        <button type="button" onClick={() => openImport().catch(fail)}>
          Import…
        </button>
      )}
      {mayEdit && (
        <button type="button" onClick={() => rollback.open(folder)}>
          Roll back…
        </button>
      )}
      {isFolderOpen && (
        <button type="button" onClick={() => openCompare().catch(fail)}>
          Compare…
        </button>
      )}
      {isFolderOpen && mayEdit && (
        <button type="button" onClick={() => openCopy().catch(fail)}>
          Copy…
        </button>
      )}
      {isFolderOpen && mayEdit && (
        <button type="button" onClick={() => openRename().catch(fail)}>
          Rename…
        </button>
      )}
      {dialog}
      {rollback.dialog}
    </div>
  )
}
