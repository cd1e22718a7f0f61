import { countClientKeys } from '../../domain/keys/client-keys.js'
import { shown } from '../base/bytes.js'
import { formatCount, formatCounted } from '../base/format.js'
import { DiffView } from '../diff/diff-view.js'
import type { Preview } from './import-request.js'
import { Warnings } from './warnings.js'

export function describePreview({ changes, unchanged, skipped, prefix }: Preview): string {
  const added = changes.filter(({ before }) => before === undefined).length
  const deleted = changes.filter(({ after }) => after === undefined).length
  const counts = [
    `${formatCount(added)} to add`,
    `${formatCount(changes.length - added - deleted)} to change`,
    `${formatCount(deleted)} to delete`,
    `${formatCount(unchanged)} unchanged`,
  ]
  if (skipped.length > 0) counts.push(`${countClientKeys(skipped, formatCounted)} skipped`)
  return `${prefix ? `${shown(prefix)}: ` : ''}${counts.join(' · ')}`
}

/** The warnings and the diff of an import. */
export function ImportPreview({ preview }: { readonly preview: Preview }) {
  const { changes, batches, isAtomic } = preview
  const warnings = [...preview.warnings]
  if (!isAtomic) {
    warnings.unshift(
      `this import takes ${formatCount(batches.length)} transactions, so it is not atomic. Clients can see it partly applied, and a failure leaves it that way`,
    )
  }
  return (
    <>
      <Warnings warnings={warnings} />
      {changes.length > 0 && (
        <DiffView
          label="Changes to import"
          count={changes.length}
          diffAt={(index) => {
            const change = changes[index]
            return change && { key: change.key, before: change.before?.value, after: change.after }
          }}
        />
      )}
    </>
  )
}
