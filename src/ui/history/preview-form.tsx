import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Bytes } from '../base/bytes.js'
import { closeDialog } from '../base/dialog.js'
import { useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'
import { DiffView, type KeyDiff } from '../diff/diff-view.js'
import { CheckField } from './check-field.js'
import { ReasonField, useReason } from './reason.js'
import { SkippedKeys } from './skipped-keys.js'
import type { Previewed } from './use-preview.js'
import { useViolation } from './use-violation.js'

interface PlannedChanges {
  readonly changes: readonly KeyDiff[]
  readonly skipped: readonly Bytes[]
}

export const overwriteLabel: string = 'Overwrite the later changes'

export interface PreviewFormProps<Preview> {
  /** How the operation's messages start. */
  readonly words: Readonly<Record<'impossible' | 'running' | 'failed', string>>
  readonly previewed: Previewed<Preview>
  /** The inputs that select what to preview. */
  readonly fields?: ComponentChildren
  readonly summary: string
  readonly warnings: readonly string[]
  /** Shown below the warnings. */
  readonly children?: ComponentChildren
  /** The label of the button that applies the preview. */
  readonly action: string
  /** Recorded if the user gives no reason. */
  readonly defaultReason?: string
  /** The label of a checkbox that the user must tick first. */
  readonly confirmation?: string | undefined
  readonly isReadOnly?: boolean
  /** Whether the key is written with a lease, and so is not checked as a setting. */
  readonly isLeased?: (key: Bytes) => boolean
  /** Shown while a schema rejects the preview. */
  readonly schemas?: ComponentChildren
  /** `writer` sends the reason. After a rejection, the form stays open with a new preview. */
  readonly apply: (preview: Preview, writer: Server) => Promise<void>
}

/** The body of the dialogs that write one revision: a preview, a reason, and the button that applies it. */
export function PreviewForm<Preview extends PlannedChanges>(props: PreviewFormProps<Preview>) {
  const { words, fields, summary, warnings, children, action, confirmation, apply } = props
  const { request, preview, error, reload } = props.previewed
  const { tell } = useSurroundings()
  const [isRunning, setIsRunning] = useState(false)
  const [failure, setFailure] = useState<{ readonly of: unknown; readonly text: string }>()
  // A confirmation holds only for the preview that the user saw.
  const [confirmed, setConfirmed] = useState<Preview>()
  const reason = useReason(props.defaultReason)
  const changes = preview?.changes ?? []
  const violation = useViolation(preview?.changes, props.isLeased)
  const obstacle = error?.message ?? violation
  const isAllowed = !props.isReadOnly && (confirmation === undefined || confirmed === preview)
  const isReady = changes.length > 0 && !isRunning && isAllowed && obstacle === undefined
  const run = async (previewed: Preview, button: HTMLElement) => {
    setFailure(undefined)
    setIsRunning(true)
    try {
      await apply(previewed, reason.server)
      closeDialog({ currentTarget: button })
    } catch (error) {
      const text = `${words.failed}: ${(error as Error).message}`
      if (!button.isConnected) tell(text)
      setFailure({ of: request, text: `${text}. The preview has been refreshed.` })
      // A repeated Enter must not apply the new preview.
      button.blur()
      reload()
    }
    setIsRunning(false)
  }
  const problems = [
    failure !== undefined && failure.of === request && failure.text,
    obstacle !== undefined && `${words.impossible}: ${obstacle}.`,
  ].filter((text) => text !== false)
  return (
    <form class="preview" onSubmit={(event) => event.preventDefault()}>
      {fields !== undefined && (
        <fieldset class="fields" disabled={isRunning}>
          {fields}
        </fieldset>
      )}
      {problems.map((text) => (
        <p key={text} role="alert" class="failure">
          {text}
        </p>
      ))}
      <p role="status">{isRunning ? words.running : error === undefined && summary}</p>
      {warnings.map((text) => (
        <p key={text} role="alert" class="note">
          {text}
        </p>
      ))}
      {violation !== undefined && props.schemas}
      {children}
      {confirmation !== undefined && (
        <CheckField
          label={confirmation}
          checked={confirmed === preview}
          onChange={(isChecked) => setConfirmed(isChecked ? preview : undefined)}
        />
      )}
      {changes.length > 0 && (
        <DiffView label="Changes to make" count={changes.length} diffAt={(at) => changes[at]} />
      )}
      <SkippedKeys skipped={preview?.skipped ?? []} />
      <div class="actions">
        <ReasonField reason={reason} />
        <button type="button" onClick={closeDialog}>
          {isRunning ? 'Close' : 'Cancel'}
        </button>
        {/* Not a submit button: Enter in a field must not start the write. */}
        <button
          type="button"
          class="main"
          aria-disabled={!isReady}
          onClick={({ currentTarget }) => isReady && preview && run(preview, currentTarget)}
        >
          {action}
        </button>
      </div>
    </form>
  )
}
