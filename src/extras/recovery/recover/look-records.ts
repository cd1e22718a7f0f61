// Reads where the partitions of a copy end.

import { type Catalogue, RecordReader } from '../../../archive/format/index.js'
import { lastMomentOf, type Replayed } from '../../../archive/replay/index.js'
import type { Target } from '../../../archive/target/index.js'
import { CancelSource } from '../../../base/async/cancel-signal.js'
import { locationOf } from '../../../member/data-directory/location.js'
import { locationWithin } from '../../../member/data-directory/swap.js'
import type { SavedTopics } from '../../../topics/backup/index.js'
import { epochIdOf, judgeCopy } from '../../../topics/controller/index.js'
import { hasAllExpired, readReplicaCopies } from '../../../topics/partitions/index.js'
import { fetchRecords } from '../../backup/restore/restore-records.js'
import type { Contents, LocalData, Spans } from './facts.js'
import type { Run } from './look.js'
import { partitionsOf } from './look-local.js'

/** Needs only the headers of the last files. */
export async function archivedSpans(
  target: Target,
  { timeline, standings }: Contents,
  signal: AbortSignal | undefined,
): Promise<Spans> {
  if (timeline === undefined || !standings?.size) return new Map()
  const { cursors } = await new RecordReader(target, signal).tip(timeline)
  return new Map(
    [...cursors].filter(([id, { epoch }]) => epoch === epochIdOf(standings.get(id)?.lineage)),
  )
}

/** The records that a restore of this replay brings back. */
export async function restoredSpans(
  target: Target,
  catalogue: Catalogue,
  found: { replayed: Replayed; baseTopics: SavedTopics; topics: SavedTopics },
  signal: AbortSignal | undefined,
): Promise<Pick<Contents, 'spans' | 'untilMs'>> {
  const untilMs = await lastMomentOf(target, found.replayed, signal)
  if (found.topics.count === 0) return { untilMs, spans: new Map() }
  const planned = { catalogue, restores: [], plan: found.replayed.plan }
  const records = await fetchRecords({ ...found, target, planned, untilMs, signal })
  return { untilMs, spans: records.found?.summary.spans ?? new Map() }
}

/** After a return to a moment, a partition continues from a local replica that had more by then than the backup. */
export async function withLocalRecords(
  { configuration, environment }: Pick<Run, 'configuration' | 'environment'>,
  local: LocalData,
  { spans: restored, standings, untilMs, history }: Contents,
): Promise<Spans> {
  const spans = new Map(restored)
  if (local.topics === undefined) return spans
  const own = locationOf(configuration, environment.disk)
  const place = local.copy === undefined ? own : locationWithin(own, local.copy)
  const disk = { memberId: local.memberId, ...local.topics }
  for (const [id, copy] of await readReplicaCopies(place.disk.fileSystem, partitionsOf(place))) {
    const standing = standings?.get(id)
    const usable = standing && judgeCopy(copy, disk, id, standing, history?.origins[0] ?? '')
    const endOffset = spans.get(id)?.endOffset ?? 0
    if (usable === undefined || copy.records.endOffset <= endOffset) continue
    const cut = { offset: usable.offset, untilMs }
    const { span } = await copy.measure(cut, environment.signal ?? new CancelSource())
    if (span.endOffset > endOffset && !hasAllExpired(span)) spans.set(id, span)
  }
  return spans
}
