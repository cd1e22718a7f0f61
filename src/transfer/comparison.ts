// Compares two prefixes, or two keys.

import { type CopyChange, withoutClientKeys } from './copy-plan.js'
import { noKeysError, type PairRequest, readPair } from './copy-reading.js'
import type { ByteString, StoredEntry } from './stored-entry.js'
import { valueToStore } from './stored-value.js'
import type { TransferStore } from './transfer-store.js'

export interface Difference {
  /** Relative to the prefixes, or the first key if that would be empty. */
  readonly name: ByteString
  /** Undefined if only the destination has the name. */
  readonly first: StoredEntry | undefined
  /** Undefined if only the source has the name. */
  readonly second: StoredEntry | undefined
}

export interface Comparison {
  readonly source: ByteString
  readonly destination: ByteString
  /** In key order. */
  readonly differences: readonly Difference[]
  readonly unchanged: number
  /** The keys on either side that belong to clients, and are not compared. */
  readonly skipped: readonly ByteString[]
  readonly revision: number
}

/**
 * Compares decoded values, so it finds only what a service would read differently.
 * @throws CopyError also if either side has no keys
 */
export async function comparePrefixes(
  store: TransferStore,
  request: PairRequest,
): Promise<Comparison> {
  const contents = await readPair(store, request)
  const { source, destination, revision } = contents
  if (contents.destinationKeys.length === 0) throw noKeysError(destination, contents)
  const { settings, current, skipped } = withoutClientKeys(contents)
  const names = [...new Set([...settings.keys(), ...current.keys()])].sort()
  const differences = names.flatMap((name) => {
    const first = settings.get(name)
    const second = current.get(name)
    if (first && second && isSameValue(first.value, second.value)) return []
    return { name: name || source.slice(request.namespace?.length), first, second }
  })
  const unchanged = names.length - differences.length
  return { source, destination, differences, unchanged, skipped, revision }
}

/** Returns the line of a diff that leads from the first side to the second. */
export function changeOfDifference({ name, first, second }: Difference): CopyChange {
  const key = (second ?? first)?.key ?? name
  return { key, before: first, after: second?.value, counterpart: first?.key }
}

/** Whether an import of the first value would keep the second. */
function isSameValue(first: ByteString, second: ByteString): boolean {
  return valueToStore({ value: first, comparedBy: 'value' }, second) === second
}
