import { constants } from 'node:fs'
import { chmod, lstat, mkdir, readdir, realpath, rm, rmdir, stat, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { inheritOwner, openInheritingOwner } from '../base/disk/inherit-owner.js'
import { systemCodeOf } from '../base/disk/io-errors.js'
import { messageOf } from '../base/errors/errors.js'
import { isError } from '../base/runtime/realm.js'
import { lockFolderName } from '../member/data-directory/entries.js'
import type { DiskLock } from '../member/data-directory/member-disk.js'
import { type FileLocker, type HeldLock, lockFile } from './file-lock.js'

/** Earlier releases lock this file too, by opening the lock folder as a LevelDB database. */
const lockFileName = 'LOCK'

/** Lock folders that are open in LevelDB. A second attempt to open one would release its lock. */
const levelFolders = new Set<string>()

/** An exclusive directory lock across processes and threads. It is released on a crash. */
export class DirectoryLock implements DiskLock {
  /** Whether this is a POSIX record lock, which is lost when the process closes any descriptor of the lock file. */
  readonly isFragile: boolean
  readonly #locker: FileLocker
  readonly #held: HeldLock[]
  #closing: Promise<void> | undefined

  private constructor(held: HeldLock, isFragile: boolean, locker: FileLocker) {
    this.#held = [held]
    this.isFragile = isFragile
    this.#locker = locker
  }

  /**
   * Returns undefined if the directory is already locked. Rejects with the system error `code`, if
   * known.
   */
  static async acquire(
    directory: string,
    locker: FileLocker = lockFile,
  ): Promise<DirectoryLock | undefined> {
    const folder = join(directory, lockFolderName)
    await repairLockFolder(folder)
    const lock = await locker(join(folder, lockFileName), constants.O_CREAT)
    if (lock === 'held') return undefined
    await inheritOwner(join(folder, lockFileName))
    if (lock !== 'unsupported') return new DirectoryLock(lock, false, locker)
    const fallback = await lockWithLevel(await realpath(folder))
    // On Windows, LevelDB opens the file without sharing, which no other handle can undo.
    return fallback && new DirectoryLock(fallback, process.platform !== 'win32', locker)
  }

  /**
   * Also locks an existing file, so that deleting the lock folder does not admit a second owner. Returns false if the file
   * is locked already. A missing or read-only file is skipped.
   */
  async extendTo(path: string): Promise<boolean> {
    const lock = await this.#locker(path, 0).catch(ignore('ENOENT', 'EACCES', 'EPERM'))
    if (typeof lock === 'object') this.#held.push(lock)
    return lock !== 'held'
  }

  /** Idempotent. */
  close(): Promise<void> {
    this.#closing ??= Promise.all(this.#held.map((lock) => lock.release())).then(() => {})
    return this.#closing
  }
}

/**
 * Removes anything that obstructs the lock file. A regular lock file is never deleted, because it
 * may be held.
 */
async function repairLockFolder(folder: string): Promise<void> {
  const folderStats = await stat(folder).catch(ignore('ENOENT', 'ELOOP', 'ENOTDIR'))
  if (folderStats?.isDirectory() !== true) {
    await unlink(folder).catch(ignore('ENOENT', 'EISDIR', 'EPERM'))
    await mkdir(folder, { recursive: true })
    await inheritOwner(folder)
    return
  }
  await grantOwner(folder, folderStats.mode, 0o700)
  const file = join(folder, lockFileName)
  // Windows may reject even this while the file is held.
  const stats = await lstat(file).catch(ignore('ENOENT', 'EBUSY', 'EPERM'))
  if (stats === undefined) return
  if (stats.isFile()) await grantOwner(file, stats.mode, 0o600)
  else if (stats.isDirectory()) {
    await removeEntries(file, await readdir(file))
    await rmdir(file)
  } else if (!(await stat(file).catch(() => undefined))?.isFile()) await unlink(file)
}

async function grantOwner(path: string, mode: number, bits: number): Promise<void> {
  // Any failure surfaces when the file is opened.
  if ((mode & bits) !== bits) await chmod(path, mode | bits).catch(() => {})
}

async function removeEntries(folder: string, names: readonly string[]): Promise<void> {
  for (const name of names) await rm(join(folder, name), { recursive: true, force: true })
}

/** Takes the lock of an empty LevelDB database. `folder` must be a real path. */
async function lockWithLevel(folder: string): Promise<HeldLock | undefined> {
  if (levelFolders.has(folder)) return undefined
  levelFolders.add(folder)
  let database: ClassicLevel | undefined
  try {
    database = await openLevel(folder).catch(async () => {
      // The database holds no data, so a damaged one is re-created.
      const names = (await readdir(folder)).filter((name) => name !== lockFileName)
      await removeEntries(folder, names)
      return openLevel(folder)
    })
  } finally {
    if (database === undefined) levelFolders.delete(folder)
  }
  const opened = database
  return opened && { release: () => opened.close().finally(() => levelFolders.delete(folder)) }
}

/** Returns undefined if the database is locked. */
async function openLevel(folder: string): Promise<ClassicLevel | undefined> {
  const create = () => new ClassicLevel(folder, { cacheSize: 0, writeBufferSize: 65_536 })
  try {
    return await openInheritingOwner(folder, create)
  } catch (error) {
    const cause = isError(error) ? error.cause : undefined
    if (isError(cause) && 'code' in cause && cause.code === 'LEVEL_LOCKED') return undefined
    const failure = new Error(messageOf(cause ?? error), { cause: error })
    const code = systemCodeOf(error)
    throw code === undefined ? failure : Object.assign(failure, { code })
  }
}

function ignore(...codes: readonly unknown[]): (error: unknown) => undefined {
  return (error) => {
    if (isError(error) && 'code' in error && codes.includes(error.code)) return undefined
    throw error
  }
}
