import { systemFileSystem as files, readingFile } from '../../../src/base/disk/file-system.js'
import { EtcdSnapshot } from '../../../src/store/backup/index.js'
import { readRecords, SavedTopics } from '../../../src/topics/backup/index.js'
import { headerOf, visitRecords } from '../../../src/topics/partitions/records/record-batch.js'

/** Returns the partitions in a backup's records file, in order. */
export function savedPartitions(path: string) {
  return readingFile(files, path, async (file) => {
    const snapshot = await EtcdSnapshot.open(file)
    const topics = await SavedTopics.read(snapshot)
    const saved: { offset: number; records: string[]; dates: number[] }[] = []
    await readRecords({ files, path: `${path}.records`, snapshot, topics }, async (partitions) => {
      for await (const { offset, batches } of partitions) {
        const [records, dates]: [string[], number[]] = [[], []]
        for await (const some of batches) {
          for (const batch of some) {
            dates.push(headerOf(batch).dateMs)
            visitRecords(batch, 0, (record) => records.push(String(record)) > 0)
          }
        }
        saved.push({ offset, records, dates })
      }
    })
    return saved
  })
}
