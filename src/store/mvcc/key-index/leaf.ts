import { firstIndex } from '../../../base/collections/collections.js'
import type { KeyRecords } from './key-records.js'

/** Larger leaves take longer to insert into; smaller ones are split more often. */
export const leafCapacity = 256

/** A leaf is sparse if it has this many slots for each key that is not deleted. */
const sparseSlotsPerKey = 8

/** How many revisions a leaf keeps its count for: one for each list in pages that has yet to pass it. */
export const maxPastCounts = 16

/** A run of adjacent keys. */
export class Leaf {
  /** Sorted by key. */
  readonly records = new Uint32Array(leafCapacity)
  /**
   * The four bytes after the leaf's common prefix in each key, so that most comparisons need no
   * record access.
   */
  readonly digests = new Uint32Array(leafCapacity)
  sharedBytes = 0
  /** No key changed after this revision. */
  changedAt = 0
  /** No key was created or deleted after this revision. */
  createdOrDeletedAt = 0
  /** Pairs of a revision and its count, newest last. Later writes change none of them. */
  #pastCounts: number[] | undefined
  #size = 0
  #liveCount = 0
  /** Built when a sparse leaf is walked. Whatever moves, adds or deletes a key sets one of the counts. */
  #liveSlots: number[] | undefined

  get size(): number {
    return this.#size
  }

  set size(size: number) {
    this.#size = size
    this.#liveSlots = undefined
  }

  get liveCount(): number {
    return this.#liveCount
  }

  set liveCount(count: number) {
    this.#liveCount = count
    this.#liveSlots = undefined
  }

  /** Counts a key that revision `main` creates (1) or deletes (-1). */
  addLive(difference: number, main: number): void {
    this.liveCount += difference
    this.createdOrDeletedAt = main
  }

  /** The first slot from `slot` whose key may exist at `revision`, or {@link size}. */
  nextSlot(records: KeyRecords, slot: number, revision: number): number {
    return this.#isSparseAt(revision) ? (this.#liveSlot(records, slot, 0) ?? this.#size) : slot
  }

  /** The last slot before `slot` whose key may exist at `revision`, or -1. */
  previousSlot(records: KeyRecords, slot: number, revision: number): number {
    return this.#isSparseAt(revision) ? (this.#liveSlot(records, slot, -1) ?? -1) : slot - 1
  }

  /** Counts the keys in the slots [from, to) that are not deleted. */
  countLive(records: KeyRecords, from: number, to: number): number {
    if (to - from === this.size) return this.liveCount
    if (this.liveCount === this.size) return to - from
    let count = 0
    for (let slot = from; slot < to; slot++) {
      if (records.createRevision(this.records[slot] as number) > 0) count++
    }
    return count
  }

  /** The keys that the slots [from, to) had at `revision`, if that needs no look at their versions. */
  knownCount(records: KeyRecords, from: number, to: number, revision: number): number | undefined {
    if (this.createdOrDeletedAt <= revision) return this.countLive(records, from, to)
    const counts = this.#pastCounts
    if (counts === undefined || to - from < this.#size) return undefined
    for (let at = counts.length - 2; at >= 0; at -= 2) {
      if (counts[at] === revision) return counts[at + 1]
    }
    return undefined
  }

  /** Counts the slots [from, to) whose keys existed at `revision`, and keeps a count of all slots. */
  countPast(
    from: number,
    to: number,
    revision: number,
    existed: (record: number) => boolean,
  ): number {
    let count = 0
    for (let slot = from; slot < to; slot++) if (existed(this.records[slot] as number)) count++
    if (to - from < this.#size) return count
    const kept = this.#pastCounts?.slice(-2 * (maxPastCounts - 1)) ?? []
    this.#pastCounts = kept.concat(revision, count)
    return count
  }

  /** Call when keys move here from `source`. */
  inheritFrom(source: Leaf): void {
    this.changedAt = Math.max(this.changedAt, source.changedAt)
    this.createdOrDeletedAt = Math.max(this.createdOrDeletedAt, source.createdOrDeletedAt)
    this.#pastCounts = undefined
    source.#pastCounts = undefined
  }

  #isSparseAt(revision: number): boolean {
    return this.#liveCount * sparseSlotsPerKey <= this.#size && this.changedAt <= revision
  }

  /** The live slot at `offset` from the first one that is not below `slot`. */
  #liveSlot(records: KeyRecords, slot: number, offset: number): number | undefined {
    if (this.#liveCount === 0) return undefined
    this.#liveSlots ??= this.#findLiveSlots(records)
    const slots = this.#liveSlots
    return slots[firstIndex(slots.length, (at) => (slots[at] as number) >= slot) + offset]
  }

  #findLiveSlots(records: KeyRecords): number[] {
    const slots: number[] = []
    for (let slot = 0; slot < this.#size; slot++) {
      if (records.createRevision(this.records[slot] as number) > 0) slots.push(slot)
    }
    return slots
  }
}
