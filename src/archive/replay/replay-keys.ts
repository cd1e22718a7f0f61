// Keys can be read further back than a store can be restored, because a base holds their history.

import {
  type Catalogue,
  latestTimelines,
  type Plan,
  type Point,
  planRestore,
} from '../format/index.js'
import { type Replayed, replayArchive, replayPlan } from './replay.js'

type KeysOptions = Parameters<typeof replayArchive>[0] & {
  readonly catalogue: Catalogue
  readonly point: Point
}

/**
 * Like {@link replayArchive}, but also reaches the revisions in the history of a timeline's oldest base,
 * which `history --from` lists. Read the keys at `revision`: the state may be later.
 */
export async function replayKeys(
  options: KeysOptions,
): Promise<Pick<Replayed, 'state' | 'revision' | 'plan'>> {
  const { catalogue, point, timeline } = options
  if (point.kind !== 'revision') return replayArchive(options)
  const { revision } = point
  const plan = planOldestBase(catalogue, revision, timeline)
  if (plan === undefined) return replayArchive(options)
  const { state } = await replayPlan({ ...options, plan })
  const isHeld = revision >= state.compactedRevision && !state.gaps?.skips(revision)
  // Planning the revision itself fails, and says what the archive has.
  return { state, revision, plan: isHeld ? plan : planRestore(catalogue, point, timeline) }
}

/** Returns undefined unless the revision is in no timeline, and precedes the named or latest one. */
function planOldestBase(
  catalogue: Catalogue,
  revision: number,
  id: string | undefined,
): Plan | undefined {
  const named = catalogue.timelines.filter((each) => each.id.startsWith(id ?? ''))
  const isCovered = named.some(
    ({ periods, end }) => (periods[0]?.first.revision ?? 0) <= revision && revision <= end.revision,
  )
  const [timeline, ...others] = id === undefined ? latestTimelines(catalogue) : named
  const first = timeline?.periods[0]?.first
  if (isCovered || others.length > 0 || first === undefined || first.revision < revision)
    return undefined
  return planRestore(catalogue, { kind: 'revision', revision: first.revision }, timeline?.id)
}
