import { join } from 'node:path'
import type { MemberConfiguration } from '../configuration/index.js'
import type { Startup } from '../startup.js'

/** An empty file in the data directory: its whole history was written under the initial retention. */
const markerName = 'initial-retention'

/**
 * Applies `--initial-auto-compaction-retention`, which lets a deployment file set a retention
 * without compacting the history of those who upgrade to that file. An empty member with peers
 * cannot know whether they have history, so `isNewCluster` is true only for a single member.
 */
export async function withInitialRetention(
  { configuration, environment: { disk } }: Startup,
  isNewCluster: boolean,
): Promise<MemberConfiguration> {
  const { initialRetentionMs: periodMs, dataDirectory } = configuration
  if (periodMs === 0 || dataDirectory === undefined) return configuration
  const marker = join(dataDirectory, markerName)
  const files = disk.fileSystem
  if (isNewCluster) {
    await (await files.open(marker, 'create')).close()
    await files.syncDirectory(dataDirectory)
  }
  if (await files.exists(marker)) {
    return { ...configuration, autoCompaction: { mode: 'periodic', periodMs } }
  }
  return configuration
}
