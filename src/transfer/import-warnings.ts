// Finds what an import would make a service misread. Messages name keys but no values, which may
// be secrets.

import type { Change, TransactionLimits } from './import-plan.js'
import { describeProblems, maxKeyDepth } from './keys/index.js'
import type { ByteString } from './stored-entry.js'
import { decodeUtf8 } from './utf8.js'

/** Bounds the extra reads of a bulk load. */
const maxCheckedKeys = 20_000

interface Range {
  readonly key: ByteString
  /** Empty for a single key. */
  readonly rangeEnd: ByteString
}

/** Reads the first key of each range in one transaction. Returns undefined if that is rejected. */
export type FirstKeys = (ranges: readonly Range[]) => Promise<ByteString[] | undefined>

interface WarningOptions {
  readonly prefix: ByteString | undefined
  readonly limits: TransactionLimits
  /** Undefined if pruning or validation deals with the keys that cannot be nested. */
  readonly firstKeys: FirstKeys | undefined
  /** How the user turns pruning on. */
  readonly hints: { readonly prune: string }
}

export async function importWarnings(
  changes: readonly Change[],
  { prefix = '', limits, firstKeys, hints }: WarningOptions,
): Promise<string[]> {
  const conflicts = firstKeys
    ? await findKeys(rangesAround(changes, prefix), firstKeys, limits)
    : []
  return warningOf(
    conflicts,
    `the file adds a key above or below this stored key, so the prefix cannot be read as nested settings; unless it is leased, delete it, or ${hints.prune}`,
  )
}

async function findKeys(
  ranges: Range[],
  firstKeys: FirstKeys,
  { maxOperations, maxBytes }: TransactionLimits,
): Promise<ByteString[]> {
  const keys: ByteString[] = []
  while (ranges.length > 0) {
    const batch: Range[] = []
    for (let bytes = 0; batch.length < maxOperations && bytes < maxBytes / 4; ) {
      const range = ranges.pop()
      if (range === undefined) break
      batch.push(range)
      bytes += 2 * range.key.length
    }
    const found = await firstKeys(batch)
    // Each denial is audited, so one is enough. A warning must not fail the import.
    if (found === undefined) break
    keys.push(...found)
  }
  return keys.sort()
}

/** Covers the keys above and below each added key, as `db` is above `db/port`. */
function rangesAround(changes: readonly Change[], prefix: ByteString): Range[] {
  const added = changes.filter(({ key, before }) => before === undefined && !key.endsWith('/'))
  const parents = new Set<ByteString>()
  const ranges: Range[] = []
  for (const { key } of added.slice(0, maxCheckedKeys)) {
    // Starts after `key/`, which is only a folder marker.
    ranges.push({ key: `${key}/\0`, rangeEnd: `${key}0` })
    let end = prefix.length
    for (let depth = 0; depth < maxKeyDepth; depth++) {
      end = key.indexOf('/', end + 1)
      if (end < 0) break
      parents.add(key.slice(0, end))
    }
  }
  for (const key of parents) ranges.push({ key, rangeEnd: '' })
  return ranges
}

function warningOf(keys: readonly ByteString[], reason: string): string[] {
  if (keys.length === 0) return []
  return [describeProblems([{ keys: keys.map((key) => decodeUtf8(key) ?? key), reason }])]
}
