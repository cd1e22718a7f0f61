import { vi } from 'vitest'
import * as recordCleanup from '../../../src/archive/format/records/record-cleanup.js'
import { RecordWriter } from '../../../src/archive/writer/record-writer.js'
import { ArchiveMemory } from '../../../src/extras/backup/archive-memory.js'
import type { ExplorerBug } from '../run/exploration.js'

export const backupBugs: readonly ExplorerBug[] = [
  {
    name: 'a cluster forgets that it has used its backup',
    steps: '1 backup: drill-on-copy 1',
    violation: 'rule 3, a drill stops production',
    inject: () => vi.spyOn(ArchiveMemory.prototype, 'checkedMs', 'get').mockReturnValue(0),
  },
  {
    name: 'a member forgets its archive',
    steps: '1 backup: remount 1',
    violation: 'rule 14, a bare mount point passes for the backup',
    inject: () => vi.spyOn(ArchiveMemory.prototype, 'beginListing').mockReturnValue(async () => {}),
  },
  {
    name: 'the writer ignores vanished record files',
    steps: '1 backup topics: remount 2',
    violation: 'rule 14, a backup that is up to date lacks writes',
    inject: () => vi.spyOn(RecordWriter.prototype, 'forgetEnd').mockReturnValue(),
  },
  {
    name: 'retention deletes records that a restore needs',
    steps: '1 backup topics: retention 1',
    violation: 'rule 14, a backup that is up to date lacks writes',
    inject: deleteKeptRecords,
  },
]

/** Also deletes the records of the snapshots that stay. */
function deleteKeptRecords(): Disposable {
  const { trimRecordRuns } = recordCleanup
  return vi.spyOn(recordCleanup, 'trimRecordRuns').mockImplementation(async (target, ...rest) => {
    for (const name of await target.list(''))
      if (name.endsWith('.records')) await target.delete(name)
    return trimRecordRuns(target, ...rest)
  })
}
