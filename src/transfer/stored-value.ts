import type { FileEntry } from './file-entry.js'
import { decodeValue, encodeString } from './keys/index.js'
import type { ByteString } from './stored-entry.js'
import { decodeUtf8, fromText } from './utf8.js'

/** Returns `stored` if it already means what the file says, and otherwise what replaces it. */
export function valueToStore(
  { value, comparedBy }: Pick<FileEntry, 'value' | 'comparedBy'>,
  stored: ByteString | undefined,
): ByteString {
  if (comparedBy === undefined || stored === undefined || stored === value) return value
  const wantedText = decodeUtf8(value)
  const storedText = decodeUtf8(stored)
  if (wantedText === undefined || storedText === undefined) return value
  const wanted = decodeValue(wantedText)
  const current = decodeValue(storedText)
  if (comparedBy === 'value') {
    const isString = typeof wanted.value === 'string' && typeof current.value === 'string'
    return isString && wanted.text === current.text ? stored : value
  }
  if (wanted.text === current.text) return stored
  // A file without types gives no reason to turn a string into a number.
  return current.type === 'quoted' ? fromText(encodeString(wanted.text)) : value
}
