import { constants } from 'node:os'
import { hasCode, MetastoreError, messageOf } from '../errors/errors.js'
import { isError } from '../runtime/realm.js'

/**
 * - `corruption`: a checksum mismatch or invalid structure. Only this kind may cause data to be
 * discarded.
 * - `no-space`: the disk is full or a disk quota is exceeded.
 * - `missing`: the path does not exist.
 * - `unavailable`: out of descriptors or memory, or access denied. The data is intact; a retry may
 * succeed.
 * - `failed`: anything else, such as EIO. The state of the data is unknown.
 */
export type IoErrorKind = 'corruption' | 'no-space' | 'missing' | 'unavailable' | 'failed'

/**
 * LevelDB reports system errors only as text, which differs between glibc, musl, macOS and Windows.
 */
const systemErrors: readonly (readonly [code: string, kind: IoErrorKind, text: RegExp])[] = [
  ['ENOSPC', 'no-space', /No space left on device|not enough space on the disk|disk is full/i],
  ['EDQUOT', 'no-space', /quota exceeded|Not enough quota/i],
  ['ENFILE', 'unavailable', /Too many open files in system/i],
  ['EMFILE', 'unavailable', /Too many open files|No file descriptors available/i],
  ['ENOMEM', 'unavailable', /Cannot allocate memory|Out of memory|Not enough memory/i],
  ['EAGAIN', 'unavailable', /Resource temporarily unavailable/i],
  ['EBUSY', 'unavailable', /Resource busy|being used by another process/i],
  ['EINTR', 'unavailable', /Interrupted system call/i],
  ['EACCES', 'unavailable', /Permission denied|Access is denied/i],
  ['EPERM', 'unavailable', /Operation not permitted/i],
  ['EROFS', 'unavailable', /Read-only file system|The media is write protected/i],
  ['ERR_MEMORY_ALLOCATION_FAILED', 'unavailable', /Array buffer allocation failed/i],
  ['ENOENT', 'missing', /No such file or directory/i],
  ['ENOTDIR', 'missing', /Not a directory/i],
  ['EIO', 'failed', /Input\/output error|I\/O error/i],
]

/**
 * Returns the system error code, such as `EMFILE`, of a Node or LevelDB error or its direct cause.
 */
export function systemCodeOf(error: unknown): string | undefined {
  if (!isError(error)) return undefined
  return ownSystemCode(error) ?? (isError(error.cause) ? ownSystemCode(error.cause) : undefined)
}

/** Classifies a file system or LevelDB error. */
export function classifyIoError(error: unknown): IoErrorKind {
  if (hasCode(error, 'data-corrupt', 'log-corrupt')) return 'corruption'
  if (hasCode(error, 'no-space')) return 'no-space'
  const code = systemCodeOf(error)
  if (code !== undefined) return systemErrors.find(([known]) => known === code)?.[1] ?? 'failed'
  return codeOf(error) === 'LEVEL_CORRUPTION' ? 'corruption' : 'failed'
}

export function isNoSpace(error: unknown): boolean {
  return classifyIoError(error) === 'no-space'
}

/** Wraps a read error in a MetastoreError, unless it already is one. */
export function readFailure(cause: unknown): MetastoreError {
  if (cause instanceof MetastoreError) return cause
  const message = messageOf(cause)
  return classifyIoError(cause) === 'corruption'
    ? new MetastoreError('data-corrupt', `stored data is damaged: ${message}`, { cause })
    : new MetastoreError('disk-failed', `failed to read stored data: ${message}`, { cause })
}

function ownSystemCode(error: Error): string | undefined {
  // Some versions of libuv have no name for EDQUOT, and report "Unknown system error -122".
  if ('errno' in error && error.errno === -constants.errno.EDQUOT) return 'EDQUOT'
  const code = codeOf(error)
  if (typeof code === 'string' && /^E[A-Z0-9]+$/.test(code)) return code
  // Match only the trailing reason, because the path before it can contain arbitrary text.
  const reason = error.message.split(': ').at(-1) ?? ''
  return systemErrors.find(([known, , text]) => known === code || text.test(reason))?.[0]
}

/** The `code` property of an error, ignoring its cause. */
export function codeOf(error: unknown): unknown {
  return isError(error) && 'code' in error ? error.code : undefined
}
