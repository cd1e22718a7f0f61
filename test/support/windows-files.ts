import * as files from 'node:fs/promises'
import { basename } from 'node:path'
import type { FilePrimitives } from '../../src/base/disk/platform-files.js'

/** Real files, with the restrictions that Windows puts on them. */
export class WindowsFiles implements FilePrimitives {
  /** Paths that another process, such as a virus scanner, has open without sharing. */
  readonly held = new Set<string>()
  readonly #open = new Map<files.FileHandle, string>()

  async open(path: string, flags: string, mode?: number): Promise<files.FileHandle> {
    if (/[<>:"|?*]/.test(basename(path))) throw failure('ENOENT', path)
    // LevelDB opens its lock file without sharing.
    if (this.held.has(path) || basename(path) === 'LOCK') throw failure('EBUSY', path)
    const handle = await files.open(path, flags, mode)
    this.#open.set(handle, path)
    if (flags === 'r') {
      handle.sync = () => Promise.reject(failure('EPERM', path))
      handle.datasync = handle.sync
    }
    return handle
  }

  async rename(from: string, to: string): Promise<void> {
    if (this.held.has(from)) throw failure('EBUSY', from)
    const open = [...this.#open].filter(([handle]) => handle.fd !== -1)
    const blocked = open.some(([, path]) => path === to || path.startsWith(`${from}/`))
    if (blocked || this.held.has(to)) throw failure('EPERM', to)
    await files.rename(from, to)
    for (const [handle, path] of open) if (path === from) this.#open.set(handle, to)
  }

  async rm(path: string, options: { recursive: true; force: true }): Promise<void> {
    if (this.held.has(path)) throw failure('EBUSY', path)
    await files.rm(path, options)
  }
}

function failure(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code })
}
