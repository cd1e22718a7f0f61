import { fromByteString, prefixEnd, toByteString } from '../../base/encoding/bytes.js'
import { reservedPrefix } from './reserved-prefix.js'

const start = fromByteString(reservedPrefix)
const end = fromByteString(prefixEnd(reservedPrefix) ?? '')

/** The reserved key range, [`start`, `end`). */
export const reservedSpan = { start, end } as const

export function isReservedKey(key: Uint8Array): boolean {
  // Most keys differ in the first byte.
  return key[0] === start[0] && toByteString(key).startsWith(reservedPrefix)
}
