import type { ByteString } from '../../../base/encoding/bytes.js'
import type { KeySpan } from '../key-index/key-index.js'
import type { Rule } from './rule.js'

export const noRules: readonly Rule[] = []

interface Node {
  readonly prefix: ByteString
  /** The longest other prefix that this one starts with. */
  readonly parent: Node | undefined
  /** The rules of its ancestors and its own, in key order. */
  readonly rules: readonly Rule[]
}

/** Finds the rules of a key in O(log n), without allocating. Immutable. */
export class RuleIndex {
  /** In key order. */
  readonly all: readonly Rule[]
  readonly #nodes: Node[] = []

  constructor(rules: Iterable<Rule>) {
    this.all = [...rules].sort(byPrefix)
    for (const rule of this.all) {
      let parent = this.#nodes.at(-1)
      while (parent !== undefined && !rule.prefix.startsWith(parent.prefix)) parent = parent.parent
      this.#nodes.push({ prefix: rule.prefix, parent, rules: [...(parent?.rules ?? []), rule] })
    }
  }

  /** The rules whose prefix `key` starts with, in key order. */
  ofKey(key: Uint8Array): readonly Rule[] {
    const count = this.#countUpTo(key)
    let node = count === 0 ? undefined : this.#nodes[count - 1]
    if (node === undefined) return noRules
    const shared = sharedBytes(node.prefix, key)
    while (node !== undefined && node.prefix.length > shared) node = node.parent
    return node?.rules ?? noRules
  }

  /** The rules whose prefix overlaps the span, in key order. */
  ofSpan({ start, end }: KeySpan): readonly Rule[] {
    if (end !== undefined && Buffer.compare(start, end) >= 0) return noRules
    const from = this.#countUpTo(start)
    let to = end === undefined ? this.all.length : this.#countUpTo(end)
    if (end !== undefined && to > from && compare((this.all[to - 1] as Rule).prefix, end) === 0)
      to--
    const enclosing = this.ofKey(start)
    return to > from ? [...enclosing, ...this.all.slice(from, to)] : enclosing
  }

  /** The number of prefixes that sort at or before `key`. */
  #countUpTo(key: Uint8Array): number {
    let low = 0
    let high = this.#nodes.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compare((this.#nodes[middle] as Node).prefix, key) <= 0) low = middle + 1
      else high = middle
    }
    return low
  }
}

export function byPrefix(left: Pick<Rule, 'prefix'>, right: Pick<Rule, 'prefix'>): number {
  return left.prefix < right.prefix ? -1 : 1
}

function sharedBytes(prefix: ByteString, key: Uint8Array): number {
  const length = Math.min(prefix.length, key.length)
  let at = 0
  while (at < length && prefix.charCodeAt(at) === key[at]) at++
  return at
}

function compare(prefix: ByteString, key: Uint8Array): number {
  const at = sharedBytes(prefix, key)
  if (at === prefix.length || at === key.length) return prefix.length - key.length
  return prefix.charCodeAt(at) - (key[at] as number)
}
