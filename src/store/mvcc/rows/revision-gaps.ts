// The revisions that recoveries have skipped. The row holds the format (1 byte), then each gap's
// `last`, `next`, `index` and `committed` (8-byte floats, little-endian), oldest first.

import { MetastoreError } from '../../../base/errors/errors.js'
import { currentFormat, newerFormatProblem } from '../../../base/formats.js'
import type { KeyValue } from '../../../wire/index.js'
import type { Engine } from '../../engine/engine.js'
import { revisionGapsRow } from './rows.js'

const format = currentFormat('revisionGaps')
const gapBytes = 4 * 8

/** The revisions between `last` and `next`, exclusive. The keys are the same at both ends. */
export interface RevisionGap {
  readonly last: number
  /** Its only change is a marker: see {@link isMarker}. */
  readonly next: number
  /** The log entry that raised the revision, or 0 if the gap comes from a backup. */
  readonly index: number
  /** The old cluster may have given any later revision to another write. Default: {@link last}. */
  readonly committed?: number
}

/** As in etcd, a change of the empty key carries a raised revision into snapshots. */
export function isMarker({ keyBytes }: KeyValue): boolean {
  return keyBytes === 0
}

export class RevisionGaps {
  readonly #gaps: readonly RevisionGap[]

  constructor(gaps: readonly RevisionGap[] = []) {
    this.#gaps = gaps
  }

  /** @throws MetastoreError `program-too-old`, `data-corrupt` */
  static read(rows: Pick<Engine, 'get'>): RevisionGaps {
    const row = rows.get(revisionGapsRow)
    if (row === undefined) return new RevisionGaps()
    const found = row[0] ?? 0
    if (found > format) {
      const problem = newerFormatProblem('the stored state', 'revisionGaps', found)
      throw new MetastoreError('program-too-old', problem)
    }
    if (found !== format || row.length % gapBytes !== 1) {
      throw new MetastoreError('data-corrupt', 'stored data is damaged: malformed revision gaps')
    }
    const gaps: RevisionGap[] = []
    for (let at = 1; at < row.length; at += gapBytes) {
      const field = (position: number) => row.readDoubleLE(at + 8 * position)
      gaps.push({ last: field(0), next: field(1), index: field(2), committed: field(3) })
    }
    return new RevisionGaps(gaps)
  }

  encode(): Buffer {
    const row = Buffer.alloc(1 + gapBytes * this.#gaps.length)
    let at = row.writeUInt8(format)
    for (const { last, next, index, committed = last } of this.#gaps) {
      for (const field of [last, next, index, committed]) at = row.writeDoubleLE(field, at)
    }
    return row
  }

  get latest(): RevisionGap | undefined {
    return this.#gaps.at(-1)
  }

  with(gap: RevisionGap): RevisionGaps {
    return new RevisionGaps([...this.#gaps, gap])
  }

  skips(revision: number): boolean {
    return this.#around(revision) !== undefined
  }

  /** Whether a watch from `start` may follow a write that this history lacks. */
  followsLost(start: number): boolean {
    return this.#gaps.some(
      ({ last, committed = last, next }) => committed < start - 1 && start < next,
    )
  }

  /** The end of the first gap that ends after `revision`, if a watch cannot start there. */
  resumable(revision: number): number {
    return (
      (this.followsLost(revision) && this.#gaps.find(({ next }) => revision < next)?.next) ||
      this.ceiling(revision)
    )
  }

  /** The first revision from `revision` on that was not skipped. */
  ceiling(revision: number): number {
    return this.#around(revision)?.next ?? revision
  }

  /** The last revision up to `revision` that was neither skipped nor the end of a gap. */
  lastWritten(revision: number): number {
    return this.#gaps.reduceRight(
      (found, { last, next }) => (last < found && found <= next ? last : found),
      revision,
    )
  }

  /** Goes back `count` revisions, not counting skipped ones. */
  before(revision: number, count: number): number {
    return this.#gaps.reduceRight(
      (found, { last, next }) =>
        found < next && next <= revision ? found - (next - last - 1) : found,
      revision - count,
    )
  }

  #around(revision: number): RevisionGap | undefined {
    return this.#gaps.find(({ last, next }) => last < revision && revision < next)
  }
}
