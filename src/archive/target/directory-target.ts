import { dirname, join } from 'node:path'
import { type FileSystem, readingFile } from '../../base/disk/file-system.js'
import { systemCodeOf } from '../../base/disk/io-errors.js'
import { makeSyncedDirectory } from '../../base/disk/synced-directory.js'
import { shellWord } from '../../base/encoding/quoting.js'
import type { ErrorCode } from '../../base/errors/error-catalogue.js'
import { hasCode, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { type Random, randomPositiveId } from '../../base/random.js'
import {
  concatenate,
  type PutOptions,
  type ReadOptions,
  type Target,
  type TargetOptions,
} from './target.js'

const chunkBytes = 1024 * 1024

export interface TargetFiles extends FileSystem {
  /** Runs any other call within the limit on concurrent calls, if there is one. */
  inTurn?<T>(call: () => Promise<T>): Promise<T>
}

export function missingDirectoryError(directory: string): MetastoreError {
  const message = `${directory} does not exist; mount it or, for a new backup, run as the member's user: mkdir -p ${shellWord(directory)}`
  return new MetastoreError('backup-unreachable', message)
}

/** Stores each object as a file. */
export class DirectoryTarget implements Target {
  readonly #directory: string
  readonly #files: TargetFiles
  readonly #random: Random
  readonly #mustExist: boolean

  constructor(directory: string, files: TargetFiles, random: Random, { mustExist = false } = {}) {
    this.#mustExist = mustExist
    this.#directory = directory
    this.#files = files
    this.#random = random
  }

  locate(name = ''): string {
    return name === '' ? this.#directory : join(this.#directory, name)
  }

  async put(
    name: string,
    contents: Uint8Array | AsyncIterable<Uint8Array>,
    { signal, beforeCommit }: PutOptions = {},
  ): Promise<void> {
    signal?.throwIfAborted()
    const files = this.#files
    const path = this.locate(name)
    const staged = `${path}.${randomPositiveId(this.#random).toString(16)}.part`
    const step = <T>(work: Promise<T>) => work.catch(failure('write', path))
    if (this.#mustExist && !(await step(files.exists(this.#directory))))
      throw missingDirectoryError(this.#directory)
    await step(makeSyncedDirectory(files, dirname(path)))
    const file = await step(files.open(staged, 'create'))
    try {
      let position = 0
      for await (const chunk of Symbol.asyncIterator in contents ? contents : [contents]) {
        signal?.throwIfAborted()
        await step(file.write(chunk, position))
        position += chunk.length
      }
      await step(file.sync())
      await beforeCommit?.(file)
      await step(file.close())
      await step(files.rename(staged, path))
    } catch (error) {
      await file.close().catch(() => {})
      await files.remove(staged).catch(() => {})
      throw error
    }
    await step(files.syncDirectory(dirname(path)))
  }

  get(name: string, options?: ReadOptions): Promise<Buffer> {
    return concatenate(this.stream(name, options))
  }

  async *stream(name: string, options: ReadOptions = {}): AsyncIterable<Buffer> {
    const { signal, start = 0, length = Number.POSITIVE_INFINITY } = options
    signal?.throwIfAborted()
    const path = this.locate(name)
    const fail = failure('read', path)
    const file = await this.#files.open(path, 'read').catch(fail)
    try {
      const end = Math.min(start + length, await file.size().catch(fail))
      for (let at = start; at < end; at += chunkBytes) {
        signal?.throwIfAborted()
        yield await file.read(Math.min(chunkBytes, end - at), at).catch(fail)
      }
    } finally {
      await file.close().catch(fail)
    }
  }

  async size(name: string, { signal }: TargetOptions = {}): Promise<number | undefined> {
    signal?.throwIfAborted()
    const path = this.locate(name)
    return readingFile(this.#files, path, (file) => file.size())
      .catch(failure('read', path))
      .catch(ignoreNotFound)
  }

  async list(folder: string, { signal }: TargetOptions = {}): Promise<string[]> {
    signal?.throwIfAborted()
    const path = this.locate(folder)
    // In S3, too, an object has nothing below it.
    const names = await this.#files.list(path).catch((error: unknown) => {
      if (folder !== '' && systemCodeOf(error) === 'ENOTDIR') return []
      return Promise.reject(error).catch(failure('list', path)).catch(ignoreNotFound)
    })
    return names ?? []
  }

  async delete(name: string, options?: TargetOptions): Promise<void> {
    // `remove` is recursive.
    if ((await this.list(name, options)).length > 0) return
    const path = this.locate(name)
    const fail = failure('delete', path)
    if (!(await this.#files.exists(path).catch(fail))) return
    await this.#files.remove(path).catch(fail)
    await this.#files.syncDirectory(dirname(path)).catch(fail)
  }

  inspect<T>(access: (directory: string) => Promise<T>): Promise<T> {
    const call = () => access(this.#directory)
    return this.#files.inTurn?.(call) ?? call()
  }

  close(): void {}
}

function failure(action: 'read' | 'list' | 'write' | 'delete', path: string) {
  return (cause: unknown): never => {
    const system = systemCodeOf(cause)
    let code: ErrorCode =
      system === 'EACCES' || system === 'EPERM' ? 'backup-denied' : 'backup-failed'
    if (system === 'ENOENT' && (action === 'read' || action === 'list')) code = 'backup-not-found'
    throw new MetastoreError(code, `cannot ${action} ${path}: ${messageOf(cause)}`, { cause })
  }
}

function ignoreNotFound(error: unknown): undefined {
  if (!hasCode(error, 'backup-not-found')) throw error
}
