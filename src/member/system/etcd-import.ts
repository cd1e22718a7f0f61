import { join } from 'node:path'
import { systemFileSystem as files } from '../../base/disk/file-system.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import {
  directoryError,
  type MemberIdentity,
  recordFileName,
} from '../data-directory/data-directory.js'
import {
  etcdDatabasePath,
  etcdFolderName,
  isCreatedByImport,
  migrationAdvice,
} from '../data-directory/etcd-files.js'
import type { DiskLock, EtcdImportOptions } from '../environment.js'
import { systemDisk } from './disk.js'
import {
  type EtcdFiles,
  readEtcdFiles,
  readImportRecord,
  writeImportRecord,
} from './etcd-import-record.js'

/** See {@link MemberEnvironment.importEtcdData}. */
export async function importEtcdData(options: EtcdImportOptions): Promise<void> {
  const { dataDirectory } = options.configuration
  if (dataDirectory === undefined || !(await hasEtcdData(dataDirectory))) return
  try {
    await new EtcdImport(options, dataDirectory).run()
  } catch (error) {
    options.signal?.throwIfAborted()
    if (error instanceof MetastoreError) throw error
    const problem = `cannot import etcd's data: ${messageOf(error)}`
    throw directoryError(`data directory ${dataDirectory}: ${problem}`, error)
  }
}

/** An unusable path is reported when the data directory is opened. */
export function hasEtcdData(directory: string): Promise<boolean> {
  return files.exists(etcdDatabasePath(directory)).catch(() => false)
}

/**
 * Creates the member's data beside etcd's files, which are only read. An import record is written
 * first and marked complete last, so the next start can remove what a crash left and try again.
 */
class EtcdImport {
  readonly #options: EtcdImportOptions
  readonly #dataDirectory: string
  /** The data directory comes last, because its records decide. */
  readonly #directories: readonly string[]

  constructor(options: EtcdImportOptions, dataDirectory: string) {
    const { walDirectory } = options.configuration
    this.#options = options
    this.#dataDirectory = dataDirectory
    this.#directories = walDirectory === undefined ? [dataDirectory] : [walDirectory, dataDirectory]
  }

  async run(): Promise<void> {
    // Locking creates files, and a rejected directory must stay unchanged.
    if ((await this.#plan()) === undefined) return
    const locks: DiskLock[] = []
    try {
      for (const directory of this.#directories) {
        const lock = await systemDisk.lock(directory)
        if (lock === undefined) throw this.#error('is in use by another process')
        locks.push(lock)
      }
      await (await this.#plan())?.()
    } finally {
      await Promise.all(locks.map((lock) => lock.close()))
    }
  }

  /** Returns the work to do under the locks, if any. Does not modify the disk. */
  async #plan(): Promise<(() => Promise<void>) | undefined> {
    const { configuration, isJoining } = this.#options
    const etcd = await readEtcdFiles(this.#dataDirectory, configuration.walDirectory)
    const record = await readImportRecord(this.#dataDirectory, etcd)
    if (await files.exists(join(this.#dataDirectory, recordFileName))) {
      if (!record?.matches) throw this.#conflict(etcd)
      return record.isComplete && !record.wasCopied ? undefined : () => this.#record(etcd, true)
    }
    if (record?.isComplete && record.matches) {
      if (isJoining) return undefined
      throw new MetastoreError(
        'data-lost',
        `data directory ${this.#dataDirectory}: the data imported from etcd is gone; start with --replace and the member's name, or delete everything but etcd's files to import them again`,
      )
    }
    const identity = await this.#identityIn(etcd)
    for (const directory of this.#directories) {
      if ((await readImportRecord(directory, etcd))?.isComplete === false) continue
      const taken = (await files.list(directory)).find(isCreatedByImport)
      if (taken === undefined) continue
      throw this.#error(`cannot import etcd's data: move ${join(directory, taken)} away first`)
    }
    return () => this.#import(etcd, identity)
  }

  async #identityIn({ wal, hasWal, walDirectory }: EtcdFiles): Promise<MemberIdentity> {
    const { configuration } = this.#options
    const { readRestoredIdentity } = await import('../data-directory/etcd-wal.js')
    const identity = wal && readRestoredIdentity(wal)
    if (identity !== undefined) return { ...identity, engine: configuration.engine }
    const problem = hasWal
      ? 'contains etcd data that is not a fresh snapshot restore, so it must be migrated'
      : `contains etcd data, but ${walDirectory} has no WAL; correct --wal-dir, or migrate the data`
    throw this.#error(`${problem}; ${migrationAdvice(configuration, this.#dataDirectory)}`)
  }

  async #import(etcd: EtcdFiles, identity: MemberIdentity): Promise<void> {
    const { configuration, logger, signal } = this.#options
    const path = etcdDatabasePath(this.#dataDirectory)
    logger.info('importing a data directory restored by etcd', { path })
    await this.#record(etcd, false)
    for (const directory of this.#directories) {
      const leftovers = (await files.list(directory)).filter(isCreatedByImport)
      for (const name of leftovers) await files.remove(join(directory, name))
    }
    const { restoreDataDirectory } = await import('../backup/restore.js')
    const { revision, changes, leases, topics } = await restoreDataDirectory({
      path,
      configuration,
      identity,
      raisedBy: 0,
      onRestored: () => signal?.throwIfAborted(),
    })
    await this.#record(etcd, true)
    const memberId = toHexId(identity.memberId)
    const fields = { memberId, revision, changes, leases }
    logger.info("imported etcd's data; its files are no longer used or updated", fields)
    if (topics > 0)
      logger.warn('topic records are not imported; partitions start empty', { topics })
  }

  async #record(etcd: EtcdFiles, isComplete: boolean): Promise<void> {
    for (const directory of this.#directories) await writeImportRecord(directory, etcd, isComplete)
  }

  #conflict({ hasWal, walDirectory }: EtcdFiles): MetastoreError {
    const folder = join(this.#dataDirectory, etcdFolderName)
    const cause = hasWal
      ? 'etcd has run here, or a snapshot was restored here'
      : `${walDirectory} has no etcd WAL; check --wal-dir`
    return this.#error(
      `contains both metastore's data and etcd data that was not imported (${cause}); ` +
        `to keep metastore's, move ${folder} away; ` +
        `to use etcd's, move everything but etcd's files out of ${this.#directories.join(' and ')}`,
    )
  }

  #error(problem: string): MetastoreError {
    return directoryError(`data directory ${this.#dataDirectory}: ${problem}`)
  }
}
