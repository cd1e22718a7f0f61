import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Bytes } from '../base/bytes.js'
import { useSurroundings } from '../base/hooks.js'
import { useRollback } from '../history/use-rollback.js'

/** Opens the export, import and rollback dialogs, which are loaded on demand. */
export function TransferButtons({ folder }: { readonly folder: Bytes }) {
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
      {dialog}
      {rollback.dialog}
    </div>
  )
}
