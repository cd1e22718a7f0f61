import { abridge } from '../../base/encoding/quoting.js'
import type { KeyValue } from '../../wire/index.js'

/** A key as a mirror's source and destination have it. At least one of them does. */
export interface KeyPair {
  readonly key: Buffer
  readonly original?: KeyValue
  readonly copy?: KeyValue
}

type Difference = 'added' | 'changed' | 'deleted'

/** How many keys of each difference a comparison names. */
const maxNamedKeys = 100

export interface Comparison extends Record<Difference, number> {
  /** The first keys of each difference. */
  readonly keys: Record<Difference, string[]>
}

export async function comparisonOf(pairs: AsyncIterable<KeyPair>): Promise<Comparison> {
  const keys: Comparison['keys'] = { added: [], changed: [], deleted: [] }
  const counts = { added: 0, changed: 0, deleted: 0 }
  for await (const pair of pairs) {
    if (isEqual(pair)) continue
    const difference = differenceOf(pair)
    if (++counts[difference] <= maxNamedKeys) keys[difference].push(abridge(pair.key.toString()))
  }
  return { ...counts, keys }
}

/** Merges two sequences that are in key order. */
export async function* pairsOf(
  originals: AsyncIterable<KeyValue>,
  copies: AsyncIterator<KeyValue, void>,
): AsyncGenerator<KeyPair, void> {
  let next = await copies.next()
  for await (const original of originals) {
    const { key } = original
    for (; !next.done && next.value.key.compare(key) < 0; next = await copies.next()) {
      yield { key: next.value.key, copy: next.value }
    }
    if (!next.done && next.value.key.equals(key)) {
      yield { key, original, copy: next.value }
      next = await copies.next()
    } else yield { key, original }
  }
  for (; !next.done; next = await copies.next()) yield { key: next.value.key, copy: next.value }
}

/** Each side has its own lease IDs, so only having a lease is compared. */
export function isEqual({ original, copy }: KeyPair): boolean {
  if (original === undefined || copy === undefined) return false
  return original.value.equals(copy.value) && (original.lease === 0n) === (copy.lease === 0n)
}

/** What copying an unequal pair does to the destination. */
function differenceOf({ original, copy }: KeyPair): Difference {
  if (copy === undefined) return 'added'
  return original === undefined ? 'deleted' : 'changed'
}
