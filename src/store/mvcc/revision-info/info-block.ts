import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'

/** Part of the format: block `n` covers the revisions from `n * 128`. */
export const revisionsPerBlock = 128

/** One revision in a block. Its reason, if any, has a row of its own. */
export interface InfoEntry {
  readonly revision: number
  /** Less than the previous entry's only after a clock glitch. An unknown revision repeats that time. */
  readonly timeMs: number
  /** A value of RevisionKind. */
  readonly kind: number
  readonly author: string
  readonly address: string
  readonly hasReason: boolean
  /** The number of change rows that the revision wrote. */
  readonly changes: number
  /** The sub-revisions that compaction has removed: start and end of each run, in order. */
  readonly swept: readonly number[]
}

export const nothingSwept: readonly number[] = []

const kindMask = 0x0f
const reasonFlag = 0x10
const gapFlag = 0x20
const changesFlag = 0x40
const earlierFlag = 0x80
const initialBytes = 768
/** Room for the numbers of an entry, other than its runs. */
const maxNumberBytes = 96

export function blockOf(revision: number): number {
  return Math.floor(revision / revisionsPerBlock)
}

/**
 * Encodes a block. All numbers are varints, and each entry consists of:
 *
 *     flags     the kind, and the flags above
 *     gap       with `gapFlag`: revisions skipped since the previous entry
 *     time      milliseconds since the previous entry, or since the epoch; with `earlierFlag`, before it
 *     author    an index into the block's authors; the next free one is followed by a new text
 *     address   the same for addresses
 *     changes   with `changesFlag`: the count (otherwise 1), the length of `swept`, and its deltas
 *
 * A new text is stored as the lengths of the ASCII prefix and suffix that it shares with the previous
 * new text, and the length and UTF-8 bytes of the rest.
 */
export class BlockWriter {
  readonly block: number
  readonly entries: InfoEntry[] = []
  readonly #authors = new TextTable()
  readonly #addresses = new TextTable()
  #bytes = emptyBuffer
  #length = 0

  constructor(block: number, entries: readonly InfoEntry[] = []) {
    this.block = block
    for (const entry of entries) this.add(entry)
  }

  /** The block so far. Needs no copy, because later entries only append. */
  get encoded(): Buffer {
    return this.#bytes.subarray(0, this.#length)
  }

  add(entry: InfoEntry): void {
    const { author, address, changes, swept } = entry
    const previous = this.entries.at(-1)
    const next = previous === undefined ? this.block * revisionsPerBlock : previous.revision + 1
    const gap = entry.revision - next
    const hasChanges = changes !== 1
    this.#reserve(maxNumberBytes + 3 * (author.length + address.length) + 5 * swept.length)
    const flags =
      (entry.hasReason ? reasonFlag : 0) | (gap > 0 ? gapFlag : 0) | (hasChanges ? changesFlag : 0)
    const elapsedMs = entry.timeMs - (previous?.timeMs ?? 0)
    this.#number(flags | (elapsedMs < 0 ? earlierFlag : 0) | (entry.kind & kindMask))
    if (gap > 0) this.#number(gap)
    this.#number(Math.abs(elapsedMs))
    this.#text(this.#authors, author)
    this.#text(this.#addresses, address)
    if (hasChanges) {
      this.#number(changes)
      this.#number(swept.length)
      for (const [at, bound] of swept.entries()) this.#number(bound - (swept[at - 1] ?? 0))
    }
    this.entries.push(entry)
  }

  #text(table: TextTable, text: string): void {
    const known = table.indexOf(text)
    if (known !== undefined) {
      this.#number(known)
      return
    }
    const { newest } = table
    const most = Math.min(text.length, newest.length)
    let prefix = 0
    let suffix = 0
    while (prefix < most && isSameAscii(text, prefix, newest, prefix)) prefix++
    while (
      prefix + suffix < most &&
      isSameAscii(text, text.length - 1 - suffix, newest, newest.length - 1 - suffix)
    ) {
      suffix++
    }
    const rest = text.slice(prefix, text.length - suffix)
    this.#number(table.add(text))
    this.#number(prefix)
    this.#number(suffix)
    this.#number(Buffer.byteLength(rest))
    this.#length += this.#bytes.write(rest, this.#length)
  }

  #number(value: number): void {
    let rest = value
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) {
      this.#bytes[this.#length++] = (rest % 0x80) | 0x80
    }
    this.#bytes[this.#length++] = rest
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes
    if (needed <= this.#bytes.length) return
    // Not pooled: a row in the memory engine would keep the whole pool alive.
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#bytes.length, initialBytes))
    larger.set(this.encoded)
    this.#bytes = larger
  }
}

/** Sharing only ASCII never splits a surrogate pair. */
function isSameAscii(left: string, leftAt: number, right: string, rightAt: number): boolean {
  const code = left.charCodeAt(leftAt)
  return code < 0x80 && code === right.charCodeAt(rightAt)
}

class TextTable {
  newest = ''
  readonly #indexes = new Map<string, number>()

  indexOf(text: string): number | undefined {
    // A comparison is cheaper than hashing a newly decoded string.
    const { size } = this.#indexes
    return size > 0 && text === this.newest ? size - 1 : this.#indexes.get(text)
  }

  add(text: string): number {
    const index = this.#indexes.size
    this.#indexes.set(text, index)
    this.newest = text
    return index
  }
}

/** @throws MetastoreError `data-corrupt` */
export function decodeBlock(block: number, bytes: Buffer): InfoEntry[] {
  const reader = new BlockReader(block, bytes)
  const entries: InfoEntry[] = []
  const authors: string[] = []
  const addresses: string[] = []
  let timeMs = 0
  for (let revision = block * revisionsPerBlock; reader.hasMore; revision++) {
    const flags = reader.number()
    if (flags & gapFlag) revision += reader.number()
    timeMs += flags & earlierFlag ? -reader.number() : reader.number()
    const author = reader.text(authors)
    const address = reader.text(addresses)
    const changes = flags & changesFlag ? reader.number() : 1
    const swept = flags & changesFlag ? reader.ascending() : nothingSwept
    if (blockOf(revision) !== block) throw damagedInfoError(block)
    const kind = flags & kindMask
    const hasReason = (flags & reasonFlag) !== 0
    entries.push({ revision, timeMs, kind, author, address, hasReason, changes, swept })
  }
  return entries
}

export function damagedInfoError(block: number): MetastoreError {
  const first = block * revisionsPerBlock
  const revisions = `${first} to ${first + revisionsPerBlock - 1}`
  const message = `stored data is damaged: the info of revisions ${revisions} is missing or malformed`
  return new MetastoreError('data-corrupt', message)
}

class BlockReader {
  readonly #block: number
  readonly #bytes: Buffer
  #at = 0

  constructor(block: number, bytes: Buffer) {
    this.#block = block
    this.#bytes = bytes
  }

  get hasMore(): boolean {
    return this.#at < this.#bytes.length
  }

  number(): number {
    for (let value = 0, scale = 1; this.hasMore; scale *= 0x80) {
      const byte = this.#bytes[this.#at++] as number
      value += (byte & 0x7f) * scale
      if (byte < 0x80) return value
    }
    throw damagedInfoError(this.#block)
  }

  ascending(): number[] {
    const numbers: number[] = []
    for (let left = this.number(); left > 0; left--) {
      numbers.push((numbers.at(-1) ?? 0) + this.number())
    }
    return numbers
  }

  text(table: string[]): string {
    const index = this.number()
    if (index < table.length) return table[index] as string
    const newest = table.at(-1) ?? ''
    const prefix = newest.slice(0, this.number())
    const suffix = newest.slice(newest.length - this.number())
    const end = this.number() + this.#at
    if (index > table.length || end > this.#bytes.length) throw damagedInfoError(this.#block)
    const text = prefix + this.#bytes.toString('utf8', this.#at, end) + suffix
    this.#at = end
    table.push(text)
    return text
  }
}
