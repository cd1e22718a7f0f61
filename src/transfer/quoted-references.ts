// Deals with the text of a .env file that is literal there, but a reference once it is stored.

import type { FileEntry } from './file-entry.js'
import { describeProblems, withFieldNamesOf } from './keys/index.js'
import type { ByteString } from './stored-entry.js'
import { decodeUtf8 } from './utf8.js'

/**
 * Yields the entries with such text escaped, or without `expand` as they are.
 * @param unescaped collects the keys whose text an expansion would change
 */
export function* withEscapes(
  entries: Iterable<FileEntry>,
  expand: boolean,
  unescaped: ByteString[],
): Generator<FileEntry> {
  for (const entry of entries) {
    const { key, value, escaped } = entry
    if (escaped !== undefined && !expand) unescaped.push(key)
    yield escaped !== undefined && expand
      ? { ...entry, value: withFieldNamesOf(value, escaped) }
      : entry
  }
}

export function unescapedWarnings(unescaped: readonly ByteString[], prefix: ByteString): string[] {
  if (unescaped.length === 0) return []
  const keys = unescaped.map((key) => decodeUtf8(prefix + key) ?? prefix + key)
  const reason =
    'quoted or escaped text is stored as a reference; if a service expands references, add --expand to the import'
  return [describeProblems([{ keys, reason }])]
}
