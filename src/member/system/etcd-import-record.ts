import { createHash } from 'node:crypto'
import { stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import * as v from 'valibot'
import {
  systemFileSystem as files,
  readingFile,
  readWholeFile,
  replaceFile,
} from '../../base/disk/file-system.js'
import { currentFormat } from '../../base/formats.js'
import { directoryError } from '../data-directory/data-directory.js'
import {
  etcdDatabasePath,
  etcdFolderName,
  importRecordName,
  isEtcdWalSegment,
} from '../data-directory/etcd-files.js'
import { newerRecordProblem, parseJson } from '../data-directory/json-record.js'

/** Covers bbolt's meta pages, which every commit changes, and the whole WAL of a restore. */
const headBytes = 1024 * 1024

/** The state of etcd's files in a data directory. */
export interface EtcdFiles {
  readonly walDirectory: string
  /** The start of the WAL, if it has exactly one segment. */
  readonly wal: Buffer | undefined
  readonly hasWal: boolean
  /** Changes when etcd writes to the database. */
  readonly digest: string
  /** Of the database. Tells two restores of the same snapshot apart. */
  readonly modifiedMs: number
}

export async function readEtcdFiles(
  dataDirectory: string,
  configuredWalDirectory: string | undefined,
): Promise<EtcdFiles> {
  const head = (path: string) => readingFile(files, path, (file) => file.read(headBytes, 0))
  const walDirectory = configuredWalDirectory ?? join(dataDirectory, etcdFolderName, 'wal')
  const names = (await files.exists(walDirectory)) ? await files.list(walDirectory) : []
  const [first, second] = names.filter(isEtcdWalSegment)
  const isSingle = first !== undefined && second === undefined
  const wal = isSingle ? await head(join(walDirectory, first)) : undefined
  const database = etcdDatabasePath(dataDirectory)
  const hash = createHash('sha256').update(await head(database))
  const digest = hash.update(wal ?? '').digest('hex')
  const modifiedMs = (await stat(database)).mtime.getTime()
  return { walDirectory, wal, hasWal: first !== undefined, digest, modifiedMs }
}

const formatVersion = currentFormat('etcdImport')

const recordSchema = v.object({
  formatVersion: v.literal(formatVersion),
  /** Once true, the member may have voted and acknowledged writes. */
  isComplete: v.boolean(),
  digest: v.string(),
  modifiedMs: v.number(),
})

export interface ImportRecord {
  readonly isComplete: boolean
  /** Whether etcd's files are the ones that were imported. */
  readonly matches: boolean
  /** Whether the directory was copied in a way that changed the modification times. */
  readonly wasCopied: boolean
}

/**
 * Returns undefined if the record is missing or damaged.
 * @throws MetastoreError `data-directory-unusable` if a newer release wrote it
 */
export async function readImportRecord(
  directory: string,
  etcd: EtcdFiles,
): Promise<ImportRecord | undefined> {
  const path = join(directory, importRecordName)
  if (!(await files.exists(path))) return undefined
  const record = parseJson((await readWholeFile(files, path)).toString())
  const problem = newerRecordProblem(record, importRecordName, 'etcdImport')
  if (problem !== undefined) throw directoryError(`data directory ${directory}: ${problem}`)
  if (!v.is(recordSchema, record)) return undefined
  const { isComplete, digest, modifiedMs } = record
  const wasCopied = (await stat(path)).mtime.getTime() !== modifiedMs
  const matches = digest === etcd.digest && (wasCopied || modifiedMs === etcd.modifiedMs)
  return { isComplete, matches, wasCopied }
}

/** The record gets the database's modification time, so a copy that loses one loses both. */
export async function writeImportRecord(
  directory: string,
  { digest, modifiedMs }: EtcdFiles,
  isComplete: boolean,
): Promise<void> {
  const path = join(directory, importRecordName)
  const record = { formatVersion, isComplete, digest, modifiedMs }
  await replaceFile(files, path, Buffer.from(`${JSON.stringify(record, undefined, 2)}\n`))
  await utimes(path, new Date(modifiedMs), new Date(modifiedMs))
}
