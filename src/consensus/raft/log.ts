import { CopyPool } from '../../base/encoding/copy-pool.js'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import type { LogPosition, StoredLog } from './options.js'
import type { Entry, SnapshotMetadata } from './types.js'

/** Approximate memory overhead per entry. */
const entryOverheadBytes = 128

/** Initial capacity of an {@link EntryRing}. Capacity is always a power of two. */
const smallestCapacity = 64

/**
 * The in-memory replicated log and its progress cursors.
 *
 * Invariants: `previous <= applied <= applying <= commit <= last` and `stable <= writing <= last`.
 *
 * Entries up to `writing` have been passed to the driver for storage, and those up to `stable` are
 * durable. Entries up to `applying`, which are always stable, have been passed to the driver to
 * apply, and those up to `applied` are applied.
 */
export class RaftLog {
  readonly #entries: EntryRing
  /** Holds the data of applied entries, which leaves the log only through {@link slice}. */
  readonly #pool: CopyPool
  readonly #writes = new WritesInFlight()
  #previous: LogPosition
  #commit: number
  #applied: number
  #applying: number
  #stable: number
  #writing: number
  #snapshot: SnapshotMetadata | undefined
  #uncommittedBytes = 0
  #unappliedBytes = 0

  /**
   * @throws MetastoreError `log-corrupt` if the stored log, commit index and `applied` are
   * inconsistent
   */
  constructor(stored: StoredLog, commit: number, applied: number, poolBytes = 0) {
    this.#pool = new CopyPool(poolBytes)
    this.#previous = stored.previous
    this.#entries = new EntryRing(stored.previous.index + 1)
    this.#commit = Math.max(commit, applied)
    this.#applied = applied
    for (const entry of stored.entries) {
      demand(entry.index === this.lastIndex + 1, `has a gap before index ${entry.index}`)
      demand(
        entry.term >= this.lastTerm,
        `has a term that decreases to ${entry.term} at index ${entry.index}`,
      )
      this.#push(entry)
    }
    demand(applied >= stored.previous.index, `starts after the applied index ${applied}`)
    demand(this.#commit <= this.lastIndex, `ends before the commit index ${this.#commit}`)
    this.#applying = applied
    this.#stable = this.lastIndex
    this.#writing = this.lastIndex
  }

  /** The first entry that is not compacted. */
  get firstIndex(): number {
    return this.#previous.index + 1
  }

  get lastIndex(): number {
    return this.#entries.lastIndex
  }

  get lastTerm(): number {
    return this.#entries.length === 0 ? this.#previous.term : this.#entries.at(this.lastIndex).term
  }

  get commit(): number {
    return this.#commit
  }

  get applied(): number {
    return this.#applied
  }

  /** The last index that is durable on this member. */
  get stable(): number {
    return this.#stable
  }

  /** Total data size of the uncommitted entries. */
  get uncommittedBytes(): number {
    return this.#uncommittedBytes
  }

  /** Memory used by committed but unapplied entries. */
  get unappliedBytes(): number {
    return this.#unappliedBytes
  }

  /** Undefined for an entry that is compacted or does not exist yet. */
  termAt(index: number): number | undefined {
    if (index === this.#previous.index) return this.#previous.term
    if (index < this.#previous.index || index > this.lastIndex) return undefined
    return this.#entries.at(index).term
  }

  matches(index: number, term: number): boolean {
    return this.termAt(index) === term
  }

  /** Whether this log has an entry with the same index and term, but different content. */
  hasOtherVersionOf({ index, term, kind, data }: Entry): boolean {
    if (index < this.firstIndex || !this.matches(index, term)) return false
    const own = this.#entries.at(index)
    return own.kind !== kind || Buffer.compare(own.data, data) !== 0
  }

  /** Whether a log that ends with `lastIndex`, `lastTerm` is at least as up-to-date as this one (Raft paper, 5.4.1). */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex)
  }

  /**
   * Given that the other log has `term` at `index` and this one does not, returns the last local
   * entry that may match. Later entries cannot, because terms never decrease. The returned term is
   * 0 if the entry is compacted.
   */
  findConflictByTerm(index: number, term: number): LogPosition {
    let low = this.#previous.index
    let high = Math.min(index, this.lastIndex)
    if (high < low) return { index: high, term: 0 }
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if (this.#entries.at(middle).term <= term) low = middle
      else high = middle - 1
    }
    return { index: low, term: this.termAt(low) ?? 0 }
  }

  /** Appends an entry as the leader. */
  append(entry: Entry): void {
    invariant(entry.term >= this.lastTerm, 'terms never decrease along the log')
    this.#push(entry)
  }

  /**
   * Merges entries from the leader; the preceding entry must match. The log is truncated only at
   * the first conflict, so a stale message cannot shorten it.
   */
  merge(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index <= this.lastIndex) {
        if (this.matches(entry.index, entry.term)) continue
        this.#truncateFrom(entry.index)
      }
      this.append(entry)
    }
  }

  /** Returns entries `first` to `last`, up to `maxBytes` of data but at least one entry. */
  slice(first: number, last: number, maxBytes: number): Entry[] {
    if (first <= this.#applied) this.#pool.share()
    const found: Entry[] = []
    let bytes = 0
    for (let index = first; index <= last; index++) {
      const entry = this.#entries.at(index)
      bytes += entry.data.byteLength
      if (bytes > maxBytes && found.length > 0) break
      found.push(entry)
    }
    return found
  }

  /** A no-op if `index` is already committed. */
  commitTo(index: number): void {
    invariant(index <= this.lastIndex, 'the commit index is within the log')
    while (this.#commit < index) {
      this.#commit += 1
      const { byteLength } = this.#entries.at(this.#commit).data
      this.#uncommittedBytes -= byteLength
      this.#unappliedBytes += byteLength + entryOverheadBytes
    }
    invariant(this.#uncommittedBytes >= 0, 'the uncommitted byte count is not negative')
  }

  /** Whether any entries or a snapshot have yet to be passed to the driver for storage. */
  get hasUnstable(): boolean {
    return this.#writing < this.lastIndex || this.#snapshot !== undefined
  }

  takeSnapshot(): SnapshotMetadata | undefined {
    const snapshot = this.#snapshot
    if (snapshot !== undefined) this.#writes.add(snapshot.index, snapshot.term)
    this.#snapshot = undefined
    return snapshot
  }

  /** Returns the entries not yet passed to the driver for storage. */
  takeUnstable(): Entry[] {
    if (this.#writing === this.lastIndex) return []
    const entries = this.slice(this.#writing + 1, this.lastIndex, Number.POSITIVE_INFINITY)
    this.#writing = this.lastIndex
    this.#writes.add(this.lastIndex, this.lastTerm)
    return entries
  }

  /**
   * Marks the write ending at this entry or snapshot as durable, excluding entries replaced since.
   */
  stableTo(index: number, term: number): void {
    this.#stable = Math.max(this.#stable, this.#writes.complete(index, term))
    invariant(this.#stable <= this.#writing, 'only entries passed to the driver become stable')
  }

  get hasEntriesToApply(): boolean {
    return this.#applying < Math.min(this.#commit, this.#stable)
  }

  /** Returns the committed entries not yet passed to the driver to apply. */
  takeEntriesToApply(maxBytes: number): Entry[] {
    if (!this.hasEntriesToApply) return []
    const last = Math.min(this.#commit, this.#stable)
    const entries = this.slice(this.#applying + 1, last, maxBytes)
    this.#applying += entries.length
    return entries
  }

  /** Whether a configuration change is committed and not applied, or may be part of a snapshot that is not applied. */
  get hasUnappliedChange(): boolean {
    if (this.#applied < this.#previous.index) return true
    for (let index = this.#applied + 1; index <= this.#commit; index++) {
      if (this.#entries.at(index).kind === 'configuration') return true
    }
    return false
  }

  appliedTo(index: number): void {
    invariant(index >= this.#applied, 'the applied index never decreases')
    invariant(index <= this.#applying, 'only entries passed to the driver are applied')
    for (let at = Math.max(this.#applied, this.#previous.index) + 1; at <= index; at++) {
      const { term, kind, data } = this.#entries.at(at)
      this.#unappliedBytes -= data.byteLength + entryOverheadBytes
      const copy = this.#pool.copy(data, at)
      // A new object, because the old one may still be in a message.
      if (copy !== undefined) this.#entries.replace({ index: at, term, kind, data: copy })
    }
    this.#applied = index
  }

  compact(index: number): void {
    if (index <= this.#previous.index) return
    invariant(index <= this.#applied, 'only applied entries are compacted')
    invariant(index <= this.#stable, 'only stable entries are compacted')
    this.#previous = { index, term: this.#entries.at(index).term }
    this.#entries.dropBefore(index + 1)
    this.#pool.release(index)
  }

  /** Replaces the whole log with a snapshot. */
  restore(snapshot: SnapshotMetadata): void {
    invariant(snapshot.index > this.#commit, 'a snapshot never lowers the commit index')
    this.#writes.truncateFrom(this.#commit + 1)
    this.#stable = Math.min(this.#stable, this.#commit)
    this.#previous = { index: snapshot.index, term: snapshot.term }
    this.#entries.reset(snapshot.index + 1)
    this.#pool.release(snapshot.index)
    this.#uncommittedBytes = 0
    this.#unappliedBytes = 0
    this.#commit = snapshot.index
    this.#applying = snapshot.index
    this.#writing = snapshot.index
    this.#snapshot = snapshot
  }

  #push(entry: Entry): void {
    this.#entries.push(entry)
    const { byteLength } = entry.data
    if (entry.index > this.#commit) this.#uncommittedBytes += byteLength
    else if (entry.index > this.#applied) this.#unappliedBytes += byteLength + entryOverheadBytes
  }

  #truncateFrom(index: number): void {
    invariant(index > this.#commit, 'a committed entry is never replaced')
    for (let at = index; at <= this.lastIndex; at++) {
      this.#uncommittedBytes -= this.#entries.at(at).data.byteLength
    }
    this.#entries.dropFrom(index)
    this.#writes.truncateFrom(index)
    this.#stable = Math.min(this.#stable, index - 1)
    this.#writing = Math.min(this.#writing, index - 1)
  }
}

/**
 * A resizable ring buffer of consecutive entries. Appending, and dropping at either end, take
 * amortized constant time.
 */
export class EntryRing {
  #slots: (Entry | undefined)[] = emptySlots(smallestCapacity)
  /** The slot of the first entry. */
  #start = 0
  #length = 0
  #firstIndex: number

  constructor(firstIndex: number) {
    this.#firstIndex = firstIndex
  }

  get length(): number {
    return this.#length
  }

  /** One less than the next index, even if the ring is empty. */
  get lastIndex(): number {
    return this.#firstIndex + this.#length - 1
  }

  at(index: number): Entry {
    return this.#slots[this.#slotOf(index)] as Entry
  }

  replace(entry: Entry): void {
    this.#slots[this.#slotOf(entry.index)] = entry
  }

  #slotOf(index: number): number {
    const offset = index - this.#firstIndex
    invariant(offset >= 0 && offset < this.#length, 'the requested entry is in the log')
    return (this.#start + offset) & (this.#slots.length - 1)
  }

  push(entry: Entry): void {
    invariant(entry.index === this.lastIndex + 1, 'log indexes are contiguous')
    if (this.#length === this.#slots.length) this.#resize(this.#slots.length * 2)
    this.#slots[(this.#start + this.#length) & (this.#slots.length - 1)] = entry
    this.#length += 1
  }

  /** Drops the entries before `index`. */
  dropBefore(index: number): void {
    invariant(index <= this.lastIndex + 1, 'the dropped range is within the log')
    const mask = this.#slots.length - 1
    for (; this.#firstIndex < index; this.#firstIndex++) {
      this.#slots[this.#start] = undefined
      this.#start = (this.#start + 1) & mask
      this.#length -= 1
    }
    this.#shrink()
  }

  /** Drops the entry at `index` and all after it. */
  dropFrom(index: number): void {
    invariant(index >= this.#firstIndex, 'the dropped range is within the log')
    const mask = this.#slots.length - 1
    while (this.lastIndex >= index) {
      this.#length -= 1
      this.#slots[(this.#start + this.#length) & mask] = undefined
    }
  }

  /** Drops all entries; the next one will have `firstIndex`. */
  reset(firstIndex: number): void {
    this.#slots = emptySlots(smallestCapacity)
    this.#start = 0
    this.#length = 0
    this.#firstIndex = firstIndex
  }

  /** Shrinks only at one-eighth occupancy, to avoid growing again soon after. */
  #shrink(): void {
    const capacity = this.#slots.length
    if (capacity > smallestCapacity && this.#length * 8 <= capacity) this.#resize(capacity / 2)
  }

  #resize(capacity: number): void {
    const slots = emptySlots(capacity)
    const mask = this.#slots.length - 1
    for (let offset = 0; offset < this.#length; offset++) {
      slots[offset] = this.#slots[(this.#start + offset) & mask]
    }
    this.#slots = slots
    this.#start = 0
  }
}

function emptySlots(capacity: number): (Entry | undefined)[] {
  return new Array<Entry | undefined>(capacity).fill(undefined)
}

interface Write {
  readonly index: number
  readonly term: number
  /**
   * The stable index once this write is durable. Less than `index` if the log has been truncated
   * since.
   */
  stable: number
}

/**
 * Writes not yet reported durable, oldest first, identified by the index and term of their last
 * entry.
 *
 * Two writes can end with the same entry (the ABA problem): an entry is written, replaced by
 * another leader, then restored. Completing the first write must not complete the third, because
 * the second has yet to reach the disk. A report therefore matches the oldest write, and a
 * truncated write stabilizes only the entries before the truncation.
 */
class WritesInFlight {
  #writes: Write[] = []

  add(index: number, term: number): void {
    this.#writes.push({ index, term, stable: index })
  }

  /** Records that the entries from `index` onward were replaced. */
  truncateFrom(index: number): void {
    for (const write of this.#writes) write.stable = Math.min(write.stable, index - 1)
  }

  /**
   * Returns the last index made stable by this write and earlier ones, or 0 if the write is
   * unknown.
   */
  complete(index: number, term: number): number {
    const at = this.#writes.findIndex((write) => write.index === index && write.term === term)
    const completed = this.#writes.splice(0, at + 1)
    return completed.reduce((stable, write) => Math.max(stable, write.stable), 0)
  }
}

function demand(condition: boolean, problem: string): void {
  if (!condition) throw new MetastoreError('log-corrupt', `write-ahead log ${problem}`)
}
