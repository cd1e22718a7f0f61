// Finds what an import would make a service misread. Messages name keys but no values, which may
// be secrets.

import { type ByteString, fromByteString, toByteString } from '../../../base/encoding/bytes.js'
import { hasCode } from '../../../base/errors/errors.js'
import type { Change, TransactionLimits } from '../../../transfer/index.js'
import { describeProblems, maxKeyDepth, parseSetting } from '../../../transfer/keys/index.js'
import { RangeRequest, RequestOp } from '../../../wire/index.js'
import type { TransferStore } from '../stored-entries.js'

/** Bounds the extra reads of a bulk load. */
const maxCheckedKeys = 20_000

/** For an import without `--typed`: names the JSON strings that it would turn into another type. */
export function lostTypeWarning(changes: readonly Change[]): string | undefined {
  const keys = changes
    .filter(
      ({ before, after }) =>
        after !== undefined &&
        before?.value.startsWith('"') &&
        before.value === JSON.stringify(after) &&
        parseSetting(after) !== after,
    )
    .map(({ key }) => key)
  return warningOf(keys, 'the value loses its JSON quotes, and with them its type; add --typed')
}

/**
 * Names the stored keys above or below an added key, as `db` is above `db/port`. Skips what the
 * user may not read.
 */
export async function treeConflictWarning(
  store: TransferStore,
  changes: readonly Change[],
  prefix: ByteString,
  { maxOperations, maxBytes }: TransactionLimits,
): Promise<string | undefined> {
  const ranges = rangesAround(changes, prefix)
  const keys: ByteString[] = []
  while (ranges.length > 0) {
    const success: RequestOp[] = []
    for (let bytes = 0; success.length < maxOperations && bytes < maxBytes / 4; ) {
      const requestRange = ranges.pop()
      if (requestRange === undefined) break
      success.push(RequestOp.create({ requestRange }))
      bytes += 2 * requestRange.key.length
    }
    try {
      const { responses } = await store.txn({ success })
      for (const { responseRange } of responses) {
        keys.push(...(responseRange?.kvs ?? []).map(({ key }) => toByteString(key)))
      }
    } catch (error) {
      // Each denial is audited, so one is enough. A warning must not fail the import.
      if (hasCode(error, 'permission-denied', 'too-many-operations', 'request-too-large')) break
      throw error
    }
  }
  const reason =
    'the file adds a key above or below this stored key, so the prefix cannot be read as nested settings; delete it, or add --prune'
  return warningOf(keys.sort(), reason)
}

function rangesAround(changes: readonly Change[], prefix: ByteString): RangeRequest[] {
  const added = changes.filter(({ key, before }) => before === undefined && !key.endsWith('/'))
  const parents = new Set<ByteString>()
  const ranges: RangeRequest[] = []
  for (const { key } of added.slice(0, maxCheckedKeys)) {
    // Starts after `key/`, which is only a folder marker.
    const below = { key: fromByteString(`${key}/\0`), rangeEnd: fromByteString(`${key}0`) }
    ranges.push(RangeRequest.create({ ...below, limit: 1, keysOnly: true }))
    let end = prefix.length
    for (let depth = 0; depth < maxKeyDepth; depth++) {
      end = key.indexOf('/', end + 1)
      if (end < 0) break
      parents.add(key.slice(0, end))
    }
  }
  for (const parent of parents) {
    ranges.push(RangeRequest.create({ key: fromByteString(parent), keysOnly: true }))
  }
  return ranges
}

function warningOf(keys: readonly ByteString[], reason: string): string | undefined {
  if (keys.length === 0) return undefined
  return describeProblems([{ keys: keys.map((key) => fromByteString(key).toString()), reason }])
}
