import { useMemo } from 'preact/hooks'
import { type Comparison, changeOfDifference, comparePrefixes } from '../../transfer/index.js'
import { type Bytes, excerpt } from '../base/bytes.js'
import { closeDialog, Dialog } from '../base/dialog.js'
import { formatCount } from '../base/format.js'
import type { Server } from '../base/server.js'
import { DiffView } from '../diff/diff-view.js'
import { SkippedKeys } from '../history/skipped-keys.js'
import { usePreview } from '../history/use-preview.js'
import { transferStoreOf } from '../import-export/json-store.js'
import { useOtherFolder } from './other-folder.js'

export interface CompareDialogProps {
  readonly folder: Bytes
  readonly onClose: () => void
}

/** Shows how two folders differ, and writes nothing. */
export function CompareDialog({ folder, onClose }: CompareDialogProps) {
  const other = useOtherFolder(folder, 'With folder')
  const load = async (server: Server, destination: Bytes | undefined, signal: AbortSignal) =>
    destination === undefined
      ? undefined
      : comparePrefixes(transferStoreOf(server, signal), { source: folder, destination })
  const { preview: comparison, error } = usePreview(other.name, load)
  const summary = useMemo(() => comparison && describeComparison(comparison), [comparison])
  const waiting = other.name === undefined ? 'Enter a folder.' : 'Comparing…'
  return (
    <Dialog title={`Compare ${excerpt(folder, 200)}`} onClose={onClose}>
      <form class="preview" onSubmit={(event) => event.preventDefault()}>
        {other.field}
        {error !== undefined && (
          <p role="alert" class="failure">{`Cannot compare: ${error.message}.`}</p>
        )}
        <p role="status">{error === undefined && (summary ?? waiting)}</p>
        {comparison !== undefined && <Differences comparison={comparison} />}
        <SkippedKeys skipped={comparison?.skipped ?? []} />
        <div class="actions">
          <button type="button" onClick={closeDialog}>
            Close
          </button>
        </div>
      </form>
    </Dialog>
  )
}

function Differences({ comparison }: { readonly comparison: Comparison }) {
  const { source, destination, differences } = comparison
  if (differences.length === 0) return null
  return (
    <DiffView
      label="Differences"
      sides={{ before: excerpt(source, 200), after: excerpt(destination, 200) }}
      count={differences.length}
      diffAt={(index) => {
        const difference = differences[index]
        const change = difference && changeOfDifference(difference)
        return change && { ...change, before: change.before?.value }
      }}
    />
  )
}

function describeComparison({ source, destination, differences, unchanged }: Comparison): string {
  const onlyFirst = differences.filter(({ second }) => second === undefined).length
  const onlySecond = differences.filter(({ first }) => first === undefined).length
  return [
    `${formatCount(differences.length - onlyFirst - onlySecond)} different`,
    `${formatCount(onlyFirst)} only in ${excerpt(source, 200)}`,
    `${formatCount(onlySecond)} only in ${excerpt(destination, 200)}`,
    `${formatCount(unchanged)} equal`,
  ].join(' · ')
}
