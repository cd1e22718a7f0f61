import { dirname, join } from 'node:path'
import { type FileSystem, stageFile } from '../../base/disk/file-system.js'
import { makeSyncedDirectory } from '../../base/disk/synced-directory.js'
import { loadingFolder, recordFileName, stagedRecordName } from './entries.js'
import { confirmImport } from './import-record.js'
import { type DirectoryLocation, inUse, type Part, partsOf, withReason } from './location.js'
import type { DiskLock } from './member-disk.js'
import type { MemberIdentity } from './member-identity.js'
import { encodeRecord } from './member-record.js'

/** The lock on a member's directories, and the changes to their records that it permits. */
export class LockedDirectories {
  readonly location: DirectoryLocation
  readonly #files: FileSystem
  readonly #locks = new Map<Part, DiskLock>()

  private constructor(location: DirectoryLocation) {
    this.location = location
    this.#files = location.disk.fileSystem
  }

  /** Creates and locks the directories. They stay locked unless `work` fails. */
  static async acquire<T>(
    location: DirectoryLocation,
    work: (locked: LockedDirectories) => Promise<T>,
  ): Promise<T> {
    const locked = new LockedDirectories(location)
    try {
      for (const part of partsOf(location)) {
        await withReason(part, () => makeSyncedDirectory(locked.#files, part.path))
        const lock = await withReason(part, () => location.disk.lock(part.path))
        if (lock === undefined) throw inUse(part)
        locked.#locks.set(part, lock)
      }
      return await work(locked)
    } catch (error) {
      await locked.release()
      throw error
    }
  }

  /** Gives each directory without a record its folders and a record, which takes effect after `fill`. */
  async create(identity: MemberIdentity, fill?: () => Promise<void>): Promise<void> {
    const files = this.#files
    const staged: string[] = []
    await this.each(async ({ path, holds, folders }) => {
      if (await files.exists(join(path, recordFileName))) return
      await stageFile(files, join(path, recordFileName), Buffer.from(encodeRecord(identity, holds)))
      for (const folder of folders) await files.makeDirectory(join(path, folder))
      await files.syncDirectory(path)
      // A process that created the directory may have crashed before this. The parent can be unreadable.
      await files.syncDirectory(dirname(path)).catch(() => {})
      staged.push(path)
    })
    await fill?.()
    await this.each(async ({ path }) => {
      if (!staged.includes(path)) return
      if (fill !== undefined) await files.syncDirectory(path)
      await files.rename(join(path, stagedRecordName), join(path, recordFileName))
      await files.syncDirectory(path)
    })
  }

  /** The steps after the commit point. Every start repeats them, in case of a crash. */
  async finish(): Promise<void> {
    const files = this.#files
    // After a crash of the process, the record may be visible without being durable.
    await this.each(({ path }) => files.syncDirectory(path))
    await this.each(async (part, lock) => {
      if (!(await lock.extendTo(join(part.path, recordFileName)))) throw inUse(part)
      await files.remove(join(part.path, loadingFolder))
    })
    await withReason(this.location, () => confirmImport(this.location))
  }

  /** Runs `work` on the log directory first, and names the directory in system errors. */
  async each(work: (part: Part, lock: DiskLock) => Promise<void>): Promise<void> {
    for (const [part, lock] of this.#locks) await withReason(part, () => work(part, lock))
  }

  get isFragile(): boolean {
    return [...this.#locks.values()].some((lock) => lock.isFragile)
  }

  /** Idempotent. */
  async release(): Promise<void> {
    await Promise.all([...this.#locks.values()].map((lock) => lock.close()))
  }
}
