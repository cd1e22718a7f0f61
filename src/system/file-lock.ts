import { close, constants, open } from 'node:fs'
import { promisify } from 'node:util'
import { isError } from '../base/runtime/realm.js'

/** An exclusive lock. The operating system releases it when the process exits. */
export interface HeldLock {
  release(): Promise<void>
}

/**
 * Locks a file. Returns `held` if it is already locked, or `unsupported` if the platform or file
 * system lacks this kind of lock. `flags` are additional open flags.
 */
export type FileLocker = (path: string, flags: number) => Promise<HeldLock | 'held' | 'unsupported'>

/** Linux's open file description (OFD) locks. `tryLock` throws if the file system lacks them. */
interface DescriptionLocks {
  tryLock(fd: number): boolean
  unlock(fd: number): void
}

/** Locks start beyond the end of the file, because on SMB mounts a locked range cannot be read. */
const lockOffset = 2 ** 30
/** From `<fcntl.h>` on Linux. */
const linux = { F_OFD_GETLK: 36, F_OFD_SETLK: 37, F_WRLCK: 1, F_UNLCK: 2 } as const
/** From `<fcntl.h>` on macOS: takes a `flock` lock as part of `open`. */
const O_EXLOCK = 0x20

// Plain descriptors, because garbage collection closes a FileHandle.
const openFile = promisify(open)
const closeFile = promisify(close)

/**
 * Takes a lock that belongs to one open file, not to the process. Unlike a POSIX record lock, it survives when the process
 * closes another descriptor of the file, and it excludes other threads. It conflicts with POSIX record locks as well.
 */
export const lockFile: FileLocker = async (path, flags) => {
  const lock = await lockOnce(path, flags)
  if (typeof lock === 'string') return lock
  // A runtime or file system may accept the request without enforcing it.
  const second = await lockOnce(path, flags).catch(async (error: unknown) => {
    await lock.release()
    throw error
  })
  if (second === 'held') return lock
  if (second !== 'unsupported') await second.release()
  await lock.release()
  return 'unsupported'
}

const lockOnce: FileLocker = async (path, flags) => {
  if (process.platform === 'linux') return lockOnLinux(path, flags)
  if (process.platform === 'darwin') return lockOnMacOs(path, flags)
  return 'unsupported'
}

const lockOnLinux: FileLocker = async (path, flags) => {
  const locks = await descriptionLocks()
  if (locks === undefined) return 'unsupported'
  const fd = await openFile(path, constants.O_RDWR | flags, 0o644)
  let outcome: 'held' | 'unsupported' = 'held'
  try {
    if (locks.tryLock(fd)) return { release: () => unlockAndClose(locks, fd) }
  } catch {
    outcome = 'unsupported'
  }
  await closeFile(fd)
  return outcome
}

/** Closing alone is not enough while a child process that is being spawned still shares the descriptor. */
async function unlockAndClose(locks: DescriptionLocks, fd: number): Promise<void> {
  try {
    locks.unlock(fd)
  } finally {
    await closeFile(fd)
  }
}

const lockOnMacOs: FileLocker = async (path, flags) => {
  try {
    const fd = await openFile(
      path,
      constants.O_RDWR | constants.O_NONBLOCK | O_EXLOCK | flags,
      0o644,
    )
    return { release: () => closeFile(fd) }
  } catch (error) {
    const code = isError(error) && 'code' in error ? error.code : undefined
    if (code === 'EAGAIN') return 'held'
    if (code === 'ENOTSUP' || code === 'EOPNOTSUPP') return 'unsupported'
    throw error
  }
}

let loaded: DescriptionLocks | undefined

/** Undefined where there is no prebuilt addon, as with musl. */
async function descriptionLocks(): Promise<DescriptionLocks | undefined> {
  try {
    // The addon calls libuv functions that Bun and Deno lack, which would abort the process.
    if (process.versions.bun !== undefined) loaded ??= fcntlLocks(bunFcntl())
    else if (process.versions.deno !== undefined) loaded ??= fcntlLocks(denoFcntl())
    else loaded ??= await addonLocks()
    return loaded
  } catch {
    return undefined
  }
}

async function addonLocks(): Promise<DescriptionLocks> {
  const addon = await import('fs-native-extensions')
  return {
    tryLock: (fd) => addon.tryLock(fd, lockOffset, 0),
    unlock: (fd) => addon.unlock(fd, lockOffset, 0),
  }
}

type Fcntl = (fd: number, command: number, flock: Uint8Array) => number

interface ForeignFunctions {
  dlopen(library: string, symbols: object): { readonly symbols: { readonly fcntl: Fcntl } }
}

function bunFcntl(): Fcntl {
  const ffi = process.getBuiltinModule('bun:ffi') as ForeignFunctions
  const fcntl = { args: ['i32', 'i32', 'ptr'], returns: 'i32' }
  return ffi.dlopen('libc.so.6', { fcntl }).symbols.fcntl
}

function denoFcntl(): Fcntl {
  const ffi: ForeignFunctions = Reflect.get(globalThis, 'Deno')
  const fcntl = { parameters: ['i32', 'i32', 'buffer'], result: 'i32' }
  return ffi.dlopen('libc.so.6', { fcntl }).symbols.fcntl
}

function fcntlLocks(fcntl: Fcntl): DescriptionLocks {
  const succeeds = (fd: number, command: number, type: number): boolean => {
    // `struct flock` on x64 and arm64, the architectures of Bun and Deno.
    const flock = Buffer.alloc(32)
    flock.writeInt16LE(type, 0)
    flock.writeBigInt64LE(BigInt(lockOffset), 8)
    return fcntl(fd, command, flock) === 0
  }
  return {
    tryLock(fd) {
      if (succeeds(fd, linux.F_OFD_SETLK, linux.F_WRLCK)) return true
      // errno is not available here. If locks can be queried, the failure was a conflict.
      if (succeeds(fd, linux.F_OFD_GETLK, linux.F_WRLCK)) return false
      throw new Error('open file description locks are not supported')
    },
    unlock: (fd) => void succeeds(fd, linux.F_OFD_SETLK, linux.F_UNLCK),
  }
}
