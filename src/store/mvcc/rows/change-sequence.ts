import type { ByteString } from '../../../base/encoding/bytes.js'
import type { EngineView, Row, ScanPriority } from '../../engine/engine.js'
import type { RecentRevisions } from '../key-index/recent-revisions.js'
import { requireRecordedChanges } from '../revision-info/lost-rows.js'
import { RevisionGaps } from './revision-gaps.js'
import { readRows } from './row-reader.js'
import { changeRow, changeRows, firstChangeRevision, mainOf, subOf } from './rows.js'
import { lostRowsError, skippedRowsError } from './scan-errors.js'

export interface ChangeRange {
  readonly fromRevision: number
  /** The first sub-revision to read of `fromRevision`. Defaults to 0. */
  readonly fromSub?: number
  /** Inclusive, and at most the current revision. */
  readonly toRevision: number
  readonly compactedRevision: number
  readonly priority?: ScanPriority
  /** Saves the lookup at the end of revisions that are known to have a single change. */
  readonly recent?: RecentRevisions
  /** Tolerates gaps in the stored rows. A stored row that the scan skips is still an error. */
  readonly allowsLostRows?: boolean
}

/**
 * Reads changes in order. Each chunk is checked before it is returned, so the caller may stop at any row.
 * Changes below the compacted revision are not contiguous, and are not checked.
 * @throws MetastoreError `disk-failed` if the scan skipped rows, `data-corrupt` if they are not stored
 */
export async function* readChanges(
  view: EngineView,
  range: ChangeRange,
): AsyncGenerator<readonly Row[], void> {
  const { fromRevision, fromSub = 0, toRevision, priority = 'read' } = range
  const sequence = new ChangeSequence(view, range)
  const rowRange = { ...changeRows(fromRevision, toRevision + 1), priority }
  if (fromSub > 0) rowRange.gte = changeRow(fromRevision, fromSub)
  for await (const rows of readRows(view, rowRange)) {
    for (const { key } of rows) sequence.add(mainOf(key), subOf(key))
    await sequence.verify()
    yield rows
  }
  sequence.add(toRevision + 1, 0)
  await sequence.verify()
}

/**
 * Detects missing changes. Apart from recorded gaps, revisions and sub-revisions are contiguous,
 * but no row marks the end of its revision. A lookup confirms that: unlike a scan, it fails on an
 * unreadable table.
 */
export class ChangeSequence {
  readonly #view: EngineView
  readonly #range: ChangeRange
  readonly #gaps: RevisionGaps
  /** The change that comes next, unless its revision has ended. */
  #main: number
  #sub = 0
  /** Rows that the scan has passed over, and that therefore must not exist. */
  #passed: ByteString[] = []
  #incompleteRevision: number | undefined

  constructor(view: EngineView, range: ChangeRange) {
    this.#view = view
    this.#range = range
    this.#gaps = RevisionGaps.read(view)
    const first = Math.max(range.fromRevision, range.compactedRevision, firstChangeRevision)
    this.#main = this.#gaps.ceiling(first)
    if (this.#main === range.fromRevision) this.#sub = range.fromSub ?? 0
  }

  add(main: number, sub: number): void {
    if (main < this.#main) return
    if (main > this.#main || sub > this.#sub) this.#passTo(main, sub)
    this.#main = main
    this.#sub = sub + 1
  }

  /** Checks the changes that were added since the last call. */
  async verify(): Promise<void> {
    const passed = this.#passed
    if (passed.length === 0) return
    this.#passed = []
    const values = await this.#view.getMany(passed)
    const skipped = passed.find((_, at) => values[at] !== undefined)
    if (skipped !== undefined) throw skippedRowsError(`changes of revision ${mainOf(skipped)}`)
    if (this.#incompleteRevision === undefined || this.#range.allowsLostRows) return
    await requireRecordedChanges(this.#view, this.#incompleteRevision)
    throw lostRowsError(this.#incompleteRevision)
  }

  #passTo(main: number, sub: number): void {
    const current = this.#main
    const isIncomplete = main === current || this.#sub === 0
    if (isIncomplete || !this.#range.recent?.hasSingleChange(current)) {
      this.#passed.push(changeRow(current, this.#sub))
    }
    // Compaction may have removed changes of the compacted revision itself.
    if (isIncomplete && current > this.#range.compactedRevision) {
      this.#incompleteRevision ??= current
    }
    const next = this.#gaps.ceiling(current + 1)
    if (main < next || (main === next && sub === 0)) return
    this.#passed.push(changeRow(next, 0))
    this.#incompleteRevision ??= next
  }
}
