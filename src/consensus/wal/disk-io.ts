import { dirname } from 'node:path'
import type { FileHandle, FileSystem } from '../../base/disk/file-system.js'
import { isNoSpace, systemCodeOf } from '../../base/disk/io-errors.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'

/**
 * Creates a directory and its missing parents. Each is synced before the next one is created, so
 * that a crash leaves at most the deepest one unsynced. The next call syncs that one.
 */
export async function makeDurableDirectory(
  fileSystem: FileSystem,
  directory: string,
): Promise<void> {
  const parent = dirname(directory)
  const isThere = await fileSystem.exists(directory)
  if (!isThere) {
    if (parent !== directory) await makeDurableDirectory(fileSystem, parent)
    await fileSystem.makeDirectory(directory)
  }
  try {
    await fileSystem.syncDirectory(parent)
  } catch (error) {
    if (!isThere || !isForbidden(error)) throw error
  }
}

/** An unreadable parent directory was not created by this process, so it need not be synced. */
function isForbidden(error: unknown): boolean {
  return systemCodeOf(error) === 'EACCES'
}

const readAheadBytes = 1024 * 1024

/** Reads a file sequentially with read-ahead. Returned buffers stay valid. */
export class BufferedFileReader {
  #buffer: Buffer = Buffer.alloc(0)
  #bufferStart = 0
  readonly #handle: FileHandle
  readonly #fileBytes: number

  constructor(handle: FileHandle, fileBytes: number) {
    this.#handle = handle
    this.#fileBytes = fileBytes
  }

  /** Reads `length` bytes at `position`; fewer only at the end of the file. */
  async read(position: number, length: number): Promise<Buffer> {
    const end = Math.min(position + length, this.#fileBytes)
    if (position < this.#bufferStart || end > this.#bufferStart + this.#buffer.length) {
      const wanted = Math.min(Math.max(end - position, readAheadBytes), this.#fileBytes - position)
      this.#buffer = await this.#handle.read(wanted, position)
      this.#bufferStart = position
    }
    return this.#buffer.subarray(position - this.#bufferStart, end - this.#bufferStart)
  }
}

/**
 * Wraps a failed write, sync or rename, after which the on-disk state is unknown. A MetastoreError
 * is returned unchanged.
 */
export function asDiskError(what: string, cause: unknown): MetastoreError {
  if (cause instanceof MetastoreError) return cause
  return new MetastoreError('disk-failed', `disk failed: ${what}: ${messageOf(cause)}`, { cause })
}

/**
 * The error for a failed attempt to create or fill a file: `no-space` if the disk is full, or
 * `disk-failed`.
 */
export function creationFailed(what: string, cause: unknown): MetastoreError {
  if (!isNoSpace(cause)) return asDiskError(what, cause)
  return new MetastoreError('no-space', undefined, { cause })
}
