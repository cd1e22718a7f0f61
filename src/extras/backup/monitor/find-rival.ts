import {
  type Catalogue,
  findSharedRevision,
  originsOf,
  RecordReader,
  unforkedId,
} from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { restorableTimeline, rivalsOf } from '../../../archive/writer/index.js'
import { toHexId } from '../../../base/ids.js'
import type { OpenedData } from '../../../member/open/open-data.js'
import { revisionAtOf } from '../revision-at.js'
import { lackedRevisions } from './problems.js'
import type { Rival } from './view.js'

/**
 * Chooses the timeline with the most revisions that this cluster lacks. One fork may be its own past.
 * @param wasEmpty whether this process started without data
 */
export async function findRival(
  { store, identity, peers }: OpenedData,
  { target, catalogue }: { readonly target: Target; readonly catalogue: Catalogue },
  { timeline: written, wasEmpty }: { readonly timeline: string; readonly wasEmpty: boolean },
  signal: AbortSignal,
): Promise<Rival | undefined> {
  const own = restorableTimeline(catalogue, written)
  if (own === undefined) return undefined
  const isHolder = catalogue.current?.timeline === written
  const isNew = wasEmpty && !isHolder && !peers.directory.isRestored && own.lineage === undefined
  const revisionAt = revisionAtOf(store, signal)
  const { restoredRevision } = peers.directory.standing
  const rivals: Rival[] = []
  for (const timeline of rivalsOf(catalogue, own)) {
    // The problem matters more than its figures, which are upper bounds.
    const sharedRevision = await findSharedRevision(target, timeline, revisionAt, signal).catch(
      () => 1,
    )
    const isEarlier = !originsOf(timeline).includes(written)
    const isUnused = isNew && isEarlier && timeline.clusterId === toHexId(identity.clusterId)
    const hasRecords = await new RecordReader(target, signal).runs(unforkedId(timeline)).then(
      (runs) => runs.length > 0,
      () => true,
    )
    rivals.push({ timeline, sharedRevision, restoredRevision, isUnused, hasRecords })
  }
  return rivals.sort((a, b) => lackedRevisions(a) - lackedRevisions(b)).at(-1)
}
