import type { Target } from '../../target/index.js'
import { runManifestName } from '../files/names.js'

/**
 * Deletes a run's manifest and folder, once its segments are gone. A versioned bucket may list the
 * folder long after that, and would get another delete marker from each repetition.
 * @param names are what the folder held before the segments were deleted
 */
export async function deleteRunFolder(
  target: Target,
  folder: string,
  names: readonly string[],
  signal: AbortSignal | undefined,
): Promise<void> {
  if (names.includes(runManifestName))
    await target.delete(`${folder}/${runManifestName}`, { signal })
  const isDirectory = target.inspect !== undefined
  if (names.length > 0 || isDirectory) await target.delete(folder, { signal })
}
