import { type Catalogue, findSharedRevision } from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { restorableTimeline, rivalsOf } from '../../../archive/writer/index.js'
import { toHexId } from '../../../base/ids.js'
import { identityFromFlags } from '../../../member/decide/facts.js'
import type { OpenedData } from '../../../member/open/open-data.js'
import { revisionAtOf } from '../revision-at.js'
import { lackedRevisions } from './problems.js'
import type { Rival } from './view.js'

/**
 * Chooses the timeline with the most revisions that this cluster lacks. One fork may be its own past.
 * @param wasEmpty whether this process started without data
 */
export async function findRival(
  { configuration, store, identity, peers, start }: OpenedData,
  { target, catalogue }: { readonly target: Target; readonly catalogue: Catalogue },
  { timeline: written, wasEmpty }: { readonly timeline: string; readonly wasEmpty: boolean },
  signal: AbortSignal,
): Promise<Rival | undefined> {
  const own = restorableTimeline(catalogue, written)
  if (own === undefined) return undefined
  // A new cluster must not hide an earlier one's data merely by having another ID.
  const clusterId =
    start.kind === 'create' ? '' : toHexId(identityFromFlags(configuration).clusterId)
  const isNew = wasEmpty && !peers.directory.isRestored && own.lineage === undefined
  const revisionAt = revisionAtOf(store, signal)
  const rivals: Rival[] = []
  for (const timeline of rivalsOf(catalogue, own, clusterId)) {
    // The problem matters more than its figures, which are upper bounds.
    const sharedRevision = await findSharedRevision(target, timeline, revisionAt, signal).catch(
      () => 1,
    )
    const isUnused = isNew && timeline.clusterId === toHexId(identity.clusterId)
    rivals.push({ timeline, sharedRevision, isUnused })
  }
  return rivals.sort((a, b) => lackedRevisions(a) - lackedRevisions(b)).at(-1)
}
