// Merging and retention of archived topic records, by the rules of ../cleanup/.

import { MetastoreError } from '../../../base/errors/errors.js'
import type { Target } from '../../target/index.js'
import { inParallel } from '../catalogue/survey.js'
import { deleteRunFolder } from '../cleanup/run-folder.js'
import type { BaseManifest } from '../files/manifests.js'
import { dateOf } from '../files/names.js'
import { segmentTargetBytes } from '../files/segment.js'
import {
  encodeRecordSegment,
  type RecordChunk,
  type RecordRunId,
  type RecordSegmentId,
  recordRunFolder,
  recordRunKey,
} from './record-files.js'
import { RecordReader, uncovered } from './record-reader.js'

/** A larger file is not worth rewriting. */
const maxSourceBytes = 1024 * 1024
/** Tables are compressed, so their size says little about their memory. */
const maxMergedChunks = 20_000

/**
 * Deletes what the merged segments of earlier calls cover, and merges the small segments that are left.
 * Returns whether a later call has anything to delete.
 */
export async function mergeRecordRun(
  target: Target,
  run: RecordRunId,
  signal: AbortSignal,
): Promise<boolean> {
  const reader = new RecordReader(target, signal)
  let segments = await reader.segments(run)
  for (const merged of uncovered(segments).filter(({ firstMs, lastMs }) => firstMs < lastMs)) {
    const covered = segments.filter(
      ({ firstMs, lastMs }) =>
        firstMs >= merged.firstMs &&
        lastMs <= merged.lastMs &&
        lastMs - firstMs < merged.lastMs - merged.firstMs,
    )
    if (covered.length === 0) continue
    // A damaged one is written again.
    if ((await reader.read(merged.key)) instanceof MetastoreError)
      segments = segments.filter((id) => id !== merged)
    else for (const { key } of covered) await target.delete(key, { signal })
  }
  const isSource = (id: RecordSegmentId | undefined) =>
    id !== undefined && id.firstMs === id.lastMs && id.sizeBytes <= maxSourceBytes
  let hasMerged = false
  let parts: RecordChunk[][] = []
  let bytes = 0
  let chunks = 0
  const left = uncovered(segments)
  for (const [at, id] of left.entries()) {
    const hasNext = isSource(left[at + 1])
    if (!isSource(id) || (parts.length === 0 && !hasNext)) continue
    const found = await reader.read(id.key)
    if (!(found instanceof MetastoreError)) {
      parts.push(found.chunks)
      bytes += id.sizeBytes
      chunks += found.chunks.length
      if (hasNext && bytes < segmentTargetBytes && chunks < maxMergedChunks) continue
    }
    if (parts.length > 1) {
      const file = encodeRecordSegment(run, parts.flat())
      await target.put(file.key, file.bytes, { signal })
      hasMerged = true
    }
    ;[parts, bytes, chunks] = [[], 0, 0]
  }
  return hasMerged
}

/**
 * Deletes the runs that had ended before a base with records was taken, by the clock and by the log.
 * Returns the number of deleted segments.
 */
export async function trimRecordRuns(
  target: Target,
  base: BaseManifest,
  signal: AbortSignal | undefined,
): Promise<number> {
  const reader = new RecordReader(target, signal)
  const expired = (await reader.runs(base.timeline)).filter(({ startMs }) => startMs < dateOf(base))
  for (let kept = expired.pop(); kept !== undefined && expired.length > 0; kept = expired.pop()) {
    const manifest = await reader.read(recordRunKey(kept))
    if (!(manifest instanceof MetastoreError) && manifest.index <= base.position.index) break
  }
  let deleted = 0
  for (const run of expired) {
    const folder = recordRunFolder(run)
    const names = await target.list(folder, { signal })
    const segments = names.filter((name) => /\.(seg|part)$/.test(name))
    await inParallel(segments, signal, (name, signal) =>
      target.delete(`${folder}/${name}`, { signal }),
    )
    await deleteRunFolder(target, folder, names, signal)
    deleted += segments.length
  }
  return deleted
}
