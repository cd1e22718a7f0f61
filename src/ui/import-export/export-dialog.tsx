import { useEffect, useState } from 'preact/hooks'
import { type ExportFormat, fitsImport } from '../../transfer/index.js'
import { type Bytes, bytesOf, shown, textOf } from '../base/bytes.js'
import { closeDialog, Dialog } from '../base/dialog.js'
import { formatCounted } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { exportPrefix } from './export-request.js'

export interface ExportDialogProps {
  readonly folder: Bytes
  readonly onClose: () => void
}

export function ExportDialog({ folder, onClose }: ExportDialogProps) {
  const { server, tell } = useSurroundings()
  const [typed, setTyped] = useState<string>()
  const [format, setFormat] = useState<ExportFormat>('json')
  const [progress, setProgress] = useState<number>()
  const [problem, setProblem] = useState<string>()
  const [closing] = useState(() => new AbortController())
  useEffect(() => () => closing.abort(), [])
  // An unedited folder name keeps its bytes, which may not be text.
  const prefix = typed === undefined ? folder : bytesOf(typed)
  const run = async (form: Element) => {
    setProblem(undefined)
    setProgress(0)
    try {
      const options = { prefix, format, signal: closing.signal, onProgress: setProgress }
      const { file, count, neighbors } = await exportPrefix(server, options)
      if (count === 0) throw new Error('no keys match this prefix')
      download(file, `${fileNameOf(prefix)}.${format}`)
      closeDialog({ currentTarget: form })
      const warning = fitsImport(format, count, file.size)
        ? ''
        : ' The file is too large to import; export smaller folders.'
      const scope = neighbors === undefined ? '' : ` Warning: ${neighbors}.`
      tell(`Exported ${formatCounted(count, 'key')}.${scope}${warning}`)
    } catch (error) {
      setProblem(`Export failed: ${(error as Error).message}`)
    }
    setProgress(undefined)
  }
  return (
    <Dialog title="Export keys" onClose={onClose}>
      <form
        onSubmit={(event) => {
          event.preventDefault()
          if (progress === undefined) run(event.currentTarget)
        }}
      >
        <label>
          Folder or prefix
          <input
            class="mono"
            placeholder="all keys"
            spellcheck={false}
            autocapitalize="off"
            value={typed ?? shown(folder)}
            onInput={({ currentTarget }) => setTyped(currentTarget.value)}
          />
        </label>
        <label>
          Format
          <select
            value={format}
            onChange={({ currentTarget }) => setFormat(currentTarget.value as ExportFormat)}
          >
            <option value="json">JSON</option>
            <option value="yaml">YAML</option>
          </select>
        </label>
        <p role="status" class="quiet">
          {progress === undefined ? null : `Exporting… ${formatCounted(progress, 'key')}`}
        </p>
        {problem !== undefined && (
          <p role="alert" class="failure">
            {problem}
          </p>
        )}
        <div class="actions">
          <button type="button" onClick={closeDialog}>
            Cancel
          </button>
          <button type="submit" class="main" aria-disabled={progress !== undefined}>
            Download
          </button>
        </div>
      </form>
    </Dialog>
  )
}

function fileNameOf(prefix: Bytes): string {
  const words = textOf(prefix)?.match(/[\p{L}\p{N}]+/gu) ?? ['metastore']
  return [...words.join('-')].slice(0, 60).join('')
}

/** Safari reads the URL only after the click has returned. */
const urlLifetimeMs = 60_000

function download(file: Blob, name: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(file)
  link.download = name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), urlLifetimeMs)
}
