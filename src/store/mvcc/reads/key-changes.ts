import { KeyValue } from '../../../wire/index.js'
import { corruptionIn, type Row } from '../../engine/engine.js'
import type { KeyIndex } from '../key-index/key-index.js'
import type { KeySet } from '../key-set.js'
import { type ChangeRange, readChanges } from '../rows/change-sequence.js'
import { isMarker } from '../rows/revision-gaps.js'
import { changeRow, isTombstone, mainOf, subOf } from '../rows/rows.js'
import { lostRowsError } from '../rows/scan-errors.js'
import { ChangeSearch, countCandidates, type FoundChange } from './change-search.js'
import type { CommittedReader } from './committed-reader.js'
import { bytesPerTurn } from './key-reader.js'

/** Costs are in units of one small scanned row. This is the least that a search costs. */
const searchCost = 48
/** The extra cost of finding a row in the index and looking it up. */
const lookupCost = 4
const candidatesPerCost = 64
const bytesPerCost = 4096
const rowsPerLookup = 128

export interface Change {
  readonly main: number
  readonly sub: number
  readonly keyValue: KeyValue
  /** Whether its key was asked for, and compaction has not made it obsolete. */
  readonly isWanted: boolean
}

/**
 * Reads the changes of `keys` (by default, all) in order, along with any others that it scans.
 *
 * It scans until the rows of other keys have cost as much as a search of the key index, and then
 * searches. A range with most of the changes therefore never pays for a search.
 * @throws see {@link readChanges}
 */
export async function* readKeyChanges(
  reader: CommittedReader,
  range: ChangeRange,
  keys: KeySet | undefined,
): AsyncGenerator<readonly Change[], void> {
  let rest: ChangeRange | undefined = { ...range, recent: reader.index.recent }
  let minWaste = searchCost
  while (rest.fromRevision <= range.toRevision) {
    rest = yield* scanWhileCheaper(reader, rest, keys, minWaste)
    if (rest === undefined || keys === undefined) return
    const search: ChangeSearch = new ChangeSearch(reader, keys, rest)
    const { changes, toRevision } = await search.run()
    for (const batch of inBatches(changes)) yield await lookUp(reader, batch)
    // Back off within a revision that is too large to search.
    if (toRevision < rest.fromRevision) minWaste *= 2
    else rest = { ...rest, fromRevision: toRevision + 1, fromSub: 0 }
  }
}

/** Returns the rest of the range if it stops early. */
async function* scanWhileCheaper(
  reader: CommittedReader,
  range: ChangeRange,
  keys: KeySet | undefined,
  minWaste: number,
): AsyncGenerator<readonly Change[], ChangeRange | undefined> {
  let waste = 0
  let candidates: number | undefined
  for await (const rows of readChanges(reader.hold(), range)) {
    const changes = changesOf(rows, reader.index, range.compactedRevision, keys)
    waste += wasteOf(changes)
    yield changes
    const last = changes.at(-1)
    if (last === undefined) continue
    if (keys === undefined || waste < Math.max(minWaste, keys.ranges.length)) continue
    const { main, sub } = last
    candidates ??= await countCandidates(reader, keys, main)
    if (waste >= keys.ranges.length + candidates / candidatesPerCost) {
      return { ...range, fromRevision: main, fromSub: sub + 1 }
    }
  }
  return undefined
}

function changesOf(
  rows: readonly Row[],
  index: KeyIndex,
  compactedRevision: number,
  keys: KeySet | undefined,
): Change[] {
  const changes: Change[] = []
  for (const { key, value } of rows) {
    const keyValue = KeyValue.fromEncoded(value)
    if (isMarker(keyValue)) continue
    const main = mainOf(key)
    const sub = subOf(key)
    const isWanted =
      (keys === undefined || keys.has(keyValue.byteKey)) &&
      survives(compactedRevision, index, { main, sub, keyValue })
    changes.push({ main, sub, keyValue, isWanted })
  }
  return changes
}

/** How much more scanning these changes has cost than looking up the wanted ones. */
function wasteOf(changes: readonly Change[]): number {
  let waste = 0
  for (const { keyValue, isWanted } of changes) {
    waste += isWanted ? -lookupCost : 1 + keyValue.encoded.length / bytesPerCost
  }
  return waste
}

/** Obsolete rows stay stored until they are swept, which members do at different times. */
function survives(
  compactedRevision: number,
  index: KeyIndex,
  { main, sub, keyValue }: Omit<Change, 'isWanted'>,
): boolean {
  if (main > compactedRevision) return true
  if (isTombstone(keyValue)) return main === compactedRevision
  const record = index.find(keyValue.key)
  const version = index.versionAt(record, compactedRevision)
  return version >= 0 && index.main(record, version) === main && index.sub(record, version) === sub
}

function* inBatches(changes: readonly FoundChange[]): Iterable<FoundChange[]> {
  let batch: FoundChange[] = []
  let bytes = 0
  for (const change of changes) {
    batch.push(change)
    bytes += change.bytes
    if (batch.length < rowsPerLookup && bytes < bytesPerTurn) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

async function lookUp(reader: CommittedReader, found: readonly FoundChange[]): Promise<Change[]> {
  const rows = await reader.getMany(found.map(({ main, sub }) => changeRow(main, sub)))
  return found.map(({ main, sub }, at) => {
    const row = rows[at]
    if (row === undefined) throw corruptionIn(reader, lostRowsError(main))
    return { main, sub, keyValue: KeyValue.fromEncoded(row), isWanted: true }
  })
}
