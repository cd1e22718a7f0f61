import {
  type Catalogue,
  lineageFrom,
  restoreLineageKey,
  type Timeline,
  writeLineage,
} from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { messageOf } from '../../../base/errors/errors.js'
import type { Restored } from './restore.js'
import { defaultRaise } from './restored-revision.js'

export interface ParentOptions {
  readonly target: Target
  /** Returns the archive that gets the record, if any. Default: the source. */
  readonly recordIn?: ((source: Target, parent: Timeline) => Target | undefined) | undefined
  /** Whether `--restore-if-empty` restores, whose cluster takes the parent's place without being asked. */
  readonly isAutomatic?: boolean
  readonly signal?: AbortSignal | undefined
}

/**
 * Records a restore in the archive, for its cluster's first writer and for later restores. Returns
 * warnings: the restore does not depend on the record, so the archive may be read-only.
 */
export async function recordParent(
  { target: source, recordIn = () => source, isAutomatic, signal }: ParentOptions,
  catalogue: Catalogue,
  parent: Timeline,
  restored: Restored,
  recoveredMs: number,
): Promise<string[]> {
  const target = recordIn(source, parent)
  if (target === undefined) return []
  const lineage = { ...lineageFrom(catalogue, parent), recoveredMs }
  const contests = isAutomatic ? [] : lineage.supersedes
  try {
    await writeLineage(target, restoreLineageKey(restored), { ...lineage, contests }, signal)
    return []
  } catch (error) {
    return [
      `cannot record the parent of the new timeline (${messageOf(error)}); the next restore needs --bump-revision ${restored.addedRevisions + defaultRaise} unless the new cluster backs up to this archive`,
    ]
  }
}
