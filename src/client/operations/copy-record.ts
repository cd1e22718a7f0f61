import { excerpt } from '../../base/encoding/quoting.js'
import type { KeyValue } from '../../wire/index.js'
import { isEqual, type KeyPair } from './key-pairs.js'
import type { LogRelation } from './log-mark.js'
import type { OwnWrites } from './own-writes.js'

/** How many of the newest keys are remembered, at least. */
const maxKeys = 128

type Write = Pick<KeyValue, 'createRevision' | 'modRevision' | 'version'>

/** What the source looks like now, apart from its keys. */
export interface SourceState {
  readonly revision: number
  /** Whether its Raft log is the one that was copied from. */
  readonly log: LogRelation
  /** Whether its history has contradicted the copy, so that equal writes prove nothing. */
  readonly hasGoneBack: boolean
}

/**
 * What a mirror has copied. Without the source's history, it decides whether a new full copy could
 * discard the only copy of a write.
 */
export class CopyRecord {
  /** The destination has every source change up to here. It is 0 until the first copy is complete. */
  revision = 0
  /** The newest source keys without a lease, which are the first that a restore loses. */
  #newest = new Map<string, Write>()
  /** No key that is missing from `#newest` was written after this revision. */
  #forgotten = 0
  readonly #own: OwnWrites

  constructor(own: OwnWrites) {
    this.#own = own
  }

  /** Takes a key's state at the source, which is undefined or has version 0 if it was deleted. */
  addSourceKey(key: Buffer, original: KeyValue | undefined): void {
    const name = key.toString('latin1')
    if (original === undefined || original.version === 0 || original.lease !== 0n) {
      this.#newest.delete(name)
      return
    }
    const { createRevision, modRevision, version } = original
    this.#newest.set(name, { createRevision, modRevision, version })
    if (this.#newest.size < 2 * maxKeys) return
    const sorted = [...this.#newest].sort(([, a], [, b]) => b.modRevision - a.modRevision)
    this.#forgotten = Math.max(this.#forgotten, sorted[maxKeys]?.[1].modRevision ?? 0)
    this.#newest = new Map(sorted.slice(0, maxKeys))
  }

  /** Whether only another client's deletion, or a restore of the source, explains a missing copy. */
  expectsCopy({ original, copy }: KeyPair): boolean {
    if (copy !== undefined) return copy.lease === 0n
    return original?.lease === 0n && original.createRevision <= this.revision
  }

  /** Says why making the destination equal to the source could lose data, if it could. */
  async findRisk(pairs: AsyncIterable<KeyPair>, source: SourceState): Promise<string | undefined> {
    /** The source shows that it had the copied writes up to this revision. */
    let kept = 0
    /** The newest copied write of which the source has no trace. */
    let missing: { key: Buffer; revision: number } | undefined
    /** The first revision after the copied ones that the source's keys show. */
    let resumed = source.revision + 1
    for await (const pair of pairs) {
      const { key, original, copy } = pair
      const risk = this.#conflictOf(pair)
      if (risk !== undefined) return risk
      for (const revision of original ? [original.createRevision, original.modRevision] : []) {
        if (revision > this.revision) resumed = Math.min(resumed, revision)
      }
      if (copy === undefined || copy.lease !== 0n) continue
      const known = this.#newest.get(key.toString('latin1'))
      if (known !== undefined && original !== undefined && continues(original, known)) {
        const isUnchanged = original.modRevision === known.modRevision
        const shown = isUnchanged
          ? known.modRevision
          : Math.max(known.createRevision, this.#forgotten)
        kept = Math.max(kept, shown)
      } else if (!isEqual(pair)) {
        const revision = known?.modRevision ?? this.#forgotten
        if (revision >= (missing?.revision ?? 0)) missing = { key, revision }
      }
    }
    if (missing === undefined || source.log === 'continued') return undefined
    if (!source.hasGoneBack && kept > 0 && missing.revision <= kept) return undefined
    // The revisions continue, with room for the one deletion. A restore skips or reuses them.
    const isSeamless = source.revision > this.revision && resumed <= this.revision + 2
    if (source.log === 'unknown' && isSeamless) return undefined
    return `the source may have lost a write to ${quote(missing.key)}, and has no history that shows otherwise`
  }

  /** Finds what no later change at the same source explains. Leased keys come and go on both sides. */
  #conflictOf(pair: KeyPair): string | undefined {
    const { key, original, copy } = pair
    const known = this.#newest.get(key.toString('latin1'))
    if (original && known && this.#hasReusedRevisions(original, known)) {
      return `the source has gone back, and written ${quote(key)} since`
    }
    if (isEqual(pair)) return undefined
    if (copy !== undefined && !this.#own.has(copy.modRevision)) {
      return `another client has written ${quote(key)} at the destination`
    }
    if (original === undefined || original.lease !== 0n) return undefined
    if (copy === undefined) {
      return this.expectsCopy(pair)
        ? `the source has gone back, or another client has deleted ${quote(key)} at the destination`
        : undefined
    }
    return original.modRevision <= Math.max(this.revision, known?.modRevision ?? 0)
      ? `the source has lost a write to ${quote(key)}`
      : undefined
  }

  /** Whether a key has more new versions than there were revisions since it was copied. */
  #hasReusedRevisions(original: KeyValue, known: Write): boolean {
    const revisions = original.modRevision - Math.max(this.revision, known.modRevision)
    const versions = original.version - known.version
    return original.createRevision === known.createRevision && versions > Math.max(revisions, 0)
  }
}

/** Whether a key is a known write, or a later version of it. */
function continues(original: KeyValue, known: Write): boolean {
  if (original.createRevision !== known.createRevision) return false
  return original.modRevision === known.modRevision || original.version > known.version
}

function quote(key: Buffer): string {
  return excerpt(key.toString())
}
