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
import {
  accessOf,
  LogRotator,
  type LogRotatorOptions,
  logFileMode,
} from '../../system/logs/log-file.js'

/** A log file that is renamed to a backup before a line would take it past the size limit. */
export class RotatingLog {
  readonly #path: string
  readonly #onError: (error: unknown) => void
  readonly #rotator: LogRotator
  #fd: number
  #bytes: number

  /** Creates missing directories, and appends to an existing file. */
  constructor(path: string, options: LogRotatorOptions) {
    this.#path = path
    this.#onError = options.onError
    this.#rotator = new LogRotator(path, options)
    this.#fd = this.#open()
    this.#bytes = fstatSync(this.#fd).size
    void this.#rotator.tidy()
  }

  /** Returns the number of bytes written. If rotation fails, the current file keeps growing. */
  write(line: Buffer): number {
    try {
      if (this.#rotator.isDue(this.#bytes, line.length)) this.#rotate(line)
    } catch (error) {
      void Promise.resolve(error).then(this.#onError)
    }
    const written = writeSync(this.#fd, line)
    this.#bytes += written
    return written
  }

  #open(): number {
    mkdirSync(dirname(this.#path), { recursive: true })
    return openSync(this.#path, 'a', logFileMode)
  }

  #rotate(line: Buffer): void {
    const previous = this.#fd
    // Another program may have truncated the file. If fstat fails, the error must not recur at once.
    this.#bytes = 0
    const stats = fstatSync(previous, { bigint: true })
    this.#bytes = Number(stats.size)
    if (!this.#rotator.isDue(this.#bytes, line.length)) return
    try {
      renameSync(this.#path, this.#rotator.begin())
    } catch (error) {
      if (systemCodeOf(error) !== 'ENOENT') throw error
    }
    this.#fd = this.#open()
    this.#bytes = 0
    closeSync(previous)
    this.#rotator.finish()
    const { mode, uid, gid } = accessOf(stats)
    fchmodSync(this.#fd, mode)
    try {
      fchownSync(this.#fd, uid, gid)
    } catch {
      // Only root can give a file away.
    }
  }
}
