import type { Bytes } from '../base/bytes.js'
import { Dialog } from '../base/dialog.js'
import { formatCount } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'
import type { KeyDiff } from '../diff/diff-view.js'
import { readKey, type Version, writeKey } from '../keys/key-store.js'
import { PreviewForm } from './preview-form.js'
import { describeAction, rollbackWords } from './rollback-text.js'
import { usePreview } from './use-preview.js'

export interface Restore {
  readonly key: Bytes
  readonly target: Version
  readonly onWritten: () => void
}

interface RestorePreview {
  readonly current: Version
  readonly changes: readonly KeyDiff[]
  readonly skipped: readonly Bytes[]
}

export interface RestoreDialogProps {
  readonly restore: Restore
  readonly onClose: () => void
}

/** Previews and writes a previous value of one key. Unlike a rollback, it works for a leased key. */
export function RestoreDialog({ restore, onClose }: RestoreDialogProps) {
  const { key, target, onWritten } = restore
  const { tell } = useSurroundings()
  const previewed = usePreview(restore, loadPreview)
  const { preview } = previewed
  const { lease } =
    preview === undefined || preview.current.modRevision === '0' ? target : preview.current
  const apply = async ({ current }: RestorePreview, writer: Server) => {
    const written = await writeKey(writer, key, target.value, current, target.lease)
    onWritten()
    if (written === undefined) throw new Error('the key was modified by another client')
    tell('Rolled back.')
  }
  return (
    <Dialog
      title={`Roll back to the value of revision ${formatCount(target.modRevision)}`}
      onClose={onClose}
    >
      <PreviewForm
        words={rollbackWords}
        previewed={previewed}
        summary={preview === undefined ? 'Comparing…' : describeRestore(preview)}
        warnings={[]}
        action={describeAction(preview?.changes ?? [])}
        isLeased={() => lease !== '0'}
        apply={apply}
      />
    </Dialog>
  )
}

async function loadPreview(server: Server, { key, target }: Restore): Promise<RestorePreview> {
  const current = await readKey(server, key)
  const before = current.modRevision === '0' ? undefined : current.value
  const changes = before === target.value ? [] : [{ key, before, after: target.value }]
  return { current, changes, skipped: [] }
}

function describeRestore({ current, changes }: RestorePreview): string {
  if (changes.length === 0) return 'Nothing to roll back: the key already has this value.'
  if (current.modRevision === '0') return 'This re-creates the key.'
  return `This replaces the value of revision ${formatCount(current.modRevision)}.`
}
