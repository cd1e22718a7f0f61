import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Bytes } from '../base/bytes.js'
import { useSurroundings } from '../base/hooks.js'
import type { Restore } from './restore-dialog.js'

export interface RollbackOpener {
  /** Render this outside any list that updates, so that it stays open. */
  readonly dialog: ComponentChildren
  readonly open: (folder: Bytes, point?: string) => void
  readonly openUndo: (revision: string) => void
  readonly openRestore: (restore: Restore) => void
}

/** Opens the dialogs that roll back, undo or restore a value, which are loaded on demand. */
export function useRollback(): RollbackOpener {
  const { tell } = useSurroundings()
  const [dialog, setDialog] = useState<ComponentChildren>()
  const close = () => setDialog(undefined)
  const fail = () => tell('The dialog could not be loaded. Reload the page and try again.')
  const open = (folder: Bytes, point = '') =>
    import('./rollback-dialog.js').then(
      ({ RollbackDialog }) =>
        setDialog(<RollbackDialog folder={folder} point={point} onClose={close} />),
      fail,
    )
  const openUndo = (revision: string) =>
    import('./undo-dialog.js').then(
      ({ UndoDialog }) =>
        setDialog(<UndoDialog key={revision} revision={Number(revision)} onClose={close} />),
      fail,
    )
  const openRestore = (restore: Restore) =>
    import('./restore-dialog.js').then(
      ({ RestoreDialog }) => setDialog(<RestoreDialog restore={restore} onClose={close} />),
      fail,
    )
  return { dialog, open, openUndo, openRestore }
}

/** The deepest folder that holds all `keys`, or else the key if they are all the same. */
export function folderOf([first = '', ...others]: readonly Bytes[]): Bytes {
  let length = first.length
  for (const key of others) {
    let same = 0
    while (same < length && key[same] === first[same]) same++
    length = same
  }
  const prefix = first.slice(0, length)
  return (
    prefix.slice(0, prefix.lastIndexOf('/') + 1) ||
    (others.every((key) => key === first) ? first : '')
  )
}
