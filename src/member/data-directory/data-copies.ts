import { basename, join } from 'node:path'
import { type FileSystem, measureSpace, readingFile } from '../../base/disk/file-system.js'
import {
  beginCopy,
  type CopyOrigin,
  copyNumbers,
  isOfRepair,
  makeCopyFolder,
  moveEntries,
  nextCopyNumber,
  setAsideFolderName,
  surplusCopies,
} from '../../base/disk/set-aside.js'
import { invariant } from '../../base/errors/errors.js'
import { advise } from '../../domain/remedies/advise.js'
import { isEntry, recordFileName } from './entries.js'
import {
  type DirectoryLocation,
  directoryError,
  entriesOf,
  inUse,
  type Part,
  partsOf,
} from './location.js'
import type { MemberDisk } from './member-disk.js'

export type NewCopy = {
  readonly paths: string[]
  /** The surplus copies that were deleted. */
  readonly deleted: string[]
}

/**
 * The copies of a member's earlier data. Each directory keeps its own part in `set-aside/<number>`,
 * so that nothing crosses a file system, and a member can start on the parts of a complete copy.
 */
export class DataCopies {
  readonly #disk: MemberDisk
  readonly #files: FileSystem
  readonly #directories: readonly Part[]
  readonly #folders: readonly string[]

  constructor(location: DirectoryLocation) {
    this.#disk = location.disk
    this.#files = location.disk.fileSystem
    this.#directories = partsOf(location)
    this.#folders = this.#directories.map(({ path }) => join(path, setAsideFolderName))
  }

  /** The paths of all copies, oldest first. */
  async paths(): Promise<string[]> {
    return (await this.numbers()).flatMap((number) => this.#partsOf(number))
  }

  /** The space that the copies take in each directory, the data directory's first. */
  sizes(): Promise<number[]> {
    return Promise.all(this.#folders.toReversed().map((folder) => this.#size(folder)))
  }

  /**
   * Checks that the data fits a second time, since the member will fetch it again.
   * @throws MetastoreError `data-directory-unusable`, with instructions for the operator
   */
  async requireRoom(origin: CopyOrigin): Promise<void> {
    const next = nextCopyNumber(await this.numbers())
    const surplus = origin === 'repair' ? await surplusCopies(this.#files, this.#folders, next) : []
    // Directories that report the same space are on one disk.
    const spaces = await Promise.all(
      this.#directories.map(({ path }) => measureSpace(this.#files, path)),
    )
    const needed = new Map<string, number>()
    for (const [at, directory] of this.#directories.entries()) {
      const { totalBytes, freeBytes } = spaces[at] ?? {}
      if (freeBytes === undefined || !Number.isFinite(freeBytes)) continue
      const disk = `${totalBytes} ${freeBytes}`
      let bytes = needed.get(disk) ?? 0
      const { path } = directory
      for (const name of await this.#dataIn(directory)) bytes += await this.#size(join(path, name))
      for (const number of surplus) bytes -= await this.#size(copyPath(path, number))
      needed.set(disk, bytes)
      if (bytes <= freeBytes) continue
      throw directoryError(
        `${path}: no space to keep this member's data while it rejoins the cluster (${bytes} bytes needed, ${freeBytes} free); ` +
          advise('free-space-to-rejoin'),
      )
    }
  }

  /** Moves the data to a new copy, or finishes an interrupted move. Without `origin`, that keeps the one it began with. */
  async add(origin: CopyOrigin | undefined): Promise<NewCopy> {
    const files = this.#files
    for (const part of this.#directories) {
      // A member whose lock folder was deleted still holds its record.
      const lock = await this.#disk.lockFile(join(part.path, recordFileName)).catch(() => null)
      if (lock === undefined) throw inUse(part)
      await lock?.close()
    }
    const number = await this.#mark()
    if (origin !== undefined) await this.#begin(number, origin)
    for (const directory of this.#directories) await this.#move(directory, number)
    const isRepair = await isOfRepair(files, this.#folders, number)
    invariant(!isRepair || origin !== 'other', 'only a repair deletes copies')
    const deleted: string[] = []
    for (const surplus of isRepair ? await surplusCopies(files, this.#folders, number) : []) {
      deleted.push(...(await this.#removeCopy(surplus)))
    }
    for (const { directory, name } of await this.#markers()) {
      await files.remove(join(directory, name))
      await files.syncDirectory(directory)
    }
    return { paths: this.#partsOf(number), deleted }
  }

  /** The number of the copy that {@link add} makes, which is the same after an interruption. */
  async nextNumber(): Promise<number> {
    const marked = (await this.#markers()).map(({ name }) => /\d+$/.exec(name)?.[0]).find(Boolean)
    return marked === undefined ? nextCopyNumber(await this.numbers()) : Number(marked)
  }

  async #mark(): Promise<number> {
    const number = await this.nextNumber()
    for (const { path } of this.#directories.slice(-1)) {
      const marker = join(path, `setting-aside-${number}`)
      if (!(await this.#files.exists(marker)))
        await (await this.#files.open(marker, 'create')).close()
      await this.#files.syncDirectory(path)
    }
    return number
  }

  async #begin(number: number, origin: CopyOrigin): Promise<void> {
    for (const { path } of this.#directories) {
      const copy = copyPath(path, number)
      // A part without data gets no folder, unless it needs the marker.
      if (origin === 'repair' || (await this.#files.exists(copy)))
        await beginCopy(this.#files, path, copy, origin)
    }
  }

  /** The record moves last, so that no member starts on a partial copy. */
  async #move(directory: Part, number: number): Promise<void> {
    const files = this.#files
    const { path } = directory
    for (const name of await files.list(path)) {
      if (isEntry('reserve')(name)) await files.remove(join(path, name))
    }
    const names = await this.#dataIn(directory)
    if (names.length === 0) return
    const copy = copyPath(path, number)
    await makeCopyFolder(files, path, copy)
    const isRecord = (name: string) => name === recordFileName
    const others = names.filter((name) => !isRecord(name))
    await moveEntries(files, others, path, copy)
    await moveEntries(files, names.filter(isRecord), path, copy)
  }

  /** Spares a copy that a member is running on. */
  async #removeCopy(number: number): Promise<string[]> {
    const files = this.#files
    const removed: string[] = []
    for (const path of this.#partsOf(number).reverse()) {
      if (!(await files.exists(path))) continue
      const lock = await this.#disk.lock(path)
      if (lock === undefined) break
      await lock.close()
      await files.remove(join(path, recordFileName))
      await files.syncDirectory(path)
      await files.remove(path)
      removed.push(path)
    }
    return removed
  }

  async #dataIn(part: Part): Promise<string[]> {
    const stays = isEntry('neutral', 'retiring', 'reserve', 'etcd')
    return (await entriesOf(this.#files, part)).filter((name) => !stays(name))
  }

  async #markers(): Promise<{ directory: string; name: string }[]> {
    const markers = []
    for (const { path: directory } of this.#directories) {
      const names = await this.#files.list(directory)
      markers.push(...names.filter(isEntry('retiring')).map((name) => ({ directory, name })))
    }
    return markers
  }

  numbers(): Promise<number[]> {
    return copyNumbers(this.#files, ...this.#folders)
  }

  #partsOf(number: number): string[] {
    return this.#directories.map(({ path }) => copyPath(path, number))
  }

  /** The size of a file or directory tree. Unreadable files count as empty. */
  async #size(path: string): Promise<number> {
    // Closing a LevelDB lock file would release its POSIX lock.
    if (basename(path) === 'LOCK') return 0
    const names = await this.#files.list(path).catch(() => undefined)
    if (names === undefined) {
      return readingFile(this.#files, path, (file) => file.size()).catch(() => 0)
    }
    let bytes = 0
    for (const name of names) bytes += await this.#size(join(path, name))
    return bytes
  }
}

function copyPath(directory: string, number: number): string {
  return join(directory, setAsideFolderName, String(number))
}
