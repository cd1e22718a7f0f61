import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { currentFormat } from '../../../base/formats.js'
import { deletionAt, type KeyIndex } from './key-index.js'
import { KeyRecords, segmentBytes } from './key-records.js'

/**
 * Bump when the memory layout changes. Like all numbers in the image, it is stored in native byte
 * order.
 */
const layout = currentFormat('savedIndex')

/** Maximum keys visited between yields. */
const keysPerTurn = 16_384
/** Number of fields in the last chunk. */
const headFields = 7

/**
 * Serializes the index as of `revision` in chunks of about 1 MiB, for {@link restoreImage}. The
 * index may change between chunks, but must not discard history until the last one. A chunk is
 * valid only until the next is requested: a buffer for each would cause full garbage collections.
 */
export function* imageOf(index: KeyIndex, revision: number): Generator<Uint8Array, void> {
  const scratch = new Uint8Array(segmentBytes)
  let recordPieces = 0
  for (const piece of savedRecords(index, revision, scratch)) {
    recordPieces++
    yield piece
  }
  const { first, end, forgottenBytes, memory } = index.past.savedAt(revision)
  yield* memory
  yield* savedDeletions(index, revision, scratch)
  const counts = [recordPieces, memory.length]
  const head = Float64Array.of(layout, revision, ...counts, first, end, forgottenBytes)
  yield new Uint8Array(head.buffer)
}

/**
 * Loads an image into an empty index; later changes must then be replayed. Returns false if the
 * layout version or byte order differs.
 */
export function restoreImage(index: KeyIndex, pieces: readonly Uint8Array[]): boolean {
  const last = pieces.at(-1)
  if (last?.length !== headFields * 8) return false
  const head = new Float64Array(new Uint8Array(last).buffer)
  if (head[0] !== layout) return false
  const [, revision, recordPieces, pastPieces, first, end, forgottenBytes] = head as unknown as [
    ...[number, number, number, number, number, number, number],
  ]
  const pastEnd = recordPieces + pastPieces
  index.past.restore({ first, end, forgottenBytes, memory: pieces.slice(recordPieces, pastEnd) })
  index.adopt(pieces.slice(0, recordPieces), revision)
  for (const piece of pieces.slice(pastEnd, -1)) {
    const deletions = new KeyRecords()
    deletions.adopt(piece, (record) => {
      index.restoreDeletion(deletions.key(record), deletions.main(record), deletions.sub(record))
    })
  }
  return true
}

function* savedRecords(
  index: KeyIndex,
  revision: number,
  scratch: Uint8Array,
): Generator<Uint8Array, void> {
  const { records } = index
  for (let next: Buffer | undefined = emptyBuffer; next !== undefined;) {
    const copies = new KeyRecords(scratch)
    next = index.visitAll(next, keysPerTurn, (record) => {
      if (!copies.hasCapacityFor(records.keyBytes(record))) return false
      if (records.main(record) <= revision) copies.copy(records, record)
      else copyAsOf(revision, index, record, copies)
      return true
    })
    if (!copies.isEmpty) yield copies.memory
  }
}

/**
 * Copies a since-modified key as of `revision`. Fields that only its row holds get placeholders,
 * which replaying the later changes overwrites.
 */
function copyAsOf(revision: number, index: KeyIndex, record: number, copies: KeyRecords): void {
  const { records, past } = index
  const version = past.lastPut(records.past(record), revision)
  if (version === 0) return
  const copy = copies.copy(records, record)
  const until = past.until(version)
  if (until <= revision) {
    copies.setPast(copy, version)
    copies.change(copy, deletionAt(until, 0))
    return
  }
  const main = past.main(version)
  const valueBytes = index.pastBytes(version) - records.keyBytes(record)
  copies.setPast(copy, past.previous(version))
  copies.change(copy, {
    main,
    sub: past.sub(version),
    createRevision: main,
    version: past.putCount(version),
    lease: 0n,
    valueBytes,
  })
}

/** The deleted keys, in deletion order. */
function* savedDeletions(
  index: KeyIndex,
  revision: number,
  scratch: Uint8Array,
): Generator<Uint8Array, void> {
  const { records, tombstones } = index
  for (let next: number | undefined = tombstones.first; next !== undefined;) {
    const copies = new KeyRecords(scratch)
    next = tombstones.visitFrom(next, revision, (record, main, sub) => {
      if (!copies.hasCapacityFor(records.keyBytes(record))) return false
      copies.change(copies.copy(records, record), deletionAt(main, sub))
      return true
    })
    if (!copies.isEmpty) yield copies.memory
  }
}
