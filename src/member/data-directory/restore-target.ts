import { join } from 'node:path'
import type { FileSystem } from '../../base/disk/file-system.js'
import { makeSyncedDirectory } from '../../base/disk/synced-directory.js'
import { invariant } from '../../base/errors/errors.js'
import type { DiskLock } from '../environment.js'
import {
  DataDirectory,
  type DataDirectoryOptions,
  directoryError,
  lockFolderName,
  type MemberIdentity,
  recordFileName,
  withReason,
} from './data-directory.js'
import { removeLossMarkers } from './loss-marker.js'
import { buildingFolder, isCreatedByRestore, isCreatedByStart } from './restored-files.js'

/** In the data directory's building folder. */
const scratchFolder = 'scratch'

/** Creates the directories with what `fill` writes. */
export type CreateDirectories = (
  identity: MemberIdentity,
  fill: (directory: DataDirectory) => Promise<void>,
) => Promise<void>

/**
 * The directories that a restore fills. The data is built in a subfolder of each, on the same file
 * system, and then moved up. Moving the data directory's record is the commit point. Until then no
 * member starts there, and the next restore removes what was moved and starts over.
 */
export class RestoreTarget {
  readonly #options: DataDirectoryOptions
  readonly #files: FileSystem
  /** The data directory comes last. */
  readonly #folders: readonly string[]
  readonly #scratch: string

  constructor(options: DataDirectoryOptions) {
    const { disk, dataDirectory, walDirectory } = options
    this.#options = options
    this.#files = disk.fileSystem
    this.#folders = walDirectory === undefined ? [dataDirectory] : [walDirectory, dataDirectory]
    this.#scratch = join(dataDirectory, buildingFolder, scratchFolder)
  }

  /**
   * Requires directories that are new, apart from an unfinished restore. Does not modify the disk.
   * @throws MetastoreError `data-directory-unusable` or `program-too-old`
   */
  async check(): Promise<void> {
    const { disk, dataDirectory } = this.#options
    const building = this.#folders.map((folder) => join(folder, buildingFolder))
    const fileSystem = this.#filesWithout([...building, ...(await this.#movedPaths())])
    const owner = await DataDirectory.inspect({ ...this.#options, disk: { ...disk, fileSystem } })
    if (owner === undefined) return
    throw directoryError(`data directory ${dataDirectory}: already contains member data`)
  }

  /**
   * Locks the directories and runs `work`, which calls `create` once. It can keep temporary files in
   * the folder `scratch`, which is on the data's disk. Call {@link check} first. After a failure,
   * the directories are as before.
   * @throws MetastoreError `data-directory-unusable`, or what `work` throws
   */
  async build<T>(work: (create: CreateDirectories, scratch: string) => Promise<T>): Promise<T> {
    const files = this.#files
    const created: string[] = []
    const locks: DiskLock[] = []
    const unlock = () => Promise.all(locks.map((lock) => lock.close()))
    let result: T
    try {
      for (const folder of this.#folders.toReversed()) {
        const building = join(folder, buildingFolder)
        await withReason({ role: 'directory', path: folder }, async () => {
          for (const path of [folder, building]) if (!(await files.exists(path))) created.push(path)
          await makeSyncedDirectory(files, building)
          const lock = await this.#options.disk.lock(building)
          if (lock === undefined)
            throw directoryError(`directory ${folder}: is in use by another restore`)
          locks.push(lock)
        })
      }
      // A member or another restore may have used the directories in the meantime.
      await this.check()
      result = await this.#inScratch(work).catch(async (error: unknown) => {
        // If this fails too, the next restore does it.
        await this.#clear()
          .then(unlock)
          .then(() => this.#removeUnlessCommitted(created))
          .catch(() => {})
        throw error
      })
    } finally {
      await unlock()
    }
    for (const folder of this.#folders) await files.remove(join(folder, buildingFolder))
    return result
  }

  async #inScratch<T>(
    work: (create: CreateDirectories, scratch: string) => Promise<T>,
  ): Promise<T> {
    await this.#clear()
    await this.#files.makeDirectory(this.#scratch)
    return work((identity, fill) => this.#buildAndMove(identity, fill), this.#scratch)
  }

  #filesWithout(paths: readonly string[]): FileSystem {
    const list = async (folder: string) =>
      (await this.#files.list(folder)).filter((name) => !paths.includes(join(folder, name)))
    return Object.assign(Object.create(this.#files) as FileSystem, { list })
  }

  async #buildAndMove(
    identity: MemberIdentity,
    fill: (directory: DataDirectory) => Promise<void>,
  ): Promise<void> {
    const { disk, dataDirectory, walDirectory } = this.#options
    const fileSystem = this.#filesWithout([this.#scratch])
    const directory = await DataDirectory.open({
      disk: { ...disk, fileSystem, lock: async () => alreadyHeld },
      dataDirectory: join(dataDirectory, buildingFolder),
      walDirectory: walDirectory && join(walDirectory, buildingFolder),
      configured: { identity, source: undefined },
    })
    await fill(directory).finally(() => directory.close())
    await removeLossMarkers(this.#files, dataDirectory)
    for (const folder of this.#folders) {
      const names = (await this.#builtNames(folder)).filter((name) => name !== recordFileName)
      invariant(names.every(isCreatedByRestore), 'restored-files.ts lists all restored files')
      const building = join(folder, buildingFolder)
      for (const name of [...names, recordFileName]) await this.#move(name, building, folder)
    }
  }

  /** Removes the data of an unfinished restore. The building folders stay, so no member starts. */
  async #clear(): Promise<void> {
    await this.#files.remove(this.#scratch)
    const moved = await this.#movedPaths()
    for (const folder of this.#folders) {
      const record = join(folder, recordFileName)
      const building = join(folder, buildingFolder)
      if (moved.includes(record)) await this.#move(recordFileName, folder, building)
    }
    for (const path of moved) await this.#files.remove(path)
    for (const folder of this.#folders) await this.#files.syncDirectory(folder)
    for (const folder of this.#folders) {
      const building = join(folder, buildingFolder)
      for (const name of await this.#builtNames(folder)) {
        await this.#files.remove(join(building, name))
      }
    }
  }

  async #removeUnlessCommitted(paths: readonly string[]): Promise<void> {
    if (await this.#files.exists(join(this.#options.dataDirectory, recordFileName))) return
    for (const path of paths.toReversed()) await this.#files.remove(path)
  }

  /**
   * Returns what an unfinished restore has moved up. The proof is the data directory's record,
   * which is still in the building folder. An entry that is there too was not moved, and a
   * directory with `min-version` or a disk reserve has been used by a member.
   */
  async #movedPaths(): Promise<string[]> {
    const list = (folder: string) => this.#files.list(folder).catch((): string[] => [])
    const { dataDirectory } = this.#options
    if (!(await list(join(dataDirectory, buildingFolder))).includes(recordFileName)) return []
    const paths: string[] = []
    for (const folder of this.#folders) {
      const [names, built] = [await list(folder), await list(join(folder, buildingFolder))]
      const moved = names.filter(isCreatedByRestore)
      const hasRecord = built.includes(recordFileName) || moved.includes(recordFileName)
      if (!names.includes(buildingFolder) || !hasRecord || names.some(isCreatedByStart)) return []
      if (built.includes(recordFileName) && moved.includes(recordFileName)) return []
      paths.push(...moved.filter((name) => !built.includes(name)).map((name) => join(folder, name)))
    }
    return paths
  }

  async #builtNames(folder: string): Promise<string[]> {
    const names = await this.#files.list(join(folder, buildingFolder))
    return names.filter((name) => name !== lockFolderName && name !== scratchFolder)
  }

  async #move(name: string, from: string, to: string): Promise<void> {
    await this.#files.rename(join(from, name), join(to, name))
    await this.#files.syncDirectory(to)
    await this.#files.syncDirectory(from)
  }
}

/** For a caller that locks a folder for longer than it keeps it open. */
export const alreadyHeld: DiskLock = {
  isFragile: false,
  extendTo: async () => true,
  close: async () => {},
}
