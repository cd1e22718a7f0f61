import type { ByteString } from '../../../base/encoding/bytes.js'
import { SizeOrder } from '../../../wire/index.js'

/** The most children that a response lists. */
const maxListedChildren = 1000
/** More children than this with the same stem are listed as one. */
const maxChildrenPerStem = 1000
/** Bounds the memory of the listed names. A longer name is cut, and then stands for a prefix. */
const maxNameBytes = 1024
/** A stem ends with the first byte that is not a digit, a letter, "/" or part of a UTF-8 sequence. */
const endOfStem = /[^/0-9A-Za-z\x80-\xff]/

export interface Sizes {
  keys: number
  bytes: number
  historyVersions: number
  historyBytes: number
}

export interface Child extends Sizes {
  /** Relative to the parent. */
  readonly name: ByteString
  readonly isKey: boolean
}

export interface Children {
  readonly total: Sizes
  /** Largest first, then in key order. */
  readonly children: readonly Child[]
  readonly childCount: number
}

const measures: Readonly<Record<number, (sizes: Sizes) => number>> = {
  [SizeOrder.KEYS]: ({ keys }) => keys,
  [SizeOrder.BYTES]: ({ bytes }) => bytes,
  [SizeOrder.HISTORY_BYTES]: ({ historyBytes }) => historyBytes,
}

export function noSizes(): Sizes {
  return { keys: 0, bytes: 0, historyVersions: 0, historyBytes: 0 }
}

/**
 * Sums up keys by the child of a prefix that they belong to, and keeps the largest children. Keys
 * arrive in order, so each child is complete when the next begins and memory stays bounded.
 *
 * A child is a folder, up to its "/", or a key. To summarize flat key spaces, very many children
 * with a common stem, such as `session:`, become one. Every child stands for all keys that start
 * with it, unless it is a single key.
 */
export class PrefixChildren {
  readonly #prefixBytes: number
  readonly #measure: (sizes: Sizes) => number
  readonly #total = noSizes()
  readonly #largest: Child[] = []
  /** A child must exceed this to be among the largest. */
  #threshold = -1
  #count = 0
  #stem: ByteString = ''
  /** The children with that stem, or the one that has replaced them. The last is still growing. */
  #open: Child[] = []

  constructor(prefixBytes: number, order: number) {
    this.#prefixBytes = prefixBytes
    this.#measure = measures[order] ?? (({ bytes, historyBytes }) => bytes + historyBytes)
  }

  /** Adds the next key, which must start with the prefix. */
  add(key: Buffer, sizes: Sizes): void {
    const last = this.#open.at(-1)
    const isInLast = last !== undefined && !last.isKey && hasAt(key, this.#prefixBytes, last.name)
    addTo(isInLast ? last : this.#begin(key), sizes)
    addTo(this.#total, sizes)
  }

  finish(): Children {
    this.#closeStem()
    this.#prune()
    return { total: this.#total, children: this.#largest, childCount: this.#count }
  }

  #begin(key: Buffer): Child {
    const from = this.#prefixBytes
    const rest = key.toString('latin1', from, from + maxNameBytes)
    // A key's leading slash is not a folder of its own.
    const slash = rest.indexOf('/', from === 0 ? 1 : 0)
    const name = slash < 0 ? rest : rest.slice(0, slash + 1)
    const stem = name.slice(0, name.search(endOfStem) + 1)
    if (stem === '' || stem !== this.#stem) this.#closeStem()
    this.#stem = stem
    const isStem = this.#open.length === maxChildrenPerStem
    const isKey = !isStem && slash < 0 && from + rest.length === key.length
    const child = emptyChild(isStem ? stem : name, isKey)
    if (isStem) for (const merged of this.#open.splice(0)) addTo(child, merged)
    this.#open.push(child)
    return child
  }

  #closeStem(): void {
    for (const child of this.#open) {
      this.#count++
      if (this.#measure(child) > this.#threshold) this.#largest.push(child)
    }
    this.#open = []
    if (this.#largest.length >= 2 * maxListedChildren) this.#prune()
  }

  #prune(): void {
    const largest = this.#largest
    largest.sort((first, second) => this.#measure(second) - this.#measure(first))
    if (largest.length < maxListedChildren) return
    largest.length = maxListedChildren
    this.#threshold = this.#measure(largest.at(-1) as Child)
  }
}

/** For short texts, this is much faster than a call to one of Buffer's native methods. */
export function hasAt(key: Buffer, offset: number, text: ByteString): boolean {
  for (let at = 0; at < text.length; at++)
    if (key[offset + at] !== text.charCodeAt(at)) return false
  return true
}

function emptyChild(name: ByteString, isKey: boolean): Child {
  return { name, isKey, keys: 0, bytes: 0, historyVersions: 0, historyBytes: 0 }
}

function addTo(sum: Sizes, sizes: Sizes): void {
  sum.keys += sizes.keys
  sum.bytes += sizes.bytes
  sum.historyVersions += sizes.historyVersions
  sum.historyBytes += sizes.historyBytes
}
