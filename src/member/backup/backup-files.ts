import { dirname } from 'node:path'
import { FairBudget } from '../../base/budgets/fair-budget.js'
import { type FileHandle, type FileSystem, measureSpace } from '../../base/disk/file-system.js'
import { MetastoreError } from '../../base/errors/errors.js'

/**
 * A call to a hung file system cannot be canceled, and keeps one of libuv's four threads, which the
 * WAL and the engine need too.
 */
const maxCalls = 2

const mebibyte = 1024 * 1024
/** More than the free space at which a member starts to reject writes. */
const maxFloorBytes = 640 * mebibyte
const floorShare = 0.3

/**
 * Returns the file system for a member's backup directory, which can neither take all of its threads
 * nor fill the disks of `ownDirectories`.
 */
export function backupFiles(files: FileSystem, ownDirectories: readonly string[]): FileSystem {
  const calls = new FairBudget(maxCalls)
  const inTurn = <T>(call: () => Promise<T>) => calls.run(1, {}, call)

  async function requireSpace(directory: string, bytes: number): Promise<void> {
    const { totalBytes, freeBytes } = await inTurn(() => measureSpace(files, directory))
    const floorBytes = Math.min(maxFloorBytes, totalBytes * floorShare)
    if (freeBytes - bytes >= floorBytes) return
    for (const ownDirectory of ownDirectories) {
      const own = await measureSpace(files, ownDirectory)
      // Volumes of one pool differ in size, but share their free space.
      const isAlike = own.totalBytes === totalBytes || own.freeBytes === freeBytes
      if (!isAlike || own.freeBytes - bytes >= floorBytes) continue
      throw new MetastoreError(
        'backup-failed',
        `the backup directory is on the member's own disk, whose last ${Math.ceil(floorBytes / mebibyte)} MiB are kept for data; free some space, or move the backups to another disk`,
      )
    }
  }

  function guarded(file: FileHandle, path: string): FileHandle {
    let uncheckedBytes = Number.POSITIVE_INFINITY
    const write = (method: 'write' | 'writeSynced') => async (bytes: Uint8Array, at: number) => {
      uncheckedBytes += bytes.length
      if (ownDirectories.length > 0 && uncheckedBytes >= mebibyte / 4) {
        await requireSpace(dirname(path), bytes.length)
        uncheckedBytes = 0
      }
      await inTurn(() => file[method](bytes, at))
    }
    return {
      write: write('write'),
      writeSynced: write('writeSynced'),
      read: (length, position) => inTurn(() => file.read(length, position)),
      size: () => inTurn(() => file.size()),
      truncate: (length) => inTurn(() => file.truncate(length)),
      sync: () => inTurn(() => file.sync()),
      close: () => inTurn(() => file.close()),
    }
  }

  return {
    list: (directory) => inTurn(() => files.list(directory)),
    exists: (path) => inTurn(() => files.exists(path)),
    makeDirectory: (directory) => inTurn(() => files.makeDirectory(directory)),
    open: async (path, mode) => guarded(await inTurn(() => files.open(path, mode)), path),
    rename: (from, to) => inTurn(() => files.rename(from, to)),
    remove: (path) => inTurn(() => files.remove(path)),
    syncDirectory: (directory) => inTurn(() => files.syncDirectory(directory)),
    space: (directory) => inTurn(() => files.space(directory)),
  }
}
