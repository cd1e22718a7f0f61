import { join } from 'node:path'
import { snapshotName } from '../../archive/format/index.js'
import { type FileHandle, type FileSystem, readingFile } from '../../base/disk/file-system.js'
import { systemCodeOf } from '../../base/disk/io-errors.js'
import {
  completeCopy,
  incompleteCopyName,
  makeCopyFolder,
  moveEntries,
  setAsideFolderName,
} from '../../base/disk/set-aside.js'
import type { Logger } from '../../base/logging/logger.js'
import { type SavedBackup, saveBackup } from '../../topics/backup/index.js'
import type { BackupLocation, BackupSource } from './backup-location.js'

/** Scheduled backups in a directory, which holds nothing but snapshots and their records. */
export class BackupDirectory implements BackupLocation {
  readonly #directory: string
  readonly #files: FileSystem
  readonly #logger: Logger

  constructor(directory: string, files: FileSystem, logger: Logger) {
    this.#directory = directory
    this.#files = files
    this.#logger = logger
  }

  locate(name: string): string {
    return join(this.#directory, name)
  }

  async list(): Promise<string[]> {
    await this.#files.makeDirectory(this.#directory)
    return this.#files.list(this.#directory)
  }

  async reserve(dateMs: number): Promise<string> {
    const names = await this.list()
    for (let at = dateMs; ; at++) {
      const name = snapshotName(at)
      if (!names.some((each) => each.startsWith(name)) && (await this.#claim(name))) return name
    }
  }

  async save(name: string, source: BackupSource): Promise<SavedBackup> {
    try {
      return await saveBackup({ ...source, files: this.#files, path: this.locate(name) })
    } finally {
      await this.remove(claimOf(name)).catch(() => {})
    }
  }

  read<T>(name: string, read: (file: FileHandle) => Promise<T>): Promise<T> {
    return readingFile(this.#files, this.locate(name), read)
  }

  async setAside(names: readonly string[]): Promise<void> {
    const copies = this.locate(setAsideFolderName)
    const copy = join(copies, incompleteCopyName)
    await makeCopyFolder(this.#files, this.#directory, copy)
    await moveEntries(this.#files, names, this.#directory, copy)
    this.#logger.warn(
      'moved backups aside, because they hold data that this cluster never had or has lost',
      { ...(await completeCopy(this.#files, copies)) },
    )
  }

  remove(name: string): Promise<void> {
    return this.#files.remove(this.locate(name))
  }

  /** Another writer may have chosen the same millisecond, and would overwrite the snapshot. */
  async #claim(name: string): Promise<boolean> {
    try {
      await (await this.#files.open(this.locate(claimOf(name)), 'create')).close()
      return true
    } catch (error) {
      if (systemCodeOf(error) === 'EEXIST') return false
      throw error
    }
  }
}

/** Named like a temporary file, so that retention removes it after a crash. */
function claimOf(name: string): string {
  return `${name}.claim.part`
}
