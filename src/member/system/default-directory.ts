import { join } from 'node:path'
import { systemFileSystem as files } from '../../base/disk/file-system.js'
import type { Logger } from '../../base/logging/logger.js'
import type { Configuration } from '../configuration/index.js'
import { importRecordName, migrationAdvice } from '../data-directory/etcd-files.js'
import { hasEtcdData } from './etcd-import.js'
import { readEtcdFiles } from './etcd-import-record.js'

/**
 * Chooses the data directory of a member without `--data-dir`: its own `<name>.metastore`, unless
 * that does not exist and etcd's default, `<name>.etcd`, is a fresh restore or was imported earlier.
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
  if (!wasImported && !(await isFreshRestore(directory, configuration).catch(() => false))) {
    logger.warn(`${unused}; ${migrationAdvice(configuration, directory)}`, { directory })
    return own
  }
  if (await files.exists(own).catch(() => true)) {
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
