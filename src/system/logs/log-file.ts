// The rules for opening and rotating a log file. The server log applies them synchronously, to keep
// the last lines of a process that exits, and the audit log from the thread pool, to never block.
import { type BigIntStats, constants, statSync } from 'node:fs'
import { systemCodeOf } from '../../base/disk/io-errors.js'
import type { LogRotation } from '../../member/configuration/index.js'
import { LogBackups } from './log-backups.js'

const { O_APPEND, O_CREAT, O_NOCTTY, O_NONBLOCK, O_RDWR, O_WRONLY } = constants

export const logFileFlags = O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK | O_NOCTTY
export const logFileMode = 0o600

/**
 * The flags to retry with after {@link logFileFlags} failed. A FIFO without a reader must be opened
 * read-write, and buffers lines until a reader appears.
 * @throws `error`, for anything but such a FIFO
 */
export function fallbackFlags(path: string, error: unknown): number {
  if (systemCodeOf(error) !== 'ENXIO' || !statSync(path).isFIFO()) throw error
  return O_RDWR | O_NONBLOCK
}

/** Pipes, devices and names such as /dev/stdout must not be renamed. */
export function canRotate(path: string): boolean {
  if (/^\/(dev\/(std|fd\/)|proc\/)/.test(path)) return false
  return statSync(path, { throwIfNoEntry: false })?.isFile() ?? true
}

/**
 * What a new file inherits from the rotated one, so that log collectors keep their access. Only
 * root can give a file away, so a failure to set the owner is not an error.
 */
export function accessOf({ mode, uid, gid }: BigIntStats): Record<'mode' | 'uid' | 'gid', number> {
  return { mode: Number(mode) & 0o777, uid: Number(uid), gid: Number(gid) }
}

export interface LogRotatorOptions {
  readonly rotation: LogRotation
  /** Unix time in milliseconds. */
  readonly nowMs: () => number
  /** Reports a failure. Never called during a write, so it may log. */
  readonly onError: (error: unknown) => void
}

const retryMs = 60_000

/** Decides when a log file is rotated, and names and cleans up its backups. */
export class LogRotator {
  readonly #options: LogRotatorOptions
  readonly #backups: LogBackups
  /** When the unfinished rotation began. */
  #begunAtMs: number | undefined
  #tidied: Promise<void> = Promise.resolve()

  constructor(path: string, options: LogRotatorOptions) {
    this.#options = options
    this.#backups = new LogBackups(path, options.rotation)
  }

  /** The bytes that still fit a file. Unlimited for a minute after a failed rotation. */
  roomBytes(fileBytes: number): number {
    const { rotation, nowMs } = this.#options
    const isPaused = this.#begunAtMs !== undefined && Math.abs(nowMs() - this.#begunAtMs) < retryMs
    return isPaused ? Infinity : rotation.maxBytes - fileBytes
  }

  /** Whether to rotate before a line is written. An empty file takes a line of any size. */
  isDue(fileBytes: number, lineBytes: number): boolean {
    return fileBytes > 0 && lineBytes > this.roomBytes(fileBytes)
  }

  /** Returns the path to rename the file to. The rotation counts as failed until {@link finish}. */
  begin(): string {
    this.#begunAtMs = this.#options.nowMs()
    return this.#backups.nextPath(this.#begunAtMs)
  }

  finish(): void {
    this.#begunAtMs = undefined
    void this.tidy()
  }

  /** Removes and compresses backups, after any earlier run. Never rejects. */
  tidy(): Promise<void> {
    const { nowMs, onError } = this.#options
    this.#tidied = this.#tidied.then(() => this.#backups.tidy(nowMs())).catch(onError)
    return this.#tidied
  }
}
