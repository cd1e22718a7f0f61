import { openObject, type Target, type TargetOptions } from '../../archive/target/index.js'
import type { FileHandle } from '../../base/disk/file-system.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type EtcdSnapshot, openSavedSnapshot } from '../../store/backup/index.js'
import {
  checkRecords,
  type RecordsExport,
  type RecordsSink,
  type RecordsSummary,
  recordsPathOf,
  type SaveBackupOptions,
  type SavedBackup,
  SavedTopics,
  writeRecords,
} from '../../topics/backup/index.js'

interface BackupSource extends Pick<SaveBackupOptions, 'responses' | 'exportRecords'> {
  /** Called if the records cannot be saved. If it returns, the snapshot is kept without them. */
  readonly onRecordsFailure?: (error: unknown) => void
}

/** An upload cannot rewind, so it starts again if records are removed before they are saved. */
const maxRecordsUploads = 5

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

async function uploadRecords(
  put: (contents: AsyncIterable<Uint8Array>) => Promise<void>,
  snapshot: EtcdSnapshot,
  work: RecordsExport,
): Promise<void> {
  const message = 'cannot save the records: they are removed faster than they are uploaded'
  const rewound = new MetastoreError('offset-out-of-range', message)
  for (let uploads = 1; ; uploads++) {
    try {
      return await put(streamRecords(snapshot, work, rewound))
    } catch (error) {
      if (error !== rewound || uploads === maxRecordsUploads) throw error
    }
  }
}

interface Write {
  readonly bytes: Uint8Array
  readonly done: () => void
}

/** Yields the records file, and throws `rewound` if it would have to take bytes back. */
async function* streamRecords(
  snapshot: EtcdSnapshot,
  work: RecordsExport,
  rewound: Error,
): AsyncGenerator<Uint8Array, void> {
  let deliver: (next: Write | Promise<never> | undefined) => void
  const nextWrite = () =>
    new Promise<Write | undefined>((resolve) => {
      deliver = resolve
    })
  const sink: RecordsSink = {
    write: (bytes) => new Promise((done) => deliver({ bytes, done })),
    truncate: () => Promise.reject(rewound),
    sync: async () => {},
  }
  let next = nextWrite()
  writeRecords(sink, snapshot, work).then(
    () => deliver(undefined),
    (error: unknown) => deliver(Promise.reject(error)),
  )
  for (let write = await next; write !== undefined; write = await next) {
    next = nextWrite()
    yield write.bytes
    write.done()
  }
}
