import { decodeBlock, type InfoEntry, revisionsPerBlock } from './info-block.js'

/**
 * Keys are often overwritten in random order, so that a sweep removes one entry from each of many
 * blocks. To avoid encoding a block each time, the sweep puts a mask in front of it:
 *
 *     marker (1)   a byte that no block starts with
 *     credit (1)   how many more entries may be masked before the block is encoded again
 *     bits (16)    one per revision, set for each simple entry that remains
 *
 * A simple entry has one change and no reason. The credit is less than half of the entries, so masked
 * ones never take most of a row.
 */
const marker = 0xff
const creditAt = 1
const bitsAt = 2
const maskBytes = bitsAt + revisionsPerBlock / 8
/** Smaller blocks are cheap to encode. */
const leastMaskedEntries = 8

/** Decodes a block, with or without a mask. @throws MetastoreError `data-corrupt` */
export function decodeRow(block: number, row: Buffer): InfoEntry[] {
  if (row[0] !== marker) return decodeBlock(block, row)
  const entries = decodeBlock(block, row.subarray(maskBytes))
  return entries.filter((entry) => !isSimple(entry) || hasBit(row, entry.revision))
}

/** The row for a block that will not be appended to. */
export function withMask(encoded: Buffer, entries: readonly InfoEntry[]): Buffer {
  const isMasked = entries.length >= leastMaskedEntries
  const start = isMasked ? maskBytes : 0
  const row = Buffer.alloc(start + encoded.length)
  row.set(encoded, start)
  if (!isMasked) return row
  row[0] = marker
  row[creditAt] = Math.floor((entries.length - 1) / 2)
  for (const entry of entries) if (isSimple(entry)) flipBit(row, entry.revision)
  return row
}

/** Returns the row without these revisions, or undefined if it must be encoded again instead. */
export function maskOut(row: Buffer, revisions: readonly number[]): Buffer | undefined {
  const credit = row[0] === marker ? (row[creditAt] as number) - revisions.length : -1
  if (credit < 0 || !revisions.every((revision) => hasBit(row, revision))) return undefined
  const copy = Buffer.allocUnsafeSlow(row.length)
  copy.set(row)
  copy[creditAt] = credit
  for (const revision of revisions) flipBit(copy, revision)
  return copy
}

function isSimple({ changes, hasReason }: InfoEntry): boolean {
  return changes === 1 && !hasReason
}

function hasBit(row: Buffer, revision: number): boolean {
  const slot = revision % revisionsPerBlock
  return ((row[bitsAt + (slot >> 3)] ?? 0) & (1 << (slot & 7))) !== 0
}

function flipBit(row: Buffer, revision: number): void {
  const slot = revision % revisionsPerBlock
  const at = bitsAt + (slot >> 3)
  row[at] = (row[at] as number) ^ (1 << (slot & 7))
}
