import { type FileSystem, readingFile } from '../../base/disk/file-system.js'
import { invariant } from '../../base/errors/errors.js'
import type { EtcdSnapshot } from '../../store/backup/index.js'
import { RecordsFileReader, type SavedPartition } from './records-file.js'
import type { SavedTopics } from './saved-topics.js'

/** A records file and the snapshot that it should belong to. */
export interface RecordsSource {
  readonly files: Pick<FileSystem, 'open'>
  readonly path: string
  readonly snapshot: Pick<EtcdSnapshot, 'checksum'>
  readonly topics: SavedTopics
}

export interface RecordsSummary {
  readonly path: string
  readonly partitions: number
  readonly records: number
  readonly checksum: Buffer
  /** By group ID. Lacks the partitions that were deleted before they could be saved. */
  readonly spans: ReadonlyMap<bigint, { readonly firstOffset: number; readonly endOffset: number }>
}

/**
 * Verifies a whole records file.
 * @throws MetastoreError `data-corrupt`, naming the file
 */
export function checkRecords(source: RecordsSource): Promise<RecordsSummary> {
  return readRecords(source, async (partitions) => {
    for await (const _ of partitions);
  })
}

/**
 * Passes the partitions to `consume`, which must iterate over all of them. They are not fully
 * verified until this resolves.
 * @throws MetastoreError `data-corrupt`, naming the file
 */
export function readRecords(
  { files, path, snapshot, topics }: RecordsSource,
  consume: (partitions: AsyncIterable<SavedPartition>) => Promise<void>,
): Promise<RecordsSummary> {
  return readingFile(files, path, async (file) => {
    const reader = new RecordsFileReader(file, path)
    const groupIds = topics.groupIds()
    let records = 0
    const spans = new Map<bigint, { firstOffset: number; endOffset: number }>()
    async function* counted(): AsyncGenerator<SavedPartition, void> {
      for await (const partition of reader.partitions(await snapshot.checksum(), groupIds)) {
        const { groupId, offset: firstOffset, endOffset, summary } = partition
        records += endOffset - firstOffset
        if (summary.length > 0) spans.set(groupId, { firstOffset, endOffset })
        yield partition
      }
    }
    await consume(counted())
    const { checksum } = reader
    invariant(checksum !== undefined, 'all partitions were consumed')
    return { path, partitions: groupIds.length, records, checksum, spans }
  })
}
