import { useLayoutEffect, useMemo } from 'preact/hooks'
import { type Bytes, bytesOf, shown, shownValue } from '../base/bytes.js'
import { formatBytes } from '../base/format.js'
import { useSettled, useSurroundings } from '../base/hooks.js'
import { SecretsBar, useSecrets } from '../diff/secrets.js'
import { differOnlyInWhitespace } from '../diff/whitespace.js'
import { type Reason, ReasonField } from '../history/reason.js'
import { useDrafts } from './drafts.js'
import { useDraftsDialog } from './drafts-button.js'
import { languageOf, tidied } from './format.js'
import { LazyEditor } from './lazy-editor.js'
import { UnconfirmedSave, Violation } from './save-notice.js'
import { type DraftOptions, useDraft } from './use-draft.js'

/** The value editor. On a conflict it also shows a diff, and stays editable. */
export function Value(props: DraftOptions & { readonly isInView: boolean }) {
  const { name, latest, reason } = props
  const { mayEdit } = useSurroundings()
  const draft = useDraft(props)
  const { current, text, isEdited, isOvertaken } = draft
  // Parsing a large value on every keystroke would slow down typing.
  const settled = useSettled(text ?? '')
  const isUntidy = useMemo(() => tidied(settled) !== undefined, [settled])
  const language = useMemo(() => languageOf(current ?? ''), [current])
  const isNew = latest.modRevision === '0'
  const stored = { before: undefined, after: isNew ? undefined : latest.value }
  const secrets = useSecrets(name, stored, props.isInView)
  const masked = secrets.isMasked ? shownValue(secrets.after ?? '') : undefined
  // A draft from an earlier visit is masked like a stored value, but not what is being typed.
  const kept = useMemo(() => (isEdited ? text : undefined), [name, props.isInView])
  const keptValue = useMemo(() => (kept === undefined ? undefined : bytesOf(kept)), [kept])
  const keptSecrets = useSecrets(name, { before: undefined, after: keptValue }, props.isInView)
  // Overwriting another client's change takes its own button.
  const maySave = mayEdit && props.isInView && (isEdited || isNew) && !isOvertaken
  useSaveShortcut(maySave ? draft.save : undefined)
  if (isEdited && text === kept && keptSecrets.isMasked) {
    return (
      <div class="value">
        <SecretsBar secrets={keptSecrets} />
        <pre class="editor">{shownValue(keptSecrets.after ?? '')}</pre>
        <p class="hint">This is your unsaved draft. Reveal it to edit or save it.</p>
      </div>
    )
  }
  // A mask is never put into the editor, so it cannot be saved.
  if (text === undefined || (masked !== undefined && !isEdited)) {
    return (
      <div class="value">
        <SecretsBar secrets={secrets} />
        <ReadOnly value={latest.value} masked={masked} reason={reason} />
      </div>
    )
  }
  if (isNew && !mayEdit && !isEdited) return null
  const subject = isOvertaken ? 'Diff between your value and the current value' : 'Value'
  const saveTitle = isNew ? 'Create' : 'Save'
  return (
    <div class={isOvertaken ? 'value overtaken' : 'value'}>
      {(!isEdited || (isOvertaken && secrets.isMasked)) && <SecretsBar secrets={secrets} />}
      {isOvertaken && (
        <p role="alert">
          <strong>{describeConflict(draft)}</strong> Your value is shown in green and the current
          value in red. Nothing is overwritten until you choose.
          {differOnlyInWhitespace(current, text) && ' Only whitespace or line ends differ.'}
        </p>
      )}
      <LazyEditor
        label={`${subject} of ${shown(name)}`}
        text={text}
        original={isOvertaken ? (masked ?? current ?? shown(latest.value)) : undefined}
        baseRevision={draft.baseRevision}
        language={language}
        onChange={mayEdit ? draft.change : undefined}
      />
      {draft.violation !== undefined && <Violation name={name} message={draft.violation} />}
      {draft.unconfirmed !== undefined && !isOvertaken && (
        <UnconfirmedSave isChecked={draft.unconfirmed.isChecked} />
      )}
      {mayEdit && (
        <div class="actions">
          <ReasonField reason={reason} label={isNew ? 'Reason' : 'Reason for saving or deleting'} />
          {isUntidy && <Action title="Format" run={() => draft.change(tidied(text) ?? text)} />}
          {draft.isSaving && <span class="quiet">Saving…</span>}
          {/* It could not call back a write that is on its way. */}
          {isEdited && !draft.isSaving && (
            <Action title={isOvertaken ? 'Discard my changes' : 'Discard'} run={draft.discard} />
          )}
          <SaveAll isOffered={isEdited && !draft.isSaving} />
          {(isEdited || isNew) && (
            // A new button, so that a repeated Enter on Save cannot choose Overwrite.
            <Action
              key={isOvertaken}
              title={isOvertaken ? 'Overwrite' : saveTitle}
              isMain
              run={draft.save}
            />
          )}
        </div>
      )}
    </div>
  )
}

function SaveAll({ isOffered }: { readonly isOffered: boolean }) {
  const { size } = useDrafts().all
  const { open, dialog } = useDraftsDialog()
  return (
    <>
      {isOffered && size > 1 && <Action title={`Save all ${size}…`} run={open} />}
      {dialog}
    </>
  )
}

/** Handles Ctrl+S and Cmd+S, which would otherwise open the browser's dialog for saving the page. */
function useSaveShortcut(save: (() => unknown) | undefined): void {
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      const { key, ctrlKey, metaKey, altKey, shiftKey, repeat } = event
      if (!(ctrlKey || metaKey) || altKey || shiftKey || key.toLowerCase() !== 's') return
      event.preventDefault()
      // A dialog or the login form can cover the editor.
      if (!repeat && document.querySelector('dialog[open], .page[hidden]') === null) save?.()
    }
    addEventListener('keydown', onKeyDown)
    return () => removeEventListener('keydown', onKeyDown)
  }, [save])
}

/** Names nobody, because the change may be the user's own, such as a rollback. */
function describeConflict({ isGone, wasLeased }: { isGone: boolean; wasLeased: boolean }): string {
  if (!isGone) return 'This key was modified while you were editing.'
  return `This key was deleted while you were editing${wasLeased ? ', or its lease expired' : ''}.`
}

interface ActionProps {
  readonly title: string
  readonly isMain?: boolean
  readonly run: () => unknown
}

function Action({ title, isMain = false, run }: ActionProps) {
  return (
    <button type="button" class={isMain ? 'main' : undefined} onClick={run}>
      {title}
    </button>
  )
}

const shownBytes = 4096

interface ReadOnlyProps {
  readonly value: Bytes
  readonly masked: string | undefined
  readonly reason: Reason
}

/** A masked or binary value. */
function ReadOnly({ value, masked, reason }: ReadOnlyProps) {
  const { mayEdit } = useSurroundings()
  return (
    <>
      {masked === undefined ? <HexDump value={value} /> : <pre class="editor">{masked}</pre>}
      {mayEdit && (
        <div class="actions">
          <ReasonField reason={reason} label="Reason for deleting" />
        </div>
      )}
    </>
  )
}

function HexDump({ value }: { readonly value: Bytes }) {
  const lines = value.slice(0, shownBytes).match(/.{1,16}/gs) ?? []
  const numbers = (line: string) =>
    [...line].map((unit) => unit.charCodeAt(0).toString(16).padStart(2, '0')).join(' ')
  return (
    <>
      <pre class="editor">
        {lines
          .map((line) => `${numbers(line).padEnd(49)}${line.replace(/[^\x20-\x7e]/g, '·')}`)
          .join('\n')}
      </pre>
      {value.length > shownBytes && (
        <p class="hint">{`Showing the first ${formatBytes(shownBytes)} of ${formatBytes(value.length)}.`}</p>
      )}
    </>
  )
}
