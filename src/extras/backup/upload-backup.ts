import { openObject, type Target, type TargetOptions } from '../../archive/target/index.js'
import type { FileHandle } from '../../base/disk/file-system.js'
import { openSavedSnapshot } from '../../store/backup/index.js'
import {
  checkRecords,
  type RecordsSummary,
  recordsPathOf,
  type SaveBackupOptions,
  type SavedBackup,
  SavedTopics,
  uploadRecords,
} from '../../topics/backup/index.js'

interface BackupSource extends Pick<SaveBackupOptions, 'responses' | 'exportRecords'> {
  /** Whether a snapshot without topics gets a records file too. */
  readonly writesEmptyRecords?: boolean
  /** Called if the records cannot be saved. If it returns, the snapshot is kept without them. */
  readonly onRecordsFailure?: (error: unknown) => void
  /** Cancels only the records. Default: the signal of the whole upload. */
  readonly recordsSignal?: AbortSignal
  /** If this resolves before `saving`, the snapshot is committed while the records continue. */
  readonly waitForRecords?: (saving: SavingRecords) => SavingRecords
}

/** Resolves with undefined if the records are left out. */
export type SavingRecords = Promise<RecordsSummary | undefined>

/**
 * Streams a snapshot and, optionally, its records to new objects, and verifies them by reading them
 * back. In a directory, the snapshot gets its name only then. After a failure, the caller deletes
 * both objects.
 */
export async function uploadBackup(
  target: Target,
  name: string,
  source: BackupSource,
  options: TargetOptions,
): Promise<SavedBackup> {
  async function* blobs() {
    for await (const { blob } of source.responses) yield blob
  }
  let saved: SavedBackup | undefined
  const complete = (file: FileHandle) => completeBackup(target, name, file, source, options)
  const beforeCommit = async (file: FileHandle) => {
    saved = await complete(file)
  }
  await target.put(name, blobs(), { ...options, beforeCommit })
  return saved ?? complete(await openObject(target, name, options))
}

/** Verifies a stored snapshot, and adds its records. */
async function completeBackup(
  target: Target,
  name: string,
  file: FileHandle,
  source: BackupSource,
  options: TargetOptions,
): Promise<SavedBackup> {
  const { exportRecords, onRecordsFailure, waitForRecords = (saving) => saving } = source
  const opened = await openSavedSnapshot(file)
  const summary = await opened.check()
  const topics = await SavedTopics.read(opened)
  const deleted = new Set<string>()
  let records: RecordsSummary | undefined
  if (exportRecords !== undefined && (topics.count > 0 || source.writesEmptyRecords)) {
    // The records may outlast the open file.
    const checksum = await opened.checksum()
    const snapshot = { checksum: async () => checksum }
    const recordsName = recordsPathOf(name)
    const own = { ...options, signal: source.recordsSignal ?? options.signal }
    const put = (contents: AsyncIterable<Uint8Array>) => target.put(recordsName, contents, own)
    const files = { open: () => openObject(target, recordsName, own) }
    const saving = uploadRecords(put, snapshot, { topics, exportRecords, deleted })
      .then(() => checkRecords({ files, path: target.locate(recordsName), snapshot, topics }))
      .catch(async (error: unknown) => {
        if (onRecordsFailure === undefined) throw error
        onRecordsFailure(error)
        // The member may lack the permission to delete, which matters only if something was stored.
        const isStored = (await target.size(recordsName, options)) !== undefined
        if (isStored) await target.delete(recordsName, options)
        return undefined
      })
    records = await waitForRecords(saving)
  }
  const deletedTopics = [...deleted]
  return { ...summary, topics: topics.count, records, deletedTopics, removedRecords: false }
}
