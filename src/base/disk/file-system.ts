import { constants, write } from 'node:fs'
import * as files from 'node:fs/promises'
import { dirname } from 'node:path'
import { invariant, MetastoreError, messageOf } from '../errors/errors.js'
import { BlockSizes } from './block-size.js'
import { type PlatformFiles, platformFiles } from './platform-files.js'

/**
 * File system abstraction, so that the simulator can inject lost, torn and failed writes. Methods
 * reject with system errors that have a `code`, such as `ENOSPC`.
 */
export interface FileSystem {
  /** Returns the sorted entry names. Rejects with `ENOENT` if the directory does not exist. */
  list(directory: string): Promise<string[]>
  exists(path: string): Promise<boolean>
  /** Creates the directory and its parents. The caller syncs the parent directory. */
  makeDirectory(directory: string): Promise<void>
  /**
   * Mode `create` opens a new file for reading and writing, and rejects with `EEXIST` if it exists.
   */
  open(path: string, mode: 'read' | 'read-write' | 'create'): Promise<FileHandle>
  rename(from: string, to: string): Promise<void>
  /** Recursively removes a file or directory, if it exists. */
  remove(path: string): Promise<void>
  /** Makes creations, renames and removals inside the directory durable. */
  syncDirectory(directory: string): Promise<void>
  /** Measures the disk that holds an existing directory. */
  space(directory: string): Promise<DiskSpace>
}

/** The sizes are infinite if the disk has no known limit. */
export interface DiskSpace {
  readonly totalBytes: number
  /** Excludes blocks that only the superuser can use. */
  readonly freeBytes: number
  /** Undefined if the number of files has no known limit. */
  readonly inodes?: { readonly total: number; readonly free: number } | undefined
}

export const unlimitedSpace: DiskSpace = {
  totalBytes: Number.POSITIVE_INFINITY,
  freeBytes: Number.POSITIVE_INFINITY,
}

export interface FileHandle {
  /** Writes all of `bytes` at `position`. Durable only after {@link sync}. */
  write(bytes: Uint8Array, position: number): Promise<void>
  /**
   * Durably writes all of `bytes` at `position`. Does not sync earlier {@link write} calls. Must
   * not be called concurrently. After ENOSPC the whole write may be repeated, but after no other
   * error.
   */
  writeSynced(bytes: Uint8Array, position: number): Promise<void>
  /** Reads `length` bytes at `position`. Returns fewer only at the end of the file. */
  read(length: number, position: number): Promise<Buffer>
  size(): Promise<number>
  truncate(length: number): Promise<void>
  /** Makes all previous writes durable. Must not be retried after an error. */
  sync(): Promise<void>
  /** Idempotent. */
  close(): Promise<void>
  /** Always {@link closeQuietly}. After a write that is not synced, call {@link close} instead. */
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * Disposes of a file. A failure to close it loses nothing that was read or synced, and is ignored
 * so that it cannot hide an earlier failure in a `SuppressedError`.
 */
export function closeQuietly(this: Pick<FileHandle, 'close'>): Promise<void> {
  return this.close().catch(() => {})
}

/** Like {@link FileSystem.space}, but a disk that cannot be measured counts as unlimited. */
export function measureSpace(fileSystem: FileSystem, directory: string): Promise<DiskSpace> {
  return fileSystem.space(directory).catch(() => unlimitedSpace)
}

/** Opens a file read-only for the duration of `read`. */
export async function readingFile<T>(
  fileSystem: Pick<FileSystem, 'open'>,
  path: string,
  read: (file: FileHandle) => Promise<T>,
): Promise<T> {
  await using file = await fileSystem.open(path, 'read')
  return await read(file)
}

export function readWholeFile(fileSystem: FileSystem, path: string): Promise<Buffer> {
  return readingFile(fileSystem, path, async (file) => file.read(await file.size(), 0))
}

/** Creates or replaces a file atomically and durably. A crash can leave `<path>.new` behind. */
export async function replaceFile(
  fileSystem: FileSystem,
  path: string,
  contents: Uint8Array,
): Promise<void> {
  await fileSystem.rename(await stageFile(fileSystem, path, contents), path)
  await fileSystem.syncDirectory(dirname(path))
}

/** Writes and syncs `<path>.new`, and returns that path. */
export async function stageFile(
  fileSystem: FileSystem,
  path: string,
  contents: Uint8Array,
): Promise<string> {
  const staged = `${path}.new`
  await fileSystem.remove(staged)
  await using file = await fileSystem.open(staged, 'create')
  await file.write(contents, 0)
  await file.sync()
  return staged
}

const openFlags = { read: 'r', 'read-write': 'r+', create: 'wx+' } as const

/** Builds a file system on the primitives of one platform. */
export function createFileSystem(system: PlatformFiles): FileSystem {
  const blockSizes = new BlockSizes(system.platform)
  return {
    async list(directory) {
      return (await files.readdir(directory)).sort()
    },
    async exists(path) {
      try {
        await files.access(path)
        return true
      } catch (error) {
        if (isNotFound(error)) return false
        throw error
      }
    },
    makeDirectory,
    async open(path, mode) {
      return new SystemFileHandle(await system.open(path, openFlags[mode]), system.platform)
    },
    rename: (from, to) => system.rename(from, to),
    remove: (path) => system.remove(path),
    syncDirectory: (directory) => system.syncDirectory(directory),
    async space(directory) {
      const stats = await files.statfs(directory)
      // ramfs and some FUSE file systems report no blocks at all.
      if (stats.blocks === 0) return unlimitedSpace
      const blockBytes = await blockSizes.of(directory, stats)
      return {
        totalBytes: stats.blocks * blockBytes,
        freeBytes: stats.bavail * blockBytes,
        // Btrfs allocates inodes on demand, and reports none.
        inodes: stats.files > 0 ? { total: stats.files, free: stats.ffree } : undefined,
      }
    },
  }
}

/** The real file system. */
export const systemFileSystem: FileSystem = createFileSystem(platformFiles)

/**
 * Creates a directory and its parents. Node's recursive mkdir never returns for paths under /proc, which
 * reports ENOENT even though the parent exists.
 */
async function makeDirectory(directory: string): Promise<void> {
  const make = () => files.mkdir(directory, { mode: 0o700 })
  try {
    await make()
  } catch (error) {
    // An existing directory does not always yield EEXIST: a Windows drive root yields EPERM.
    const existing = await files.stat(directory).catch(() => undefined)
    if (existing?.isDirectory()) return
    const parent = dirname(directory)
    if (!isNotFound(error) || parent === directory) throw error
    await makeDirectory(parent)
    await make()
  }
}

function isNotFound(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT'
}

class SystemFileHandle implements FileHandle {
  #closing: Promise<void> | undefined
  /** The same file opened with O_DSYNC, so that a write takes one system call instead of two. */
  #opening: Promise<SyncedFile | undefined> | undefined
  /** The resolved value of {@link opening}. */
  #synced: SyncedFile | undefined
  readonly #handle: files.FileHandle
  readonly #platform: NodeJS.Platform

  constructor(handle: files.FileHandle, platform: NodeJS.Platform) {
    this.#handle = handle
    this.#platform = platform
  }

  write(bytes: Uint8Array, position: number): Promise<void> {
    return writeAll(this.#handle, bytes, position)
  }

  writeSynced(bytes: Uint8Array, position: number): Promise<void> {
    return this.#synced?.write(bytes, position) ?? this.#openAndWriteSynced(bytes, position)
  }

  async read(length: number, position: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(length)
    let filled = 0
    while (filled < length) {
      const left = length - filled
      const { bytesRead } = await this.#handle.read(bytes, filled, left, position + filled)
      if (bytesRead === 0) break
      filled += bytesRead
    }
    return bytes.subarray(0, filled)
  }

  async size(): Promise<number> {
    return (await this.#handle.stat()).size
  }

  truncate(length: number): Promise<void> {
    return this.#handle.truncate(length)
  }

  sync(): Promise<void> {
    return this.#handle.datasync()
  }

  close(): Promise<void> {
    this.#closing ??= this.#closeBoth()
    return this.#closing
  }

  readonly [Symbol.asyncDispose] = closeQuietly

  async #openAndWriteSynced(bytes: Uint8Array, position: number): Promise<void> {
    this.#opening ??= this.#openSynced()
    this.#synced = await this.#opening
    if (this.#synced !== undefined) return this.#synced.write(bytes, position)
    await writeAll(this.#handle, bytes, position)
    await this.sync().catch((cause: unknown) => {
      throw new MetastoreError('disk-failed', `disk failed: fsync: ${messageOf(cause)}`, { cause })
    })
  }

  /**
   * Reopens the file through its descriptor, because it may have been renamed. Returns undefined if
   * that fails. Linux only: other systems have no /proc, and O_DSYNC on macOS does not flush the
   * drive's cache.
   */
  async #openSynced(): Promise<SyncedFile | undefined> {
    if (this.#platform !== 'linux' || constants.O_DSYNC === undefined) return undefined
    const openFile = `/proc/self/fd/${this.#handle.fd}`
    const flags = constants.O_RDWR | constants.O_DSYNC
    try {
      // In other runtimes, `fd` may be an internal resource ID that refers to an unrelated file
      // here.
      const [own, found] = await Promise.all([this.#handle.stat(), files.stat(openFile)])
      if (own.dev !== found.dev || own.ino !== found.ino) return undefined
      return new SyncedFile(await files.open(openFile, flags))
    } catch {
      return undefined
    }
  }

  async #closeBoth(): Promise<void> {
    const synced = await this.#opening
    await synced?.close()
    await this.#handle.close()
  }
}

async function writeAll(
  handle: files.FileHandle,
  bytes: Uint8Array,
  position: number,
): Promise<void> {
  let written = 0
  while (written < bytes.length) {
    const left = bytes.length - written
    const result = await handle.write(bytes, written, left, position + written)
    written += result.bytesWritten
  }
}

/**
 * A file opened with O_DSYNC, so each write is durable when it completes. Uses the callback API,
 * because FileHandle promises add about 10% to the latency of a write.
 */
class SyncedFile {
  readonly #handle: files.FileHandle
  #writing = false
  #closing: Promise<void> | undefined
  #written: PromiseWithResolvers<void> | undefined

  /** Takes ownership of `handle`. */
  constructor(handle: files.FileHandle) {
    this.#handle = handle
  }

  /** Writes all of `bytes`. Must not be called concurrently or after {@link close}. */
  write(bytes: Uint8Array, position: number): Promise<void> {
    invariant(
      !this.#writing && this.#closing === undefined,
      'concurrent write or write after close',
    )
    this.#writing = true
    return new Promise((resolve, reject) => this.#writeFrom(0, bytes, position, resolve, reject))
  }

  /** Waits for any pending write, because the OS may reuse the descriptor. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  #writeFrom(
    start: number,
    bytes: Uint8Array,
    position: number,
    resolve: () => void,
    reject: (error: Error) => void,
  ): void {
    const length = bytes.length - start
    write(this.#handle.fd, bytes, start, length, position + start, (error, count) => {
      if (error === null && count < length) {
        this.#writeFrom(start + count, bytes, position, resolve, reject)
        return
      }
      this.#writing = false
      if (error === null) resolve()
      else reject(error)
      this.#written?.resolve()
    })
  }

  async #close(): Promise<void> {
    if (this.#writing) {
      this.#written = Promise.withResolvers()
      await this.#written.promise
    }
    await this.#handle.close()
  }
}
