import { type ByteString, toByteString } from '../../base/encoding/bytes.js'
import { hasCode } from '../../base/errors/errors.js'
import type { KeyValue } from '../../wire/index.js'
import { isSetting, type PrefixEntry, type PrefixSnapshot } from './prefix-snapshot.js'

/** Reads one key at an earlier revision. */
export type ReadAt = (key: Buffer, revision: number) => Promise<KeyValue | undefined>

/**
 * Tells keys that were deleted from keys that vanished with the cluster's history. It asks the
 * history itself, because a re-created cluster can have the same ID and a higher revision.
 */
export class LostKeys {
  /** The last snapshot from which nothing was lost. */
  #known: PrefixSnapshot | undefined
  #lost: readonly PrefixEntry[] = []
  /** Whether the history showed the loss. Otherwise it is assumed, but only while no key is left. */
  #isConfirmed = false

  constructor(known?: PrefixSnapshot) {
    this.#known = known
  }

  /** The lost keys that have not been written since. */
  get entries(): readonly PrefixEntry[] {
    return this.#lost
  }

  /**
   * Takes the first snapshot of a session, which may come from another history. Returns the missing
   * keys that count as deleted although the history can no longer confirm it.
   */
  async loaded(snapshot: PrefixSnapshot, readAt: ReadAt): Promise<readonly PrefixEntry[]> {
    const known = this.#known ?? snapshot
    // A leased key is meant to vanish, and nobody imports it again.
    const lasting = known.layers.flat().filter((entry) => isSetting(entry) && !entry.isLeased)
    const missing = missingFrom(snapshot, [...byKey(lasting).values()])
    const wereDeleted =
      missing.length === 0 || (await sharesHistory(known, snapshot, missing, readAt))
    if (wereDeleted !== undefined) this.#isConfirmed = !wereDeleted
    return this.#settle(snapshot, wereDeleted ? [] : missing)
  }

  /** Like {@link loaded}, for a later snapshot of the session, whose watch has seen every deletion. */
  changed(snapshot: PrefixSnapshot): readonly PrefixEntry[] {
    return this.#settle(snapshot, missingFrom(snapshot, this.#lost))
  }

  #settle(snapshot: PrefixSnapshot, missing: readonly PrefixEntry[]): readonly PrefixEntry[] {
    // Without evidence, a deletion is the likely cause, unless nothing at all is left.
    const isEmpty = !snapshot.layers.some((layer) => layer.some(isSetting))
    this.#lost = this.#isConfirmed || isEmpty ? missing : []
    if (this.#lost.length > 0) return []
    this.#known = snapshot
    this.#isConfirmed = false
    return missing
  }
}

/** Whether the cluster once held the missing keys. Undefined if a compaction hides that. */
async function sharesHistory(
  known: PrefixSnapshot,
  snapshot: PrefixSnapshot,
  missing: readonly PrefixEntry[],
  readAt: ReadAt,
): Promise<boolean | undefined> {
  if (snapshot.revision <= known.revision) return false
  const before = byKey(known.layers.flat())
  const contradicts = ({ key, modRevision }: PrefixEntry): boolean =>
    modRevision <= known.revision && before.get(toByteString(key))?.modRevision !== modRevision
  if (snapshot.layers.some((layer) => layer.some(contradicts))) return false
  // A history that has the newest of the writes also has the older ones.
  const newest = missing.reduce((a, b) => (b.modRevision > a.modRevision ? b : a))
  try {
    const stored = await readAt(newest.key, known.revision)
    return stored?.modRevision === newest.modRevision && newest.value.equals(stored.value)
  } catch (error) {
    if (hasCode(error, 'compacted')) return undefined
    throw error
  }
}

function missingFrom({ layers }: PrefixSnapshot, entries: readonly PrefixEntry[]): PrefixEntry[] {
  if (entries.length === 0) return []
  const present = byKey(layers.flat())
  return entries.filter(({ key }) => !present.has(toByteString(key)))
}

function byKey(entries: readonly PrefixEntry[]): Map<ByteString, PrefixEntry> {
  return new Map(entries.map((entry) => [toByteString(entry.key), entry]))
}
