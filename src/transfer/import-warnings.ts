// Finds the stored keys that an import would leave above or below its own, as `db` is above `db/port`.

import { type FirstKeys, type KeyRange, rangeBatches, withoutEmptySpans } from './empty-spans.js'
import { ImportError } from './file-entry.js'
import type { Change, TransactionLimits } from './import-plan.js'
import { describeProblems, maxKeyDepth } from './keys/index.js'
import type { ByteString, StoredEntry } from './stored-entry.js'
import { decodeUtf8 } from './utf8.js'

/** Bounds the extra reads of a bulk load. */
const maxCheckedKeys = 20_000

interface WarningOptions {
  readonly prefix: ByteString | undefined
  /** A copy of stored keys is imported as it is. */
  readonly isDump: boolean | undefined
  readonly limits: TransactionLimits
  /** Undefined if pruning or validation deals with the keys that cannot be nested. */
  readonly firstKeys: FirstKeys | undefined
  /** How the user turns pruning on. */
  readonly hints: { readonly prune: string }
}

/**
 * Returns warnings about the conflicts of a dump, and those with leased keys, which expire.
 * @throws ImportError for any other conflict
 */
export async function importWarnings(
  changes: readonly Change[],
  { prefix = '', isDump, limits, firstKeys, hints }: WarningOptions,
): Promise<string[]> {
  if (firstKeys === undefined) return []
  const conflicts = await findKeys(rangesAround(changes, prefix), firstKeys, limits)
  const reason =
    'the file adds a key above or below this stored key, so the prefix cannot be read as nested settings'
  const leased = conflicts.filter(({ isLeased }) => isLeased)
  const lasting = conflicts.filter(({ isLeased }) => !isLeased)
  const [problem] = warningOf(lasting, `${reason}; delete it, or ${hints.prune}`)
  if (problem !== undefined && !isDump) throw new ImportError(problem)
  return warningOf(leased, `${reason} while its lease lasts`).concat(problem ?? [])
}

async function findKeys(
  ranges: readonly KeyRange[],
  firstKeys: FirstKeys,
  limits: TransactionLimits,
): Promise<StoredEntry[]> {
  const keys: StoredEntry[] = []
  for (const batch of rangeBatches(await withoutEmptySpans(ranges, firstKeys, limits), limits)) {
    const found = await firstKeys(batch)
    // Each denial is audited, so one is enough. Keys that the user cannot read stop nothing.
    if (found === undefined) break
    keys.push(...found)
  }
  return keys
}

/** Covers the keys above and below each added key, as `db` is above `db/port`. */
function rangesAround(changes: readonly Change[], prefix: ByteString): KeyRange[] {
  const added = changes.filter(({ key, before }) => before === undefined && !key.endsWith('/'))
  const parents = new Set<ByteString>()
  const ranges: KeyRange[] = []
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
  // The parents come first, in case a later read is denied.
  return ranges.reverse()
}

function warningOf(entries: readonly StoredEntry[], reason: string): string[] {
  const keys = entries.map(({ key }) => decodeUtf8(key) ?? key).sort()
  return keys.length === 0 ? [] : [describeProblems([{ keys, reason }])]
}
