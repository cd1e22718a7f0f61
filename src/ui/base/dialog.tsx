import type { ComponentChildren } from 'preact'
import { useEffect, useRef } from 'preact/hooks'

export interface DialogProps {
  readonly title: string
  readonly children: ComponentChildren
  readonly onClose: () => void
}

/** A modal dialog. Close it with {@link closeDialog}. */
export function Dialog({ title, children, onClose }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => dialog.current?.showModal(), [])
  return (
    <dialog
      ref={dialog}
      aria-label={title}
      onClose={() => {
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
  currentTarget.closest('dialog')?.close()
}
