import { useMemo, useState } from 'preact/hooks'
import type { CopyRequest } from '../../transfer/index.js'
import { type Bytes, bytesOf, excerpt } from '../base/bytes.js'
import { Dialog } from '../base/dialog.js'
import { formatCounted } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { CheckField } from '../history/check-field.js'
import { describeAction } from '../history/rollback-text.js'
import { TextField } from '../history/text-field.js'
import { undoAtOnce } from '../history/undo-store.js'
import { CopyForm } from './copy-form.js'
import type { CopyPreview } from './copy-store.js'
import { useOtherFolder } from './other-folder.js'

const words = { impossible: 'Cannot copy', running: 'Copying…', failed: 'Copy failed' }

export interface CopyDialogProps {
  readonly folder: Bytes
  readonly onClose: () => void
}

/** Previews and runs the copy of a folder, or of some of its keys. */
export function CopyDialog({ folder, onClose }: CopyDialogProps) {
  const { server, tell } = useSurroundings()
  const { name: destination, field } = useOtherFolder(folder, 'To folder')
  const [only, setOnly] = useState('')
  const [except, setExcept] = useState('')
  const [prune, setPrune] = useState(false)
  const request = useMemo((): CopyRequest | undefined => {
    if (destination === undefined) return undefined
    const mode = prune ? 'prune' : 'copy'
    return { source: folder, destination, only: namesIn(only), except: namesIn(except), mode }
  }, [folder, destination, only, except, prune])
  const onDone = ({ plan }: CopyPreview, revision: number) => {
    const changes = formatCounted(plan.changes.length, 'change')
    tell(`Copied ${changes} to ${excerpt(plan.destination, 200)}.`, () =>
      undoAtOnce(server, revision).then(
        () => tell('Copy undone.'),
        (error: Error) => tell(`Undo failed: ${error.message}.`),
      ),
    )
  }
  return (
    <Dialog title={`Copy ${excerpt(folder, 200)}`} onClose={onClose}>
      <CopyForm
        words={words}
        request={request}
        confirmation={prune ? 'Prune anyway' : 'Copy anyway'}
        describeAction={(changes) => describeAction(changes, 'Copy')}
        onDone={onDone}
        fields={
          <>
            <div class="whole-row">{field}</div>
            <TextField label="Only" placeholder="all keys" value={only} onChange={setOnly} />
            <TextField
              label="Except"
              placeholder="such as db/, cache/host"
              value={except}
              onChange={setExcept}
            />
            <CheckField
              label="Prune: delete keys in the destination that this folder lacks"
              checked={prune}
              onChange={setPrune}
            />
          </>
        }
      />
    </Dialog>
  )
}

/** Splits a comma-separated list. Returns undefined if it has no names. */
function namesIn(text: string): Bytes[] | undefined {
  const names = text.split(',').flatMap((name) => bytesOf(name.trim()) || [])
  return names.length === 0 ? undefined : names
}
