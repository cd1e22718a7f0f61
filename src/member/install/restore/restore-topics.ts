import { join } from 'node:path'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { systemCodeOf } from '../../../base/disk/io-errors.js'
import { configurationError, MetastoreError, messageOf } from '../../../base/errors/errors.js'
import {
  checkRecords,
  type RecordsSource,
  type RecordsSummary,
  type RestorePlan,
  readRecords,
  recordsPathOf,
  type SavedPartition,
  type SavedTopics,
} from '../../../topics/backup/index.js'
import { type RestoredReplica, restoreReplicas } from '../../../topics/partitions/index.js'
import type { DataDirectory } from '../../data-directory/data-directory.js'
import type { RestoreEnvironment } from '../../environment.js'

export interface PlannedRecords {
  /** Undefined if all partitions start empty. */
  readonly source: RecordsSource | undefined
  readonly plan: RestorePlan
}

export interface FoundRecords {
  readonly source: RecordsSource
  readonly summary: RecordsSummary
  /** Whether the restored keys are of a later revision than the snapshot of these records. */
  readonly isOlder?: boolean
}

/**
 * Verifies the records file beside the snapshot at `snapshotPath`, if there is one.
 * @throws MetastoreError naming the file: `configuration-invalid` if it is unreadable,
 * `data-corrupt` if it is corrupt or belongs to another snapshot
 */
export async function findRecords(
  snapshotPath: string,
  snapshot: RecordsSource['snapshot'],
  topics: SavedTopics,
  files: Pick<FileSystem, 'open'>,
): Promise<FoundRecords | undefined> {
  const path = recordsPathOf(snapshotPath)
  const source = { files, path, snapshot, topics }
  try {
    return { source, summary: await checkRecords(source) }
  } catch (error) {
    if (error instanceof MetastoreError) throw error
    const code = systemCodeOf(error)
    if (code === 'ENOENT' || code === 'ENAMETOOLONG') return undefined
    throw code === undefined ? error : configurationError(`${path}: ${messageOf(error)}`, error)
  }
}

/**
 * Creates the member's partition storage, with the replicas that the plan assigns to it. Returns the
 * number of records in all of the plan's partitions.
 */
export async function restorePartitions(
  { storage, identity: { memberId } }: DataDirectory,
  records: PlannedRecords | undefined,
  { clock, random }: RestoreEnvironment,
): Promise<number> {
  const options = {
    fileSystem: storage.fileSystem,
    directory: join(storage.directory, 'partitions'),
    memberId,
    random,
    clock,
  }
  const tally = { records: 0 }
  if (records === undefined) await restoreReplicas(options, [])
  else {
    const create = (partitions: AsyncIterable<SavedPartition>) =>
      restoreReplicas(options, replicasOf(memberId, records.plan, partitions, tally))
    await (records.source === undefined ? create(nothing()) : readRecords(records.source, create))
  }
  return tally.records
}

/** After a replay, the plan can lack partitions of the records file, and have newer ones. */
async function* replicasOf(
  memberId: bigint,
  plan: RestorePlan,
  partitions: AsyncIterable<SavedPartition>,
  tally: { records: number },
): AsyncGenerator<RestoredReplica, void> {
  const unsaved = new Map(plan.replicas)
  for await (const { groupId: id, batches, ...transfer } of partitions) {
    const replicas = plan.replicas.get(id)
    if (unsaved.delete(id)) tally.records += transfer.endOffset - transfer.offset
    if (replicas?.includes(memberId) !== true) continue
    yield { id, replicas, batches, transfer: transfer.summary.length > 0 ? transfer : undefined }
  }
  for (const [id, replicas] of unsaved) {
    if (replicas.includes(memberId)) yield { id, replicas, batches: nothing(), transfer: undefined }
  }
}

async function* nothing(): AsyncGenerator<never, void> {}
