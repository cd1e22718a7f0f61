import type { KeyValue } from '../../wire/index.js'
import type { KeyRange } from '../keys.js'
import { isUnchangedInPages, type Position, type Read } from '../live/live-session.js'

/** How many keys are compared. Up to twice as many are held. */
const maxKeys = 32

/**
 * The keys of a range that were written or deleted last, which identify its history. A restore can
 * keep the cluster ID and reuse revisions, but it always loses the latest writes.
 */
export class RecentWrites {
  #latest = new Map<string, KeyValue>()

  /** Takes keys from a read or from events, in which a deleted key has version 0. */
  add(keyValue: KeyValue): void {
    this.#latest.set(keyValue.key.toString('latin1'), keyValue)
    if (this.#latest.size >= 2 * maxKeys) this.#trim()
  }

  /** Whether the server agrees on the range at `position`. It always does on the same history. */
  async matches(
    read: Read,
    range: Required<KeyRange>,
    { revision, keyCount }: Position,
  ): Promise<boolean> {
    this.#trim()
    const recent = [...this.#latest.values()]
    const readThen: Read = (request) => read({ ...request, revision })
    const areSame = await Promise.all(
      recent.map(async (known) => isSame(known, (await readThen({ key: known.key })).kvs[0])),
    )
    if (areSame.includes(false)) return false
    const newest = recent[0]?.modRevision ?? 0
    // Another history may have used the revisions since then for this range.
    if (newest < revision) return isUnchangedInPages(readThen, range, newest, keyCount)
    return (await readThen({ ...range, countOnly: true })).count === keyCount
  }

  #trim(): void {
    const sorted = [...this.#latest].sort(([, a], [, b]) => b.modRevision - a.modRevision)
    this.#latest = new Map(sorted.slice(0, maxKeys))
  }
}

function isSame(known: KeyValue, found: KeyValue | undefined): boolean {
  if (found === undefined) return known.version === 0
  return found.modRevision === known.modRevision && found.value.equals(known.value)
}
