// A place for a replay whose result is only read, as in a dry run.

import { join } from 'node:path'
import type { Plan } from '../../../archive/format/index.js'
import { estimatePeakBytes, type Workspace, withWorkspace } from '../../../archive/replay/index.js'
import type { Target } from '../../../archive/target/index.js'
import { toHexId } from '../../../base/ids.js'
import { randomPositiveId } from '../../../base/random.js'
import { stagedFolderName } from '../../../member/data-directory/entries.js'
import { locationOf } from '../../../member/data-directory/location.js'
import { MemoryEngine } from '../../../store/engine/index.js'
import type { Run } from './look.js'

const maxMemoryBytes = 32 * 1024 * 1024

export async function fitsInMemory(
  target: Target,
  plan: Plan,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  // The replay may get around damage, or end before it.
  const bytes = await estimatePeakBytes(target, plan, signal).catch(() => Number.POSITIVE_INFINITY)
  return bytes <= maxMemoryBytes
}

/** A large replay uses the disk that the restore will need. The next run removes what a crash leaves there. */
export async function withScratch<T>(
  { configuration, environment }: Pick<Run, 'configuration' | 'environment'>,
  target: Target,
  plan: Plan,
  work: (workspace: Workspace) => Promise<T>,
): Promise<T> {
  const { disk, random, signal } = environment
  if (await fitsInMemory(target, plan, signal)) return work({ engine: new MemoryEngine() })
  const files = disk.fileSystem
  const { dataDirectory } = locationOf(configuration, disk)
  const staged = join(dataDirectory, stagedFolderName)
  const created = (await files.exists(dataDirectory)) ? [staged] : [staged, dataDirectory]
  const folder = join(staged, `replay-${toHexId(randomPositiveId(random))}`)
  await files.makeDirectory(folder)
  try {
    return await withWorkspace(disk, folder, work)
  } finally {
    await files.remove(folder)
    for (const path of created) if ((await files.list(path)).length === 0) await files.remove(path)
  }
}
