import { type RecordSpan, SpanMeter } from '../../partitions/index.js'
import type { SavedCopies } from './sources.js'

/**
 * Leaves out the partitions that an old disk has rewound, and that have had appends since which the backup lacks.
 * Its copy of such a partition is longer, but is no longer the one that clients have read and extended.
 * @param vouched the best copy of each partition that a quorum vouches for
 */
export async function withoutRewound(
  saved: SavedCopies,
  vouched: ReadonlyMap<bigint, RecordSpan>,
): Promise<SavedCopies> {
  const meters = new Map<bigint, SpanMeter>()
  for (const [id, span] of saved.spans) {
    const own = vouched.get(id)
    if (own && own.lastMs > span.lastMs) meters.set(id, new SpanMeter({ offset: own.endOffset }))
  }
  if (meters.size === 0) return saved
  // After a clock was set back, a copy can have the later date although the backup continues it.
  await saved.source(async ({ groupId, offset, batches }) => {
    meters.get(groupId)?.add(offset, batches)
  })
  const isRewound = (id: bigint) =>
    meters.has(id) && meters.get(id)?.span.lastMs !== vouched.get(id)?.lastMs
  return { ...saved, spans: new Map([...saved.spans].filter(([id]) => !isRewound(id))) }
}
