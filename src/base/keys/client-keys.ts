// Which keys belong to a client, so that no bulk operation on settings changes them. This decides
// the outcome of a log entry, so changing it needs a new required version.

import { offsetsFolder, parseOffsets } from './consumer-offsets.js'

/** Any prefix can be a namespace. */
const offsetsKeyPattern = new RegExp(`${offsetsFolder}[\\w.-]{1,249}/.`, 's')

interface KeyVersion {
  readonly key: { toString(): string }
  readonly value: { toString(): string }
  readonly isLeased?: boolean
}

/** Whether a key is leased or holds a consumer's offsets. False for a key that does not exist. */
export function belongsToClient(entry: KeyVersion | undefined): boolean {
  if (entry === undefined) return false
  if (entry.isLeased) return true
  if (!isNamedLikeOffsets(entry.key.toString())) return false
  return typeof parseOffsets(entry.value.toString())?.owner === 'string'
}

/** Tells the two kinds apart among keys that belong to a client. The name alone proves nothing. */
export function isNamedLikeOffsets(key: string): boolean {
  return offsetsKeyPattern.test(key)
}

/** Counts keys that belong to clients, as in `2 leased keys and 1 consumer offset key`. */
export function countClientKeys(
  keys: readonly string[],
  counted: (count: number, noun: string) => string,
): string {
  const offsets = keys.filter(isNamedLikeOffsets).length
  const counts = { 'leased key': keys.length - offsets, 'consumer offset key': offsets }
  return Object.entries(counts)
    .flatMap(([noun, count]) => (count > 0 ? counted(count, noun) : []))
    .join(' and ')
}
