import { createHash } from 'node:crypto'
import { join } from 'node:path'
import * as v from 'valibot'
import {
  type FileSystem,
  readingFile,
  readWholeFile,
  replaceFile,
} from '../../base/disk/file-system.js'
import { parseJson } from '../../base/encoding/parse-json.js'
import { currentFormat } from '../../base/formats.js'
import { etcdFolderName, importRecordName } from './entries.js'
import { writeEtcdGuard } from './etcd-guard.js'
import { newerRecordProblem } from './json-record.js'
import { type DirectoryLocation, directoryError, entriesOf, partsOf } from './location.js'

/** Covers bbolt's meta pages, which every commit changes, and the whole WAL of a restore. */
const headBytes = 1024 * 1024

/** The state of etcd's files in a data directory. */
export interface EtcdFiles {
  readonly walDirectory: string
  /** The start of the WAL, if it has exactly one segment. */
  readonly wal: Buffer | undefined
  /** Its path. Undefined if there is no WAL. */
  readonly lastSegment: string | undefined
  /** Changes when etcd writes to the database. */
  readonly digest: string
  /** Of the database. Tells two restores of the same snapshot apart. */
  readonly modifiedMs: number
}

export function etcdDatabasePath(dataDirectory: string): string {
  return join(dataDirectory, etcdFolderName, 'snap', 'db')
}

/** In log order. A segment is named `<sequence>-<first index>.wal`, in padded hexadecimal. */
export async function listSegments(files: FileSystem, path: string): Promise<string[]> {
  return (await entriesOf(files, { path })).filter((name) => name.endsWith('.wal'))
}

/** Returns undefined if there is no etcd database. An unusable path is reported by the survey. */
export async function readEtcdFiles(location: DirectoryLocation): Promise<EtcdFiles | undefined> {
  const { disk, dataDirectory } = location
  const files = disk.fileSystem
  const database = etcdDatabasePath(dataDirectory)
  if (!(await files.exists(database).catch(() => false))) return undefined
  const head = (path: string) => readingFile(files, path, (file) => file.read(headBytes, 0))
  const walDirectory = location.walDirectory ?? join(dataDirectory, etcdFolderName, 'wal')
  const segments = (await listSegments(files, walDirectory)).map((name) => join(walDirectory, name))
  const lastSegment = segments.pop()
  const wal = lastSegment && segments.length === 0 ? await head(lastSegment) : undefined
  const hash = createHash('sha256').update(await head(database))
  const digest = hash.update(wal ?? '').digest('hex')
  return { walDirectory, wal, lastSegment, digest, modifiedMs: await disk.modifiedMs(database) }
}

const formatVersion = currentFormat('etcdImport')

const recordSchema = v.object({
  formatVersion: v.literal(formatVersion),
  /** Once true, the member may have voted and acknowledged writes. */
  isComplete: v.boolean(),
  digest: v.string(),
  modifiedMs: v.number(),
})

type ImportRecord = v.InferOutput<typeof recordSchema>

/**
 * Returns undefined if the record is missing or damaged.
 * @throws MetastoreError `data-directory-unusable` if a newer release wrote it
 */
export async function readImportRecord(
  files: FileSystem,
  directory: string,
): Promise<ImportRecord | undefined> {
  const path = join(directory, importRecordName)
  if (!(await files.exists(path))) return undefined
  const record = parseJson((await readWholeFile(files, path)).toString())
  const problem = newerRecordProblem(record, importRecordName, 'etcdImport')
  if (problem !== undefined) throw directoryError(`data directory ${directory}: ${problem}`)
  return v.is(recordSchema, record) ? record : undefined
}

/** Returns the data directory's record if it describes these files. A copy can change the modification times. */
export async function recordOf(
  { disk, dataDirectory }: DirectoryLocation,
  etcd: EtcdFiles,
): Promise<(ImportRecord & { wasCopied: boolean }) | undefined> {
  const record = await readImportRecord(disk.fileSystem, dataDirectory)
  if (record?.digest !== etcd.digest) return undefined
  const recordMs = await disk.modifiedMs(join(dataDirectory, importRecordName))
  const wasCopied = recordMs !== record.modifiedMs
  return wasCopied || record.modifiedMs === etcd.modifiedMs ? { ...record, wasCopied } : undefined
}

/**
 * Locks etcd out, before the member can vote or store a write. Then records that the imported data is
 * in use, and the modification time that a copy has changed.
 */
export async function confirmImport(location: DirectoryLocation): Promise<void> {
  const etcd = await readEtcdFiles(location)
  const record = etcd && (await recordOf(location, etcd))
  if (etcd === undefined || record === undefined) return
  if (!record.isComplete) await writeEtcdGuard(location)
  if (!record.isComplete || record.wasCopied) await writeImportRecords(location, etcd, true)
}

/** A record gets the database's modification time, so a copy that loses one loses both. */
export async function writeImportRecords(
  location: DirectoryLocation,
  { digest, modifiedMs }: EtcdFiles,
  isComplete: boolean,
): Promise<void> {
  const text = JSON.stringify({ formatVersion, isComplete, digest, modifiedMs }, undefined, 2)
  for (const part of partsOf(location)) {
    const path = join(part.path, importRecordName)
    await replaceFile(location.disk.fileSystem, path, Buffer.from(`${text}\n`))
    await location.disk.setModifiedMs(path, modifiedMs)
  }
}
