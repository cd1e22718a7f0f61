import type { Command } from '../../../wire/index.js'
import { type KeyReader, storedSize } from '../reads/key-reader.js'
import type { Readable } from '../reads/range.js'
import type { Steps } from '../steps.js'
import { requireBoundedKeeping } from './kept-values.js'
import { requireLegacyScan } from './legacy-scan-limit.js'
import { requireBoundedScan } from './scan-limit.js'

export function hasTxnLimits({ header }: Command): boolean {
  return header?.limitsCost === true || header?.limitsScan === true
}

/**
 * Checks the limits that the header of a transaction asks for, so that an entry without a flag
 * replays as it was first applied.
 * @throws Rejection `scan-too-large`, `request-too-large`
 */
export function* requireTxnLimits(
  reader: KeyReader,
  readable: Readable,
  { header, txn }: Command,
): Steps<void> {
  if (txn === undefined) return
  if (header?.limitsScan === true) yield* requireLegacyScan(reader, readable, txn)
  if (header?.limitsCost !== true) return
  requireBoundedKeeping(txn, (key) => storedSize(reader.index, key, readable.revision))
  yield* requireBoundedScan(reader, readable, txn)
}
