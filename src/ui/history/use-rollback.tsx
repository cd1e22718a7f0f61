import { type ComponentChildren, Fragment } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { Bytes } from '../base/bytes.js'
import { useSurroundings } from '../base/hooks.js'
import { CallError } from '../base/server.js'
import type { Restore } from './restore-dialog.js'

export interface RollbackOpener {
  /** Render this outside any list that updates, so that it stays open. */
  readonly dialog: ComponentChildren
  readonly open: (folder: Bytes | Promise<Bytes>, point?: string) => void
  readonly openUndo: (revision: string) => void
  readonly openRestore: (restore: Restore) => void
}

/** Opens the dialogs that roll back, undo or restore a value, which are loaded on demand. */
export function useRollback(): RollbackOpener {
  const { tell } = useSurroundings()
  const [dialog, setDialog] = useState<ComponentChildren>()
  const close = () => setDialog(undefined)
  const clicks = useRef(0)
  /** Only the latest click opens its dialog, however long an earlier one takes. */
  const show = async (load: () => Promise<ComponentChildren>) => {
    const click = ++clicks.current
    try {
      const loaded = await load()
      if (click === clicks.current) setDialog(<Fragment key={click}>{loaded}</Fragment>)
    } catch (error) {
      if (error instanceof CallError) tell(`Cannot roll back: ${error.message}.`)
      else tell('The dialog could not be loaded. Reload the page and try again.')
    }
  }
  const open = (folder: Bytes | Promise<Bytes>, point = '') =>
    show(async () => {
      const [{ RollbackDialog }, name] = await Promise.all([import('./rollback-dialog.js'), folder])
      return <RollbackDialog folder={name} point={point} onClose={close} />
    })
  const openUndo = (revision: string) =>
    show(async () => {
      const { UndoDialog } = await import('./undo-dialog.js')
      return <UndoDialog revision={Number(revision)} onClose={close} />
    })
  const openRestore = (restore: Restore) =>
    show(async () => {
      const { RestoreDialog } = await import('./restore-dialog.js')
      return <RestoreDialog restore={restore} onClose={close} />
    })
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
