import { configurationError } from '../../../base/errors/errors.js'
import { type Configuration, noBackupKey } from '../../../member/configuration/index.js'
import type { CommandProcess } from '../../serve/serve.js'

const keyVariables = ['ETCD_BACKUP_KEY_FILE', 'METASTORE_BACKUP_KEY_FILE']

export interface KeyFlags {
  readonly 'backup-key-file': string | undefined
}

/**
 * Returns the key file for the backup that a command names. `none` turns the defaults off.
 * admin/env has a variable of its own, so that it configures no server started in the same shell.
 * @throws MetastoreError `configuration-invalid` for an empty value, as from an unset shell variable
 */
export function keyFileOf(
  flags: KeyFlags,
  { env }: CommandProcess,
  member?: Pick<Configuration, 'backups'>,
): string | undefined {
  const given = flags['backup-key-file']
  if (given === '') throw emptyError('--backup-key-file')
  const keyFile =
    given || member?.backups?.keyFile || env.ETCD_BACKUP_KEY_FILE || env.METASTORE_BACKUP_KEY_FILE
  if (keyFile) return keyFile === noBackupKey ? undefined : keyFile
  // A member's settings have their own check, which knows whether it takes backups.
  const empty = member ? undefined : keyVariables.find((name) => env[name] === '')
  if (empty !== undefined) throw emptyError(empty)
  return undefined
}

function emptyError(origin: string): Error {
  return configurationError(
    `${origin} is empty; set it to the key file's path, or to "${noBackupKey}" for an unencrypted backup`,
  )
}
