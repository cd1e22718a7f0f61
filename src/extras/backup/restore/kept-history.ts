// How much of its source's history a recovery keeps. Watches resume from any revision that is kept.

import { restoreSpaceBytes } from '../../../archive/replay/index.js'
import type { DiskSpace } from '../../../base/disk/file-system.js'
import { budgetOf, type MemoryLimits } from '../../../store/index.js'
import type { StateContents, Usage } from '../../../store/mvcc/index.js'

/** Below the warnings, which begin at 80% of a limit. */
const usableFraction = 3 / 4

/** What the restored member has for its data. */
export interface MemberCapacity {
  readonly engine: 'level' | 'memory'
  /** 0 without a quota. */
  readonly quotaBytes: number
  readonly memory: MemoryLimits
  readonly disk: DiskSpace
  /** The topic records that are restored to that disk. */
  readonly recordsBytes: number
}

export function fits(usage: Usage, capacity: MemberCapacity): boolean {
  const { engine, quotaBytes, memory, disk, recordsBytes } = capacity
  const usedBytes = Number.isFinite(disk.totalBytes) ? disk.totalBytes - disk.freeBytes : 0
  const sizes = { engine, peakBytes: usage.rowBytes, recordsBytes, usedBytes }
  return (
    (quotaBytes === 0 || usage.quotaBytes <= usableFraction * quotaBytes) &&
    usage.footprint.totalBytes <= usableFraction * budgetOf(usage.footprint, memory) &&
    restoreSpaceBytes({ bases: [] }, sizes) <= usableFraction * disk.freeBytes
  )
}

/** The earliest revision from `first` on that passes the test, or else `last`. Later ones must pass too. */
export function earliest(
  first: number,
  last: number,
  passes: (revision: number) => boolean,
): number {
  let revision = first
  for (let end = last; revision < end;) {
    const middle = Math.floor((revision + end) / 2)
    if (passes(middle)) end = middle
    else revision = middle + 1
  }
  return revision
}

/** Where another copy of the data ends. Its clients may still be running. */
export interface OtherCopy {
  readonly revision: number
  /** 0 if it is unknown. */
  readonly timeMs: number
  /** Whether it is known to be of another cluster than the source. */
  readonly isUnrelated: boolean
  /** Its last committed write, if the source has overruled any later one that differs. No client saw those. */
  readonly committed?: Pick<OtherCopy, 'revision' | 'timeMs'> | undefined
}

/**
 * The revision from which a watch can only have seen the source's own writes, or undefined if there is
 * none up to `last`. Another copy may have given the earlier ones to other writes, as a cluster does
 * that has started empty.
 */
export async function trustedFrom(
  source: StateContents,
  last: number,
  copies: readonly OtherCopy[],
): Promise<number | undefined> {
  // Revision 1 is the empty store.
  const written = copies.filter(({ revision }) => revision > 1)
  const reused = written.filter(({ isUnrelated }) => isUnrelated).map(({ revision }) => revision)
  const dated = written
    .map((copy) => ({ ...(copy.committed ?? copy), end: copy.revision }))
    .filter(({ revision, timeMs }) => revision <= last && timeMs > 0)
  for await (const infos of dated.length > 0 ? (source.revisionInfos?.() ?? []) : []) {
    for (const { revision, timeMs } of infos) {
      for (const copy of dated) {
        if (timeMs > 0 && copy.revision === revision && copy.timeMs !== timeMs)
          reused.push(copy.end)
      }
    }
  }
  // A watch resumes after the last revision that it has seen, and may start at the compacted one.
  const first = Math.max(source.compactedRevision, ...reused.map((revision) => revision + 2))
  return first <= last ? first : undefined
}
