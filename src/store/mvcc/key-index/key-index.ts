import { keyAfter } from '../../../base/encoding/bytes.js'
import { versionOverheadBytes } from '../../../domain/rules/rule-limits.js'
import { AttachedKeys } from './attached-keys.js'
import { type KeyChange, KeyRecords } from './key-records.js'
import { Leaf, leafCapacity } from './leaf.js'
import { PastVersions } from './past-versions.js'
import { RecentRevisions } from './recent-revisions.js'
import { Separators } from './separators.js'
import { Tombstones } from './tombstones.js'

/** The change that records a deletion. */
export function deletionAt(main: number, sub: number): KeyChange {
  return { main, sub, createRevision: 0, version: 0, lease: 0n, valueBytes: 0 }
}

/** The keys in [start, end). Unbounded if `end` is undefined. */
export interface KeySpan {
  readonly start: Uint8Array
  readonly end: Uint8Array | undefined
}

/** A put at revision `main`, sub-revision `sub`. */
export type Put = Pick<KeyChange, 'main' | 'sub' | 'lease' | 'valueBytes'>

/**
 * `past` is the version in {@link PastVersions}, or 0 for the latest. Return false to stop before
 * this key.
 */
export type VersionVisitor = (record: number, past: number) => boolean

export interface Walk {
  /** The revision to read at. */
  readonly revision: number
  readonly reverse?: boolean
  /** Maximum keys to examine, including deleted ones that cannot be skipped. */
  readonly limit: number
}

export interface PartialCount {
  readonly count: number
  readonly next: Buffer | undefined
}

export interface KnownChanges {
  readonly changes: number
  /** Total size of keys and values. */
  readonly bytes: number
  /** Upper bound on the changes that have a lease. */
  readonly leased: number
}

/**
 * An ordered, off-heap index of all keys and their versions since the last compaction. Values are
 * stored in rows.
 *
 * Reads at a revision are unaffected by concurrent writes until that revision is compacted.
 */
export class KeyIndex {
  readonly records = new KeyRecords()
  readonly past = new PastVersions()
  readonly tombstones = new Tombstones()
  readonly recent = new RecentRevisions()
  readonly attached = new AttachedKeys(this.records)
  /** Sorted. There is at least one leaf, and only a sole leaf can be empty. */
  readonly #leaves: Leaf[] = [new Leaf()]
  readonly #separators = new Separators()
  /** Result of the last search: the key's position or its insertion point. */
  #leafAt = 0
  #slot = 0
  #newestRevision = 0
  #changes = 0
  #liveCount = 0
  #liveBytes = 0
  #liveKeyBytes = 0
  /** Total key size of all {@link tombstones}. */
  #deletedBytes = 0

  /** The latest revision, which {@link count} reflects. */
  get newestRevision(): number {
    return this.#newestRevision
  }

  /** Running count of changes applied, replayed or discarded. */
  get changes(): number {
    return this.#changes
  }

  /** Keys that are not deleted. */
  get liveCount(): number {
    return this.#liveCount
  }

  /** Quota cost of the current version of all keys. */
  get liveBytes(): number {
    return this.#liveBytes
  }

  /** Total size of the live keys, and of the keys of all {@link tombstones}. */
  get keyBytes(): { readonly live: number; readonly deleted: number } {
    return { live: this.#liveKeyBytes, deleted: this.#deletedBytes }
  }

  /** Totals for all indexed changes. */
  get known(): KnownChanges {
    const { past, tombstones } = this
    const puts = this.#liveCount + past.size
    const cost = this.#liveBytes + past.replacedBytes - past.replacedBytesAt(0)
    const bytes = cost - puts * versionOverheadBytes + this.#deletedBytes
    const leased = this.attached.size + past.size
    return { changes: puts + tombstones.size, bytes, leased }
  }

  /** Returns the key's record, even if the key is deleted, or 0 if there is none. */
  find(key: Uint8Array): number {
    this.records.seek(key)
    this.#leafAt = this.#separators.leafOf(key)
    return this.#searchLeaf(this.#leaves[this.#leafAt] as Leaf)
  }

  /** Puts a key and returns its record, which has the create revision and version. */
  put(key: Uint8Array, { main, sub, lease, valueBytes }: Put): number {
    const record = this.#findOrAdd(key)
    const created = this.records.createRevision(record)
    const createRevision = created === 0 ? main : created
    const version = created === 0 ? 1 : this.records.version(record) + 1
    this.#change(record, { main, sub, createRevision, version, lease, valueBytes })
    return record
  }

  /** Deletes a key and returns its record, or 0 if it did not exist. */
  delete(key: Uint8Array, main: number, sub: number): number {
    const record = this.find(key)
    if (!this.#isLive(record)) return 0
    this.#delete(record, main, sub)
    return record
  }

  has(key: Uint8Array): boolean {
    return this.#isLive(this.find(key))
  }

  /** Replays a stored change. Changes must arrive in order; compacted versions may be missing. */
  restore(key: Uint8Array, change: KeyChange): number {
    const record = this.#findOrAdd(key)
    if (change.createRevision > 0) this.#change(record, change)
    else this.#delete(record, change.main, change.sub)
    return record
  }

  /**
   * Deletes up to `limit` live keys in the span, numbering the changes from `sub`. Calls `visit`
   * before each deletion. Returns the key to resume from, or undefined when done.
   */
  deleteSpan(
    span: KeySpan,
    main: number,
    sub: number,
    limit: number,
    visit: (record: number) => void,
  ): Buffer | undefined {
    let next = sub
    return this.walk(span, { revision: main, limit }, (record) => {
      visit(record)
      this.#delete(record, main, next++)
      return true
    })
  }

  /**
   * Returns the key's version at `revision`: 0 for the latest, a positive number for one in
   * {@link past}, or -1 if the key did not exist.
   */
  versionAt(record: number, revision: number): number {
    if (record === 0) return -1
    const { records } = this
    if (records.main(record) <= revision) return records.createRevision(record) === 0 ? -1 : 0
    const version = this.past.find(records.past(record), revision)
    return version === 0 ? -1 : version
  }

  /** The revision of a version returned by {@link versionAt}. */
  main(record: number, version: number): number {
    return version === 0 ? this.records.main(record) : this.past.main(version)
  }

  /** The sub-revision of a version returned by {@link versionAt}. */
  sub(record: number, version: number): number {
    return version === 0 ? this.records.sub(record) : this.past.sub(version)
  }

  /** Combined key and value size of a version in {@link past}. */
  pastBytes(version: number): number {
    return this.past.bytes(version) - versionOverheadBytes
  }

  /** The revision of the key's last put or deletion up to `revision`, or 0 if unknown. */
  lastChange(key: Uint8Array, revision: number, compactedRevision: number): number {
    const { records } = this
    const record = this.find(key)
    if (record === 0) return 0
    const newest = records.main(record)
    if (newest <= revision) return newest
    const last = this.past.lastChange(records.past(record), revision)
    if (last > 0) return last
    // A deletion at the compacted revision can still be read, but the index may no longer have the deleted version.
    return this.tombstones.has(record, compactedRevision) ? compactedRevision : 0
  }

  /**
   * Visits the keys in the span at a revision. If it stops early, returns the next walk's start key
   * (its end key in reverse).
   */
  walk(
    span: KeySpan,
    { revision, reverse = false, limit }: Walk,
    visit: VersionVisitor,
  ): Buffer | undefined {
    return reverse
      ? this.#walkBack(span, revision, limit, visit)
      : this.#walkOn(span, revision, limit, visit)
  }

  /**
   * Visits up to `limit` records from `start`, including deleted keys. Stops before a key for which
   * `visit` returns false. Returns the key to resume from.
   */
  visitAll(
    start: Uint8Array,
    limit: number,
    visit: (record: number) => boolean,
  ): Buffer | undefined {
    this.find(start)
    let slot = this.#slot
    let looked = 0
    for (let at = this.#leafAt; at < this.#leaves.length; at++, slot = 0) {
      const { records, size } = this.#leaves[at] as Leaf
      for (; slot < size; slot++) {
        const record = records[slot] as number
        if (looked++ === limit || !visit(record)) return this.records.key(record)
      }
    }
    return undefined
  }

  /** Adopts the {@link KeyRecords.memory} of sorted records. The index must be empty. */
  adopt(memory: readonly Uint8Array[], newestRevision: number): void {
    this.#newestRevision = newestRevision
    for (const records of memory) this.records.adopt(records, (record) => this.#append(record))
    for (let at = 0; at < this.#leaves.length; at++) this.#renewDigests(at)
    for (const leaf of this.#leaves) leaf.changedAt = leaf.createdOrDeletedAt = newestRevision
  }

  /** Restores a deletion from a saved index. Call in deletion order. */
  restoreDeletion(key: Uint8Array, main: number, sub: number): void {
    const record = this.#findOrAdd(key)
    if (!this.#isLive(record)) this.records.change(record, deletionAt(main, sub))
    this.#addTombstone(record, main, sub)
  }

  /** Counts the live keys in the span. */
  count(span: KeySpan): number {
    return this.countAt(span, Number.POSITIVE_INFINITY, 1).count
  }

  /**
   * Counts the keys in the span at a revision. It examines the keys of a leaf without a known count,
   * and stops between leaves after `limit` such keys. `next` is the key to resume from.
   */
  countAt(span: KeySpan, revision: number, limit: number): PartialCount {
    let count = 0
    let looked = 0
    const existed = (record: number) => this.versionAt(record, revision) >= 0
    const next = this.visitLeaves(span, (leaf, from, to) => {
      const known = leaf.knownCount(this.records, from, to, revision)
      if (known === undefined && looked >= limit) return false
      if (known === undefined) looked += to - from
      count += known ?? leaf.countPast(from, to, revision, existed)
      return true
    })
    return { count, next }
  }

  /**
   * Visits the slots [from, to) that the span has in each leaf. Stops before a leaf for which `visit`
   * returns false, and returns the key to resume from.
   */
  visitLeaves(
    { start, end }: KeySpan,
    visit: (leaf: Leaf, from: number, to: number) => boolean,
  ): Buffer | undefined {
    this.#seekEnd(end)
    const lastLeaf = this.#leafAt
    const lastSlot = this.#slot
    this.find(start)
    for (let at = this.#leafAt, from = this.#slot; at <= lastLeaf; at++, from = 0) {
      const leaf = this.#leaves[at] as Leaf
      const to = at === lastLeaf ? lastSlot : leaf.size
      if (from < to && !visit(leaf, from, to)) return this.records.key(leaf.records[from] as number)
    }
    return undefined
  }

  /**
   * Finds up to `limit` changes made obsolete by compacting `revision`: first superseded versions,
   * then deletions older than both `revision` and `deletionsBefore`. Visits each once, with its
   * revision and its key and value size.
   */
  sweep(
    revision: number,
    limit: number,
    visit: (main: number, sub: number, bytes: number) => void,
    deletionsBefore = revision,
  ): void {
    const { past, records } = this
    const count = past.sweep(revision, limit, (version) => {
      visit(past.main(version), past.sub(version), this.pastBytes(version))
    })
    const before = Math.min(revision, deletionsBefore)
    this.tombstones.sweep(before, limit - count, (record, main, sub) => {
      visit(main, sub, records.keyBytes(record))
    })
  }

  canSweep(revision: number, deletionsBefore = revision): boolean {
    const before = Math.min(revision, deletionsBefore)
    return this.past.canSweep(revision) || this.tombstones.canSweep(before)
  }

  /** Discards swept changes, keeping `revision` and later revisions readable. */
  forget(revision: number, limit: number): void {
    const { records } = this
    const before = this.past.size + this.tombstones.size
    this.past.forget(revision, limit)
    this.tombstones.forget(revision, limit, (record, main, sub) => {
      this.#deletedBytes -= records.keyBytes(record)
      if (records.main(record) === main && records.sub(record) === sub) this.#remove(record)
    })
    this.#changes += before - this.past.size - this.tombstones.size
  }

  canForget(revision: number): boolean {
    return this.past.canForget(revision) || this.tombstones.canForget(revision)
  }

  #isLive(record: number): boolean {
    return record !== 0 && this.records.createRevision(record) > 0
  }

  #findOrAdd(key: Uint8Array): number {
    const found = this.find(key)
    if (found !== 0) return found
    const record = this.records.add()
    this.#insert(record)
    return record
  }

  /** `record` must be the result of the last search. */
  #change(record: number, change: KeyChange): void {
    const { records } = this
    this.#changes++
    if (records.createRevision(record) === 0) this.#countLive(record, 1, change.main)
    else this.#replace(record, change.main)
    records.change(record, change)
    this.attached.add(record)
    this.#liveBytes += this.#cost(record)
    this.#noteChange(change.main, change.sub)
  }

  /** `record` must be the one last searched for or visited. */
  #delete(record: number, main: number, sub: number): void {
    this.#changes++
    if (this.records.createRevision(record) > 0) {
      this.#replace(record, main)
      this.#countLive(record, -1, main)
    }
    this.#addTombstone(record, main, sub)
    this.records.change(record, deletionAt(main, sub))
    this.#noteChange(main, sub)
  }

  #noteChange(main: number, sub: number): void {
    ;(this.#leaves[this.#leafAt] as Leaf).changedAt = main
    this.#newestRevision = main
    this.recent.add(main, sub)
  }

  #addTombstone(record: number, main: number, sub: number): void {
    this.tombstones.add(record, main, sub)
    this.#deletedBytes += this.records.keyBytes(record)
  }

  #append(record: number): void {
    let at = this.#leaves.length - 1
    if ((this.#leaves[at] as Leaf).size === leafCapacity)
      this.#addLeafAfter(at++, new Leaf(), record)
    const leaf = this.#leaves[at] as Leaf
    leaf.records[leaf.size++] = record
    if (!this.#isLive(record)) return
    this.#leafAt = at
    this.#countLive(record, 1, this.#newestRevision)
    this.#liveBytes += this.#cost(record)
    this.attached.add(record)
  }

  #replace(record: number, until: number): void {
    const { records } = this
    this.attached.delete(record)
    const bytes = this.#cost(record)
    const main = records.main(record)
    const sub = records.sub(record)
    const putCount = records.hasLease(record) ? 0 : records.version(record)
    const superseded = { main, sub, until, bytes, putCount }
    records.setPast(record, this.past.add(records.past(record), superseded))
    this.#liveBytes -= bytes
  }

  #cost(record: number): number {
    return versionCost(this.records.keyBytes(record), this.records.valueBytes(record))
  }

  #countLive(record: number, difference: number, main: number): void {
    ;(this.#leaves[this.#leafAt] as Leaf).addLive(difference, main)
    this.#liveCount += difference
    this.#liveKeyBytes += difference * this.records.keyBytes(record)
  }

  #walkOn(
    { start, end }: KeySpan,
    revision: number,
    limit: number,
    visit: VersionVisitor,
  ): Buffer | undefined {
    this.#seekEnd(end)
    const lastLeaf = this.#leafAt
    const lastSlot = this.#slot
    this.find(start)
    let slot = this.#slot
    let looked = 0
    for (let at = this.#leafAt; at <= lastLeaf; at++, slot = 0) {
      const leaf = this.#leaves[at] as Leaf
      const bound = at === lastLeaf ? lastSlot : leaf.size
      this.#leafAt = at
      for (; ; slot++) {
        slot = leaf.nextSlot(this.records, slot, revision)
        if (slot >= bound) break
        const record = leaf.records[slot] as number
        if (looked++ === limit) return this.records.key(record)
        const version = this.versionAt(record, revision)
        if (version >= 0 && !visit(record, version)) return this.records.key(record)
      }
    }
    return undefined
  }

  #walkBack(
    { start, end }: KeySpan,
    revision: number,
    limit: number,
    visit: VersionVisitor,
  ): Buffer | undefined {
    this.find(start)
    const firstLeaf = this.#leafAt
    const firstSlot = this.#slot
    this.#seekEnd(end)
    let slot = this.#slot
    let looked = 0
    for (let at = this.#leafAt; at >= firstLeaf; at--) {
      const leaf = this.#leaves[at] as Leaf
      const bound = at === firstLeaf ? firstSlot : 0
      for (;;) {
        slot = leaf.previousSlot(this.records, slot, revision)
        if (slot < bound) break
        const record = leaf.records[slot] as number
        if (looked++ === limit) return keyAfter(this.records.key(record))
        const version = this.versionAt(record, revision)
        if (version >= 0 && !visit(record, version)) return keyAfter(this.records.key(record))
      }
      slot = at > 0 ? (this.#leaves[at - 1] as Leaf).size : 0
    }
    return undefined
  }

  /** Positions the cursor at the end of a span. */
  #seekEnd(end: Uint8Array | undefined): void {
    if (end !== undefined) {
      this.find(end)
      return
    }
    this.#leafAt = this.#leaves.length - 1
    this.#slot = (this.#leaves[this.#leafAt] as Leaf).size
  }

  /** Finds the key that was last given to {@link KeyRecords.seek}. It must belong in this leaf. */
  #searchLeaf({ records: places, digests, size, sharedBytes }: Leaf): number {
    const { records } = this
    const sought = records.soughtDigest(sharedBytes)
    let low = 0
    let high = size
    while (low < high) {
      const middle = (low + high) >>> 1
      const digest = digests[middle] as number
      const order = sought === digest ? records.compare(places[middle] as number) : sought - digest
      if (order === 0) {
        this.#slot = middle
        return places[middle] as number
      }
      if (order > 0) low = middle + 1
      else high = middle
    }
    this.#slot = low
    return 0
  }

  /** Call when either of the leaf's separators changes. */
  #renewDigests(leafAt: number): void {
    const { records } = this
    const leaf = this.#leaves[leafAt] as Leaf
    const sharedBytes = this.#separators.sharedBytes(leafAt)
    leaf.sharedBytes = sharedBytes
    for (let slot = 0; slot < leaf.size; slot++) {
      leaf.digests[slot] = records.digest(leaf.records[slot] as number, sharedBytes)
    }
  }

  /** Inserts the record where the last search ended. */
  #insert(record: number): void {
    if ((this.#leaves[this.#leafAt] as Leaf).size === leafCapacity) this.#split(record)
    const { records } = this
    const leaf = this.#leaves[this.#leafAt] as Leaf
    const slot = this.#slot
    leaf.records.copyWithin(slot + 1, slot, leaf.size)
    leaf.digests.copyWithin(slot + 1, slot, leaf.size)
    leaf.records[slot] = record
    leaf.size++
    leaf.digests[slot] = records.digest(record, leaf.sharedBytes)
  }

  /** Splits the leaf found by the last search. Sequential inserts leave it full. */
  #split(record: number): void {
    const leaf = this.#leaves[this.#leafAt] as Leaf
    const next = new Leaf()
    const isAtEnd = this.#leafAt === this.#leaves.length - 1 && this.#slot === leafCapacity
    const kept = isAtEnd ? leafCapacity : leafCapacity / 2
    next.records.set(leaf.records.subarray(kept))
    next.size = leafCapacity - kept
    next.liveCount = leaf.countLive(this.records, kept, leafCapacity)
    next.inheritFrom(leaf)
    leaf.size = kept
    leaf.liveCount -= next.liveCount
    this.#addLeafAfter(this.#leafAt, next, isAtEnd ? record : (next.records[0] as number))
    this.#renewDigests(this.#leafAt)
    this.#renewDigests(this.#leafAt + 1)
    if (this.#slot < kept || (this.#slot === kept && !isAtEnd)) return
    this.#leafAt++
    this.#slot -= kept
  }

  /** `first` is the new leaf's first record. */
  #addLeafAfter(leafAt: number, leaf: Leaf, first: number): void {
    this.#leaves.splice(leafAt + 1, 0, leaf)
    this.#separators.addAfter(leafAt, this.records, first)
  }

  /** Removes a deleted key from the index. */
  #remove(record: number): void {
    this.find(this.records.key(record))
    this.records.remove(record)
    const leaf = this.#leaves[this.#leafAt] as Leaf
    leaf.records.copyWithin(this.#slot, this.#slot + 1, leaf.size)
    leaf.digests.copyWithin(this.#slot, this.#slot + 1, leaf.size)
    leaf.size--
    this.#joinWithNext(this.#leafAt)
    if (this.#leafAt > 0) this.#joinWithNext(this.#leafAt - 1)
  }

  /** Merges two leaves if one is empty or the result is at most half full. */
  #joinWithNext(leafAt: number): void {
    const leaf = this.#leaves[leafAt] as Leaf
    const next = this.#leaves[leafAt + 1]
    if (next === undefined) return
    const isOneEmpty = leaf.size === 0 || next.size === 0
    if (!isOneEmpty && leaf.size + next.size > leafCapacity / 2) return
    leaf.records.set(next.records.subarray(0, next.size), leaf.size)
    leaf.size += next.size
    leaf.liveCount += next.liveCount
    leaf.inheritFrom(next)
    this.#leaves.splice(leafAt + 1, 1)
    this.#separators.removeAfter(leafAt)
    this.#renewDigests(leafAt)
  }
}

/** The quota cost of a key version, in bytes. */
export function versionCost(keyBytes: number, valueBytes: number): number {
  return versionOverheadBytes + keyBytes + valueBytes
}
