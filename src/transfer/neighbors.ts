import type { ByteString } from './stored-entry.js'
import { quoteKey } from './utf8.js'

/**
 * Whether a prefix ends within a name, rather than with a separator such as `:`. A name consists of
 * letters in any script, digits, `-` and `_`.
 */
export function endsInName(prefix: ByteString): boolean {
  return /[\w\x80-\xff-]$/.test(prefix)
}

/**
 * Returns the key's folder if the prefix matches only the start of its name, as `shop` does for
 * `shop-secrets/`. The key must start with the prefix.
 */
export function neighborFolder(prefix: ByteString, key: ByteString): ByteString | undefined {
  if (!endsInName(prefix)) return undefined
  const end = key.indexOf('/', prefix.length)
  return end > prefix.length ? key.slice(0, end + 1) : undefined
}

/** Returns a warning if any of the keys is in a {@link neighborFolder}. */
export function neighborWarning(
  prefix: ByteString,
  entries: Iterable<{ readonly key: ByteString }>,
): string | undefined {
  for (const { key } of entries) {
    const folder = neighborFolder(prefix, key)
    if (folder === undefined) continue
    return `the prefix ${quoteKey(prefix)} does not end with "/", so it includes other folders, such as ${quoteKey(folder)}`
  }
  return undefined
}
