import { fdatasync, fsync } from 'node:fs'
import * as nodeFiles from 'node:fs/promises'
import { dirname } from 'node:path'
import { promisify } from 'node:util'
import { sleep } from '../time/timers.js'

/** The functions of `node:fs/promises` whose behaviour depends on the operating system. */
export interface FilePrimitives {
  open(path: string, flags: string, mode?: number): Promise<nodeFiles.FileHandle>
  rename(from: string, to: string): Promise<void>
  rm(path: string, options: { recursive: true; force: true }): Promise<void>
}

/** Backoff for files that another process holds open on Windows: about five seconds in total. */
const retryDelaysMs = [10, 20, 40, 80, 160, 320, 640, 1280, 2560] as const

/** Errors that Windows reports while a virus scanner, indexer or backup agent has a file open. */
const transientCodes: readonly unknown[] = ['EPERM', 'EACCES', 'EBUSY', 'ENOTEMPTY']

/**
 * File operations with the same contract on Linux, macOS and Windows. The code for the last two is tested only on Linux,
 * with simulated restrictions. docs/guides/install.md lists what their users must do.
 *
 * - Windows cannot sync a directory, so renames and deletions depend on the file system's journal. Files inherit the
 *   directory's ACL, and a held `LOCK` file cannot be copied. Only Ctrl+C, Ctrl+Break and closing the console stop a member cleanly.
 * - On macOS, each WAL fsync flushes the drive's cache. That is slower, and protects LevelDB's data only on the same drive.
 */
export class PlatformFiles {
  readonly platform: NodeJS.Platform
  readonly #files: FilePrimitives
  readonly #wait: (delayMs: number) => Promise<unknown>

  constructor(
    platform: NodeJS.Platform = process.platform,
    files: FilePrimitives = nodeFiles,
    wait: (delayMs: number) => Promise<unknown> = sleep,
  ) {
    this.platform = platform
    this.#files = files
    this.#wait = wait
  }

  /** Creates new files with mode 0600 on platforms that support file modes. */
  async open(path: string, flags: 'r' | 'r+' | 'w' | 'wx+'): Promise<nodeFiles.FileHandle> {
    const handle = await this.#retrying(() => this.#files.open(path, flags, 0o600))
    return process.versions.pnp === undefined ? handle : withSync(handle)
  }

  /** Replaces `to`, which must not be open. `from` may be an open file. */
  rename(from: string, to: string): Promise<void> {
    return this.#retrying(() => this.#files.rename(from, to))
  }

  /** Removes a file or a directory tree, if it exists. */
  async remove(path: string): Promise<void> {
    if (this.platform === 'darwin') await this.#flushDriveCache(dirname(path))
    await this.#retrying(() => this.#files.rm(path, { recursive: true, force: true }))
  }

  /** Syncs a file that was written through another handle. */
  async syncFile(path: string): Promise<void> {
    // FlushFileBuffers requires write access.
    await syncAndClose(await this.open(path, this.platform === 'win32' ? 'r+' : 'r'))
  }

  /** Does nothing on Windows, where syncing a read-only directory handle fails with EPERM. */
  async syncDirectory(directory: string): Promise<void> {
    if (this.platform !== 'win32') await syncAndClose(await this.open(directory, 'r'))
  }

  /**
   * On macOS, LevelDB's fsync leaves data in the drive's cache, while Node's (F_FULLFSYNC) flushes
   * that cache. Flushing first keeps a WAL segment until the rows that replace it are durable.
   */
  async #flushDriveCache(directory: string): Promise<void> {
    // If the directory cannot be opened, the removal either reports why or has nothing to do.
    const handle = await this.open(directory, 'r').catch(() => undefined)
    if (handle !== undefined) await syncAndClose(handle)
  }

  #retrying<T>(operation: () => Promise<T>, attempt = 0): Promise<T> {
    const delayMs = retryDelaysMs[attempt]
    if (this.platform !== 'win32' || delayMs === undefined) return operation()
    return operation().catch(async (error: NodeJS.ErrnoException) => {
      if (!transientCodes.includes(error.code)) throw error
      await this.#wait(delayMs)
      return this.#retrying(operation, attempt + 1)
    })
  }
}

/** File operations for the current platform. */
export const platformFiles: PlatformFiles = new PlatformFiles()

async function syncAndClose(handle: nodeFiles.FileHandle): Promise<void> {
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}

/** Yarn's Plug'n'Play replaces Node's file handles with its own, whose sync methods throw. */
function withSync(handle: nodeFiles.FileHandle): nodeFiles.FileHandle {
  return Object.assign(handle, {
    sync: () => promisify(fsync)(handle.fd),
    datasync: () => promisify(fdatasync)(handle.fd),
  })
}
