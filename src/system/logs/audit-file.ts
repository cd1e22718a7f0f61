import type { BigIntStats } from 'node:fs'
import { type FileHandle, open, rename, stat } from 'node:fs/promises'
import { CancelSource } from '../../base/async/cancel-signal.js'
import { inheritOwner } from '../../base/disk/inherit-owner.js'
import { systemCodeOf } from '../../base/disk/io-errors.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import { RateLimitedLogger } from '../../base/logging/logger.js'
import { pause, systemClock } from '../../base/time/clock.js'
import type { AuditOutput, AuditOutputOptions } from '../../member/environment.js'
import {
  accessOf,
  canRotate,
  fallbackFlags,
  LogRotator,
  logFileFlags,
  logFileMode,
} from './log-file.js'
import { LogQueue } from './log-queue.js'

/** The most that waits for the next write. Further lines stay in the queue. */
const maxBatchBytes = 1024 * 1024
const retryMs = 20
const closeTimeoutMs = 500

interface OpenFile {
  readonly handle: FileHandle
  readonly stats: BigIntStats
}

/**
 * Appends lines from the thread pool, because a write to a regular file can block even with
 * O_NONBLOCK. One write runs at a time and is retried until it succeeds, so only the queue drops lines.
 */
export class AuditFile implements AuditOutput {
  readonly #options: AuditOutputOptions
  readonly #warnings: RateLimitedLogger
  readonly #queue: LogQueue
  readonly #closed = new CancelSource()
  readonly #rotator: LogRotator | undefined
  #file: OpenFile
  #batch: Buffer[] = []
  #batchBytes = 0
  #writing: Promise<void> | undefined

  private constructor(options: AuditOutputOptions, file: OpenFile) {
    const { path, rotation, logger, describeGap, onDropped } = options
    this.#options = options
    this.#file = file
    this.#warnings = new RateLimitedLogger(logger, systemClock)
    const write = (bytes: Buffer) => this.#accept(bytes)
    this.#queue = new LogQueue({ write, describeGap, onDropped, clock: systemClock })
    if (rotation === undefined || !canRotate(path)) return
    this.#rotator = new LogRotator(path, {
      rotation,
      nowMs: () => Date.now(),
      onError: (error) => this.#warnings.warn('failed to tidy old audit logs', { error }),
    })
    void this.#rotator.tidy()
  }

  /** @throws MetastoreError `configuration-invalid` for a file that cannot be written */
  static async open(options: AuditOutputOptions): Promise<AuditFile> {
    try {
      return new AuditFile(options, await openFile(options.path))
    } catch (error) {
      throw configurationError(`cannot open the audit log: ${messageOf(error)}`, error)
    }
  }

  write(line: string): void {
    this.#queue.write(line)
  }

  async close(): Promise<void> {
    const timeout = pause(systemClock, closeTimeoutMs, this.#closed)
    const flushed = this.#queue.flush(closeTimeoutMs).then(() => this.#writing)
    await Promise.race([flushed, timeout])
    const isStalled = this.#writing !== undefined
    this.#closed.abort(undefined)
    const closing = this.#file.handle.close().catch(() => {})
    // Closing waits for the pending write, which may never return.
    if (isStalled) this.#warnings.warn('the audit log is stalled; its last lines are lost', {})
    else await closing
  }

  #accept(bytes: Buffer): number {
    if (this.#closed.aborted) throw new Error('the audit log is closed')
    if (this.#batchBytes >= maxBatchBytes) return 0
    this.#batch.push(bytes)
    this.#batchBytes += bytes.length
    this.#writing ??= this.#writeBatches()
    return bytes.length
  }

  async #writeBatches(): Promise<void> {
    do {
      const bytes = await this.#prepare().catch((error: unknown) => {
        this.#warnings.warn('failed to rotate or reopen the audit log', { error })
        return this.#take(Infinity)
      })
      await this.#writeAll(bytes)
    } while (this.#batch.length > 0 && !this.#closed.aborted)
    this.#writing = undefined
  }

  /** Follows a rotation by another program or makes one, and returns the lines that fit the file. */
  async #prepare(): Promise<Buffer> {
    const { path } = this.#options
    const { ino, dev } = this.#file.stats
    let found = await stat(path, { bigint: true }).catch(() => undefined)
    if (found?.ino !== ino || found.dev !== dev) found = await this.#reopen()
    const rotator = this.#rotator
    if (rotator?.isDue(Number(found.size), this.#batch[0]?.length ?? 0)) {
      const { mode, uid, gid } = accessOf(found)
      await rename(path, rotator.begin())
      found = await this.#reopen()
      rotator.finish()
      await this.#file.handle.chmod(mode)
      await this.#file.handle.chown(uid, gid).catch(() => {})
    }
    return this.#take(rotator?.roomBytes(Number(found.size)) ?? Infinity)
  }

  /** Removes as many lines as fit in `maxBytes`, and at least one. */
  #take(maxBytes: number): Buffer {
    let count = 0
    let bytes = 0
    for (const line of this.#batch) {
      if (count > 0 && bytes + line.length > maxBytes) break
      count++
      bytes += line.length
    }
    this.#batchBytes -= bytes
    return Buffer.concat(this.#batch.splice(0, count))
  }

  async #reopen(): Promise<BigIntStats> {
    const opened = await openFile(this.#options.path)
    const unused = this.#closed.aborted ? opened : this.#file
    this.#file = opened
    await unused.handle.close()
    return opened.stats
  }

  async #writeAll(bytes: Buffer): Promise<void> {
    for (let offset = 0; offset < bytes.length && !this.#closed.aborted;) {
      try {
        offset += (await this.#file.handle.write(bytes, offset)).bytesWritten
      } catch (error) {
        if (systemCodeOf(error) !== 'EAGAIN') {
          this.#warnings.warn('failed to write the audit log; retrying', { error })
        }
        await pause(systemClock, retryMs, this.#closed)
        await this.#leaveRemovedFile()
      }
    }
  }

  /** A full disk gets the space of a deleted log back only once the file is closed. */
  async #leaveRemovedFile(): Promise<void> {
    try {
      const stats = await this.#file.handle.stat()
      if (stats.isFile() && stats.nlink === 0) await this.#reopen()
    } catch {
      // The next attempt to write reports the problem.
    }
  }
}

async function openFile(path: string): Promise<OpenFile> {
  const handle = await open(path, logFileFlags, logFileMode).catch((error: unknown) =>
    open(path, fallbackFlags(path, error)),
  )
  await inheritOwner(path)
  return { handle, stats: await handle.stat({ bigint: true }) }
}
