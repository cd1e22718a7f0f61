import { isAbsolute, join, relative, sep } from 'node:path'
import * as v from 'valibot'
import { readWholeFile, replaceFile } from '../../base/disk/file-system.js'
import { systemCodeOf } from '../../base/disk/io-errors.js'
import { setAsideFolderName } from '../../base/disk/set-aside.js'
import { makeSyncedDirectory } from '../../base/disk/synced-directory.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { currentFormat } from '../../base/formats.js'
import { toHexId } from '../../base/ids.js'
import type { NodeStorage } from '../../consensus/driver/index.js'
import type { IndexFolder } from '../../store/mvcc/index.js'
import type { DiskLock, MemberDisk } from '../environment.js'
import { DataCopies, isSetAsideMarker } from './data-copies.js'
import { belongsToEtcd, importRecordName, isCreatedByImport } from './etcd-files.js'
import { hexId, newerRecordProblem, parseJson } from './json-record.js'
import { isLossMarker } from './loss-marker.js'
import type { ClusterMember, MemberIdentity } from './member-identity.js'
import { MinVersion } from './min-version.js'
import { buildingFolder } from './restored-files.js'
import { rejectNewerData } from './version-check.js'

export interface DataDirectoryOptions {
  /** The release that opens the directory. Default: this one. */
  readonly version?: string | undefined
  readonly disk: MemberDisk
  /** Absolute path. */
  readonly dataDirectory: string
  /** Absolute path. Undefined if the log and snapshots are in the data directory. */
  readonly walDirectory: string | undefined
  /** The configured identity. An identity recorded on disk takes precedence. */
  readonly configured: ConfiguredIdentity
}

const inUse = 'is in use by another process'
const logFolders = ['log', 'snapshots'] as const
export const lockFolderName = 'lock'
/** Holds self-signed certificates. It can exist before the data does. */
export const tlsFolderName = 'tls'
/** Identifies the member that owns a directory. */
export const recordFileName = 'member.json'
/** The record is written under this name first, and renamed when it is complete. */
const newRecordFileName = `${recordFileName}.new`
/**
 * Entries allowed in a new data directory: the lock, leftovers from an interrupted start, data that
 * was set aside, and `lost+found`.
 */
const namesInNewDirectory: readonly string[] = [
  lockFolderName,
  newRecordFileName,
  tlsFolderName,
  setAsideFolderName,
  'lost+found',
]
/** Names that a log directory inside the data directory cannot have. */
const reservedNames = [...namesInNewDirectory, 'level', recordFileName, buildingFolder]

/**
 * A member's data directory, locked by one process at a time. It contains `member.json` (identity
 * and format version), `min-version`, `lock`, `log` and `snapshots`, plus `level` (rows) and
 * `index-…` (the saved key index) with the LevelDB engine. With `--wal-dir`, the log and snapshots
 * are in a separate directory with its own record and lock.
 */
export class DataDirectory {
  /** Location of the log and snapshots. */
  readonly storage: NodeStorage
  readonly levelFolder: string
  /** Location of the saved key index, which speeds up the next start. */
  readonly indexFolder: IndexFolder
  readonly identity: MemberIdentity
  readonly minVersion: MinVersion
  readonly #locks: readonly DiskLock[]

  private constructor(
    options: DataDirectoryOptions,
    identity: MemberIdentity,
    locks: readonly DiskLock[],
  ) {
    const files = options.disk.fileSystem
    this.identity = identity
    const directory = options.walDirectory ?? options.dataDirectory
    this.levelFolder = join(options.dataDirectory, 'level')
    const stateFiles = `a .log or MANIFEST file in ${this.levelFolder}`
    this.storage = { fileSystem: files, directory, stateFiles, marksNewestSegment: true }
    this.indexFolder = { fileSystem: files, directory: options.dataDirectory }
    this.minVersion = new MinVersion(files, [...new Set([options.dataDirectory, directory])])
    this.#locks = locks
  }

  /**
   * Returns the identity of the member that owns the data, or undefined if there is none. Does not
   * modify the disk.
   * @throws MetastoreError `data-directory-unusable` or `program-too-old`, with a one-line message
   */
  static async inspect(options: DataDirectoryOptions): Promise<MemberIdentity | undefined> {
    await DataDirectory.checkVersions(options)
    if (await DataDirectory.copies(options).isInterrupted()) return undefined
    return inspectAll(directorySpecs(options))
  }

  /**
   * Rejects data from a newer release. Does not modify the disk.
   * @throws MetastoreError `data-directory-unusable` or `program-too-old`
   */
  static async checkVersions(options: DataDirectoryOptions): Promise<void> {
    for (const spec of directorySpecs(options)) {
      await withReason(spec, async () => {
        const entries = await entriesOf(spec)
        if (entries === undefined || entries.some(isSetAsideMarker)) return
        await rejectNewerData(spec.disk.fileSystem, spec, options.version)
      })
    }
  }

  /**
   * Validates and locks the directory, creating it if needed. A rejected directory is left
   * unchanged. Call {@link inspect} first, because this checks only the format of the member
   * record.
   * @throws MetastoreError `data-directory-unusable`, with a one-line message
   */
  static async open(options: DataDirectoryOptions): Promise<DataDirectory> {
    await DataDirectory.finishSettingAside(options)
    const specs = directorySpecs(options)
    let identity = await inspectAll(specs)
    const locks: DiskLock[] = []
    try {
      for (const spec of specs) {
        const configured =
          identity === undefined ? spec.configured : { ...spec.configured, identity }
        const opened = await openDirectory({ ...spec, configured })
        locks.push(opened.lock)
        requireSameMember(spec, opened.identity, identity)
        identity = opened.identity
      }
      return new DataDirectory(options, identity ?? options.configured.identity, locks)
    } catch (error) {
      await releaseAll(locks)
      throw error
    }
  }

  /** The copies that {@link setAside} has made. */
  static copies(options: DataDirectoryOptions): DataCopies {
    const directories = directorySpecs(options).map(({ path, logEntry }) => ({
      path,
      stays: (name: string) =>
        belongsToEtcd(name) || name === logEntry || namesInNewDirectory.includes(name),
    }))
    return new DataCopies(options.disk, directories, recordFileName)
  }

  /**
   * Moves a member's data to a new copy, but not its certificates. If a crash interrupts this, the
   * next start finishes it.
   * @throws MetastoreError `data-directory-unusable`
   */
  static async setAside(options: DataDirectoryOptions): ReturnType<DataCopies['add']> {
    await DataDirectory.checkVersions(options)
    const locks: DiskLock[] = []
    try {
      for (const spec of directorySpecs(options)) {
        await withReason(spec, async () => {
          await makeSyncedDirectory(spec.disk.fileSystem, spec.path)
          const lock = await lockDirectory(spec)
          locks.push(lock)
          await lockRecord(spec, lock)
        })
      }
      const place = { role: 'cannot set aside the data in', path: options.dataDirectory }
      return await withReason(place, () => DataDirectory.copies(options).add())
    } finally {
      await releaseAll(locks)
    }
  }

  /** Must precede any write of new data, which would otherwise be moved with the old. */
  static async finishSettingAside(options: DataDirectoryOptions): Promise<void> {
    if (await DataDirectory.copies(options).isInterrupted()) await DataDirectory.setAside(options)
  }

  /** See {@link DiskLock.isFragile}. */
  get hasFragileLock(): boolean {
    return this.#locks.some((lock) => lock.isFragile)
  }

  /** Idempotent. */
  async close(): Promise<void> {
    await this.minVersion.settled()
    return releaseAll(this.#locks)
  }
}

/** The log's directory comes first, because a data directory whose log is missing must not look complete. */
function directorySpecs({
  disk,
  dataDirectory,
  walDirectory,
  configured,
}: DataDirectoryOptions): DirectorySpec[] {
  const levelFolders = configured.identity.engine === 'level' ? ['level'] : []
  const data = { disk, path: dataDirectory, role: 'data directory', configured }
  if (walDirectory === undefined) {
    return [{ ...data, holds: 'everything', folders: [...logFolders, ...levelFolders] }]
  }
  if (contains(walDirectory, dataDirectory)) {
    throw directoryError(`log directory ${walDirectory}: must not be or contain the data directory`)
  }
  const logEntry = contains(dataDirectory, walDirectory)
    ? relative(dataDirectory, walDirectory).split(sep)[0]
    : undefined
  if (logEntry !== undefined && (reservedNames.includes(logEntry) || isSetAsideMarker(logEntry))) {
    throw directoryError(
      `log directory ${walDirectory}: the data directory uses "${logEntry}"; choose another name`,
    )
  }
  return [
    {
      disk,
      path: walDirectory,
      role: 'log directory',
      configured,
      holds: 'log',
      folders: logFolders,
    },
    { ...data, holds: 'data', folders: levelFolders, logEntry },
  ]
}

async function inspectAll(specs: readonly DirectorySpec[]): Promise<MemberIdentity | undefined> {
  const [first, second] = await Promise.all(specs.map(inspectDirectory))
  const [log, data] = specs
  if (log === undefined || data === undefined || second === undefined) return first
  if (first === undefined) {
    throw directoryError(`${log.role} ${log.path}: does not contain this member's write-ahead log`)
  }
  requireSameMember(data, second, first)
  return first
}

function requireSameMember(
  { role, path }: DirectorySpec,
  found: MemberIdentity,
  known: MemberIdentity | undefined,
): void {
  if (known === undefined || isSameMember(found, known)) return
  throw directoryError(`${role} ${path}: belongs to a different member than the log directory`)
}

async function releaseAll(locks: readonly DiskLock[]): Promise<void> {
  await Promise.all(locks.map((lock) => lock.close()))
}

function contains(outer: string, inner: string): boolean {
  // `relative` ignores case on Windows, and returns an absolute path for another drive.
  const path = relative(outer, inner)
  return !isAbsolute(path) && path.split(sep)[0] !== '..'
}

/** The expected layout of one of a member's directories. */
interface DirectorySpec {
  readonly disk: MemberDisk
  readonly path: string
  /** Its name in messages, such as `data directory`. */
  readonly role: string
  readonly configured: ConfiguredIdentity
  readonly holds: DirectoryContent
  readonly folders: readonly string[]
  /** The entry that is or contains the log directory, if that is inside this one. */
  readonly logEntry?: string | undefined
}

type Place = Pick<DirectorySpec, 'role' | 'path'>

interface OpenedDirectory {
  readonly lock: DiskLock
  readonly identity: MemberIdentity
}

/**
 * Validates a directory against `spec` without modifying it. Returns its owner, or undefined if it
 * is missing or has only leftovers from an interrupted start.
 * @throws MetastoreError `data-directory-unusable`
 */
async function inspectDirectory(spec: DirectorySpec): Promise<MemberIdentity | undefined> {
  return withReason(spec, async () => {
    const entries = await entriesOf(spec)
    if (entries === undefined) return undefined
    if (entries.some(isSetAsideMarker)) throw unusable(spec, inUse)
    if (!entries.includes(recordFileName)) {
      await requireNoForeignFiles(spec, entries)
      await spec.disk.checkWritable(spec.path)
      return undefined
    }
    const record = await readWholeFile(spec.disk.fileSystem, join(spec.path, recordFileName))
    const found = readRecord(record.toString(), spec.configured, spec.holds)
    if (typeof found === 'string') throw unusable(spec, found)
    await spec.disk.checkWritable(spec.path)
    const missing = spec.folders.find((folder) => !entries.includes(folder))
    if (missing !== undefined) throw unusable(spec, `subdirectory "${missing}" is missing`)
    return found
  })
}

/**
 * Locks a directory, creating it if needed. The record is written last, so a directory without one
 * is incomplete and is re-created.
 * @throws MetastoreError `data-directory-unusable`
 */
async function openDirectory(spec: DirectorySpec): Promise<OpenedDirectory> {
  return withReason(spec, async () => {
    await makeSyncedDirectory(spec.disk.fileSystem, spec.path)
    const lock = await lockDirectory(spec)
    try {
      // Another process may have initialized the directory before releasing the lock.
      const found = await inspectDirectory(spec)
      if (found === undefined) await createContents(spec)
      await lockRecord(spec, lock)
      // A restore that was interrupted just after its commit point leaves this folder.
      const building = join(spec.path, buildingFolder)
      if (await spec.disk.fileSystem.exists(building)) await spec.disk.fileSystem.remove(building)
      return { lock, identity: found ?? spec.configured.identity }
    } catch (error) {
      await lock.close()
      throw error
    }
  })
}

async function lockDirectory(spec: DirectorySpec): Promise<DiskLock> {
  const lock = await spec.disk.lock(spec.path)
  if (lock === undefined) throw unusable(spec, inUse)
  return lock
}

async function lockRecord(spec: DirectorySpec, lock: DiskLock): Promise<void> {
  if (!(await lock.extendTo(join(spec.path, recordFileName)))) throw unusable(spec, inUse)
}

async function createContents(spec: DirectorySpec): Promise<void> {
  const files = spec.disk.fileSystem
  for (const folder of spec.folders) await files.makeDirectory(join(spec.path, folder))
  await files.syncDirectory(spec.path)
  const record = encodeRecord(spec.configured.identity, spec.holds)
  await replaceFile(files, join(spec.path, recordFileName), Buffer.from(record))
}

/**
 * Rejects a directory with unrelated files. Leftovers from an interrupted start are allowed, and so
 * is whatever etcd's deployment keeps in an imported directory.
 */
async function requireNoForeignFiles(
  spec: DirectorySpec,
  entries: readonly string[],
): Promise<void> {
  if (entries.includes(buildingFolder)) {
    throw unusable(spec, 'contains an unfinished restore; run "metastore snapshot restore" again')
  }
  const isImported = entries.includes(importRecordName)
  for (const entry of entries) {
    if (namesInNewDirectory.includes(entry) || entry === spec.logEntry || isLossMarker(entry))
      continue
    if (isImported && !isCreatedByImport(entry)) continue
    const isFolder = spec.folders.includes(entry)
    if (!isFolder || (await spec.disk.fileSystem.list(join(spec.path, entry))).length > 0) {
      throw unusable(
        spec,
        `is not empty and has no ${recordFileName}, so it is not a metastore directory`,
      )
    }
  }
}

/** Returns undefined if the directory does not exist. */
async function entriesOf({ disk, path }: DirectorySpec): Promise<string[] | undefined> {
  try {
    return await disk.fileSystem.list(path)
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

/** Adds the path and reason to system errors. */
export async function withReason<T>(spec: Place, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    if (error instanceof MetastoreError) throw error
    throw unusable(spec, reasonOf(error), error)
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

function unusable(spec: Place, problem: string, cause?: unknown): MetastoreError {
  return directoryError(`${spec.role} ${spec.path}: ${problem}`, cause)
}

/** The format that this version writes. Older formats are accepted and newer ones rejected. */
const formatVersion = currentFormat('memberRecord')

export type { ClusterMember, MemberIdentity }

export interface ConfiguredIdentity {
  readonly identity: MemberIdentity
  /**
   * The flags that determine the identity, phrased for a warning. Undefined if none was set.
   */
  readonly source: string | undefined
}

/** A directory holds everything or, with `--wal-dir`, either the data or the log. */
export type DirectoryContent = 'everything' | 'data' | 'log'

const recordSchema = v.object({
  formatVersion: v.literal(formatVersion),
  holds: v.picklist(['everything', 'data', 'log']),
  engine: v.picklist(['memory', 'level']),
  clusterId: hexId,
  memberId: hexId,
  name: v.string(),
  /** Absent in records written before multi-member clusters were supported. */
  /** The initial members. */
  founders: v.optional(
    v.array(
      v.object({
        id: hexId,
        name: v.string(),
        peerUrls: v.pipe(v.array(v.string()), v.readonly()),
      }),
    ),
  ),
})

type MemberRecord = v.InferOutput<typeof recordSchema>

function encodeRecord(identity: MemberIdentity, holds: DirectoryContent): string {
  const record: MemberRecord = {
    formatVersion,
    holds,
    engine: identity.engine,
    clusterId: toHexId(identity.clusterId),
    memberId: toHexId(identity.memberId),
    name: identity.name,
    founders: identity.initialMembers.map((member) => ({ ...member, id: toHexId(member.id) })),
  }
  return `${JSON.stringify(record, undefined, 2)}\n`
}

/**
 * Parses a directory's record. Returns its owner, or the reason why the `configured` member cannot
 * use the directory.
 */
function readRecord(
  text: string,
  configured: ConfiguredIdentity,
  holds: DirectoryContent,
): MemberIdentity | string {
  const json = parseJson(text)
  const problem = newerRecordProblem(json, recordFileName, 'memberRecord')
  if (problem !== undefined) return problem
  const parsed = v.safeParse(recordSchema, json)
  if (!parsed.success) return `${recordFileName} is corrupt`
  const record = parsed.output
  if (record.holds !== holds) return contentProblem(record.holds, holds)
  const { identity } = configured
  if (record.engine !== identity.engine) {
    return `was created with engine "${record.engine}", not "${identity.engine}" (--engine)`
  }
  return identityOf(record)
}

/** Whether both are the same member of the same cluster. */
export function isSameMember(left: MemberIdentity, right: MemberIdentity): boolean {
  return left.memberId === right.memberId && left.clusterId === right.clusterId
}

export function directoryError(message: string, cause?: unknown): MetastoreError {
  return new MetastoreError('data-directory-unusable', message, { cause })
}

function identityOf(record: MemberRecord): MemberIdentity {
  const memberId = BigInt(`0x${record.memberId}`)
  const recorded = record.founders?.map((member) => ({ ...member, id: BigInt(`0x${member.id}`) }))
  return {
    engine: record.engine,
    clusterId: BigInt(`0x${record.clusterId}`),
    memberId,
    name: record.name,
    initialMembers: recorded ?? [{ id: memberId, name: record.name, peerUrls: [] }],
  }
}

function contentProblem(found: DirectoryContent, wanted: DirectoryContent): string {
  if (found === 'log') return "contains only a member's write-ahead log (--wal-dir), not its data"
  if (wanted === 'log') return "is a member's data directory and cannot be used as --wal-dir"
  return found === 'data'
    ? 'was created with a separate log directory; specify it with --wal-dir'
    : 'contains its own write-ahead log; --wal-dir cannot be added later'
}
