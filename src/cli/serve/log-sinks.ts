// Non-blocking writes to any kind of log output. A writer thread would not work, because a thread
// blocked in write(2) keeps the process from exiting.
import { constants, fstatSync, openSync, writeSync } from 'node:fs'
import { systemCodeOf } from '../../base/disk/io-errors.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import type { LogOutput } from '../../member/configuration/index.js'
import {
  canRotate,
  fallbackFlags,
  type LogRotatorOptions,
  logFileFlags,
  logFileMode,
} from '../../system/logs/log-file.js'
import { RotatingLog } from './rotating-log.js'

export interface LogSink {
  /** Returns the number of bytes written, or 0 if the output is full. Throws if it is broken. */
  readonly write: (bytes: Buffer) => number
  readonly isTTY: boolean
}

/** The libuv handle behind a standard stream that is a pipe, a socket or a terminal. */
interface StreamHandle {
  setBlocking?(isBlocking: boolean): void
}

const { O_NOCTTY, O_NONBLOCK, O_WRONLY } = constants

/** @throws MetastoreError `configuration-invalid` for a file that cannot be written */
export function openSink(output: LogOutput, rotating?: LogRotatorOptions): LogSink {
  if (typeof output === 'string') return standardSink(process[output])
  try {
    if (rotating !== undefined && canRotate(output.path)) {
      const log = new RotatingLog(output.path, rotating)
      return { write: (bytes) => log.write(bytes), isTTY: false }
    }
    const fd = openFile(output.path)
    return { write: (bytes) => tryWrite(fd, bytes), isTTY: false }
  } catch (error) {
    throw configurationError(`log-outputs: ${messageOf(error)}`, error)
  }
}

function openFile(path: string): number {
  try {
    return openSync(path, logFileFlags, logFileMode)
  } catch (error) {
    return openSync(path, fallbackFlags(path, error))
  }
}

function standardSink(stream: NodeJS.WriteStream & { readonly fd: number }): LogSink {
  const { fd, isTTY = false } = stream
  const ownFd = reopen(fd, isTTY)
  if (ownFd !== undefined) return { write: (bytes) => tryWrite(ownFd, bytes), isTTY }
  const handle: StreamHandle | undefined =
    process.platform === 'win32' ? undefined : Reflect.get(stream, '_handle')
  const write = (bytes: Buffer): number => {
    // Every process that inherited the descriptor shares its blocking mode, and may have changed it.
    handle?.setBlocking?.(false)
    try {
      return tryWrite(fd, bytes)
    } finally {
      if (isTTY) handle?.setBlocking?.(true)
    }
  }
  return { write, isTTY }
}

/** On Linux, opens a pipe or terminal again to get a non-blocking mode that no other process shares. */
function reopen(fd: number, isTTY: boolean): number | undefined {
  try {
    if (process.platform !== 'linux' || !(isTTY || fstatSync(fd).isFIFO())) return undefined
    return openSync(`/proc/self/fd/${fd}`, O_WRONLY | O_NONBLOCK | O_NOCTTY)
  } catch {
    // It belongs to another user, or /proc is not mounted.
    return undefined
  }
}

function tryWrite(fd: number, bytes: Buffer): number {
  try {
    return writeSync(fd, bytes)
  } catch (error) {
    if (systemCodeOf(error) === 'EAGAIN') return 0
    throw error
  }
}
