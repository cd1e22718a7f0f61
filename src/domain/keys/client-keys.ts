// Which keys belong to a client, so that no bulk operation on settings changes them. This decides
// the outcome of a log entry, so changing it needs a new required version.

import { offsetsFolder, parseOffsets } from './consumer-offsets.js'
import { topicsFolder } from './topic-names.js'

/** Any prefix can be a namespace. */
const offsetsKeyPattern = new RegExp(`${offsetsFolder}(?=([\\w.-]{1,249})/.)`, 'gs')

interface KeyVersion {
  readonly key: { toString(): string }
  readonly value: { toString(): string }
  readonly isLeased?: boolean
}

/** Whether a key is leased or is bookkeeping. False for a key that does not exist. */
export function belongsToClient(entry: KeyVersion | undefined): boolean {
  return entry?.isLeased === true || isBookkeeping(entry)
}

/** Whether a key is one that a client keeps without a lease: a rollout state key or consumer offsets. */
export function isBookkeeping(entry: KeyVersion | undefined): boolean {
  return entry !== undefined && (isRecordKey(entry.key.toString()) || holdsOffsets(entry))
}

/** False if the name alone shows that a key is no bookkeeping, so that its value is not needed. */
export function mayBeBookkeeping(key: string): boolean {
  return isRecordKey(key) || isNamedLikeOffsets(key)
}

/** Whether a key is a rollout state key. The name decides, because a fleet replaces a damaged value. */
export function isRecordKey(key: string): boolean {
  return /\.rollout\/[\da-f]{16}\/record$/.test(key)
}

/** Exports and lists of changes leave out a rollout state key, unless the selected key or prefix asks for it. */
export function isHiddenRecord(key: string, selected: string): boolean {
  return isRecordKey(key) && !/\.rollout(\/[\da-f]*|\/[\da-f]{16}\/\w*)?$/.test(selected)
}

export function holdsOffsets(entry: KeyVersion | undefined): boolean {
  if (entry === undefined || !isNamedLikeOffsets(entry.key.toString())) return false
  return typeof parseOffsets(entry.value.toString())?.owner === 'string'
}

/** Whether the topic with this metadata key exists, and has this ID: the key's create revision. */
export type HasTopic = (topicKey: string, topicId: number) => boolean

/**
 * Whether `wanted` holds offsets that are absent now, of a topic that still exists. These are
 * restored, because no client writes them again, unlike a leased key.
 */
export function areLostOffsets(
  wanted: KeyVersion | undefined,
  current: KeyVersion | undefined,
  hasTopic: HasTopic,
): boolean {
  if (wanted === undefined || wanted.isLeased || belongsToClient(current)) return false
  const topicKeys = topicKeysOf(wanted)
  const stored = topicKeys.length > 0 ? parseOffsets(wanted.value.toString()) : undefined
  if (stored === undefined || stored.isDeleted === true) return false
  return topicKeys.some((key) => hasTopic(key, stored.topicId))
}

/**
 * The metadata keys of the topics that an entry's offsets can belong to. There are several if the
 * namespace or the consumer's name contains the offsets folder too.
 */
export function topicKeysOf(entry: KeyVersion | undefined): string[] {
  if (entry === undefined || !holdsOffsets(entry)) return []
  const matches = entry.key.toString().matchAll(offsetsKeyPattern)
  return Array.from(matches, ([, name]) => `${topicsFolder}${name}`)
}

/** Recognizes offsets among keys that belong to a client. The name alone proves nothing. */
export function isNamedLikeOffsets(key: string): boolean {
  return key.search(offsetsKeyPattern) >= 0
}

/** Counts keys that belong to clients, as in `2 leased keys and 1 consumer offset key`. */
export function countClientKeys(
  keys: readonly string[],
  counted: (count: number, noun: string) => string,
): string {
  const counts = { 'leased key': 0, 'consumer offset key': 0, 'rollout state key': 0 }
  for (const key of keys) {
    if (isRecordKey(key)) counts['rollout state key']++
    else counts[isNamedLikeOffsets(key) ? 'consumer offset key' : 'leased key']++
  }
  return Object.entries(counts)
    .flatMap(([noun, count]) => (count > 0 ? counted(count, noun) : []))
    .join(' and ')
}
