import { join } from 'node:path'
import { snapshotName } from '../../archive/format/index.js'
import { type FileHandle, type FileSystem, readingFile } from '../../base/disk/file-system.js'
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
      if (!names.some((each) => each.startsWith(name))) return name
    }
  }

  save(name: string, source: BackupSource): Promise<SavedBackup> {
    return saveBackup({ ...source, files: this.#files, path: this.locate(name) })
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
}
