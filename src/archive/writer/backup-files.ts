import { basename, dirname } from 'node:path'
import { FairBudget } from '../../base/budgets/fair-budget.js'
import {
  closeQuietly,
  type DiskSpace,
  type FileHandle,
  type FileSystem,
  measureSpace,
} from '../../base/disk/file-system.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { parseRecordRunName, replacesSegments } from '../format/index.js'
import type { TargetFiles } from '../target/index.js'

/**
 * A call to a hung file system cannot be canceled, and keeps one of libuv's four threads, which the
 * WAL and the engine need too.
 */
const defaultMaxCalls = 2

const mebibyte = 1024 * 1024
/** More than the free space at which a member starts to reject writes. */
const maxFloorBytes = 640 * mebibyte
/** Enough for the tables of a large store, the WAL and the files of topics. */
const maxFloorInodes = 16_384
const floorShare = 0.3
/** Record segments stop earlier, so that they leave room for keys. */
const recordsFloorShare = 0.4

/** The free space below which no record segment is stored. */
export function bytesKeptForKeys({ totalBytes }: DiskSpace): number {
  return Math.min(2 * maxFloorBytes, totalBytes * recordsFloorShare)
}

/** Describes the reserve of `disk` that a write would take from, given the room in `space`. */
function reserveTaken(disk: DiskSpace, space: DiskSpace, bytes: number): string | undefined {
  const floorBytes = Math.min(maxFloorBytes, disk.totalBytes * floorShare)
  if (space.freeBytes - bytes < floorBytes) return `${Math.ceil(floorBytes / mebibyte)} MiB`
  const floorInodes = Math.min(maxFloorInodes, Math.ceil((disk.inodes?.total ?? 0) * floorShare))
  return (space.inodes?.free ?? floorInodes) < floorInodes ? `${floorInodes} inodes` : undefined
}

/**
 * Returns the file system for a member's backup directory, which can neither take all of its threads
 * nor fill the disks of `ownDirectories`.
 */
export function backupFiles(
  files: FileSystem,
  ownDirectories: readonly string[],
  maxCalls = defaultMaxCalls,
): TargetFiles {
  const calls = new FairBudget(maxCalls)
  const inTurn = <T>(call: () => Promise<T>) => calls.run(1, {}, call)

  async function requireSpace(path: string, bytes: number): Promise<void> {
    if (ownDirectories.length === 0) return
    const directory = dirname(path)
    const disk = await inTurn(() => measureSpace(files, directory))
    const keptBytes = bytesKeptForKeys(disk)
    if (parseRecordRunName(basename(directory)) && disk.freeBytes - bytes < keptBytes) {
      const message = `the backup's disk is nearly full, and its last ${Math.ceil(keptBytes / mebibyte)} MiB are kept for keys; free some space`
      throw new MetastoreError('backup-failed', message)
    }
    if (reserveTaken(disk, disk, bytes) === undefined) return
    for (const ownDirectory of ownDirectories) {
      const own = await measureSpace(files, ownDirectory)
      // Volumes of one pool differ in size, but share their free space.
      const isAlike = own.totalBytes === disk.totalBytes || own.freeBytes === disk.freeBytes
      const reserve = isAlike ? reserveTaken(disk, own, bytes) : undefined
      if (reserve === undefined) continue
      // Merging segments is how a full archive makes room.
      const siblings = await inTurn(() => files.list(directory))
      if (replacesSegments(basename(directory), basename(path), siblings)) return
      throw new MetastoreError(
        'backup-failed',
        `the backup directory is on the member's own disk, whose last ${reserve} are kept for data; free some space, or move the backups to another disk`,
        { cause: new MetastoreError('no-space') },
      )
    }
  }

  function guarded(file: FileHandle, path: string): FileHandle {
    let uncheckedBytes = Number.POSITIVE_INFINITY
    const write = (method: 'write' | 'writeSynced') => async (bytes: Uint8Array, at: number) => {
      uncheckedBytes += bytes.length
      if (uncheckedBytes >= mebibyte / 4) {
        await requireSpace(path, bytes.length)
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
      [Symbol.asyncDispose]: closeQuietly,
    }
  }

  return {
    inTurn,
    list: (directory) => inTurn(() => files.list(directory)),
    exists: (path) => inTurn(() => files.exists(path)),
    async makeDirectory(directory) {
      await requireSpace(directory, 0)
      await inTurn(() => files.makeDirectory(directory))
    },
    open: async (path, mode) => guarded(await inTurn(() => files.open(path, mode)), path),
    rename: (from, to) => inTurn(() => files.rename(from, to)),
    remove: (path) => inTurn(() => files.remove(path)),
    syncDirectory: (directory) => inTurn(() => files.syncDirectory(directory)),
    space: (directory) => inTurn(() => files.space(directory)),
  }
}
