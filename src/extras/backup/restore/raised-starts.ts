import {
  listRestores,
  type RestoredStart,
  readAllRecovered,
} from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { hasCode } from '../../../base/errors/errors.js'

/** The revisions at which restored and recovered clusters began. They may have served before they had a timeline. */
export async function readRaisedStarts(
  target: Target,
  signal?: AbortSignal,
): Promise<RestoredStart[]> {
  const forks = await readAllRecovered(target, signal).catch((error: unknown) => {
    // The file may be another cluster's, with another key.
    if (!hasCode(error, 'backup-key')) throw error
    return []
  })
  // No restore continues a recovery, so its cluster ID must match none.
  const recovered = forks.map(({ revision }) => ({ clusterId: 0n, revision }))
  return [...(await listRestores(target, signal)), ...recovered]
}
