import { useMemo } from 'preact/hooks'
import type { CopyRequest } from '../../transfer/index.js'
import { type Bytes, excerpt } from '../base/bytes.js'
import { Dialog } from '../base/dialog.js'
import { asFolderLink } from '../base/folder-link.js'
import { formatCounted } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { linkToKey } from '../base/route.js'
import type { KeyDiff } from '../diff/diff-view.js'
import { countDeleted } from '../history/rollback-text.js'
import { undoAtOnce } from '../history/undo-store.js'
import { CopyForm } from './copy-form.js'
import type { CopyPreview } from './copy-store.js'
import { useOtherFolder } from './other-folder.js'

const words = { impossible: 'Cannot rename', running: 'Renaming…', failed: 'Rename failed' }

export interface RenameDialogProps {
  readonly folder: Bytes
  readonly onClose: () => void
}

/** Previews and runs the rename of a folder, and opens it under its new name. */
export function RenameDialog({ folder, onClose }: RenameDialogProps) {
  const { server, tell } = useSurroundings()
  const { name: destination, field } = useOtherFolder(folder, 'New name')
  const request = useMemo(
    (): CopyRequest | undefined =>
      destination === undefined ? undefined : { source: folder, destination, mode: 'move' },
    [folder, destination],
  )
  const oldLink = useMemo(() => location.hash, [])
  const onDone = ({ plan }: CopyPreview, revision: number) => {
    const newLink = asFolderLink(linkToKey(plan.destination))
    follow(oldLink, newLink)
    tell(`Renamed ${excerpt(folder, 200)} to ${excerpt(plan.destination, 200)}.`, () =>
      undoAtOnce(server, revision).then(
        () => {
          follow(newLink, oldLink)
          tell('Rename undone.')
        },
        (error: Error) => tell(`Undo failed: ${error.message}.`),
      ),
    )
  }
  return (
    <Dialog title={`Rename ${excerpt(folder, 200)}`} onClose={onClose}>
      <CopyForm
        words={words}
        request={request}
        fields={field}
        confirmation="Rename anyway"
        describeAction={describeRename}
        onDone={onDone}
      />
    </Dialog>
  )
}

function describeRename(changes: readonly KeyDiff[]): string {
  return changes.length === 0 ? 'Rename' : `Rename ${formatCounted(countDeleted(changes), 'key')}`
}

/** Goes where the keys went, unless the user has moved on meanwhile. */
function follow(fromLink: string, toLink: string): void {
  if (location.hash === fromLink) location.hash = toLink
}
