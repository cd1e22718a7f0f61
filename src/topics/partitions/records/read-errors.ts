import { type FileHandle, type FileSystem, readingFile } from '../../../base/disk/file-system.js'
import { systemCodeOf } from '../../../base/disk/io-errors.js'

const readAttempts = 3
/** The unit in which disks and file systems lose data. */
const blockBytes = 4096

/** Bad sectors and checksum failures in btrfs and ZFS are all reported as EIO. */
export function isMediaError(error: unknown): boolean {
  return systemCodeOf(error) === 'EIO'
}

/** Repeats a read that fails with EIO, which may be transient. Never use it for a write or sync. */
export async function retryingRead<T>(read: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read()
    } catch (error) {
      if (!isMediaError(error) || attempt === readAttempts) throw error
    }
  }
}

/** Returns 0 for a file that cannot be opened because of EIO. */
export function sizeOfDamagedFile(fileSystem: FileSystem, path: string): Promise<number> {
  return readOr(0, () => readingFile(fileSystem, path, (file) => file.size()))
}

/**
 * Reads a whole file, with zeros in place of the blocks that fail with EIO. The caller's checksums
 * reject them. A file that cannot be opened because of EIO is empty.
 */
export function readDamagedFile(fileSystem: FileSystem, path: string): Promise<Buffer> {
  return readOr(Buffer.alloc(0), () => {
    return readingFile(fileSystem, path, async (file) => readRange(file, await file.size(), 0))
  })
}

/** Bisects a range that fails, so that one bad block takes few reads. */
async function readRange(file: FileHandle, length: number, position: number): Promise<Buffer> {
  if (length <= blockBytes) return readOr(Buffer.alloc(length), () => file.read(length, position))
  try {
    return await file.read(length, position)
  } catch (error) {
    if (!isMediaError(error)) throw error
  }
  const half = Math.ceil(length / 2 / blockBytes) * blockBytes
  const first = await readRange(file, half, position)
  return Buffer.concat([first, await readRange(file, length - half, position + half)])
}

async function readOr<T>(fallback: T, read: () => Promise<T>): Promise<T> {
  try {
    return await retryingRead(read)
  } catch (error) {
    if (isMediaError(error)) return fallback
    throw error
  }
}
