// Warns when a key was apparently meant for a member's backup, but has not reached the member.

import type { Configuration } from './configuration.js'

/** Only commands read it, so that `admin/env` configures no member that starts in the same shell. */
export const commandKeyVariable = 'METASTORE_BACKUP_KEY_FILE'

export interface MissedKeys {
  /** The flags, variables and file keys that are given without a value. */
  readonly empty: readonly string[]
  /** The variables that name a key file, and that this member does not read. */
  readonly ignored: readonly string[]
  /** Where this member would read the key file's path. */
  readonly setting: string
}

/** A member that has a key, or takes no backups, needs no warning. */
export function backupKeyWarnings(
  { backups }: Pick<Configuration, 'backups'>,
  { empty, ignored, setting }: MissedKeys,
): string[] {
  if (backups === undefined || backups.keyFile !== undefined) return []
  return [
    ...empty.map((origin) => `${origin} is empty`),
    ...ignored.map((variable) => `this member ignores ${variable}`),
  ].map((cause) => `${cause}, so backups are not encrypted; set ${setting} to the key file's path`)
}
