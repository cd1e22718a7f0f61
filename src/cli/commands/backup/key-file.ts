import { type Configuration, noBackupKey } from '../../../member/configuration/index.js'
import type { CommandProcess } from '../../serve/serve.js'

export interface KeyFlags {
  readonly 'backup-key-file': string | undefined
}

/**
 * Returns the key file for the backup that a command names. An empty flag or `none` turns the defaults off.
 * admin/env has a variable of its own, so that it configures no server started in the same shell.
 */
export function keyFileOf(
  flags: KeyFlags,
  { env }: CommandProcess,
  member?: Pick<Configuration, 'backups'>,
): string | undefined {
  const byDefault =
    member?.backups?.keyFile || env.ETCD_BACKUP_KEY_FILE || env.METASTORE_BACKUP_KEY_FILE
  const keyFile = flags['backup-key-file'] ?? byDefault
  return keyFile === '' || keyFile === noBackupKey ? undefined : keyFile
}
