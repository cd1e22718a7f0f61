import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

export interface DialogProps {
  readonly title: string
  readonly children: ComponentChildren
  readonly onClose: () => void
}

/** A modal dialog. Close it with {@link closeDialog}. */
export function Dialog({ title, children, onClose }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const isClosed = useRef(false)
  useLayoutEffect(() => dialog.current?.showModal(), [])
  return (
    <dialog
      ref={dialog}
      aria-label={title}
      // A file input's cancel event bubbles.
      onCancel={(event) => event.target === event.currentTarget && closeDialog(event)}
      onClose={() => {
        if (isClosed.current) return
        isClosed.current = true
        onClose()
        // The previously focused element may have been removed.
        if (document.activeElement === document.body) document.querySelector('main')?.focus()
      }}
    >
      <h2>{title}</h2>
      {children}
    </dialog>
  )
}

/** The browser restores the previous focus. */
export function closeDialog({ currentTarget }: { readonly currentTarget: Element }): void {
  const dialog = currentTarget.closest('dialog')
  dialog?.close()
  // The browser's own event comes a frame later, when the user may have opened the next dialog.
  dialog?.dispatchEvent(new Event('close'))
}
