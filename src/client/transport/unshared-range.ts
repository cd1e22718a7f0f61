// `etcd grpc-proxy` serves all watches of one range from one upstream watch, and keeps moving
// watches onto it after a compaction has canceled it. They get no further response, and
// re-creating them does not help while any client has one left. Only a different range is safe.

import { type Random, randomPositiveId } from '../../base/random.js'
import type { KeyRange } from '../keys.js'

/**
 * Returns a slightly later end for the range, which no other watch uses. Returns undefined if the
 * range has no upper bound or is invalid.
 */
export function unsharedEnd(
  { key, rangeEnd }: Required<KeyRange>,
  random: Random,
): Buffer | undefined {
  const isSingleKey = rangeEnd.length === 0
  if (key.length === 0 || (!isSingleKey && rangeEnd.compare(key) <= 0)) return undefined
  const suffix = Buffer.alloc(9)
  suffix.writeBigInt64BE(randomPositiveId(random), 1)
  return Buffer.concat([isSingleKey ? key : rangeEnd, suffix])
}

/** Whether `key` is among those that {@link unsharedEnd} adds to the range. */
export function isPastEnd(range: Required<KeyRange>, key: Buffer): boolean {
  return range.rangeEnd.length === 0 ? !key.equals(range.key) : key.compare(range.rangeEnd) >= 0
}
