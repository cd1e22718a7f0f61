import { type ByteString, fromByteString, prefixEnd, toByteString } from './bytes.js'

/**
 * The prefix of topic metadata keys. Once a cluster has had a broker or a topic, only
 * metastore.v1.Topics changes keys there. Until then, they are ordinary keys.
 */
export const reservedPrefix: ByteString = '__metastore/'

const start = fromByteString(reservedPrefix)
const end = fromByteString(prefixEnd(reservedPrefix) ?? '')

/** The reserved key range, [`start`, `end`). */
export const reservedSpan = { start, end } as const

export function isReservedKey(key: Uint8Array): boolean {
  // Most keys differ in the first byte.
  return key[0] === start[0] && toByteString(key).startsWith(reservedPrefix)
}
