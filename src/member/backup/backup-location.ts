import { snapshotDateMs } from '../../archive/format/index.js'
import type { FileHandle } from '../../base/disk/file-system.js'
import type { SaveBackupOptions, SavedBackup } from '../../topics/backup/index.js'

export type BackupSource = Pick<
  SaveBackupOptions,
  'responses' | 'exportRecords' | 'onRecordsFailure'
>

/** What scheduled backups need from a directory or a bucket. */
export interface BackupLocation {
  /** The path or URL of a file. */
  locate(name: string): string
  /** The sorted names of the files that this cluster may count, set aside and remove. */
  list(): Promise<string[]>
  /** Returns an unused name for a snapshot taken at about `dateMs`. */
  reserve(dateMs: number): Promise<string>
  /** Saves a snapshot under a reserved name. It is listed only once it is verified. */
  save(name: string, source: BackupSource, signal: AbortSignal): Promise<SavedBackup>
  read<T>(name: string, read: (file: FileHandle) => Promise<T>): Promise<T>
  /** Protects the backups of another history from retention. */
  setAside(names: readonly string[]): Promise<void>
  remove(name: string): Promise<void>
}

const namePattern = /^(.+?\.db)(\.records|\..+\.part)?$/

export interface Backup {
  readonly name: string
  readonly dateMs: number
  /** A `part` is a temporary file. */
  readonly kind: 'snapshot' | 'records' | 'part'
}

/** Returns undefined for any other file. */
export function parseBackupName(name: string): Backup | undefined {
  const [, snapshot = '', suffix] = namePattern.exec(name) ?? []
  const dateMs = snapshotDateMs(snapshot)
  if (dateMs === undefined) return undefined
  const kind = suffix === undefined ? 'snapshot' : suffix === '.records' ? 'records' : 'part'
  return { name, dateMs, kind }
}
