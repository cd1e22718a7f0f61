import { openObject, type Target } from '../../archive/target/index.js'
import { hasCode } from '../../base/errors/errors.js'
import { EtcdSnapshot } from '../../store/backup/index.js'
import {
  checkRecords,
  type RecordsSource,
  recordsPathOf,
  SavedTopics,
} from '../../topics/backup/index.js'

/** The records file names its partitions and its checksum by the snapshot. */
export type OpenedSnapshot = Pick<RecordsSource, 'snapshot' | 'topics'>

export async function openStoredSnapshot(
  target: Target,
  name: string,
  signal: AbortSignal | undefined,
): Promise<OpenedSnapshot> {
  const snapshot = await EtcdSnapshot.open(await openObject(target, name, { signal }))
  await snapshot.checkChecksum()
  return { snapshot, topics: await SavedTopics.read(snapshot) }
}

export function storedRecordsOf(
  target: Target,
  name: string,
  opened: OpenedSnapshot,
  signal: AbortSignal | undefined,
): RecordsSource {
  const files = { open: () => openObject(target, recordsPathOf(name), { signal }) }
  return { ...opened, files, path: recordsPathOf(target.locate(name)) }
}

/** Verifies the records beside a snapshot, if it has any. @throws `data-corrupt`, or an error of the target */
export async function checkStoredRecords(
  target: Target,
  name: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  if ((await target.size(recordsPathOf(name), { signal })) === undefined) return
  try {
    await checkRecords(
      storedRecordsOf(target, name, await openStoredSnapshot(target, name, signal), signal),
    )
  } catch (error) {
    // Retention may have deleted them meanwhile.
    if (!hasCode(error, 'backup-not-found')) throw error
  }
}
