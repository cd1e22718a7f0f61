import { decodeUtf8, fromText } from '../base/encoding/byte-string.js'
import { quote } from '../base/encoding/quoting.js'
import type { ByteString } from './stored-entry.js'

export { decodeUtf8, fromText }

/** Decodes UTF-8. Returns undefined for invalid UTF-8 and for control bytes that text lacks. */
export function toText(bytes: ByteString): string | undefined {
  return /[^\t\n\r -\xff]/.test(bytes) ? undefined : decodeUtf8(bytes)
}

/** Quotes a key for a message. */
export function quoteKey(key: ByteString): string {
  return quote(toText(key) ?? key)
}
