import { join } from 'node:path'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { systemCodeOf } from '../../../base/disk/io-errors.js'
import { configurationError, MetastoreError, messageOf } from '../../../base/errors/errors.js'
import type { DataDirectory } from '../../../member/data-directory/data-directory.js'
import type { MemberEnvironment } from '../../../member/environment.js'
import {
  checkRecords,
  type RecordsSource,
  type RecordsSummary,
  type RestorePlan,
  readRecords,
  recordsPathOf,
  type SavedTopics,
} from '../../../topics/backup/index.js'
import {
  countRecords,
  type RecordRun,
  type RecordSource,
  restoreReplicas,
} from '../../../topics/partitions/index.js'

export interface PlannedRecords {
  /** Undefined if all partitions start empty. */
  readonly found: FoundRecords | undefined
  readonly plan: RestorePlan
}

export interface FoundRecords {
  readonly source: RecordSource
  readonly summary: RecordsSummary
  /** The partitions whose records are older than the restored keys, and by how much. */
  readonly lagsMs?: ReadonlyMap<bigint, number>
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
    return {
      source: async (add) => void (await readRuns(source, add)),
      summary: await checkRecords(source),
    }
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
  { clock, random }: Pick<MemberEnvironment, 'clock' | 'random'>,
): Promise<number> {
  const options = {
    fileSystem: storage.fileSystem,
    directory: join(storage.directory, 'partitions'),
    memberId,
    random,
    clock,
  }
  const all = [...(records?.plan.replicas ?? [])].map(([id, replicas]) => ({
    id,
    replicas,
    span: records?.found?.summary.spans.get(id),
  }))
  const own = all.filter(({ replicas }) => replicas.includes(memberId))
  await restoreReplicas(options, own, records?.found?.source)
  return all.reduce((sum, { span }) => sum + (span ? span.endOffset - span.firstOffset : 0), 0)
}

/** Reads a records file. Each saved partition begins with a run that has only its summary. */
export function readRuns(
  source: RecordsSource,
  add: (run: RecordRun) => Promise<void>,
): Promise<RecordsSummary> {
  return readRecords(source, async (partitions) => {
    for await (const { groupId, summary, endOffset, ...partition } of partitions) {
      let { offset } = partition
      if (summary.length > 0) await add({ groupId, offset, batches: [], summary })
      for await (const batches of partition.batches) {
        await add({ groupId, offset, batches })
        for (const batch of batches) offset += countRecords(batch)
      }
      if (offset === endOffset) continue
      const message = `${source.path}: a partition's records do not end at offset ${endOffset}`
      throw new MetastoreError('data-corrupt', message)
    }
  })
}
