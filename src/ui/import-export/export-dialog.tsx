import { useEffect, useState } from 'preact/hooks'
import { isConfigFormat } from '../../transfer/index.js'
import type { Bytes } from '../base/bytes.js'
import { closeDialog, Dialog } from '../base/dialog.js'
import { formatCounted } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { exportPrefix, type FileFormat, fileFormats } from './export-request.js'
import { FolderField, prefixOf } from './folder-field.js'
import { Warnings } from './warnings.js'

export interface ExportDialogProps {
  readonly folder: Bytes
  readonly onClose: () => void
}

interface Outcome {
  readonly summary?: string
  readonly warnings?: readonly string[]
  readonly problem?: string
}

export function ExportDialog({ folder, onClose }: ExportDialogProps) {
  const { server, tell } = useSurroundings()
  const [edited, setEdited] = useState<string>()
  const [format, setFormat] = useState<FileFormat>('json')
  const [progress, setProgress] = useState<number>()
  const [outcome, setOutcome] = useState<Outcome>({})
  const [closing] = useState(() => new AbortController())
  useEffect(() => () => closing.abort(), [])
  useEffect(() => setOutcome({}), [edited, format])
  const run = async (form: Element) => {
    setOutcome({})
    setProgress(0)
    try {
      const { file, count, warnings } = await exportPrefix(server, {
        prefix: prefixOf(folder, edited),
        format,
        signal: closing.signal,
        onProgress: setProgress,
      })
      download(file)
      const summary = `Exported ${formatCounted(count, 'key')}.`
      // A warning may call for other settings, so the dialog stays open.
      if (warnings.length > 0) setOutcome({ summary, warnings })
      else {
        closeDialog({ currentTarget: form })
        tell(summary)
      }
    } catch (error) {
      setOutcome({ problem: `Export failed: ${(error as Error).message}` })
    }
    setProgress(undefined)
  }
  const { summary, warnings = [], problem } = outcome
  return (
    <Dialog title="Export keys" onClose={onClose}>
      <form
        class="export"
        onSubmit={(event) => {
          event.preventDefault()
          if (progress === undefined) run(event.currentTarget)
        }}
      >
        <FolderField folder={folder} edited={edited} placeholder="all keys" onEdit={setEdited} />
        <FormatField format={format} onChange={setFormat} />
        <p role="status" class="quiet">
          {progress === undefined ? summary : `Exporting… ${formatCounted(progress, 'key')}`}
        </p>
        <Warnings warnings={warnings} />
        {problem !== undefined && (
          <p role="alert" class="failure">
            {problem}
          </p>
        )}
        <div class="actions">
          <button type="button" onClick={closeDialog}>
            {summary === undefined ? 'Cancel' : 'Close'}
          </button>
          <button type="submit" class="main" aria-disabled={progress !== undefined}>
            Download
          </button>
        </div>
      </form>
    </Dialog>
  )
}

interface FormatFieldProps {
  readonly format: FileFormat
  readonly onChange: (format: FileFormat) => void
}

function FormatField({ format, onChange }: FormatFieldProps) {
  const options = (isConfig: boolean) =>
    Object.entries(fileFormats)
      .filter(([each]) => isConfigFormat(each) === isConfig)
      .map(([each, { name }]) => (
        <option key={each} value={each}>
          {name}
        </option>
      ))
  return (
    <label>
      Format
      <select
        value={format}
        onChange={({ currentTarget }) => onChange(currentTarget.value as FileFormat)}
      >
        <optgroup label="Exact copy">{options(false)}</optgroup>
        <optgroup label="Configuration file">{options(true)}</optgroup>
      </select>
    </label>
  )
}

/** Safari reads the URL only after the click has returned. */
const urlLifetimeMs = 60_000

function download(file: File): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(file)
  link.download = file.name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), urlLifetimeMs)
}
