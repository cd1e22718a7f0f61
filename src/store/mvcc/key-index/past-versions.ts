import { EntryQueue } from './entry-queue.js'

/** Three doubles followed by four words. */
const unitsPerVersion = 5
const mainUnit = 0
const untilUnit = 1
const bytesUnit = 2
const subWord = 6
const previousWord = 7
const jumpWord = 8
/** The rank of the jump pointer in the low bits, and the put count above them. */
const packedWord = 9
const rankBits = 6
const maxPutCount = 2 ** (32 - rankBits) - 1

/** A version that is being superseded. */
export interface Superseded {
  /** The revision and sub-revision that wrote it. */
  readonly main: number
  readonly sub: number
  /** The revision that supersedes it. */
  readonly until: number
  /** Its quota cost. */
  readonly bytes: number
  /** See {@link PastVersions.putCount}. */
  readonly putCount: number
}

export interface SavedVersions {
  readonly first: number
  readonly end: number
  /** Quota cost of all versions before `first`. */
  readonly forgottenBytes: number
  readonly memory: readonly Uint8Array[]
}

/**
 * Superseded key versions, in the order they were superseded, so compaction always removes a
 * prefix. Each has a stable number; 0 means none.
 *
 * Each version links to the key's previous version and has a jump pointer further back, which makes
 * a search O(log n), as in a skip list. A jump of rank k goes back 2^k - 1 versions.
 */
export class PastVersions {
  readonly #queue = new EntryQueue(unitsPerVersion)
  #replacedBytes = 0
  #forgottenBytes = 0
  /** The oldest version that was not swept. */
  #unswept = 1

  get size(): number {
    return this.#queue.end - this.#queue.first
  }

  /** Cumulative quota cost of all versions ever added. */
  get replacedBytes(): number {
    return this.#replacedBytes
  }

  /** Adds a version. `previous` is the key's last added version. */
  add(previous: number, { main, sub, until, bytes, putCount }: Superseded): number {
    const queue = this.#queue
    const version = queue.add()
    this.#replacedBytes += bytes
    queue.setNumber(version, mainUnit, main)
    queue.setNumber(version, untilUnit, until)
    queue.setNumber(version, bytesUnit, this.#replacedBytes)
    queue.setWord(version, subWord, sub)
    let rank = 0
    if (this.#isKnown(previous)) {
      const jump = this.#jumpOver(previous)
      rank = jump === previous ? 1 : this.#rank(previous) + 1
      queue.setWord(version, previousWord, version - previous)
      queue.setWord(version, jumpWord, version - jump)
    }
    queue.setWord(version, packedWord, (putCount > maxPutCount ? 0 : putCount << rankBits) | rank)
    return version
  }

  /** A stable snapshot of the versions superseded at or before `revision`. */
  savedAt(revision: number): SavedVersions {
    const end = this.endAt(revision)
    const memory = this.#queue.memoryUntil(end)
    return { first: this.#queue.first, end, forgottenBytes: this.#forgottenBytes, memory }
  }

  /** Restores saved versions into an empty instance. */
  restore({ first, end, forgottenBytes, memory }: SavedVersions): void {
    this.#queue.restore(first, end, memory)
    this.#unswept = first
    this.#forgottenBytes = forgottenBytes
    this.#replacedBytes = first === end ? forgottenBytes : this.#queue.number(end - 1, bytesUnit)
  }

  main(version: number): number {
    return this.#queue.number(version, mainUnit)
  }

  sub(version: number): number {
    return this.#queue.word(version, subWord)
  }

  /** The `version` field of its KeyValue, or 0 if it has a lease or the count is too large to keep. */
  putCount(version: number): number {
    return this.#queue.word(version, packedWord) >>> rankBits
  }

  /** The version's quota cost. */
  bytes(version: number): number {
    const isFirst = version === this.#queue.first
    const before = isFirst ? this.#forgottenBytes : this.#queue.number(version - 1, bytesUnit)
    return this.#queue.number(version, bytesUnit) - before
  }

  /**
   * The key's version at `revision`, or 0 if the key did not exist. `newest` is its last added
   * version.
   */
  find(newest: number, revision: number): number {
    const version = this.lastPut(newest, revision)
    return version > 0 && revision < this.until(version) ? version : 0
  }

  /** The revision of the key's last put or deletion up to `revision`, or 0 if unknown. */
  lastChange(newest: number, revision: number): number {
    const version = this.lastPut(newest, revision)
    if (version === 0) return 0
    // No later put exists by `revision`, so only a deletion can have superseded it.
    const until = this.until(version)
    return until <= revision ? until : this.main(version)
  }

  /** The last version put at or before `revision`, even if since deleted, or 0 if unknown. */
  lastPut(newest: number, revision: number): number {
    let version = newest
    while (this.#isKnown(version) && this.main(version) > revision) {
      const jump = this.#before(version, jumpWord)
      const isTooFar = !this.#isKnown(jump) || this.main(jump) <= revision
      version = isTooFar ? this.#before(version, previousWord) : jump
    }
    return this.#isKnown(version) ? version : 0
  }

  /** Cumulative quota cost of the versions superseded at or before `revision`. */
  replacedBytesAt(revision: number): number {
    const end = this.endAt(revision)
    return end === this.#queue.first ? this.#forgottenBytes : this.#queue.number(end - 1, bytesUnit)
  }

  /**
   * Visits up to `limit` unswept versions superseded at or before `revision`, oldest first. Returns
   * the count.
   */
  sweep(revision: number, limit: number, visit: (version: number) => void): number {
    let count = 0
    for (; count < limit && this.canSweep(revision); count++) visit(this.#unswept++)
    return count
  }

  canSweep(revision: number): boolean {
    return this.#unswept < this.#queue.end && this.until(this.#unswept) <= revision
  }

  /** Discards up to `limit` swept versions superseded at or before `revision`. */
  forget(revision: number, limit: number): void {
    const queue = this.#queue
    for (let count = 0; count < limit && this.canForget(revision); count++) {
      this.#forgottenBytes = queue.number(queue.first, bytesUnit)
      queue.shift()
    }
  }

  canForget(revision: number): boolean {
    const { first } = this.#queue
    return first < this.#unswept && this.until(first) <= revision
  }

  /** The jump target for the version that follows `previous`. */
  #jumpOver(previous: number): number {
    const first = this.#before(previous, jumpWord)
    const second = this.#isKnown(first) ? this.#before(first, jumpWord) : 0
    if (!this.#isKnown(second)) return previous
    return this.#rank(previous) === this.#rank(first) ? second : previous
  }

  #rank(version: number): number {
    return this.#queue.word(version, packedWord) & ((1 << rankBits) - 1)
  }

  /** The revision that replaced the version. */
  until(version: number): number {
    return this.#queue.number(version, untilUnit)
  }

  /** The key's previous version, or 0 if unknown. */
  previous(version: number): number {
    return this.#before(version, previousWord)
  }

  /** The first version that was replaced after `revision`. */
  endAt(revision: number): number {
    let low = this.#queue.first
    let high = this.#queue.end
    while (low < high) {
      const middle = Math.floor((low + high) / 2)
      if (this.until(middle) <= revision) low = middle + 1
      else high = middle
    }
    return low
  }

  /** False for 0 and for discarded versions. */
  #isKnown(version: number): boolean {
    return version >= this.#queue.first
  }

  /** Follows a pointer of `version`. Returns 0 for a null pointer. */
  #before(version: number, pointer: number): number {
    const distance = this.#queue.word(version, pointer)
    return distance === 0 ? 0 : version - distance
  }
}
