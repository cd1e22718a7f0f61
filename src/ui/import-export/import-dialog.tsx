import { useEffect, useMemo, useState } from 'preact/hooks'
import { formatNames, formatOfName, isImportFormat } from '../../transfer/index.js'
import type { Bytes } from '../base/bytes.js'
import { closeDialog, Dialog } from '../base/dialog.js'
import { formatCount, formatCounted } from '../base/format.js'
import { useSettled, useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'
import { CheckField } from '../history/check-field.js'
import { ReasonField, useReason } from '../history/reason.js'
import { useViolation } from '../history/use-violation.js'
import { FolderField, prefixOf } from './folder-field.js'
import { describePreview, ImportPreview } from './import-preview.js'
import { type ImportRequest, type Preview, previewImport, runImport } from './import-request.js'

interface Fields {
  readonly file: File | undefined
  readonly format: string
  readonly document: string
  /** Undefined while the field shows the open folder. */
  readonly prefix: string | undefined
  readonly prune: boolean
  readonly force: boolean
}

export interface ImportDialogProps {
  readonly folder: Bytes
  readonly onClose: () => void
}

export function ImportDialog({ folder, onClose }: ImportDialogProps) {
  const [fields, setFields] = useState<Fields>({
    file: undefined,
    format: '',
    document: '',
    prefix: undefined,
    prune: false,
    force: false,
  })
  const { file, format, document, prefix, prune } = fields
  const request = useMemo(
    () =>
      file && {
        file,
        format: isImportFormat(format) ? format : undefined,
        document: document.trim() === '' ? undefined : Number(document),
        prefix: prefixOf(folder, prefix) || undefined,
        isPrefixChosen: prefix !== undefined,
        prune,
        force: fields.force,
      },
    [fields],
  )
  const { preview, summary, problem } = usePreview(request)
  const reason = useReason()
  const violation = useViolation(preview?.changes)
  // After a failure, new fields start a new preview of what is left.
  const { running, failure, forgetFailure, start } = useImport(reason.server, () =>
    setFields({ ...fields }),
  )
  const count = preview?.changes.length ?? 0
  // Consent to an import in parts holds only for the preview that it was given for.
  const [consented, setConsented] = useState<Preview>()
  const isAllowed = !preview?.needsConsent || consented === preview
  const isReady = count > 0 && running === undefined && isAllowed && violation === undefined
  const waiting = request && problem === undefined ? 'Comparing…' : undefined
  const progress = running && `Importing… ${formatCount(running.applied)} of ${formatCount(count)}`
  return (
    <Dialog title="Import keys" onClose={onClose}>
      <form class="preview" onSubmit={(event) => event.preventDefault()}>
        <ImportFields
          folder={folder}
          fields={fields}
          isDisabled={running !== undefined}
          onChange={(edited) => {
            forgetFailure()
            setFields(edited)
          }}
        />
        {[failure, problem, violation && `Cannot import: ${violation}.`].map(
          (text) =>
            text !== undefined && (
              <p key={text} role="alert" class="failure">
                {text}
              </p>
            ),
        )}
        <p role="status">{progress ?? summary ?? waiting}</p>
        {preview !== undefined && <ImportPreview preview={preview} />}
        {preview?.needsConsent && running === undefined && (
          <CheckField
            label="Apply in parts, although services will see a mix of old and new values"
            checked={isAllowed}
            onChange={(checked) => setConsented(checked ? preview : undefined)}
          />
        )}
        <div class="actions">
          <ReasonField reason={reason} />
          <button type="button" onClick={running?.stop ?? closeDialog}>
            {running === undefined ? 'Cancel' : 'Stop'}
          </button>
          {/* Not a submit button: Enter in a field must not start the import. */}
          <button
            type="button"
            class="main"
            aria-disabled={!isReady}
            onClick={({ currentTarget }) => isReady && preview && start(preview, currentTarget)}
          >
            {count === 0 ? 'Apply' : `Apply ${formatCounted(count, 'change')}`}
          </button>
        </div>
      </form>
    </Dialog>
  )
}

interface ImportFieldsProps {
  readonly folder: Bytes
  readonly fields: Fields
  readonly isDisabled: boolean
  readonly onChange: (fields: Fields) => void
}

function ImportFields({ folder, fields, isDisabled, onChange }: ImportFieldsProps) {
  return (
    <fieldset class="fields" disabled={isDisabled}>
      <label>
        File (JSON, YAML, TOML, .properties or .env)
        <input
          type="file"
          onClick={({ currentTarget }) => {
            // Otherwise, choosing the same file after correcting it would not be a change.
            currentTarget.value = ''
            onChange({ ...fields, file: undefined })
          }}
          onChange={({ currentTarget }) =>
            onChange({ ...fields, file: currentTarget.files?.[0], format: '', document: '' })
          }
        />
      </label>
      {fields.file && <SyntaxFields name={fields.file.name} fields={fields} onChange={onChange} />}
      <FolderField
        folder={folder}
        edited={fields.prefix}
        placeholder="as in the file"
        onEdit={(prefix) => onChange({ ...fields, prefix })}
      />
      <CheckField
        label="Prune: delete keys in the folder that the file lacks"
        checked={fields.prune}
        onChange={(prune) => onChange({ ...fields, prune, force: false })}
      />
      {fields.prune && (
        <CheckField
          label="Force: even if that deletes most of the keys"
          checked={fields.force}
          onChange={(force) => onChange({ ...fields, force })}
        />
      )}
    </fieldset>
  )
}

/** Asks only for what the file's name leaves open. */
function SyntaxFields({
  name,
  fields,
  onChange,
}: Pick<ImportFieldsProps, 'fields' | 'onChange'> & { readonly name: string }) {
  const named = formatOfName(name)
  return (
    <>
      {named === undefined && (
        <label>
          Format
          <select
            value={fields.format}
            onChange={({ currentTarget }) => onChange({ ...fields, format: currentTarget.value })}
          >
            <option value="">Detect</option>
            {Object.entries(formatNames).map(([format, name]) => (
              <option key={format} value={format}>
                {name}
              </option>
            ))}
          </select>
        </label>
      )}
      {(named ?? 'yaml') === 'yaml' && (
        <label>
          YAML document
          <input
            inputMode="numeric"
            placeholder="number, if there are several"
            value={fields.document}
            onInput={({ currentTarget }) => onChange({ ...fields, document: currentTarget.value })}
          />
        </label>
      )}
    </>
  )
}

interface Previewed {
  readonly preview?: Preview
  readonly summary?: string
  readonly problem?: string
}

/** Returns nothing while loading, so that the preview of other settings can never be applied. */
function usePreview(request: ImportRequest | undefined): Previewed {
  const { server } = useSurroundings()
  const [loaded, setLoaded] = useState<Previewed & { readonly request: ImportRequest }>()
  const settled = useSettled(request)
  useEffect(() => {
    if (settled === undefined) return undefined
    const outdated = new AbortController()
    const show = (result: Previewed) =>
      outdated.signal.aborted || setLoaded({ ...result, request: settled })
    previewImport(server, settled, outdated.signal).then(
      (preview) => show({ preview, summary: describePreview(preview) }),
      (error: Error) => show({ problem: `${settled.file.name}: ${error.message}` }),
    )
    return () => outdated.abort()
  }, [settled])
  return loaded !== undefined && loaded.request === request ? loaded : {}
}

/** An import outlives its dialog, so that Escape does not leave it partly applied. */
function useImport(server: Server, onFailure: () => void) {
  const { tell } = useSurroundings()
  const [running, setRunning] = useState<{ readonly applied: number; stop(): void }>()
  const [failure, setFailure] = useState<string>()
  const start = async (preview: Preview, button: HTMLElement) => {
    const stopping = new AbortController()
    const report = (applied: number) => setRunning({ applied, stop: () => stopping.abort() })
    const confirmLeaving = (event: Event) => event.preventDefault()
    setFailure(undefined)
    report(0)
    addEventListener('beforeunload', confirmLeaving)
    const { isComplete, message } = await runImport(server, preview, stopping.signal, report)
    removeEventListener('beforeunload', confirmLeaving)
    setRunning(undefined)
    if (isComplete || !button.isConnected) {
      closeDialog({ currentTarget: button })
      tell(message)
    } else {
      setFailure(message)
      // A repeated Enter must not apply the new preview.
      button.blur()
      onFailure()
    }
  }
  return { running, failure, forgetFailure: () => setFailure(undefined), start }
}
