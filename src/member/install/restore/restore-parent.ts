import {
  type Catalogue,
  lineageFrom,
  restoreLineageKey,
  type Timeline,
  writeLineage,
} from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { messageOf } from '../../../base/errors/errors.js'
import { defaultRaise, type Restored } from './restore.js'

/**
 * Records a restore in the archive, for its cluster's first writer and for later restores. Returns
 * warnings: the restore does not depend on the record, so the archive may be read-only.
 */
export async function recordParent(
  { target, signal }: { readonly target: Target; readonly signal?: AbortSignal | undefined },
  catalogue: Catalogue,
  parent: Timeline,
  restored: Restored,
): Promise<string[]> {
  try {
    await writeLineage(target, restoreLineageKey(restored), lineageFrom(catalogue, parent), signal)
    return []
  } catch (error) {
    return [
      `cannot record the parent of the new timeline (${messageOf(error)}); the next restore needs --bump-revision ${restored.addedRevisions + defaultRaise} unless the new cluster backs up to this archive`,
    ]
  }
}
