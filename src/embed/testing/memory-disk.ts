import { posix } from 'node:path'
import {
  closeQuietly,
  type DiskSpace,
  type FileHandle,
  type FileSystem,
  unlimitedSpace,
} from '../../base/disk/file-system.js'

/**
 * An in-memory file system. It outlives a stopped member and is reused when the member restarts.
 */
export class MemoryDisk implements FileSystem {
  readonly #files = new Map<string, MemoryFile>()
  readonly #directories = new Set<string>(['/'])

  async list(given: string): Promise<string[]> {
    const directory = normalized(given)
    if (!this.#directories.has(directory)) throw failed('ENOENT', directory)
    const paths = [...this.#files.keys(), ...this.#directories]
    const inside = paths.filter((path) => path !== directory && posix.dirname(path) === directory)
    return inside.map((path) => path.slice(path.lastIndexOf('/') + 1)).sort()
  }

  async space(): Promise<DiskSpace> {
    return unlimitedSpace
  }

  async exists(given: string): Promise<boolean> {
    const path = normalized(given)
    return this.#files.has(path) || this.#directories.has(path)
  }

  async makeDirectory(directory: string): Promise<void> {
    for (let at = normalized(directory); at !== '/'; at = posix.dirname(at))
      this.#directories.add(at)
  }

  async open(given: string, mode: 'read' | 'read-write' | 'create'): Promise<FileHandle> {
    const path = normalized(given)
    const found = this.#files.get(path)
    if (mode !== 'create') {
      if (found === undefined) throw failed('ENOENT', path)
      return found
    }
    if (found !== undefined) throw failed('EEXIST', path)
    const file = new MemoryFile()
    this.#files.set(path, file)
    return file
  }

  async rename(from: string, to: string): Promise<void> {
    const file = this.#files.get(normalized(from))
    if (file === undefined) throw failed('ENOENT', from)
    this.#files.delete(normalized(from))
    this.#files.set(normalized(to), file)
  }

  async remove(given: string): Promise<void> {
    const path = normalized(given)
    const isWithin = (other: string) => other === path || other.startsWith(`${path}/`)
    for (const file of this.#files.keys()) if (isWithin(file)) this.#files.delete(file)
    for (const each of this.#directories) if (isWithin(each)) this.#directories.delete(each)
  }

  async syncDirectory(): Promise<void> {}
}

/** Callers build paths with `node:path`, which uses backslashes on Windows. */
function normalized(path: string): string {
  return posix.resolve('/', path.replaceAll('\\', '/'))
}

/**
 * Written data survives closing, synced or not, as when a process is killed but the machine stays
 * up.
 */
class MemoryFile implements FileHandle {
  /** Has spare capacity beyond the file's length. */
  #bytes = Buffer.alloc(0)
  #length = 0

  async write(bytes: Uint8Array, position: number): Promise<void> {
    const end = position + bytes.length
    if (end > this.#bytes.length) {
      const grown = Buffer.alloc(Math.max(end, 2 * this.#bytes.length))
      grown.set(this.#bytes.subarray(0, this.#length))
      this.#bytes = grown
    }
    this.#bytes.set(bytes, position)
    this.#length = Math.max(this.#length, end)
  }

  writeSynced(bytes: Uint8Array, position: number): Promise<void> {
    return this.write(bytes, position)
  }

  async read(length: number, position: number): Promise<Buffer> {
    return Buffer.from(this.#bytes.subarray(position, Math.min(position + length, this.#length)))
  }

  async size(): Promise<number> {
    return this.#length
  }

  async truncate(length: number): Promise<void> {
    this.#bytes.fill(0, length)
    this.#length = length
  }

  async sync(): Promise<void> {}

  async close(): Promise<void> {}

  readonly [Symbol.asyncDispose] = closeQuietly
}

function failed(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code })
}
