// Estimates the heap that settings take once parsed. `JSON.parse` cannot be interrupted, and its
// result can be thirty times its input, so a limit must apply before it runs.

import type { ByteString } from '../base/encoding/bytes.js'
import type { StoredSetting } from '../domain/rules/schema-checker.js'

/** Sizes in V8 without pointer compression, in bytes. */
const sizes = {
  /** Its entries in the maps and objects of a settings tree. */
  setting: 450,
  /** For each slash in a key. Most folders are shared with other keys. */
  folder: 120,
  container: 64,
  /** The parser's state for each open container. */
  level: 64,
  slot: 8,
  string: 24,
  fraction: 16,
  /** The hidden class or dictionary entry for a property name that has not occurred recently. */
  newName: 112,
}

/** The part of {@link HeapEstimator.heapBytesOf} that needs no scan, which is enough to receive the setting. */
export function leastHeapBytesOf({ key, value }: StoredSetting): number {
  return sizes.setting + 2 * key.length + value.length
}

/** Estimates settings under one prefix. It remembers their property names, which V8 shares. */
export class HeapEstimator {
  readonly #prefix: ByteString
  readonly #nameHashes = new Int32Array(1024)

  constructor(prefix: ByteString) {
    this.#prefix = prefix
  }

  heapBytesOf(setting: StoredSetting): number {
    const { key, value } = setting
    let bytes = leastHeapBytesOf(setting)
    for (let at = this.#prefix.length; at < key.length; at++) {
      if (key[at] === '/') bytes += sizes.folder
    }
    // One such character makes a string take two bytes for each.
    if (/[\x80-\xff]|\\u/.test(value)) bytes += value.length
    if (/^\s*"/.test(value)) return bytes + value.length
    return /^\s*[[{]/.test(value) ? bytes + this.#parsedBytesOf(value) : bytes
  }

  #parsedBytesOf(json: string): number {
    let bytes = 0
    let depth = 0
    let maxDepth = 0
    for (let at = 0; at < json.length; at++) {
      const char = json[at]
      if (char === ',') bytes += sizes.slot
      else if (char === '.') bytes += sizes.fraction
      else if (char === ']' || char === '}') depth--
      else if (char === '[' || char === '{') {
        bytes += sizes.container
        maxDepth = Math.max(maxDepth, ++depth)
      } else if (char === '"') {
        const start = at + 1
        let hash = 1
        for (at++; at < json.length && json[at] !== '"'; at += json[at] === '\\' ? 2 : 1) {
          hash = (Math.imul(hash, 31) + json.charCodeAt(at)) | 0
        }
        if (json[at + 1] !== ':') bytes += sizes.string + at - start
        else if (this.#isNewName(hash, json.charAt(start))) bytes += sizes.newName + at - start
      }
    }
    return bytes + maxDepth * sizes.level
  }

  /** A name that is a number is an element, for which each object has a table of its own. */
  #isNewName(hash: number, firstChar: string): boolean {
    const index = hash & (this.#nameHashes.length - 1)
    const isNew = this.#nameHashes[index] !== hash
    this.#nameHashes[index] = hash
    return isNew || (firstChar >= '0' && firstChar <= '9')
  }
}
