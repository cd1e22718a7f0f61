// Detects a prune whose prefix or file is probably not the intended one.

import type { ByteString } from './stored-entry.js'
import { quoteKey } from './utf8.js'

/** A prune of up to this many keys is never too large a share. */
const maxUnguardedDeletions = 5

interface Prune {
  readonly prefix: ByteString
  /** The number of stored keys under the prefix, without those that belong to clients. */
  readonly stored: number
  readonly deleted: readonly ByteString[]
  /** The entries of the file. */
  readonly entries: readonly { readonly key: ByteString }[]
}

/** Returns why the prune needs force, if it does. */
export function pruneProblem({ prefix, stored, deleted, entries }: Prune): string | undefined {
  if (deleted.length > maxUnguardedDeletions && deleted.length > stored / 2) {
    return `pruning would delete ${deleted.length} of the ${stored} keys under ${quoteKey(prefix)}`
  }
  // `shop-` selects flat keys, but is also what `shop-$UNSET` leaves of `shop-staging`.
  if (!/[-_]$/.test(prefix)) return undefined
  const folderAround = (key: ByteString) => key.slice(0, key.indexOf('/', prefix.length) + 1)
  const own = new Set(['', ...entries.map(({ key }) => folderAround(key))])
  const other = deleted.map(folderAround).find((folder) => !own.has(folder))
  return other && `pruning ${quoteKey(prefix)} would delete the folder ${quoteKey(other)}`
}
