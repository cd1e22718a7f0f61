// Tells the user how to get compacted history and values from a continuous backup.

import { excerpt } from '../../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import type { PointInTime } from '../../../base/time/point-in-time.js'
import { advise } from '../../../domain/remedies/advise.js'
import { printedCommand, scopeFlags } from '../../output/printed-command.js'

export interface Named {
  /** A prefix or one key. Absent if only the compacted history could tell. */
  readonly name?: string
  readonly isKey?: boolean
  /** Whether the name was given with `--prefix`. */
  readonly isPrefix?: boolean
}

interface Wanted extends Named {
  readonly point: PointInTime
  readonly endpoints?: string | undefined
  /** Omits the steps that write the old values. */
  readonly onlyReads?: boolean
}

/** Rethrows the error, with the advice if its code is `compacted`. A backup has a skipped revision only from a history that was given up. */
export function suggestBackup(error: unknown, wanted: Wanted): never {
  if (!hasCode(error, 'compacted') || error.fields?.skipped) throw error
  const steps = wanted.onlyReads ? '' : `\n${stepsFor(wanted)}`
  const message = `${error.message}.\n${historyAdvice(wanted)}${steps}`
  throw new MetastoreError(error.code, message, { cause: error })
}

export function historyAdvice(named: Named): string {
  const scope = named.isKey ? ['--exact'] : named.isPrefix || named.name === '' ? ['--prefix'] : []
  const flags = [...scope, '--from', 'BACKUP_URL']
  const historyCommand = printedCommand('history', [operandOf(named)], flags, undefined)
  return advise('history-from-backup', { historyCommand })
}

function operandOf({ name, isKey }: Named): string {
  if (name !== undefined && excerpt(name) === name) return name
  return isKey ? 'KEY' : 'PREFIX'
}

function stepsFor(wanted: Wanted): string {
  const { isKey, point, endpoints } = wanted
  const operand = operandOf(wanted)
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
