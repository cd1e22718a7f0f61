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
  /** Called if the records cannot be saved. If it returns, the snapshot is kept without them. */
  readonly onRecordsFailure?: (error: unknown) => void
}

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
  { exportRecords, onRecordsFailure }: BackupSource,
  options: TargetOptions,
): Promise<SavedBackup> {
  const snapshot = await openSavedSnapshot(file)
  const summary = await snapshot.check()
  const topics = await SavedTopics.read(snapshot)
  const deleted = new Set<string>()
  let records: RecordsSummary | undefined
  if (exportRecords !== undefined) {
    const recordsName = recordsPathOf(name)
    const put = (contents: AsyncIterable<Uint8Array>) => target.put(recordsName, contents, options)
    try {
      await uploadRecords(put, snapshot, { topics, exportRecords, deleted })
      const files = { open: () => openObject(target, recordsName, options) }
      records = await checkRecords({ files, path: target.locate(recordsName), snapshot, topics })
    } catch (error) {
      if (onRecordsFailure === undefined) throw error
      onRecordsFailure(error)
      // The member may lack the permission to delete, which matters only if something was stored.
      const isStored = (await target.size(recordsName, options)) !== undefined
      if (isStored) await target.delete(recordsName, options)
    }
  }
  const deletedTopics = [...deleted]
  return { ...summary, topics: topics.count, records, deletedTopics, removedRecords: false }
}
