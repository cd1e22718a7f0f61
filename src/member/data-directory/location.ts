import { isAbsolute, relative, sep } from 'node:path'
import {
  DirectoryInUse,
  IncompleteDirectory,
  UnusableDirectory,
} from '../../base/disk/directory-errors.js'
import type { FileSystem } from '../../base/disk/file-system.js'
import { systemCodeOf } from '../../base/disk/io-errors.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import type { MemberConfiguration } from '../configuration/index.js'
import { isEntry, recordFileName } from './entries.js'
import type { MemberDisk } from './member-disk.js'
import type { MemberIdentity } from './member-identity.js'
import type { DirectoryContent } from './member-record.js'

export interface DirectoryLocation {
  readonly disk: MemberDisk
  /** Absolute path. */
  readonly dataDirectory: string
  /** Absolute path. Undefined if the log and snapshots are in the data directory. */
  readonly walDirectory: string | undefined
  readonly engine: MemberIdentity['engine']
  /** The release that opens the directory. Default: this one. */
  readonly version?: string | undefined
}

/** @throws MetastoreError `data-directory-unusable` if no data directory is configured */
export function locationOf(
  { dataDirectory, walDirectory, engine }: MemberConfiguration,
  disk: MemberDisk,
): DirectoryLocation {
  if (dataDirectory === undefined) throw directoryError('--data-dir is required')
  return { disk, dataDirectory, walDirectory, engine }
}

/** One of a member's directories. */
export interface Part {
  readonly path: string
  readonly role: 'data directory' | 'log directory'
  readonly holds: DirectoryContent
  readonly folders: readonly string[]
  /** The entry that is or contains the log directory, if that is inside this one. */
  readonly logEntry?: string | undefined
}

/** The data directory comes last, because it must not look complete while its log is missing. */
export function partsOf({ dataDirectory, walDirectory, engine }: DirectoryLocation): Part[] {
  const logFolders = ['log', 'snapshots']
  const levelFolders = engine === 'level' ? ['level'] : []
  const data = { path: dataDirectory, role: 'data directory' } as const
  if (walDirectory === undefined) {
    return [{ ...data, holds: 'everything', folders: [...logFolders, ...levelFolders] }]
  }
  const log: Part = { path: walDirectory, role: 'log directory', holds: 'log', folders: logFolders }
  if (entryTowards(walDirectory, dataDirectory) !== undefined) {
    throw unusable(log, 'must not be or contain the data directory')
  }
  const logEntry = entryTowards(dataDirectory, walDirectory)
  const isReserved = isEntry('neutral', 'staging', 'retiring')
  if (logEntry === 'level' || logEntry === recordFileName || isReserved(logEntry ?? '')) {
    throw unusable(log, `the data directory uses "${logEntry}"; choose another name`)
  }
  return [log, { ...data, holds: 'data', folders: levelFolders, logEntry }]
}

/** The entry of `outer` that leads to `inner`: empty if they are the same, undefined if none does. */
function entryTowards(outer: string, inner: string): string | undefined {
  // `relative` ignores case on Windows, and returns an absolute path for another drive.
  const path = relative(outer, inner)
  const [first] = path.split(sep)
  return isAbsolute(path) || first === '..' ? undefined : first
}

/** A missing directory has no entries, and a log directory is no entry of the data directory. */
export async function entriesOf(
  files: FileSystem,
  { path, logEntry }: Pick<Part, 'path' | 'logEntry'>,
): Promise<string[]> {
  try {
    return (await files.list(path)).filter((name) => name !== logEntry)
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return []
    throw error
  }
}

/** A location stands for its data directory. */
type Place = Part | DirectoryLocation

/** Adds the path and reason to system errors. */
export async function withReason<T>(place: Place, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    if (error instanceof MetastoreError) throw error
    throw unusable(place, reasonOf(error), error)
  }
}

function reasonOf(error: unknown): string {
  switch (systemCodeOf(error)) {
    case 'ENOTDIR':
    case 'EEXIST':
      return 'a component of the path is not a directory'
    case 'EACCES':
    case 'EPERM':
      return 'permission denied: it must be readable and writable'
    case 'EROFS':
      return 'read-only file system'
    case 'ENOSPC':
    case 'EDQUOT':
      return 'no space left on device'
    default:
      return `cannot be used: ${messageOf(error).split('\n')[0]}`
  }
}

export function unusable(place: Place, problem: string, cause?: unknown): MetastoreError {
  return directoryError(`${nameOf(place)}: ${problem}`, cause)
}

export function incomplete(place: Place, problem: string): IncompleteDirectory {
  return new IncompleteDirectory(`${nameOf(place)}: ${problem}`)
}

export function inUse(place: Place): DirectoryInUse {
  return new DirectoryInUse(`${nameOf(place)}: is in use by another process`)
}

function nameOf(place: Place): string {
  return 'role' in place ? `${place.role} ${place.path}` : `data directory ${place.dataDirectory}`
}

export function directoryError(message: string, cause?: unknown): MetastoreError {
  return new UnusableDirectory(message, cause)
}
