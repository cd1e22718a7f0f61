import { hasCode } from '../../base/errors/errors.js'
import type { KeyValue } from '../../wire/index.js'
import type { PrefixSnapshot } from './prefix-snapshot.js'

/** Reads one key at an earlier revision. */
export type ReadAt = (key: Buffer, revision: number) => Promise<KeyValue | undefined>

/**
 * Whether a cluster that lacks the keys of `known` at `revision` never held them. It asks the
 * history itself, because a re-created cluster can have the same ID and a higher revision.
 * Returns undefined if a compaction hides the answer. `known` must not be empty.
 */
export async function hasLostHistory(
  known: PrefixSnapshot,
  revision: number,
  readAt: ReadAt,
): Promise<boolean | undefined> {
  if (revision <= known.revision) return true
  // A history that has the newest of the writes also has the older ones.
  const newest = known.layers.flat().reduce((a, b) => (b.modRevision > a.modRevision ? b : a))
  try {
    const stored = await readAt(newest.key, known.revision)
    return stored?.modRevision !== newest.modRevision || !newest.value.equals(stored.value)
  } catch (error) {
    if (hasCode(error, 'compacted')) return undefined
    throw error
  }
}
