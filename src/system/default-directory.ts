import { join } from 'node:path'
import { systemFileSystem as files } from '../base/disk/file-system.js'
import { shellWord } from '../base/encoding/quoting.js'
import type { Logger } from '../base/logging/logger.js'
import { advise } from '../domain/remedies/advise.js'
import type { Configuration } from '../member/configuration/index.js'
import { importRecordName } from '../member/data-directory/entries.js'
import { etcdDatabasePath, readEtcdFiles } from '../member/data-directory/import-record.js'
import { directoryError } from '../member/data-directory/location.js'
import { migrationAdvice, restoredIdentity } from '../member/etcd/etcd-source.js'
import { systemDisk } from './disk.js'

/**
 * Chooses the data directory of a member without `--data-dir`: its own `<name>.metastore`, unless
 * that does not exist and etcd's default, `<name>.etcd`, is a fresh restore, was imported earlier
 * or is to be migrated.
 * @throws MetastoreError `data-directory-unusable` if an empty store would be served beside etcd's
 * data, or the migrated data would not be used later
 */
export async function chooseDefaultDirectory(
  configuration: Configuration,
  logger: Logger,
): Promise<string> {
  const own = configuration.dataDirectory
  const directory = own.replace(/\.metastore$/, '.etcd')
  // An unusable path is reported when the data directory is opened.
  const exists = (path: string) => files.exists(path).catch(() => false)
  const wasImported = await exists(join(directory, importRecordName))
  if (!wasImported && !(await exists(etcdDatabasePath(directory)))) return own
  const unused = "etcd's default data directory is not used"
  const migrates = !wasImported && configuration.migrateFromEtcd
  const hasOwn = await files.exists(own).catch(() => true)
  if (
    !wasImported &&
    !migrates &&
    !(await isFreshRestore(directory, configuration).catch(() => false))
  ) {
    if (!hasOwn) {
      throw directoryError(
        `${directory} contains etcd's data; ${migrationAdvice}; ${advise('start-beside-etcd', { path: shellWord(own) })}`,
      )
    }
    logger.warn(`${unused}; ${migrationAdvice}`, { directory })
    return own
  }
  if (hasOwn) {
    if (migrates) {
      throw directoryError(
        `--migrate-from-etcd: both ${directory} and ${own} exist; ${advise('choose-default-directory', { path: own })}`,
      )
    }
    logger.warn(`${unused}; pass it as --data-dir`, { directory })
    return own
  }
  logger.info("using etcd's default data directory", { directory })
  return directory
}

async function isFreshRestore(
  dataDirectory: string,
  { walDirectory, engine }: Configuration,
): Promise<boolean> {
  const location = { disk: systemDisk, dataDirectory, walDirectory, engine }
  const etcd = await readEtcdFiles(location)
  return etcd !== undefined && (await restoredIdentity(location, etcd)) !== undefined
}
