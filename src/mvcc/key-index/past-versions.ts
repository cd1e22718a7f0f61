import { EntryQueue } from './entry-queue.js'

/** Three numbers, and four words after them. */
const unitsPerVersion = 5
const mainUnit = 0
const untilUnit = 1
const bytesUnit = 2
const subWord = 6
const previousWord = 7
const jumpWord = 8
const depthWord = 9

/** Past versions, as they are saved. */
export interface SavedVersions {
  readonly first: number
  readonly end: number
  /** What all those before `first` cost. */
  readonly forgottenBytes: number
  readonly memory: readonly Uint8Array[]
}

/**
 * Versions of keys that a later put or a deletion has replaced, in the order in which that happened. So what a compaction
 * makes unreadable always stands first. A version is known by its number, which never changes; 0 is none.
 *
 * Each version points to the one before it of the same key, and to another one further back. These jumps are chosen so
 * that a search among n versions of a key takes some log(n) steps, as in a skip list.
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

  /** What all versions cost that were ever added. */
  get replacedBytes(): number {
    return this.#replacedBytes
  }

  /**
   * Adds the version that change number `sub` of revision `main` put, and that was replaced at revision `until`.
   * `previous`: the one that was added last of the same key. `bytes`: what it costs.
   */
  add(previous: number, main: number, sub: number, until: number, bytes: number): number {
    const queue = this.#queue
    const version = queue.add()
    this.#replacedBytes += bytes
    queue.setNumber(version, mainUnit, main)
    queue.setNumber(version, untilUnit, until)
    queue.setNumber(version, bytesUnit, this.#replacedBytes)
    queue.setWord(version, subWord, sub)
    if (!this.#isKnown(previous)) return version
    queue.setWord(version, previousWord, version - previous)
    queue.setWord(version, jumpWord, version - this.#jumpOver(previous))
    queue.setWord(version, depthWord, queue.word(previous, depthWord) + 1)
    return version
  }

  /** All versions that were replaced at `revision` or before. What happens later does not change the answer. */
  savedAt(revision: number): SavedVersions {
    const end = this.endAt(revision)
    const memory = this.#queue.memoryUntil(end)
    return { first: this.#queue.first, end, forgottenBytes: this.#forgottenBytes, memory }
  }

  /** Takes over saved versions. To be called while there are none. */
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

  /** What the version costs. */
  bytes(version: number): number {
    const isFirst = version === this.#queue.first
    const before = isFirst ? this.#forgottenBytes : this.#queue.number(version - 1, bytesUnit)
    return this.#queue.number(version, bytesUnit) - before
  }

  /** The key's version at `revision`; 0: the key was not there. `newest`: the one that was added last of it. */
  find(newest: number, revision: number): number {
    const version = this.lastPut(newest, revision)
    return version > 0 && revision < this.until(version) ? version : 0
  }

  /** The revision of the key's last put or deletion up to `revision`; 0: none is known. */
  lastChange(newest: number, revision: number): number {
    const version = this.lastPut(newest, revision)
    if (version === 0) return 0
    // What ended it by then was no other put, so it was a deletion.
    const until = this.until(version)
    return until <= revision ? until : this.main(version)
  }

  /** The version that was put last up to `revision`, whether it was deleted by then or not; 0: none is known. */
  lastPut(newest: number, revision: number): number {
    let version = newest
    while (this.#isKnown(version) && this.main(version) > revision) {
      const jump = this.#before(version, jumpWord)
      const isTooFar = !this.#isKnown(jump) || this.main(jump) <= revision
      version = isTooFar ? this.#before(version, previousWord) : jump
    }
    return this.#isKnown(version) ? version : 0
  }

  /** What those versions cost, of all that were ever added, that were replaced at `revision` or before. */
  replacedBytesAt(revision: number): number {
    const end = this.endAt(revision)
    return end === this.#queue.first ? this.#forgottenBytes : this.#queue.number(end - 1, bytesUnit)
  }

  /**
   * Calls `visit` with the oldest versions that it was not called with before, at most `limit`, as far as they were
   * replaced at `revision` or before. Answers how many there were.
   */
  sweep(revision: number, limit: number, visit: (version: number) => void): number {
    let count = 0
    for (; count < limit && this.canSweep(revision); count++) visit(this.#unswept++)
    return count
  }

  canSweep(revision: number): boolean {
    return this.#unswept < this.#queue.end && this.until(this.#unswept) <= revision
  }

  /** Forgets the oldest versions that were swept, at most `limit`, as far as they were replaced at `revision` or before. */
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

  /** Where a version jumps to whose previous one is `previous`. */
  #jumpOver(previous: number): number {
    const first = this.#before(previous, jumpWord)
    const second = this.#isKnown(first) ? this.#before(first, jumpWord) : 0
    if (!this.#isKnown(second)) return previous
    const depth = this.#queue.word(first, depthWord)
    const nearBy = this.#queue.word(previous, depthWord) - depth
    return nearBy === depth - this.#queue.word(second, depthWord) ? second : previous
  }

  /** The revision that replaced the version. */
  until(version: number): number {
    return this.#queue.number(version, untilUnit)
  }

  /** The version before it of the same key; 0: none is known. */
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

  /** False also for those that are forgotten. */
  #isKnown(version: number): boolean {
    return version >= this.#queue.first
  }

  /** The version that a pointer of `version` leads to; 0: none. */
  #before(version: number, pointer: number): number {
    const distance = this.#queue.word(version, pointer)
    return distance === 0 ? 0 : version - distance
  }
}
