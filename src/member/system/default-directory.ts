import { join } from 'node:path'
import { systemFileSystem as files } from '../../base/disk/file-system.js'
import type { Logger } from '../../base/logging/logger.js'
import type { Configuration } from '../configuration/index.js'
import { directoryError } from '../data-directory/data-directory.js'
import { importRecordName, migrationAdvice } from '../data-directory/etcd-files.js'
import { hasEtcdData } from './etcd-import.js'
import { readEtcdFiles } from './etcd-import-record.js'

/**
 * Chooses the data directory of a member without `--data-dir`: its own `<name>.metastore`, unless
 * that does not exist and etcd's default, `<name>.etcd`, is a fresh restore, was imported earlier
 * or is to be migrated.
 * @throws MetastoreError `data-directory-unusable` if the migrated data would not be used later
 */
export async function chooseDefaultDirectory(
  configuration: Configuration,
  logger: Logger,
): Promise<string> {
  const own = configuration.dataDirectory
  const directory = own.replace(/\.metastore$/, '.etcd')
  // An unusable path is reported when the data directory is opened.
  const wasImported = await files.exists(join(directory, importRecordName)).catch(() => false)
  if (!wasImported && !(await hasEtcdData(directory))) return own
  const unused = "etcd's default data directory is not used"
  const migrates = !wasImported && configuration.migrateFromEtcd
  if (
    !wasImported &&
    !migrates &&
    !(await isFreshRestore(directory, configuration).catch(() => false))
  ) {
    logger.warn(`${unused}; ${migrationAdvice}`, { directory })
    return own
  }
  if (await files.exists(own).catch(() => true)) {
    if (migrates) {
      throw directoryError(
        `--migrate-from-etcd: both ${directory} and ${own} exist; move ${own} away, or choose one with --data-dir`,
      )
    }
    logger.warn(`${unused}; pass it as --data-dir`, { directory })
    return own
  }
  logger.info("using etcd's default data directory", { directory })
  return directory
}

async function isFreshRestore(
  directory: string,
  { walDirectory }: Configuration,
): Promise<boolean> {
  const { wal } = await readEtcdFiles(directory, walDirectory)
  const { readRestoredIdentity } = await import('../data-directory/etcd-wal.js')
  return wal !== undefined && readRestoredIdentity(wal) !== undefined
}
