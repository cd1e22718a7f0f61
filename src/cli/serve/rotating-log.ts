// The rotation libraries for Node are asynchronous streams, which lose the last lines of a process
// that exits, and they name backups differently from etcd.
import {
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  mkdirSync,
  openSync,
  renameSync,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { systemCodeOf } from '../../base/disk/io-errors.js'
import type { LogRotation } from '../../member/configuration/index.js'
import { LogBackups } from '../../member/system/log-backups.js'

export interface RotatingLogOptions {
  readonly rotation: LogRotation
  /** Unix time in milliseconds. */
  readonly nowMs: () => number
  /** Reports a failed rotation or cleanup. Never called during a write, so it may log. */
  readonly onError: (error: unknown) => void
}

const retryMs = 60_000

/** A log file that is renamed to a backup before a line would take it past the size limit. */
export class RotatingLog {
  readonly #path: string
  readonly #options: RotatingLogOptions
  readonly #backups: LogBackups
  #fd: number
  #bytes: number
  #retryAtMs = 0
  #tidied: Promise<void> = Promise.resolve()

  /** Creates missing directories, and appends to an existing file. */
  constructor(path: string, options: RotatingLogOptions) {
    this.#path = path
    this.#options = options
    this.#backups = new LogBackups(path, options.rotation)
    this.#fd = this.#open()
    this.#bytes = fstatSync(this.#fd).size
    this.#tidy()
  }

  /** Resolves when the cleanup and compression started so far have finished. */
  get tidied(): Promise<void> {
    return this.#tidied
  }

  /** Returns the number of bytes written. If rotation fails, the current file keeps growing. */
  write(line: Buffer): number {
    const { rotation, nowMs, onError } = this.#options
    const isFull = () => this.#bytes > 0 && this.#bytes + line.length > rotation.maxBytes
    if (isFull() && nowMs() >= this.#retryAtMs) {
      try {
        // Another program may have truncated the file.
        this.#bytes = fstatSync(this.#fd).size
        if (isFull()) this.#rotate()
      } catch (error) {
        this.#retryAtMs = nowMs() + retryMs
        this.#tidied = this.#tidied.then(() => onError(error))
      }
    }
    const written = writeSync(this.#fd, line)
    this.#bytes += written
    return written
  }

  #open(): number {
    mkdirSync(dirname(this.#path), { recursive: true })
    return openSync(this.#path, 'a', 0o600)
  }

  #rotate(): void {
    const previous = this.#fd
    const { mode, uid, gid } = fstatSync(previous)
    try {
      renameSync(this.#path, this.#backups.nextPath(this.#options.nowMs()))
    } catch (error) {
      if (systemCodeOf(error) !== 'ENOENT') throw error
    }
    this.#fd = this.#open()
    this.#bytes = 0
    closeSync(previous)
    this.#tidy()
    // Log collectors keep the access that they had to the previous file.
    fchmodSync(this.#fd, mode & 0o777)
    try {
      fchownSync(this.#fd, uid, gid)
    } catch {
      // Only root can give a file away.
    }
  }

  #tidy(): void {
    const { nowMs, onError } = this.#options
    this.#tidied = this.#tidied.then(() => this.#backups.tidy(nowMs())).catch(onError)
  }
}
