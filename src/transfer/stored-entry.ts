import { isHiddenRecord } from '../domain/keys/client-keys.js'
import { reservedPrefix } from '../domain/keys/reserved-prefix.js'

/** Bytes as code units 0 to 255, which is what `atob` returns. Sorts in key order. */
export type ByteString = string

export interface StoredEntry {
  readonly key: ByteString
  readonly value: ByteString
  /** Set if the entry was read from a server. */
  readonly createRevision?: number
  readonly modRevision: number
  readonly isLeased: boolean
  /** Set for a leased key that is no setting, such as a lock. See `isCoordinationKey`. */
  readonly isCoordination?: boolean
}

/** Topic metadata belongs to one cluster, so it is transferred only if the prefix asks for it. */
export function isTransferred(key: ByteString, prefix: ByteString): boolean {
  return !key.startsWith(reservedPrefix) || prefix.startsWith(reservedPrefix)
}

export function isExported(key: ByteString, prefix: ByteString): boolean {
  return isTransferred(key, prefix) && !isHiddenRecord(key, prefix)
}
