import type { ArchiveSeed, ArchiveSeedOptions } from '../environment.js'
import { defaultRaise } from './restore.js'
import { restoreFromArchive } from './restore-archive.js'

/** Restores an archive's latest state on the one member that seeds a cluster. */
export async function restoreSeed(options: ArchiveSeedOptions): Promise<ArchiveSeed> {
  const {
    replayed,
    planned,
    topics,
    records,
    recordsMs,
    warnings: notices,
  } = await restoreFromArchive({
    ...options,
    isSeed: true,
    raisedBy: defaultRaise,
    point: { kind: 'latest' },
    relativeText: undefined,
    onProgress: () => {},
  })
  await planned.finish?.()
  const { timeline, revision, timeMs, damagedBases } = replayed
  const warnings = damagedBases.map((problem) => `used an older snapshot instead of ${problem}`)
  warnings.push(...notices)
  if (topics > 0 && records === undefined) {
    warnings.push('the backup has no topic records, so partitions start empty')
  }
  const [restoredTime, recordsTime] = [timeMs, recordsMs].map((ms) =>
    ms ? new Date(ms).toISOString() : undefined,
  )
  return { timeline, restoredRevision: revision, restoredTime, recordsTime, warnings }
}
