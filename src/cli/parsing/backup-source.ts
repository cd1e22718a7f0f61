// The flags with which `export` and `history` read a continuous backup.

import { configurationError } from '../../base/errors/errors.js'
import { backupKeyFlag } from './command-definition.js'
import { flag } from './flag.js'

export const backupSourceFlags = [
  flag('--from <url>', 'Read a continuous backup, in a directory or S3, instead of a cluster'),
  flag('--timeline <id>', 'With --from, the timeline to read, as snapshot list prints it'),
  backupKeyFlag,
] as const

/** @throws MetastoreError `configuration-invalid` */
export function checkBackupSource(
  flags: Readonly<Record<'from' | 'timeline' | 'backup-key-file', string | undefined>>,
): void {
  if (flags.from === '') throw configurationError('--from: must not be empty')
  for (const name of ['timeline', 'backup-key-file'] as const) {
    if (flags[name] !== undefined && flags.from === undefined)
      throw configurationError(`--${name} requires --from`)
  }
}
