import { join } from 'node:path'
import type { NodeStorage } from '../../consensus/driver/index.js'
import type { IndexFolder } from '../../store/mvcc/index.js'
import { type DirectoryLocation, unusable } from './location.js'
import { LockedDirectories } from './locked-directories.js'
import type { MemberIdentity } from './member-identity.js'
import { MinVersion } from './min-version.js'
import { survey } from './survey.js'

/**
 * A member's data directory, locked by one process at a time. It contains `member.json` (identity
 * and format version), `min-version`, `lock`, `log` and `snapshots`, plus `level` (rows) and
 * `index-…` (the saved key index) with the LevelDB engine. With `--wal-dir`, the log and snapshots
 * are in a separate directory with its own record and lock.
 */
export class DataDirectory {
  /** Location of the log and snapshots. */
  readonly storage: NodeStorage
  readonly levelFolder: string
  /** Location of the saved key index, which speeds up the next start. */
  readonly indexFolder: IndexFolder
  readonly identity: MemberIdentity
  readonly minVersion: MinVersion
  readonly #locked: LockedDirectories

  constructor(locked: LockedDirectories, identity: MemberIdentity) {
    const { disk, dataDirectory, walDirectory } = locked.location
    const files = disk.fileSystem
    this.identity = identity
    const directory = walDirectory ?? dataDirectory
    this.levelFolder = join(dataDirectory, 'level')
    const stateFiles = `a .log or MANIFEST file in ${this.levelFolder}`
    this.storage = { fileSystem: files, directory, stateFiles, marksNewestSegment: true }
    this.indexFolder = { fileSystem: files, directory: dataDirectory }
    this.minVersion = new MinVersion(files, [...new Set([dataDirectory, directory])])
    this.#locked = locked
  }

  /**
   * Validates and locks existing data. A rejected directory is left unchanged. Call `inspectDisk`
   * first, because this checks only the format of the member record.
   * @throws MetastoreError `data-directory-unusable`, with a one-line message
   */
  static async open(location: DirectoryLocation): Promise<DataDirectory> {
    const owner = async () => {
      const { identity } = await survey(location)
      if (identity === undefined) throw unusable(location, 'contains no member data')
      return identity
    }
    // Locking creates files, and until then another process can change the directory.
    await owner()
    return LockedDirectories.acquire(location, async (locked) => {
      const identity = await owner()
      // A separate log directory can outlive the data directory.
      await locked.create(identity)
      await locked.finish()
      return new DataDirectory(locked, identity)
    })
  }

  /** See `DiskLock.isFragile`. */
  get hasFragileLock(): boolean {
    return this.#locked.isFragile
  }

  /** Idempotent. */
  async close(): Promise<void> {
    await this.minVersion.settled()
    return this.#locked.release()
  }
}
