import { hasCode } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import {
  type RestoredStart,
  readLineage,
  restoreLineageKey,
  timelineLineageKey,
  writeLineage,
} from '../format/index.js'
import type { Target } from '../target/index.js'

export interface NewTimeline {
  readonly timeline: string
  /** The cluster's timelines in the archive, newest first. */
  readonly earlier: readonly string[]
  /** Its revision is 0 unless the cluster was restored. */
  readonly restored: RestoredStart
}

/** Records where a timeline comes from, if it has a parent. Call before its first manifest. */
export async function recordLineage(
  { target, logger }: { readonly target: Target; readonly logger: Logger },
  { timeline, earlier, restored }: NewTimeline,
  signal: AbortSignal,
): Promise<void> {
  const ofRestore =
    restored.revision === 0
      ? undefined
      : await readLineage(target, restoreLineageKey(restored), signal).catch((error: unknown) => {
          if (signal.aborted || hasCode(error, 'backup-unreachable')) throw error
          logger.warn('cannot tell which timeline this cluster was restored from', { error })
          return undefined
        })
  const own = earlier.filter((id) => id !== timeline)
  const parent = own[0] ?? ofRestore?.parent
  if (parent === undefined) return
  const supersedes = [...(ofRestore?.supersedes ?? []), ...own]
  await writeLineage(target, timelineLineageKey(timeline), { parent, supersedes }, signal)
}
