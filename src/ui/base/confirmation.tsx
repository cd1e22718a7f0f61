import type { ComponentChildren } from 'preact'
import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import { closeDialog, Dialog } from './dialog.js'

export interface Question {
  readonly title: string
  /** What happens if the user confirms. */
  readonly consequence: string
  readonly details?: ComponentChildren
  /** The label of the confirming button. */
  readonly action: string
}

/** Resolves to whether the user confirmed. Resolves to false while another question is open. */
export type Confirm = (question: Question) => Promise<boolean>

/** The confirmation dialog. Cancel has the focus, so that a repeated Enter never confirms. */
export function useConfirmation(): { confirm: Confirm; dialog: ComponentChildren } {
  const [dialog, setDialog] = useState<ComponentChildren>()
  const isOpen = useRef(false)
  const confirm = useCallback<Confirm>(async (question) => {
    if (isOpen.current) return false
    isOpen.current = true
    const isConfirmed = await new Promise<boolean>((resolve) =>
      setDialog(<Confirmation key={question} {...question} onAnswer={resolve} />),
    )
    isOpen.current = false
    setDialog(undefined)
    return isConfirmed
  }, [])
  return { confirm, dialog }
}

function Confirmation(props: Question & { onAnswer(isConfirmed: boolean): void }) {
  const { title, consequence, details, action, onAnswer } = props
  const cancel = () => onAnswer(false)
  // The browser's Back button leaves the view that asked.
  useEffect(() => {
    addEventListener('hashchange', cancel)
    return () => removeEventListener('hashchange', cancel)
  }, [])
  return (
    <Dialog title={title} onClose={cancel}>
      <p role="alert">{consequence}</p>
      {details}
      <div class="actions">
        <button type="button" autofocus onClick={closeDialog}>
          Cancel
        </button>
        <button
          type="button"
          class="danger"
          onClick={(event) => {
            onAnswer(true)
            closeDialog(event)
          }}
        >
          {action}
        </button>
      </div>
    </Dialog>
  )
}
