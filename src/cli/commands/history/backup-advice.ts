// Tells the user of `undo` and `rollback` how to get compacted values from a continuous backup.

import { excerpt } from '../../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import type { PointInTime } from '../../../base/time/point-in-time.js'
import { advise } from '../../../domain/remedies/advise.js'
import { printedCommand, scopeFlags } from '../../output/printed-command.js'

interface Wanted {
  /** A prefix or one key. Absent if only the compacted history could tell. */
  readonly name?: string
  readonly isKey?: boolean
  readonly point: PointInTime
  readonly endpoints: string | undefined
}

/** Rethrows the error, with the advice if its code is `compacted`. A backup has a skipped revision only from a history that was given up. */
export function suggestBackup(error: unknown, wanted: Wanted): never {
  if (!hasCode(error, 'compacted') || error.fields?.skipped) throw error
  const message = `${error.message}.\n${stepsFor(wanted)}`
  throw new MetastoreError(error.code, message, { cause: error })
}

function stepsFor({ name, isKey, point, endpoints }: Wanted): string {
  const operand = name !== undefined && excerpt(name) === name ? name : isKey ? 'KEY' : 'PREFIX'
  // A relative time would have moved on by the time that the command is pasted.
  const at = 'timeMs' in point ? new Date(point.timeMs).toISOString() : String(point.revision)
  const read = (...flags: string[]) =>
    printedCommand('export', [operand], ['--from', 'BACKUP_URL', '--at', at, ...flags], undefined)
  if (isKey) {
    return advise('put-key-from-backup', {
      exportCommand: read('--format', 'raw', '--output', 'old'),
      putCommand: printedCommand('put', [operand], [], endpoints),
    })
  }
  return advise('import-prefix-from-backup', {
    exportCommand: read(...scopeFlags(operand, false), '--output', 'old.json'),
    importCommand: printedCommand('import', ['old.json'], ['--prune', '--dry-run'], endpoints),
  })
}
