// Rejects a member whose backups were meant to be encrypted, but that has not received the key.

import { configurationError } from '../../base/errors/errors.js'

/** Only commands read it, so that `admin/env` configures no member that starts in the same shell. */
export const commandKeyVariable = 'METASTORE_BACKUP_KEY_FILE'

/** The value of `--backup-key-file` that asks for unencrypted backups. */
export const noBackupKey = 'none'

export interface MissedKeys {
  /** The flags, variables and file keys that are given without a value. */
  readonly empty: readonly string[]
  /** The variables that name a key file, and that this member does not read. */
  readonly ignored: readonly string[]
  /** Where this member would read the key file's path. */
  readonly setting: string
}

/**
 * `given` is the value of `--backup-key-file` that the member uses.
 * @throws MetastoreError `configuration-invalid` if the member takes backups, and a key was missed
 */
export function checkBackupKey(
  { backups }: { readonly backups?: object | undefined },
  given: string | undefined,
  { empty, ignored, setting }: MissedKeys,
): void {
  if (backups === undefined || given) return
  const [cause] = [
    ...empty.map((origin) => `${origin} is empty`),
    ...ignored.map((variable) => `this member ignores ${variable}`),
  ]
  if (cause === undefined) return
  throw configurationError(
    `${cause}, so backups would not be encrypted; set ${setting} to the key file's path, or to "${noBackupKey}"`,
  )
}
